//! The leader: replicates its log and commits entries.
//!
//! **Invariant: only entries of the leader's own term are committed by counting replicas; what
//! precedes them is committed with them** (Raft §5.4.2). A leader counts its own log only as far as
//! it is durable, but sends entries while its own write is still under way (dissertation §10.2.1).
//! It never changes or drops an entry of its log (Raft §5.3), and steps down when no quorum
//! answered for an election timeout (check-quorum, dissertation §6.2).

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::{LogIndex, Mono, Mutant, NodeId, Version, breaks};

use super::Raft;
use super::role::RoleState;
use crate::election::LeadershipTransfer;
use crate::protocol::{
    Append, AppendOutcome, AppendReply, Body, Config, Entries, Entry, Event, Message, Output,
    Payload, PeerState, ProposalId, Reader, Refusal, VoteResult,
};
use crate::reads::LeaderReads;
use crate::replication::{Peer, Progress, next_beat};

/// The state of a leader.
#[derive(Debug)]
pub(crate) struct LeaderState {
    /// The first entry of the leader's term. Once it is committed, the leader knows all that is
    /// committed.
    pub(crate) first_index: LogIndex,
    /// The other members, by id, and recently removed ones.
    pub(crate) peers: Vec<Peer>,
    /// Whether a node that was a member in this term may be missing from `peers`.
    pub(crate) has_dropped_peers: bool,
    pub(crate) reads: LeaderReads,
    pub(crate) transfer: Option<LeadershipTransfer>,
    /// Command bytes above the commit index.
    uncommitted_bytes: u64,
    /// When to send heartbeats next.
    heartbeat_at: Mono,
}

impl LeaderState {
    /// A leader whose peers hold its whole log, up to `last`, which is committed.
    pub(crate) fn resumed(
        config: &Config,
        peers: impl Iterator<Item = NodeId>,
        last: LogIndex,
        round: u64,
        now: Mono,
    ) -> Self {
        Self {
            first_index: last,
            peers: peers
                .map(|id| Peer::matched(id, last, round, now))
                .collect(),
            has_dropped_peers: true,
            reads: LeaderReads::new(config, round),
            transfer: None,
            uncommitted_bytes: 0,
            heartbeat_at: next_beat(config.heartbeat_interval, now),
        }
    }

    /// Whether nothing is under way and every peer holds the log up to `last`, which is all of it.
    pub(crate) fn is_quiet(&self, last: LogIndex) -> bool {
        self.transfer.is_none()
            && self.uncommitted_bytes == 0
            && self.reads.is_idle()
            && self.peers.iter().all(|peer| peer.match_index == last)
    }

    pub(crate) fn peer(&self, id: NodeId) -> Option<&Peer> {
        self.peers.iter().find(|peer| peer.id == id)
    }

    pub(crate) fn peer_mut(&mut self, id: NodeId) -> Option<&mut Peer> {
        self.peers.iter_mut().find(|peer| peer.id == id)
    }

    /// Schedules the next heartbeat after `now`.
    pub(crate) fn beat_after(&mut self, interval: core::time::Duration, now: Mono) {
        self.heartbeat_at = next_beat(interval, now);
    }

    /// Frees the memory that an awake leader reuses.
    pub(crate) fn trim(&mut self) {
        self.reads.trim();
        self.peers.iter_mut().for_each(Peer::trim);
    }

    /// When to send, or to give up a transfer; `None` without peers.
    pub(crate) fn deadline(&self) -> Option<Mono> {
        if self.peers.is_empty() {
            return None;
        }
        let transfer = self.transfer.as_ref().map(LeadershipTransfer::deadline);
        Some(transfer.map_or(self.heartbeat_at, |at| at.min(self.heartbeat_at)))
    }

    /// Whether a transfer prevents new rounds.
    pub(crate) fn blocks_rounds(&self) -> bool {
        let transfer = self.transfer.as_ref();
        transfer.is_some_and(LeadershipTransfer::blocks_rounds)
    }
}

