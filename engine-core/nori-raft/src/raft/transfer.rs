//! How a leader hands over its leadership (dissertation §3.10).
//!
//! **Invariant: once a leader has told another replica to campaign, no earlier round gives the
//! leader a lease.** Voters consider that replica's vote request even if they hear from the leader.
//! So the request carries the leader's newest round, and a voter that has heard a later one ignores
//! it. No round begins until the transfer has ended. If the leader gives up the transfer and the
//! request arrives late, the voters that support the leader's new lease have heard a later round
//! and ignore it.

use norikv_types::{Mono, Mutant, NodeId, Term, breaks};

use super::Raft;
use super::role::RoleState;
use crate::protocol::{Body, Message, Output, ProposalId, Refusal};

/// A transfer under way.
#[derive(Debug)]
pub(crate) struct LeadershipTransfer {
    proposal: ProposalId,
    to: NodeId,
    /// When the leader gives up and leads on.
    deadline: Mono,
    /// The round in which the target was told to campaign; no round begins after it.
    transfer_round: Option<u64>,
}

impl LeadershipTransfer {
    /// Whether no round may begin.
    pub(crate) const fn blocks_rounds(&self) -> bool {
        self.transfer_round.is_some()
    }

    pub(crate) const fn deadline(&self) -> Mono {
        self.deadline
    }

    /// This replica no longer leads.
    pub(crate) const fn into_proposal(self) -> ProposalId {
        self.proposal
    }
}

impl Raft {
    /// Hands the leadership to `to`, or refuses to.
    pub(crate) fn transfer(&mut self, proposal: ProposalId, to: NodeId) {
        let configuration = self.membership.current();
        let eligible = configuration.is_voter(to) && !configuration.is_witness(to);
        let reason = match &mut self.role {
            RoleState::Leader(leader) if leader.transfer.is_some() => Refusal::Transferring,
            RoleState::Leader(_) if to == self.config.id || !eligible => Refusal::BadTarget,
            RoleState::Leader(leader) => {
                // "If leadership transfer does not complete after about an election timeout, the
                // prior leader aborts the transfer" (dissertation §3.10).
                leader.transfer = Some(LeadershipTransfer {
                    proposal,
                    to,
                    deadline: self.now + self.config.election_timeout_max,
                    transfer_round: None,
                });
                leader.lease.end();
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
    pub(crate) fn advance_transfer(&mut self) {
        let last = self.log.last_index();
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let Some(transfer) = &leader.transfer else {
            return;
        };
        let to = transfer.to;
        if leader.peer(to).is_some_and(|peer| peer.match_index == last) {
            self.send_timeout_now(to);
        }
    }

    /// Gives up a transfer whose time is up: the leader still leads.
    pub(crate) fn expire_transfer(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        if let Some(transfer) = leader
            .transfer
            .take_if(|transfer| transfer.deadline <= self.now)
        {
            leader.lease.end();
            self.drop_proposal(transfer.proposal, Refusal::TransferTimedOut);
        }
    }

    /// Steps down. Before that it tells a voter that has the whole log, if there is one, to
    /// campaign.
    pub(crate) fn resign(&mut self) {
        let last = self.log.last_index();
        let configuration = self.membership.current();
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let successor = leader.peers.iter().find(|peer| {
            let id = peer.id;
            let eligible = configuration.is_voter(id) && !configuration.is_witness(id);
            eligible && peer.match_index == last
        });
        if let Some(to) = successor.map(|peer| peer.id) {
            self.send_timeout_now(to);
        }
        self.become_follower(self.term, None);
    }

    fn send_timeout_now(&mut self, to: NodeId) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let round = leader.reads.round();
        leader.lease.end();
        if let Some(transfer) = &mut leader.transfer {
            transfer.transfer_round = Some(round);
        }
        self.outbox.push(Output::Send {
            to,
            message: Message {
                term: self.term,
                body: Body::TimeoutNow { round },
            },
        });
    }

    /// The leader of `term`, checked, wants this replica to take over: it campaigns at once, without
    /// a pre-vote.
    pub(crate) fn receive_timeout_now(&mut self, from: NodeId, term: Term, round: u64) {
        if term < self.term {
            return;
        }
        self.follow(from, term);
        let heard_later = round < self.follower.round && !breaks(Mutant::StaleTransferHeeded);
        if self.may_campaign() && self.applier.installing().is_none() && !heard_later {
            self.campaign(Some(round));
        }
    }

    /// Whether this replica considers a candidate that its leader told to campaign in `round`.
    pub(crate) fn accepts_transfer(&self, from: NodeId, term: Term, round: u64) -> bool {
        if term != self.term.next() {
            return false;
        }
        match &self.role {
            RoleState::Leader(leader) => leader.transfer.as_ref().is_some_and(|transfer| {
                transfer.to == from && transfer.transfer_round == Some(round)
            }),
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => {
                !self.timer.restarted_recently(self.now)
                    && (round >= self.follower.round || breaks(Mutant::StaleTransferHeeded))
            }
        }
    }
}
