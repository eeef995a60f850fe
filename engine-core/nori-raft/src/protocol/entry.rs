//! Log entries, and the state that survives a restart.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::{LogIndex, NodeId, Term, Version};
use serde::{Deserialize, Serialize};

use super::configuration::Configuration;
use super::error::{Error, RestoredFault};

/// A log entry (Raft §5.3).
///
/// Entries with the same term and index have the same payload on every replica, except that
/// witnesses store no commands.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The term of the leader that appended the entry.
    pub term: Term,
    /// The entry's position in the log, starting at 1.
    pub index: LogIndex,
    /// The entry's content.
    pub payload: Payload,
}

/// The content of an entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Payload {
    /// An empty entry. A leader appends one at the start of its term, so that it can commit entries
    /// from earlier terms (dissertation §6.4).
    Noop,
    /// A command for the state machine. Raft does not interpret the bytes.
    Command(Bytes),
    /// The group's complete new configuration. It takes effect as soon as it is appended to the log
    /// (dissertation §4.1). The state machine must store the latest one that it has applied.
    Configuration(Box<Configuration>),
    /// A command whose bytes were omitted because the recipient is a witness.
    Elided,
}

/// The state that must survive a crash in addition to the log (Raft figure 2).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HardState {
    /// The latest term that this replica has seen.
    pub term: Term,
    /// The node that this replica voted for in `term`.
    pub voted_for: Option<NodeId>,
    /// A lower bound on the commit index. It never exceeds the last durable entry.
    pub commit_index: LogIndex,
}

/// The position in the log up to which a snapshot covers the state machine.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotMeta {
    /// The index of the last entry that the snapshot covers, or 0 if there is no snapshot.
    pub index: LogIndex,
    /// The term of that entry.
    pub term: Term,
}

/// An inclusive range of log indexes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct IndexRange {
    /// The first index.
    pub from: LogIndex,
    /// The last index, inclusive.
    pub up_to: LogIndex,
}

/// The stored state from which a replica starts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restored {
    /// The latest durable hard state, or the default if none was stored.
    pub hard_state: HardState,
    /// The position after which the log starts. The state machine must include at least the entries
    /// up to this position.
    pub snapshot: SnapshotMeta,
    /// The index up to which the state machine is durable. Later entries are emitted again in
    /// [`Output::Apply`](crate::Output::Apply).
    pub applied: LogIndex,
    /// The latest configuration that the state machine has applied. If it is `None`, the voters in
    /// [`Config::founders`](crate::Config::founders) are used until the log contains a
    /// configuration.
    pub configuration: Option<Configuration>,
    /// The durable entries after `snapshot`, excluding those in `damaged`.
    pub entries: Vec<Entry>,
    /// The entries that were stored but can no longer be read, as non-adjacent ranges in ascending
    /// order. If the end of the log is unreadable, the last range ends at the log's former last
    /// index.
    pub damaged: Vec<IndexRange>,
    /// Whether the latest term or vote may have been lost. Such a replica may have forgotten a vote
    /// that it cast, so it does not participate in the group until it is erased and rejoins as a
    /// learner.
    pub amnesia: bool,
    /// Whether this replica has never stored anything. A fresh replica may vote immediately. A
    /// restarted replica grants no votes for one minimum election timeout, because a leader may
    /// still hold a lease that relies on it.
    pub fresh: bool,
}

impl Entry {
    /// The entry's term and index.
    #[must_use]
    pub const fn version(&self) -> Version {
        Version {
            term: self.term,
            index: self.index,
        }
    }

    /// The size in bytes that counts towards the limits in [`Config`](crate::Config): the command's
    /// length plus 16 bytes for the term and index.
    #[must_use]
    pub fn size(&self) -> u64 {
        Self::OVERHEAD + self.payload.size()
    }

    /// The size of an entry without a command.
    pub(crate) const OVERHEAD: u64 = 16;

    /// The entry without its command, for a witness.
    pub(crate) fn for_witness(&self) -> Self {
        Self {
            payload: match &self.payload {
                Payload::Command(_) => Payload::Elided,
                payload => payload.clone(),
            },
            ..*self
        }
    }
}

impl Payload {
    /// The length of the command in bytes, or 0 for any other payload.
    #[must_use]
    pub fn size(&self) -> u64 {
        match self {
            Self::Noop | Self::Configuration(_) | Self::Elided => 0,
            Self::Command(command) => command.len() as u64,
        }
    }
}

impl SnapshotMeta {
    /// The term and index of the last entry that the snapshot covers.
    #[must_use]
    pub const fn version(&self) -> Version {
        Version {
            term: self.term,
            index: self.index,
        }
    }
}

impl Restored {
    /// Returns the state of a replica that is starting for the first time.
    #[must_use]
    pub fn fresh() -> Self {
        Self {
            hard_state: HardState::default(),
            snapshot: SnapshotMeta::default(),
            applied: LogIndex(0),
            configuration: None,
            entries: Vec::new(),
            damaged: Vec::new(),
            amnesia: false,
            fresh: true,
        }
    }

    /// The index of the last readable entry, or the snapshot's index if there are no entries.
    #[must_use]
    pub fn last_index(&self) -> LogIndex {
        self.entries
            .last()
            .map_or(self.snapshot.index, |entry| entry.index)
    }

    /// Checks that a correct replica could have written this state.
    ///
    /// # Errors
    /// Returns [`Error::Restored`] with the first problem found.
    pub fn check(&self) -> Result<(), Error> {
        let fail = |index, fault| Err(Error::Restored { index, fault });
        let mut last = self.snapshot.version();
        let mut damaged = self.damaged.iter().peekable();
        for entry in &self.entries {
            if let Some(stretch) = damaged.next_if(|stretch| stretch.from == last.index.next())
                && stretch.from <= stretch.up_to
            {
                last.index = stretch.up_to;
            }
            if entry.index != last.index.next() {
                return fail(entry.index, RestoredFault::Gap);
            }
            if entry.term < last.term {
                return fail(entry.index, RestoredFault::TermOrder);
            }
            last = entry.version();
        }
        let mut reached = last.index;
        if let Some(stretch) = damaged.next() {
            if stretch.from != last.index.next() || stretch.from > stretch.up_to {
                return fail(stretch.from, RestoredFault::Gap);
            }
            reached = stretch.up_to;
        }
        if damaged.next().is_some() {
            return fail(reached, RestoredFault::Gap);
        }
        let HardState {
            term,
            voted_for,
            commit_index,
        } = self.hard_state;
        if last.term > term && !self.entries.is_empty() {
            return fail(last.index, RestoredFault::TermBeyondHardState);
        }
        if commit_index > reached {
            return fail(commit_index, RestoredFault::CommitBeyondLog);
        }
        if self.applied > last.index {
            return fail(self.applied, RestoredFault::AppliedBeyondLog);
        }
        if self.applied < self.snapshot.index {
            return fail(self.applied, RestoredFault::AppliedBelowSnapshot);
        }
        if voted_for == Some(NodeId(0)) {
            return fail(last.index, RestoredFault::VotedForNobody);
        }
        if self.fresh && (term.0 > 0 || last.index.0 > 0 || self.configuration.is_some()) {
            return fail(last.index, RestoredFault::FreshWithHistory);
        }
        Ok(())
    }
}