impl Raft {
    /// A quorum voted for this replica: opens its term with a no-op (dissertation §6.4), or with
    /// the founding configuration if the log has none (dissertation §4.4). If an operator made it
    /// lead alone, it opens its term with the configuration in which only it votes.
    pub(crate) fn become_leader(&mut self) {
        assert!(
            self.durability.hard_state_durable() && self.ballot.voted_for() == Some(self.config.id),
            "a leader's own vote is durable before it counts"
        );
        let alone = match &mut self.role {
            RoleState::Candidate(tally) => tally.take_alone(),
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Leader(_) => None,
        };
        let first_index = self.log.last_index().next();
        let uncommitted = self
            .log
            .recent_bytes_in(self.commit_index, first_index.prev());
        let mut leader = LeaderState {
            first_index,
            peers: Vec::new(),
            has_dropped_peers: false,
            reads: LeaderReads::new(&self.config, 0),
            transfer: None,
            uncommitted_bytes: uncommitted,
            heartbeat_at: next_beat(self.config.heartbeat_interval, self.now),
        };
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

    /// Appends a command, or refuses it.
    pub(crate) fn propose(&mut self, proposal: ProposalId, command: Bytes) {
        let size = command.len() as u64;
        let reason = match &self.role {
            RoleState::Leader(leader) if leader.transfer.is_some() => Refusal::Transferring,
            // This leader is about to step down. An entry appended now might reach only a witness,
            // and then no replica that can lead would win that witness's vote.
            RoleState::Leader(_) if !self.membership.current().is_voter(self.config.id) => {
                Refusal::Transferring
            }
            RoleState::Leader(leader) => {
                let total = leader.uncommitted_bytes.saturating_add(size);
                if leader.uncommitted_bytes == 0 || total <= self.config.uncommitted_bytes_max {
                    let version = self.append(Payload::Command(command));
                    self.outbox.push(Output::Appended { proposal, version });
                    return;
                }
                Refusal::Overloaded
            }
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => {
                Refusal::NotLeader
            }
        };
        self.drop_proposal(proposal, reason);
    }

    pub(crate) fn drop_proposal(&mut self, proposal: ProposalId, reason: Refusal) {
        self.outbox.push(Output::Dropped {
            proposal,
            reason,
            leader: self.leader,
        });
    }

    pub(crate) fn append(&mut self, payload: Payload) -> Version {
        let RoleState::Leader(leader) = &mut self.role else {
            unreachable!("only a leader appends");
        };
        leader.uncommitted_bytes = leader.uncommitted_bytes.saturating_add(payload.size());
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

    /// The heartbeat is due: steps down without a quorum, else begins a round.
    pub(crate) fn heartbeat(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        if self.now < leader.heartbeat_at {
            return;
        }
        leader.heartbeat_at = next_beat(self.config.heartbeat_interval, self.now);
        self.log.sweep();
        let patience = self.config.election_timeout_max;
        let heard = self.membership.current().quorum().vote_result(|id| {
            let peer = leader.peer(id);
            let lately = peer.is_some_and(|peer| self.now.since(peer.last_contact) < patience);
            Some(id == self.config.id || lately)
        });
        if heard != VoteResult::Won {
            self.become_follower(self.term, None);
            return;
        }
        leader.forget_removed(self.now);
        for peer in &mut leader.peers {
            peer.detect_losses(&self.config, self.now);
        }
        if !self.ask_to_quiesce() {
            self.quiescence.cancel_request();
            self.begin_round();
            self.advance_transfer();
        }
    }

    /// Sends an empty append to every peer. To a probed peer it is the probe. For the others `prev`
    /// is their match index, which stays valid when messages are reordered. It also tells a peer
    /// that restarted in a quiet group that its log matches, so that the peer can commit it.
    pub(crate) fn begin_round(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let round = if leader.blocks_rounds() {
            leader.reads.round()
        } else {
            leader.reads.begin_round(self.now)
        };
        for peer in &mut leader.peers {
            let index = match &peer.progress {
                Progress::Probe { next_index, .. } => next_index.prev(),
                Progress::Replicate { .. } | Progress::Snapshot(_) => peer.match_index,
            };
            let mut prev = Version::default();
            if let Some(term) = self.log.term(index) {
                prev = Version { term, index };
                if let Progress::Probe { waiting, .. } = &mut peer.progress {
                    *waiting = true;
                }
            }
            self.outbox.push(Output::Send {
                to: peer.id,
                message: Message {
                    term: self.term,
                    body: Body::Append(Append {
                        prev,
                        entries: Entries::new(),
                        commit_index: self.commit_index,
                        round,
                    }),
                },
            });
        }
        self.confirm_rounds();
    }

    /// Sends every peer what it lacks, as far as its window allows.
    pub(crate) fn replicate(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let (last, recent_from) = (self.log.last_index(), self.log.recent_from());
        let start = self.log.start().index;
        let round = leader.reads.round();
        let durable = self.durability.durable_index();
        for peer in &mut leader.peers {
            // A witness gets only what is durable here. If this replica lost entries in a crash
            // that only the witness has, the witness would refuse every candidate, and it cannot
            // lead itself.
            let last = match peer.witness {
                true => last.min(durable),
                false => last,
            };
            loop {
                let (next, streams) = match &peer.progress {
                    Progress::Probe {
                        next_index,
                        waiting: false,
                    } => (*next_index, false),
                    Progress::Replicate {
                        next_index,
                        inflight,
                        ..
                    } if *next_index <= last && inflight.has_room(&self.config) => {
                        (*next_index, true)
                    }
                    Progress::Probe { .. } | Progress::Replicate { .. } | Progress::Snapshot(_) => {
                        break;
                    }
                };
                let prev = next.prev();
                let prev_term = self.log.term(prev).filter(|_| next > peer.unreadable);
                let Some(prev_term) = prev_term else {
                    assert!(
                        prev < start || next <= peer.unreadable,
                        "nothing beyond the log is sent"
                    );
                    let export = peer.needs_snapshot(start.max(peer.unreadable));
                    self.outbox.push(Output::Event(Event::PeerStateChanged {
                        peer: peer.id,
                        state: PeerState::Snapshot,
                    }));
                    if export {
                        self.outbox.push(Output::ExportSnapshot { to: peer.id });
                    }
                    break;
                };
                if streams && next < recent_from {
                    // Only one stretch at a time is read back for a peer.
                    if peer.fetching.is_none() {
                        peer.fetching = Some(next);
                        self.outbox.push(Output::FetchEntries {
                            reader: Reader::Peer(peer.id),
                            from: next,
                            up_to: recent_from.prev(),
                            bytes_max: u64::from(self.config.append_bytes_max),
                        });
                    }
                    break;
                }
                // A probe carries entries only if they are in memory.
                let (entries, bytes) = match next >= recent_from && next <= last {
                    true => {
                        let bytes_max = u64::from(self.config.append_bytes_max);
                        self.log.share_some(next, last, bytes_max)
                    }
                    false => (Entries::new(), 0),
                };
                let end = LogIndex(prev.0 + entries.len() as u64);
                peer.sent(end, bytes, self.now);
                let append = Append {
                    prev: Version {
                        term: prev_term,
                        index: prev,
                    },
                    entries: peer.adapt(entries),
                    commit_index: self.commit_index,
                    round,
                };
                self.outbox.push(Output::Send {
                    to: peer.id,
                    message: Message {
                        term: self.term,
                        body: Body::Append(append),
                    },
                });
            }
        }
    }

    /// An answer of this term, checked.
    pub(crate) fn receive_append_reply(&mut self, from: NodeId, reply: AppendReply) {
        let start = self.log.start().index;
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let Some(peer) = leader.peer_mut(from) else {
            return;
        };
        if reply.round < peer.since_round {
            return;
        }
        let (state, matched) = (peer.state(), peer.match_index);
        let answered = peer.acked_round;
        match reply.outcome {
            // It answers an append of an earlier term.
            AppendOutcome::Outdated => return,
            AppendOutcome::Accepted {
                match_index,
                received_index,
                installing,
            } => peer.accepted(reply.round, match_index, received_index, installing, start),
            AppendOutcome::Rejected { prev_index, hint } => {
                let agreed = self.log.agreement_before(hint).index;
                // This log begins after the hint: believe the peer.
                let agreed = if hint.index < start {
                    hint.index
                } else {
                    agreed
                };
                peer.rejected(prev_index, agreed);
            }
        }
        peer.answered(reply.round, self.now);
        let changed = (peer.state() != state).then(|| peer.state());
        let (match_index, confirms) = (peer.match_index, peer.acked_round > answered);
        if let Some(state) = changed {
            self.outbox
                .event(Event::PeerStateChanged { peer: from, state });
        }
        if match_index > matched {
            self.advance_transfer();
            if match_index > self.commit_index {
                self.advance_commit();
            }
        }
        if confirms {
            self.confirm_rounds();
        }
    }

    /// A peer has lost its log: its acknowledgements no longer count, and the entries are sent
    /// again. The group stays awake until the peer has them.
    pub(crate) fn peer_forgot(&mut self, id: NodeId) {
        if matches!(self.role, RoleState::Leader(_)) {
            self.wake(self.now);
        }
        let (next_index, now) = (self.log.last_index().next(), self.now);
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let since_round = leader.reads.round() + 1;
        let Some(peer) = leader.peer_mut(id) else {
            return;
        };
        // Skip this if it was done before and the peer has not answered since.
        if peer.since_round == 0 || peer.acked_round >= peer.since_round {
            let leaves_at = peer.leaves_at;
            *peer = Peer::new(id, next_index, now);
            peer.leaves_at = leaves_at;
            peer.since_round = since_round;
        }
    }

    pub(crate) fn peer_unreachable(&mut self, id: NodeId) {
        if self.leader == Some(id) {
            self.wake(self.now);
        }
        if let RoleState::Leader(leader) = &mut self.role
            && let Some(peer) = leader.peer_mut(id)
        {
            peer.unreachable();
        } else if self.leader == Some(id) {
            self.timer.leader_lost(&self.config, self.now);
        }
    }

    /// Commits what a quorum holds durably (Raft §5.3, §5.4.2).
    pub(crate) fn advance_commit(&mut self) {
        let RoleState::Leader(leader) = &self.role else {
            return;
        };
        let own = self.durability.durable_index();
        let configuration = self.membership.current();
        let index = configuration.quorum().committed_index(|id| {
            if id == self.config.id {
                return Some(own);
            }
            leader.peer(id).map(|peer| peer.match_index)
        });
        let index = index.max(self.miscounted(leader).unwrap_or_default());
        if index <= self.commit_index {
            return;
        }
        // Raft §5.4.2: an entry of an earlier term is never committed by counting replicas.
        if index >= leader.first_index || breaks(Mutant::CommitsOldTerm) {
            self.commit(index);
        }
    }

    /// A leader's bookkeeping when its commit index moves from `old`.
    pub(crate) fn leader_commit_advanced(&mut self, old: LogIndex) {
        let commit_index = self.commit_index;
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let bytes = self.log.recent_bytes_in(old, commit_index);
        assert!(
            leader.uncommitted_bytes >= bytes,
            "every byte above the commit index is counted"
        );
        leader.uncommitted_bytes -= bytes;
        if old < leader.first_index && commit_index >= leader.first_index {
            leader.reads.term_committed(commit_index);
        }
    }

    /// The commit index of the mutants that count one replica too many.
    fn miscounted(&self, leader: &LeaderState) -> Option<LogIndex> {
        let one_too_many = breaks(Mutant::LeaderCountsTwice)
            || breaks(Mutant::LearnerCounts)
            || breaks(Mutant::RemovedLeaderCounts);
        if !one_too_many {
            return None;
        }
        let configuration = self.membership.current();
        let own = self.durability.durable_index();
        let votes = |id: &NodeId| configuration.voters().contains(id);
        let mut counted: Vec<LogIndex> = leader
            .peers
            .iter()
            .filter(|peer| votes(&peer.id) || breaks(Mutant::LearnerCounts))
            .map(|peer| peer.match_index)
            .collect();
        if votes(&self.config.id) || breaks(Mutant::RemovedLeaderCounts) {
            counted.push(own);
        }
        if breaks(Mutant::LeaderCountsTwice) {
            counted.push(own);
        }
        counted.sort_unstable_by(|a, b| b.cmp(a));
        let size = configuration.quorum().incoming.size();
        counted.get(size - 1).copied()
    }
}
