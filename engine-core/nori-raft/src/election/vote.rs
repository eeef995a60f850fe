//! A replica's vote, and the votes that a candidate has received.

use alloc::boxed::Box;
use alloc::vec::Vec;

use norikv_types::{NodeId, Version};

#[cfg(feature = "mutants")]
use super::mutants;
use crate::log::Log;
use crate::protocol::{Configuration, VoteResult};

/// The node that this replica voted for in the current term.
#[derive(Debug, Default)]
pub(crate) struct Ballot(Option<NodeId>);

impl Ballot {
    /// A vote that was restored or is cast now.
    pub(crate) const fn new(voted_for: Option<NodeId>) -> Self {
        Self(voted_for)
    }

    pub(crate) const fn voted_for(&self) -> Option<NodeId> {
        self.0
    }

    /// Whether `candidate` may get the vote: one vote per term, first come first served (Raft
    /// §5.2).
    pub(crate) fn can_vote_for(&self, candidate: NodeId) -> bool {
        #[cfg(feature = "mutants")]
        if mutants::votes_twice() {
            return true;
        }
        self.0.is_none_or(|voted_for| voted_for == candidate)
    }
}

/// Votes of one campaign.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    granted: Vec<NodeId>,
    refused: Vec<NodeId>,
    /// The candidate's new single-voter configuration, if an operator makes it lead alone.
    alone: Option<Box<Configuration>>,
}

impl Tally {
    /// The tally of a candidate that is the only voter in its new configuration, `alone`.
    pub(crate) fn alone(alone: Box<Configuration>) -> Self {
        Self {
            alone: Some(alone),
            ..Self::default()
        }
    }

    /// Takes the configuration of a candidate that will lead alone.
    pub(crate) fn take_alone(&mut self) -> Option<Box<Configuration>> {
        self.alone.take()
    }

    /// Counts a vote once.
    pub(crate) fn count(&mut self, voter: NodeId, granted: bool) {
        if self.granted.contains(&voter) || self.refused.contains(&voter) {
            return;
        }
        if granted {
            self.granted.push(voter);
        } else {
            self.refused.push(voter);
        }
    }

    pub(crate) fn granted(&self) -> &[NodeId] {
        &self.granted
    }

    pub(crate) fn refused(&self) -> &[NodeId] {
        &self.refused
    }

    /// How `voter` voted, if it did.
    pub(super) fn vote(&self, voter: NodeId) -> Option<bool> {
        let granted = self.granted.contains(&voter);
        (granted || self.refused.contains(&voter)).then_some(granted)
    }

    /// Whether the candidate will lead alone.
    pub(crate) const fn is_alone(&self) -> bool {
        self.alone.is_some()
    }

    /// The result so far among the voters of `current`.
    pub(crate) fn result(&self, current: &Configuration) -> VoteResult {
        let configuration = self.alone.as_deref().unwrap_or(current);
        configuration.quorum().vote_result(|voter| self.vote(voter))
    }

    /// As [`result`](Self::result), for a candidate that needs the vote of every voter.
    pub(crate) fn unanimous_result(&self, current: &Configuration) -> VoteResult {
        let voters = self.alone.as_deref().unwrap_or(current).all_voters();
        if voters.iter().any(|voter| self.refused.contains(voter)) {
            VoteResult::Lost
        } else if voters.iter().all(|voter| self.granted.contains(voter)) {
            self.result(current)
        } else {
            VoteResult::Pending
        }
    }
}

/// Whether a candidate's log, which ends at `last`, is not behind `log`. Raft §5.4.1: the log with
/// the later last term wins. If the terms are equal, the longer log wins.
pub(crate) fn is_up_to_date(last: Version, log: &Log) -> bool {
    #[cfg(feature = "mutants")]
    if mutants::ignores_log() {
        return true;
    }
    last >= log.last()
}
