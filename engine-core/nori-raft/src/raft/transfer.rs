//! Leadership transfer at the leader, the target and the voters. `election/transfer.rs` states the
//! invariant.

use norikv_types::{NodeId, Term};

use super::Raft;
use super::role::RoleState;
use crate::election::LeadershipTransfer;
use crate::protocol::{Body, ProposalId, Refusal};

impl Raft {
    /// Hands the leadership to `to`, or rejects the request.
    pub(super) fn transfer(&mut self, proposal: ProposalId, to: NodeId) {
        let eligible = self.membership.current().can_lead(to);
        let reason = match &mut self.role {
            RoleState::Leader(leader) if leader.transfer.is_some() => Refusal::Transferring,
            RoleState::Leader(_) if to == self.config.id || !eligible => Refusal::BadTarget,
            RoleState::Leader(leader) => {
                leader.transfer = Some(LeadershipTransfer::new(
                    proposal,
                    to,
                    &self.config,
                    self.now,
                ));
                leader.reads.end_lease();
                self.advance_transfer();
                return;
            }
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => {
                Refusal::NotLeader
            }
        };
        self.drop_proposal(proposal, reason);
    }

    /// Tells the target to campaign once it has the whole log, and again with each heartbeat.
    pub(super) fn advance_transfer(&mut self) {
        let last = self.log.last_index();
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let Some(transfer) = &leader.transfer else {
            return;
        };
        let to = transfer.target();
        if leader.replication.caught_up(last).any(|id| id == to) {
            self.send_timeout_now(to);
        }
    }

    /// Gives up a transfer whose time is up: the leader still leads.
    pub(super) fn expire_transfer(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        if let Some(transfer) = leader
            .transfer
            .take_if(|transfer| transfer.deadline() <= self.now)
        {
            leader.reads.end_lease();
            self.drop_proposal(transfer.into_proposal(), Refusal::TransferTimedOut);
        }
    }

    /// Steps down. Before that it tells a voter that has the whole log, if there is one, to
    /// campaign.
    pub(super) fn resign(&mut self) {
        let last = self.log.last_index();
        let configuration = self.membership.current();
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let successor = leader
            .replication
            .caught_up(last)
            .find(|id| configuration.can_lead(*id));
        if let Some(to) = successor {
            self.send_timeout_now(to);
        }
        self.become_follower(self.term, None);
    }

    fn send_timeout_now(&mut self, to: NodeId) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let round = leader.reads.round();
        leader.reads.end_lease();
        if let Some(transfer) = &mut leader.transfer {
            transfer.timeout_now_sent(round);
        }
        self.outbox.send(to, self.term, Body::TimeoutNow { round });
    }

    /// Handles a validated request from the leader of `term` to take over. This replica campaigns
    /// at once, without a pre-vote.
    pub(super) fn receive_timeout_now(&mut self, from: NodeId, term: Term, round: u64) {
        if term < self.term {
            return;
        }
        self.follow(from, term);
        let stale = self.follower.is_stale_transfer(round);
        if self.may_campaign() && self.applier.installing().is_none() && !stale {
            self.campaign(Some(round));
        }
    }

    /// Whether this replica considers a candidate that its leader told to campaign in `round`.
    pub(super) fn accepts_transfer(&self, from: NodeId, term: Term, round: u64) -> bool {
        if term != self.term.next() {
            return false;
        }
        match &self.role {
            RoleState::Leader(leader) => leader
                .transfer
                .as_ref()
                .is_some_and(|transfer| transfer.sponsors(from, round)),
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => {
                !self.timer.restarted_recently(self.now) && !self.follower.is_stale_transfer(round)
            }
        }
    }
}
