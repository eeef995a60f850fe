//! How a leader changes the members of the group.
//!
//! **Invariant: one change at a time, and none before the leader knows what is committed.** A
//! change is refused while another one is uncommitted or joint (dissertation §4.1), and before an
//! entry of the leader's own term is committed. Otherwise two leaders could each have an
//! uncommitted configuration, with majorities that share no voter (Ongaro, raft-dev, 10 July 2015).
//! A leader that is no longer a voter leads, without counting itself, until that configuration is
//! committed, and then steps down (dissertation §4.2.2).

use norikv_types::{Mono, NodeId};

use super::Raft;
use super::leader::LeaderState;
#[cfg(feature = "mutants")]
use super::mutants;
use super::role::RoleState;
use crate::protocol::{Configuration, MembershipChange, Output, Payload, ProposalId, Refusal};
use crate::replication::Peer;

impl LeaderState {
    /// New members get entries. Removed ones get them for a while, to learn of their removal.
    /// Witnesses get them without commands.
    fn follow(&mut self, configuration: &Configuration, own: NodeId, now: Mono, leaves_at: Mono) {
        let members = configuration.members();
        // A removed witness gets nothing: it would no longer count as a witness and get commands.
        let before = self.peers.len();
        self.peers
            .retain(|peer| !peer.witness || members.contains(&peer.id));
        self.has_dropped_peers |= self.peers.len() < before;
        for peer in &mut self.peers {
            match (members.contains(&peer.id), peer.leaves_at) {
                (true, None) => {}
                // It may have erased its data.
                (true, Some(_)) => {
                    *peer = Peer::new(peer.id, self.first_index, now);
                    peer.since_round = self.reads.round() + 1;
                }
                (false, earlier) => peer.leaves_at = earlier.or(Some(leaves_at)),
            }
        }
        for id in members {
            if id != own && self.peer(id).is_none() {
                let mut peer = Peer::new(id, self.first_index, now);
                // A node that was a member in this term before may have answered rounds then.
                if self.has_dropped_peers {
                    peer.since_round = self.reads.round() + 1;
                }
                self.peers.push(peer);
            }
        }
        self.peers.sort_unstable_by_key(|peer| peer.id);
        for peer in &mut self.peers {
            peer.witness = configuration.is_witness(peer.id);
        }
    }

    /// Drops removed members that had time to learn of it.
    pub(crate) fn forget_removed(&mut self, now: Mono) {
        let before = self.peers.len();
        self.peers
            .retain(|peer| peer.leaves_at.is_none_or(|at| now < at));
        self.has_dropped_peers |= self.peers.len() < before;
    }
}

impl Raft {
    /// Appends another configuration, or refuses to.
    pub(crate) fn change_membership(&mut self, proposal: ProposalId, change: &MembershipChange) {
        let next = match &self.role {
            RoleState::Leader(leader) if leader.transfer.is_some() => Err(Refusal::Transferring),
            RoleState::Leader(leader) => {
                let term_committed = self.commit_index >= leader.first_index;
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

    /// Another configuration is in force: a leader replicates to its members.
    pub(crate) fn update_peers(&mut self) {
        let (own, now) = (self.config.id, self.now);
        if let RoleState::Leader(leader) = &mut self.role {
            let leaves_at = now + REMOVAL_GRACE_TIMEOUTS * self.config.election_timeout_max;
            leader.follow(self.membership.current(), own, now, leaves_at);
        }
    }

    /// What a leader does once a configuration is committed: it leaves a joint one, and steps down
    /// when it is no voter.
    pub(crate) fn configuration_committed(&mut self) {
        let RoleState::Leader(leader) = &self.role else {
            return;
        };
        if self.commit_index < leader.first_index || self.membership.is_uncommitted() {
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

/// Election timeouts for which a removed member still gets entries.
const REMOVAL_GRACE_TIMEOUTS: u32 = 3;
