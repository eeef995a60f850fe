//! The leader: appends proposals, sends them and its heartbeats, and commits. `replication.rs`
//! states the invariant.

use bytes::Bytes;
use norikv_types::{LogIndex, Mono, NodeId, Version};

use super::Raft;
use super::role::RoleState;
use crate::election::{LeadershipTransfer, needs_all_votes, with_sole_voter};
use crate::protocol::{AppendReply, Entry, Output, Payload, ProposalId, Refusal};
use crate::reads::LeaderReads;
use crate::replication::{AppendSender, Replication};

/// The state that only a leader has.
#[derive(Debug)]
pub(super) struct LeaderState {
    pub(super) replication: Replication,
    pub(super) reads: LeaderReads,
    pub(super) transfer: Option<LeadershipTransfer>,
}

impl LeaderState {
    pub(super) const fn new(replication: Replication, reads: LeaderReads) -> Self {
        Self {
            replication,
            reads,
            transfer: None,
        }
    }

    /// Whether nothing is in progress and every peer holds the whole log, which ends at `last`.
    pub(super) fn is_quiet(&self, last: LogIndex) -> bool {
        self.transfer.is_none() && self.reads.is_idle() && self.replication.is_quiet(last)
    }

    /// When to send heartbeats, or to give up a transfer; `None` without peers.
    pub(super) fn deadline(&self) -> Option<Mono> {
        let heartbeat = self.replication.heartbeat_at()?;
        let transfer = self.transfer.as_ref().map(LeadershipTransfer::deadline);
        Some(transfer.map_or(heartbeat, |at| at.min(heartbeat)))
    }

    /// Whether a transfer prevents new rounds.
    pub(super) fn blocks_rounds(&self) -> bool {
        let transfer = self.transfer.as_ref();
        transfer.is_some_and(LeadershipTransfer::blocks_rounds)
    }
}

impl Raft {
    /// A quorum voted for this replica: opens its term with a no-op (dissertation §6.4), or with
    /// the initial configuration if the log has none (dissertation §4.4). If an operator made it
    /// lead alone, it opens its term with the configuration in which only it votes.
    pub(super) fn become_leader(&mut self) {
        assert!(
            self.durability.hard_state_durable() && self.ballot.voted_for() == Some(self.config.id),
            "a leader's own vote is durable before it counts"
        );
        let mut alone = match &mut self.role {
            RoleState::Candidate(tally) => tally.take_alone(),
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Leader(_) => None,
        };
        if alone.is_none() && needs_all_votes(self.term, self.log.last().term) {
            // No joint configuration is needed. A replica with this entry is a learner, and one
            // without it needs every vote, which this replica's newer log denies it.
            alone = with_sole_voter(self.membership.current(), self.config.id, &[]).map(Into::into);
        }
        let replication = Replication::new(&self.log, self.commit_index, &self.config, self.now);
        let mut leader = LeaderState::new(replication, LeaderReads::new(&self.config, 0));
        // The first round travels with the no-op.
        leader.reads.begin_round(self.now);
        self.set_role(RoleState::Leader(leader.into()));
        self.update_peers();
        self.set_leader(Some(self.config.id));
        self.append(match alone {
            Some(alone) => Payload::Configuration(alone),
            None if self.membership.index() == LogIndex(0) => {
                Payload::Configuration(self.membership.current().clone().into())
            }
            None => Payload::Noop,
        });
        self.confirm_rounds();
    }

    /// Appends a command, or rejects it.
    pub(super) fn propose(&mut self, proposal: ProposalId, command: Bytes) {
        let size = command.len() as u64;
        let reason = match &self.role {
            RoleState::Leader(leader) if leader.transfer.is_some() => Refusal::Transferring,
            // This leader is about to step down. An entry appended now might reach only a witness,
            // and then no replica that can lead would win that witness's vote.
            RoleState::Leader(_) if !self.membership.current().is_voter(self.config.id) => {
                Refusal::Transferring
            }
            RoleState::Leader(leader) if !leader.replication.has_capacity(size, &self.config) => {
                Refusal::Overloaded
            }
            RoleState::Leader(_) => {
                let version = self.append(Payload::Command(command));
                return self.outbox.push(Output::Appended { proposal, version });
            }
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => {
                Refusal::NotLeader
            }
        };
        self.drop_proposal(proposal, reason);
    }

    pub(super) fn drop_proposal(&mut self, proposal: ProposalId, reason: Refusal) {
        self.outbox.push(Output::Dropped {
            proposal,
            reason,
            leader: self.leader,
        });
    }

