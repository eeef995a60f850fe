//! Log replication: what a leader sends and commits, and what a follower acknowledges.
//!
//! Owns [`Replication`] (a leader's peers, their progress, and its heartbeat) and [`FollowerState`]
//! (how far a follower's log matches the leader's). Uses `protocol` and `log`.
//!
//! **Invariant: only entries of the leader's own term are committed by counting replicas; earlier
//! entries are committed with them** (Raft §5.4.2). A leader counts its own log only as far as it
//! is durable, but sends entries while its own write is still under way (dissertation §10.2.1). It
//! never changes or drops an entry of its log (Raft §5.3), and steps down when no quorum answered
//! for an election timeout (check-quorum, dissertation §6.2).

mod append;
mod follower;
mod heartbeat;
mod loss;
#[cfg(feature = "mutants")]
pub(crate) mod mutants;
mod peers;
mod progress;
mod reply;
mod snapshot;
mod window;

use alloc::vec::Vec;

use norikv_types::{LogIndex, Mono, NodeId};

use self::progress::Peer;
use crate::log::Log;
use crate::protocol::{Config, Configuration, PeerState, PeerStatus};

pub(crate) use self::append::AppendSender;
pub(crate) use self::follower::{FollowerState, rejection_hint};
pub use self::heartbeat::next_beat;
pub(crate) use self::reply::check_reply;
pub use self::window::SendWindow;
pub(crate) use self::window::Unlimited;

/// A leader's replication of its log.
#[derive(Debug)]
pub(crate) struct Replication {
    /// The first entry of the leader's term. Once it is committed, the leader's commit index is up
    /// to date.
    first_index: LogIndex,
    /// The other members, by id, and recently removed ones.
    peers: Vec<Peer>,
    /// Whether a node that was a member in this term may be missing from `peers`.
    has_dropped_peers: bool,
    /// Command bytes above the commit index.
    uncommitted_bytes: u64,
    /// When to send heartbeats next.
    heartbeat_at: Mono,
}

