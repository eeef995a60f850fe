//! Changes of role, term and leader.

use alloc::boxed::Box;

use norikv_types::{NodeId, Term};

use super::Raft;
use super::leader::LeaderState;
use crate::election::{Ballot, Tally};
use crate::protocol::{Event, Output};
use crate::replication::FollowerState;

/// A role and its state.
#[derive(Debug)]
pub(super) enum RoleState {
    Follower,
    PreCandidate(Tally),
    Candidate(Tally),
    Leader(Box<LeaderState>),
}

impl Raft {
    pub(super) fn become_follower(&mut self, term: Term, leader: Option<NodeId>) {
        if term > self.term {
            self.move_to_term(term);
        }
        self.set_leader(leader);
        if !matches!(self.role, RoleState::Follower) {
            if matches!(self.role, RoleState::Leader(_)) {
                self.timer.restart(&self.config, self.now);
            }
            self.set_role(RoleState::Follower);
        }
    }

    pub(super) fn move_to_term(&mut self, term: Term) {
        assert!(term > self.term, "terms only grow");
        self.wake_silently();
        self.term = term;
        self.ballot = Ballot::default();
        self.durability.stage_hard_state();
        // Held messages belong to the old term: their receivers would ignore them.
        self.durability.drop_held();
        self.follower = FollowerState::new(self.commit_index);
        self.set_leader(None);
        self.outbox.event(Event::TermChanged { term });
    }

    /// Takes another role. A leader's pending reads are rejected.
    pub(super) fn set_role(&mut self, role: RoleState) {
        let before = self.role();
        let old = core::mem::replace(&mut self.role, role);
        self.wake_silently();
        if self.role() != before {
            self.outbox.event(Event::RoleChanged {
                role: self.role(),
                term: self.term,
            });
        }
        if let RoleState::Leader(leader) = old {
            if let Some(transfer) = leader.transfer {
                let proposal = transfer.into_proposal();
                self.outbox.push(Output::Transferred { proposal });
            }
            leader.reads.refuse_all(self.leader, &mut self.outbox);
        }
    }

    pub(super) fn set_leader(&mut self, leader: Option<NodeId>) {
        if self.leader != leader {
            self.leader = leader;
            self.outbox.event(Event::LeaderChanged {
                leader,
                term: self.term,
            });
            self.follower_reads.refuse_all(leader, &mut self.outbox);
        }
    }
}