    pub(super) fn append(&mut self, payload: Payload) -> Version {
        let RoleState::Leader(leader) = &mut self.role else {
            unreachable!("only a leader appends");
        };
        leader.replication.appended(payload.size());
        let version = Version {
            term: self.term,
            index: self.log.last_index().next(),
        };
        let configuration = match &payload {
            Payload::Configuration(configuration) => Some((**configuration).clone()),
            Payload::Noop | Payload::Command(_) | Payload::Elided => None,
        };
        self.log.push(Entry {
            term: version.term,
            index: version.index,
            payload,
        });
        self.durability.stage_entries(version.index);
        if let Some(configuration) = configuration {
            self.membership.push(version.index, configuration);
            self.configuration_changed();
        }
        version
    }

    /// If the heartbeat is due, begins a new round, or steps down if no quorum responds.
    pub(super) fn heartbeat(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let replication = &mut leader.replication;
        if !replication.take_heartbeat(&self.config, self.now) {
            return;
        }
        self.log.sweep();
        if !replication.has_quorum(self.membership.current(), &self.config, self.now) {
            return self.become_follower(self.term, None);
        }
        if let Some((replication, mut sender)) = self.replication() {
            replication.review_peers(&mut sender);
        }
        if !self.ask_to_quiesce() {
            self.quiescence.cancel_request();
            self.begin_round();
            self.advance_transfer();
        }
    }

    /// Sends heartbeats in a new round, or repeats the newest round while a transfer blocks new
    /// ones.
    pub(super) fn begin_round(&mut self) {
        self.send_round(false);
    }

    /// Leaving peers out is as safe as losing their messages: the round still needs a majority.
    pub(super) fn begin_round_for_reads(&mut self) {
        let RoleState::Leader(leader) = &self.role else {
            return;
        };
        // A follower that reads needs this round too, since it carries the commit index.
        let skips_spares = self.config.thrifty_reads
            && !leader.reads.has_remote_reads()
            && leader
                .replication
                .has_quorum_without_spares(self.membership.current(), self.config.id);
        self.send_round(skips_spares);
    }

    fn send_round(&mut self, skips_spares: bool) {
        if let RoleState::Leader(leader) = &mut self.role
            && !leader.blocks_rounds()
        {
            leader.reads.begin_round(self.now);
        }
        if let Some((replication, mut sender)) = self.replication() {
            replication.send_heartbeats(&mut sender, skips_spares);
        }
        self.confirm_rounds();
    }

    /// Borrows a leader's replication state together with the sender for its appends.
    #[inline]
    pub(super) fn replication(&mut self) -> Option<(&mut Replication, AppendSender<'_>)> {
        let RoleState::Leader(leader) = &mut self.role else {
            return None;
        };
        let sender = AppendSender {
            config: &self.config,
            log: &mut self.log,
            outbox: &mut self.outbox,
            now: self.now,
            term: self.term,
            commit_index: self.commit_index,
            round: leader.reads.round(),
        };
        Some((&mut leader.replication, sender))
    }

    /// Handles a validated reply to an append of this term.
    pub(super) fn receive_append_reply(&mut self, from: NodeId, reply: AppendReply) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let (replication, round) = (&mut leader.replication, leader.reads.round());
        let advance =
            replication.receive_reply(from, reply, round, &self.log, self.now, &mut self.outbox);
        if let Some(match_index) = advance.match_index {
            self.advance_transfer();
            if match_index > self.commit_index {
                self.advance_commit();
            }
        }
        if advance.round {
            self.confirm_rounds();
        }
    }

    /// A peer has lost its log: its acknowledgements no longer count, and the entries are sent
    /// again. The group stays awake until the peer has them.
    pub(super) fn peer_forgot(&mut self, id: NodeId) {
        if matches!(self.role, RoleState::Leader(_)) {
            self.wake(self.now);
        }
        if let RoleState::Leader(leader) = &mut self.role {
            let (last, round) = (self.log.last_index(), leader.reads.round());
            leader.replication.reset_peer(id, last, round, self.now);
        }
    }

    pub(super) fn peer_unreachable(&mut self, id: NodeId) {
        if self.leader == Some(id) {
            self.wake(self.now);
        }
        if let RoleState::Leader(leader) = &mut self.role
            && leader.replication.unreachable(id)
        {
            return;
        }
        if self.leader == Some(id) {
            self.timer.leader_lost(&self.config, self.now);
        }
    }

    /// Commits the entries that a quorum holds durably.
    pub(super) fn advance_commit(&mut self) {
        let RoleState::Leader(leader) = &self.role else {
            return;
        };
        let (own, durable) = (self.config.id, self.durability.durable_index());
        let index = leader
            .replication
            .committable_index(self.membership.current(), own, durable);
        if let Some(index) = index.filter(|index| *index > self.commit_index) {
            self.commit(index);
        }
    }
}
