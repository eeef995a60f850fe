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

use norikv_types::{LogIndex, Version};

use super::Raft;
use super::role::RoleState;
use crate::protocol::{
    Change, Configuration, MembershipChange, Recovery, RecoveryFault, TERM_MAX, VoteResult,
};

impl Raft {
    /// Begins to lead alone.
    ///
    /// # Errors
    /// See [`RecoveryFault`]; the state is unchanged.
    pub(crate) fn recover(&mut self, recovery: &Recovery) -> Result<(), RecoveryFault> {
        if matches!(&self.role, RoleState::Candidate(tally) if tally.alone.is_some()) {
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
        if self.applier.installing().is_some() {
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
