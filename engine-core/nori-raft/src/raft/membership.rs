//! How a leader changes the members of the group.
//!
//! **Invariant: one change at a time, and none before the leader knows what is committed.** A
//! change is rejected while another one is uncommitted or joint (dissertation §4.1), and before an
//! entry of the leader's own term is committed. Otherwise two leaders could each have an
//! uncommitted configuration, with majorities that share no voter (Ongaro, raft-dev, 10 July 2015).
//! A leader that is no longer a voter leads, without counting itself, until that configuration is
//! committed, and then steps down (dissertation §4.2.2).

use super::Raft;
#[cfg(feature = "mutants")]
use super::mutants;
use super::role::RoleState;
use crate::protocol::{MembershipChange, Output, Payload, ProposalId, Refusal};

impl Raft {
    /// Appends another configuration, or rejects the request.
    pub(super) fn change_membership(&mut self, proposal: ProposalId, change: &MembershipChange) {
        let next = match &self.role {
            RoleState::Leader(leader) if leader.transfer.is_some() => Err(Refusal::Transferring),
            RoleState::Leader(leader) => {
                let term_committed = leader.replication.is_term_committed(self.commit_index);
                self.membership.next(change, term_committed)
            }
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => {
                Err(Refusal::NotLeader)
            }
        };
        match next {
            Ok(next) => {
                let version = self.append(Payload::Configuration(next.into()));
                self.outbox.push(Output::Appended { proposal, version });
            }
            Err(reason) => self.drop_proposal(proposal, reason),
        }
    }

    /// The active configuration changed: a leader replicates to its members.
    pub(super) fn update_peers(&mut self) {
        if let RoleState::Leader(leader) = &mut self.role {
            let (members, round) = (self.membership.current(), leader.reads.round());
            leader
                .replication
                .set_members(members, &self.config, round, self.now);
        }
    }

    /// Called when a configuration is committed. The leader leaves a joint configuration, and steps
    /// down if it is no longer a voter.
    pub(super) fn configuration_committed(&mut self) {
        let RoleState::Leader(leader) = &self.role else {
            return;
        };
        if !leader.replication.is_term_committed(self.commit_index)
            || self.membership.is_uncommitted()
        {
            return;
        }
        if let Some(next) = self.membership.after_auto_leave() {
            self.append(Payload::Configuration(next.into()));
        } else if !self.membership.current().is_voter(self.config.id) {
            #[cfg(feature = "mutants")]
            if mutants::leads_after_removal() {
                return;
            }
            self.resign();
        }
    }
}
