//! Changes of role, term and leader.

use alloc::boxed::Box;

use norikv_types::{NodeId, Term};

use super::Raft;
use super::follower::Following;
use super::leader::Reign;
use crate::election::Tally;
use crate::protocol::{Event, Output, Refusal};

/// A role and its state.
#[derive(Debug)]
pub(crate) enum Standing {
    Follower,
    PreCandidate(Tally),
    Candidate(Tally),
    Leader(Box<Reign>),
}

impl Raft {
    pub(crate) fn become_follower(&mut self, term: Term, leader: Option<NodeId>) {
        if term > self.term {
            self.move_to_term(term);
        }
        self.set_leader(leader);
        if !matches!(self.standing, Standing::Follower) {
            if matches!(self.standing, Standing::Leader(_)) {
                self.election.restart(&self.config, self.now);
            }
            self.set_standing(Standing::Follower);
        }
    }

    pub(crate) fn move_to_term(&mut self, term: Term) {
        assert!(term > self.term, "terms only grow");
        self.rouse();
        self.term = term;
        self.voted_for = None;
        self.durability.stage_hard_state();
        // Held messages belong to the old term: their receivers would ignore them.
        self.durability.drop_held();
        self.following = Following::new(self.commit_index);
        self.set_leader(None);
        self.event(Event::TermChanged { term });
    }

    /// Takes another role. A leader's reads that got no answer are refused.
    pub(crate) fn set_standing(&mut self, standing: Standing) {
        let before = self.role();
        let old = core::mem::replace(&mut self.standing, standing);
        self.rouse();
        if self.role() != before {
            self.event(Event::RoleChanged {
                role: self.role(),
                term: self.term,
            });
        }
        if let Standing::Leader(reign) = old {
            if let Some(transfer) = reign.transfer {
                let proposal = transfer.into_proposal();
                self.outputs.push_back(Output::Transferred { proposal });
            }
            for read in reign.reads.into_unanswered() {
                self.outputs.push_back(Output::ReadRefused {
                    read,
                    reason: Refusal::NotLeader,
                    leader: self.leader,
                });
            }
        }
    }

    pub(crate) fn set_leader(&mut self, leader: Option<NodeId>) {
        if self.leader != leader {
            self.leader = leader;
            self.event(Event::LeaderChanged {
                leader,
                term: self.term,
            });
            self.give_up_asking();
        }
    }
}
