//! How one replica leads on after a majority of the voters is lost for good.
//!
//! **Invariant: an operator's word stands in for the votes of the lost nodes, and for nothing else.** The
//! replica moves to a term after every term that a survivor knows, votes for itself, and leads once that
//! vote is durable. The first entry of its term is a configuration in which it alone votes. So its own
//! durable log is a majority, and what it held before is committed with that entry (Raft §5.4.2). The
//! other survivors learn from it like any learner.
//!
//! Entries that only the lost nodes held are lost, acknowledged ones among them. That cannot be told from
//! the survivors' logs, so a host does this only when an operator asks for it.

use alloc::boxed::Box;
use alloc::vec::Vec;

use norikv_types::{LogIndex, NodeId, Term, Version};
use serde::{Deserialize, Serialize};

use super::receive::TERM_MAX;
use super::{Raft, Standing};
use crate::protocol::{Change, Configuration, MembershipChange, VoteResult};

/// What an operator and the survivors say about a group that lost its majority.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovery {
    /// Nodes that never come back.
    pub gone: Vec<NodeId>,
    /// The latest term that any survivor knows.
    pub term: Term,
    /// The newest entry that any survivor knows to be committed; the default: there is none.
    pub committed: Version,
}

/// Why a replica does not lead on alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum RecoveryFault {
    /// A leader spoke within an election timeout, or the replica started so lately that it cannot tell.
    #[error("the group has a leader, or had one a moment ago")]
    HasLeader,
    /// The voters that are not gone can elect a leader.
    #[error("the group still has a majority without the nodes that are gone")]
    HasMajority,
    /// The replica is on a node that is called gone.
    #[error("the replica itself is on a node that is called gone")]
    Gone,
    /// The replica is no member, or a witness, which has no commands.
    #[error("the replica holds no data of the group")]
    NoData,
    /// Entries or votes were lost with damaged bytes of its log.
    #[error("the replica's log is damaged")]
    Damaged,
    /// A snapshot is being installed.
    #[error("the replica is installing a snapshot")]
    Installing,
    /// Another survivor knows that an entry is committed which is not in this log.
    #[error("the replica lacks committed entries that another survivor has")]
    Behind,
    /// No message can carry the next term.
    #[error("no term is left")]
    NoTerm,
}

impl Raft {
    /// Begins to lead alone.
    ///
    /// # Errors
    /// See [`RecoveryFault`]; the state is unchanged.
    pub(crate) fn recover(&mut self, recovery: &Recovery) -> Result<(), RecoveryFault> {
        if matches!(&self.standing, Standing::Candidate(tally) if tally.alone.is_some()) {
            // It waits for its own vote already.
            return Ok(());
        }
        let configuration = self.alone(recovery)?;
        self.move_to_term(self.term.max(recovery.term).next());
        self.campaign_alone(Box::new(configuration));
        Ok(())
    }

    /// The configuration in which only this replica votes, if it may lead alone.
    fn alone(&self, recovery: &Recovery) -> Result<Configuration, RecoveryFault> {
        let Recovery {
            gone,
            term,
            committed,
        } = recovery;
        let (own, current) = (self.config.id, self.membership.current());
        if self.is_damaged() {
            return Err(RecoveryFault::Damaged);
        }
        if self.leader.is_some() || self.ignores_candidates() {
            return Err(RecoveryFault::HasLeader);
        }
        if self.installing.is_some() {
            return Err(RecoveryFault::Installing);
        }
        if gone.contains(&own) {
            return Err(RecoveryFault::Gone);
        }
        if self.term.max(*term) >= TERM_MAX {
            return Err(RecoveryFault::NoTerm);
        }
        let alone = Configuration::new([own]).map_err(|_node_zero| RecoveryFault::NoData)?;
        let is_empty = current.voters().is_empty() && self.log.last_index() == LogIndex(0);
        if is_empty && *committed == Version::default() {
            // No survivor has anything of the group: it begins anew.
            return Ok(alone);
        }
        if !current.contains(own) || current.is_witness(own) || self.lacks_commands {
            return Err(RecoveryFault::NoData);
        }
        if current.quorum().vote_result(|id| Some(!gone.contains(&id))) == VoteResult::Won {
            return Err(RecoveryFault::HasMajority);
        }
        // Compacted entries are committed, so they match.
        if committed.index >= self.log.start().index && !self.log.contains(*committed) {
            return Err(RecoveryFault::Behind);
        }
        let survivors = current.members().into_iter();
        let survivors = survivors.filter(|id| {
            // A witness has no data to continue from.
            *id != own && !gone.contains(id) && !current.is_witness(*id)
        });
        let learners = survivors.map(Change::AddLearner).collect();
        let learnt = alone.change(&MembershipChange::Simple(learners));
        learnt.map_err(|_node_zero| RecoveryFault::NoData)
    }
}