impl Replication {
    /// A new leader, which appends its first entry next. It has no peers yet.
    pub(crate) fn new(log: &Log, commit_index: LogIndex, config: &Config, now: Mono) -> Self {
        Self {
            first_index: log.last_index().next(),
            peers: Vec::new(),
            has_dropped_peers: false,
            uncommitted_bytes: log.recent_bytes_in(commit_index, log.last_index()),
            heartbeat_at: next_beat(config.heartbeat_interval, now),
        }
    }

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
            uncommitted_bytes: 0,
            heartbeat_at: next_beat(config.heartbeat_interval, now),
        }
    }

    /// The leader appended a command of `size` bytes.
    pub(crate) const fn appended(&mut self, size: u64) {
        self.uncommitted_bytes = self.uncommitted_bytes.saturating_add(size);
    }

    /// The commit index moved from `old` to `new`. Returns whether this committed the first entry
    /// of the term.
    pub(crate) fn committed(&mut self, old: LogIndex, new: LogIndex, log: &Log) -> bool {
        let bytes = log.recent_bytes_in(old, new);
        assert!(
            self.uncommitted_bytes >= bytes,
            "every byte above the commit index is counted"
        );
        self.uncommitted_bytes -= bytes;
        !self.is_term_committed(old) && self.is_term_committed(new)
    }

    /// Frees the memory that an awake leader reuses.
    pub(crate) fn trim(&mut self) {
        self.peers.iter_mut().for_each(Peer::trim);
    }

    /// Up to here the leader `own` may commit: a quorum holds the log durably (Raft §5.3).
    /// `durable` is the leader's durable index.
    pub(crate) fn committable_index(
        &self,
        configuration: &Configuration,
        own: NodeId,
        durable: LogIndex,
    ) -> Option<LogIndex> {
        let index = configuration.quorum().committed_index(|id| {
            if id == own {
                return Some(durable);
            }
            self.peer(id).map(|peer| peer.match_index)
        });
        #[cfg(feature = "mutants")]
        let index =
            index.max(mutants::miscount(self, configuration, own, durable).unwrap_or_default());
        #[cfg(feature = "mutants")]
        if mutants::commits_old_term() {
            return Some(index);
        }
        // Raft §5.4.2: an entry of an earlier term is never committed by counting replicas.
        (index >= self.first_index).then_some(index)
    }

    /// The newest round that a quorum answered. The leader `own` has begun `newest`.
    pub(crate) fn confirmed_round(
        &self,
        configuration: &Configuration,
        own: NodeId,
        newest: u64,
    ) -> u64 {
        configuration.quorum().reached(|id| {
            if id == own {
                return newest;
            }
            self.peer(id).map_or(0, |peer| peer.acked_round)
        })
    }

    /// Notes which peers were not needed for `round`, which has just been confirmed.
    pub(crate) fn mark_spares(&mut self, round: u64) {
        for peer in &mut self.peers {
            peer.is_spare = peer.acked_round < round;
        }
    }

    /// Whether the leader `own` has a quorum without the spare peers. A change of members can end that.
    pub(crate) fn has_quorum_without_spares(
        &self,
        configuration: &Configuration,
        own: NodeId,
    ) -> bool {
        let is_asked = |id| id == own || self.peer(id).is_some_and(|peer| !peer.is_spare);
        configuration.quorum().reached(|id| u64::from(is_asked(id))) > 0
    }

    /// Whether `commit_index` covers an entry of the leader's term.
    pub(crate) fn is_term_committed(&self, commit_index: LogIndex) -> bool {
        commit_index >= self.first_index
    }

    /// Whether a command of `size` bytes stays within [`Config::uncommitted_bytes_max`].
    pub(crate) const fn has_capacity(&self, size: u64, config: &Config) -> bool {
        let total = self.uncommitted_bytes.saturating_add(size);
        self.uncommitted_bytes == 0 || total <= config.uncommitted_bytes_max
    }

    /// The highest index that every peer holds, capped at `limit`.
    pub(crate) fn replicated_by_all(&self, limit: LogIndex) -> LogIndex {
        let held = self.peers.iter().map(|peer| peer.match_index);
        held.fold(limit, LogIndex::min)
    }

    /// The peers that hold the whole log, which ends at `last`.
    pub(crate) fn caught_up(&self, last: LogIndex) -> impl Iterator<Item = NodeId> {
        let peers = self
            .peers
            .iter()
            .filter(move |peer| peer.match_index == last);
        peers.map(|peer| peer.id)
    }

    /// Whether every peer holds the log up to `last`, and none is probed or gets a snapshot.
    pub(crate) fn is_in_sync(&self, last: LogIndex) -> bool {
        let in_sync =
            |peer: &Peer| peer.match_index == last && peer.state() == PeerState::Replicate;
        self.peers.iter().all(in_sync)
    }

    /// Whether no command is uncommitted and every peer holds the log up to `last`.
    pub(crate) fn is_quiet(&self, last: LogIndex) -> bool {
        self.uncommitted_bytes == 0 && self.peers.iter().all(|peer| peer.match_index == last)
    }

    pub(crate) fn inflight_bytes(&self, id: NodeId, config: &Config) -> u64 {
        self.peer(id).map_or(0, |peer| peer.inflight_bytes(config))
    }

    /// Whether the entry at `index` was streamed to a peer that has not acknowledged it.
    pub(crate) fn is_in_flight(&self, id: NodeId, index: LogIndex) -> bool {
        self.peer(id)
            .is_some_and(|peer| peer.state() == PeerState::Replicate && index > peer.match_index)
    }

    pub(crate) fn peer_ids(&self) -> impl Iterator<Item = NodeId> {
        self.peers.iter().map(|peer| peer.id)
    }

    pub(crate) fn peer_statuses(&self) -> Vec<PeerStatus> {
        self.peers.iter().map(Peer::status).collect()
    }

    fn peer(&self, id: NodeId) -> Option<&Peer> {
        self.peers.iter().find(|peer| peer.id == id)
    }

    fn peer_mut(&mut self, id: NodeId) -> Option<&mut Peer> {
        self.peers.iter_mut().find(|peer| peer.id == id)
    }
}
