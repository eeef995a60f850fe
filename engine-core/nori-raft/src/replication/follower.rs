//! How far a follower's log matches its leader's, and what it may acknowledge.
//!
//! **Invariant: a follower acknowledges an index only if its log up to there matches the leader's
//! and is durable.** Entries that conflict with the leader's are dropped with all that follow them;
//! committed entries never are (Raft §5.3, §5.4.3). A follower commits only entries that are known
//! to match the leader's.

use norikv_types::{LogIndex, Version};

#[cfg(feature = "mutants")]
use super::mutants;
use crate::log::{Durability, Log};

/// What a follower knows of its leader's log, in the current term.
#[derive(Debug)]
pub(crate) struct FollowerState {
    /// Up to here the log matches the leader's.
    received_index: LogIndex,
    /// Newest round the leader began.
    round: u64,
}

/// How much of the leader's log a follower reports.
#[derive(Debug)]
pub(crate) struct Acknowledgement {
    /// Up to here the log matches, and is durable once `needs` is.
    pub(crate) match_index: LogIndex,
    /// Up to here it matches, durable or not.
    pub(crate) received_index: LogIndex,
    /// The write that must be durable before the acknowledgement is sent.
    pub(crate) needs: u64,
}

impl FollowerState {
    /// The state at the start of a term. Committed entries are in every later leader's log (Raft
    /// §5.4.3).
    pub(crate) const fn new(commit_index: LogIndex) -> Self {
        Self {
            received_index: commit_index,
            round: 0,
        }
    }

    /// A follower that wakes: its log, up to `last`, matches, and the leader's newest round is
    /// `round`.
    pub(crate) const fn resumed(last: LogIndex, round: u64) -> Self {
        Self {
            received_index: last,
            round,
        }
    }

    /// The leader has begun `round`.
    pub(crate) fn heard(&mut self, round: u64) {
        self.round = self.round.max(round);
    }

    /// The log matches the leader's up to `index`.
    pub(crate) fn received(&mut self, index: LogIndex) {
        self.received_index = self.received_index.max(index);
    }

    /// The entries after `index`, if any, are no longer known to match the leader's.
    pub(crate) const fn reset_to(&mut self, index: LogIndex) {
        self.received_index = index;
    }

    /// Up to here the follower may commit if the leader has committed `leader_commit`.
    pub(crate) fn committable_index(&self, leader_commit: LogIndex) -> LogIndex {
        leader_commit.min(self.received_index)
    }

    /// Builds the acknowledgement for the leader. If `all` is set, it covers everything received.
    /// Otherwise it covers the entries that are durable now. The log has no missing entries up to
    /// `intact`.
    #[inline]
    pub(crate) fn acknowledgement(
        &self,
        all: bool,
        intact: LogIndex,
        durability: &Durability,
    ) -> Acknowledgement {
        #[cfg(feature = "mutants")]
        let intact = mutants::ignore_damage().unwrap_or(intact);
        let received_index = self.received_index.min(intact);
        let durable = durability.durable_index();
        #[cfg(feature = "mutants")]
        let durable = mutants::assume_durable(received_index).unwrap_or(durable);
        if all && received_index > durable {
            return Acknowledgement {
                match_index: received_index,
                received_index,
                needs: durability.newest_write(),
            };
        }
        Acknowledgement {
            match_index: received_index.min(durable),
            received_index,
            needs: durability.hard_state_write(),
        }
    }

    /// Whether the leader has begun a round after `round`, and so has given up a transfer of that
    /// round.
    pub(crate) fn is_stale_transfer(&self, round: u64) -> bool {
        #[cfg(feature = "mutants")]
        if mutants::accepts_stale_transfer() {
            return false;
        }
        round < self.round
    }

    pub(crate) const fn received_index(&self) -> LogIndex {
        self.received_index
    }

    pub(crate) const fn round(&self) -> u64 {
        self.round
    }
}

/// The consistency check of Raft §5.3: `None` if `log` may be continued after `prev`, else the hint
/// for the rejection. `unfilled` is the first entry that is missing from the log.
#[inline]
pub(crate) fn rejection_hint(
    prev: Version,
    log: &Log,
    unfilled: Option<LogIndex>,
) -> Option<Version> {
    if let Some(unfilled) = unfilled
        && prev.index >= unfilled
    {
        // The logs may agree at `prev`, but entries before it are missing here.
        let index = unfilled.prev();
        let term = log.term(index).unwrap_or_default();
        return Some(Version { term, index });
    }
    let matches = log.contains(prev);
    #[cfg(feature = "mutants")]
    let matches = mutants::match_by_index(prev, log).unwrap_or(matches);
    // Compacted entries are committed, so they match the leader's.
    (prev.index >= log.start().index && !matches).then(|| log.agreement_before(prev))
}
