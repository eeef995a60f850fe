//! This node's replica of one group: its Raft, and the requests that wait for it.

mod bookkeeping;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_raft::{self as raft, Replica, Role};
use norikv_protocol::Replicas;
use norikv_types::{GroupId, LogIndex, Mono, NodeId, Term, Threshold, Version, WallMs};

use self::bookkeeping::Bookkeeping;
use super::retention::Retention;
use crate::Error;
use crate::base::context::metrics::NodeMetrics;
use crate::base::ids::PendingId;
use crate::base::time::history::TimeHistory;
use crate::base::time::{GroupTime, newest_timestamp};
use crate::config::NodeConfig;

/// A replica of a group on this node.
#[derive(Debug)]
pub(crate) struct LocalReplica {
    pub(crate) id: GroupId,
    pub(crate) raft: Replica,
    /// From Raft's last event. It may lag within one drain; a rejection by Raft then corrects it.
    pub(crate) role: Role,
    pub(crate) term: Term,
    /// Node 0: none. An `Option` would cost every quiesced replica 8 bytes.
    leader: NodeId,
    /// The last entry applied.
    pub(crate) applied: Version,
    /// `None` for most quiesced replicas: it is then derived from `applied`.
    pub(crate) bookkeeping: Option<Box<Bookkeeping>>,
    /// Proposals in the log, by index and term. One index may have several, of different terms.
    pub(crate) proposals: BTreeMap<(LogIndex, Term), PendingId>,
    /// Reads that wait until an index is applied.
    pub(crate) reads: BTreeSet<(LogIndex, PendingId)>,
    pub(crate) retention: Retention,
    /// Its part of the node's unflushed bytes.
    pub(crate) unflushed_bytes: u64,
    /// The deadline of its Raft, as registered with the node; [`Mono::MAX`]: none.
    pub(crate) deadline: Mono,
    pub(crate) is_quiesced: bool,
    /// Whether it has caught up with a leader at any time since it started.
    pub(crate) has_rejoined: bool,
    pub(crate) time: GroupTime,
    pub(crate) time_history: TimeHistory,
    /// The leader that this node watches while the group is quiesced; node 0: none.
    pub(crate) watched_leader: NodeId,
}

impl LocalReplica {
    pub(crate) fn new(
        config: &NodeConfig,
        common: &Arc<raft::Common>,
        id: GroupId,
        founders: &[NodeId],
        restored: raft::Restored,
        now: Mono,
    ) -> Result<Self, Error> {
        // Groups and nodes draw their election timeouts independently of each other.
        let seed = config.seed ^ config.id.0.rotate_left(32) ^ u64::from(id.0).rotate_left(48);
        let settings = settings(config, founders, seed);
        let applied = Version {
            term: term_at(&restored, restored.applied),
            index: restored.applied,
        };
        let stored = restored.configuration.as_ref();
        let member = stored.is_some_and(|members| members.contains(config.id));
        let configuration_index = stored.map_or(LogIndex(0), |_| restored.applied);
        let configuration = |entry: &raft::Entry| match &entry.payload {
            raft::Payload::Configuration(members) => {
                Some((entry.index, members.contains(config.id)))
            }
            raft::Payload::Noop | raft::Payload::Command(_) | raft::Payload::Elided => None,
        };
        let mut configurations = restored.entries.iter().rev().filter_map(configuration);
        let newest = configurations.next();
        let in_force_index = newest.map(|(index, _)| index);
        let mut newest_first = newest.into_iter().chain(configurations);
        let member_since = newest_first.find_map(|(index, member)| member.then_some(index));
        let bookkeeping = Bookkeeping {
            persisting: 0,
            applying: 0,
            configuration_index,
            in_force_index: in_force_index.unwrap_or(configuration_index),
            member,
            configurations: Vec::new(),
            led_since: LogIndex(0),
            invited_at: LogIndex(0),
            awaited_commit: (LogIndex(0), now),
            member_since: member_since.unwrap_or_default(),
        };
        let retention =
            Retention::new(restored.snapshot.index, restored.applied, &restored.entries);
        let mut time = GroupTime::unknown();
        time.note(newest_timestamp(&restored.entries), now);
        let raft = Replica::new(common, settings, restored, now)
            .map_err(|error| Error::Raft { group: id, error })?;
        let mut replica = Self {
            id,
            role: Role::Follower,
            term: applied.term,
            leader: NodeId(0),
            raft,
            applied,
            bookkeeping: Some(bookkeeping.into()),
            proposals: BTreeMap::new(),
            reads: BTreeSet::new(),
            retention,
            unflushed_bytes: 0,
            deadline: Mono::MAX,
            is_quiesced: false,
            has_rejoined: false,
            time,
            time_history: TimeHistory::new(now),
            watched_leader: NodeId(0),
        };
        replica.refresh();
        Ok(replica)
    }

    /// Copies role, term and leader from Raft.
    pub(crate) fn refresh(&mut self) {
        let status = self.raft.status();
        self.role = status.role;
        self.term = status.term;
        self.leader = status.leader.unwrap_or(NodeId(0));
    }

    pub(crate) fn leader(&self) -> Option<NodeId> {
        Some(self.leader).filter(|leader| *leader != NodeId(0))
    }

    pub(crate) fn leads(&self) -> bool {
        self.role == Role::Leader
    }

    /// Whether it knows that another replica leads.
    pub(crate) fn follows(&self) -> bool {
        !self.leads() && self.leader().is_some()
    }

    /// Whether damage in the log may have destroyed its latest vote. The replica then counts as
    /// lost until an empty one replaces it.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.raft.is_in_doubt()
    }

    /// Whether it can serve: its vote is not in doubt, and it has applied an entry of the present
    /// leader's term.
    pub(crate) fn ready(&self) -> bool {
        !self.is_in_doubt() && self.leader().is_some() && self.applied.term == self.term
    }

    /// Whether it is a voter by a committed configuration. `own` is this node.
    pub(crate) fn is_voter(&self, own: NodeId) -> bool {
        // While it catches up, it applies configurations in which an earlier replica here voted.
        let is_current = self.applied.index >= self.bookkeeping().member_since;
        let members = self.raft.configuration();
        let is_voter = members.is_some_and(|members| members.is_voter(own) && !members.is_joint());
        is_current && is_voter && self.is_configuration_applied()
    }

    /// Bytes of the entries that it accepted as the leader and has not applied yet.
    pub(crate) fn unapplied_bytes(&self) -> u64 {
        let led_since = self.bookkeeping.as_ref().map(|own| own.led_since);
        let from = self.applied.index.max(led_since.unwrap_or_default());
        self.retention.bytes_after(from)
    }

    /// The size of the entries that this leader streams to `node`, and that may not be on its disk yet.
    pub(crate) fn bytes_under_way(&self, node: NodeId) -> u64 {
        if self.leader() == Some(node) {
            return self.unapplied_bytes();
        }
        let mut peers = self.raft.status().peers.into_iter();
        let peer = peers.find(|peer| peer.id == node && peer.state == raft::PeerState::Replicate);
        peer.map_or(0, |peer| self.retention.bytes_after(peer.match_index))
    }

    /// Raises the group's replicated time to the restored `time`.
    pub(super) fn restore_time(&mut self, time: WallMs, now: Mono) {
        self.time.note(time, now);
        self.time_history.note(time, now);
    }

    /// Frees the memory that a quiesced replica does not need.
    pub(crate) fn trim(&mut self) {
        if self.proposals.is_empty() {
            self.proposals = BTreeMap::new();
        }
        if self.reads.is_empty() {
            self.reads = BTreeSet::new();
        }
        self.retention.trim();
        self.time_history.trim();
        if self.bookkeeping().is_derivable() {
            self.bookkeeping = None;
        }
    }

    /// Removes and returns the reads whose index is applied, in the order of their indexes.
    pub(super) fn take_ready_reads(&mut self) -> Vec<PendingId> {
        let next = (self.applied.index.next(), PendingId(0));
        let rest = match self.reads.last() {
            Some(last) if *last >= next => self.reads.split_off(&next),
            // Splitting would allocate memory for an empty set.
            _ => BTreeSet::new(),
        };
        core::mem::replace(&mut self.reads, rest)
            .into_iter()
            .map(|(_, id)| id)
            .collect()
    }

    /// Removes and returns the first proposal whose index is applied.
    pub(crate) fn pop_applied_proposal(&mut self) -> Option<(Version, PendingId)> {
        let first = self.proposals.first_entry()?;
        let (index, term) = *first.key();
        (index <= self.applied.index).then(|| (Version { term, index }, first.remove()))
    }

    /// The members and the leader of its group.
    pub(crate) fn members(&self) -> Replicas {
        let mut members = Replicas::default();
        if let Some(configuration) = self.raft.configuration() {
            members.voters = configuration.voters().to_vec();
            members.outgoing = configuration.outgoing().to_vec();
            members.learners = configuration.learners().to_vec();
            // Ask Raft itself: `self.leader` may not have the newest leader yet.
            members.leader = self.raft.leader();
        }
        members
    }

    /// Whether its configuration has `node`.
    pub(crate) fn has_member(&self, node: NodeId) -> bool {
        let configuration = self.raft.configuration();
        configuration.is_some_and(|members| members.contains(node))
    }

    /// Copies what an event of its Raft has changed.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "only a few of Raft's variants matter here"
    )]
    pub(crate) fn note_event(&mut self, metrics: &NodeMetrics, event: raft::Event) {
        match event {
            raft::Event::RoleChanged { role, term } => {
                let led = self.leads();
                (self.role, self.term) = (role, term);
                if self.leads() {
                    self.time.step();
                    self.bookkeeping_mut().led_since = self.retention.last_index();
                    // The log may have been truncated since.
                    self.bookkeeping_mut().invited_at = LogIndex(0);
                }
                if led != self.leads() {
                    metrics.raft.groups_led.add(if led { -1 } else { 1 });
                }
            }
            raft::Event::TermChanged { term } => self.term = term,
            raft::Event::LeaderChanged { leader, term } => {
                (self.leader, self.term) = (leader.unwrap_or(NodeId(0)), term);
            }
            raft::Event::ConfigurationChanged { index } => {
                self.bookkeeping_mut().in_force_index = index;
            }
            _ => {}
        }
    }
}

/// The Raft state that all replicas of a node share. `founders` are the members of most groups.
pub(super) fn common_of(config: &NodeConfig, founders: &[NodeId]) -> Arc<raft::Common> {
    let founders = founders.iter().copied().chain(
        // If the plan has no groups, any configuration is valid.
        founders.is_empty().then_some(config.id),
    );
    let configuration = match raft::Configuration::new(founders) {
        Ok(configuration) => configuration,
        Err(fault) => unreachable!("a plan names each node once: {fault}"),
    };
    raft::Common::new(settings(config, &[], 0), configuration)
}

fn settings(config: &NodeConfig, founders: &[NodeId], seed: u64) -> raft::Config {
    let options = &config.raft;
    let mut settings = raft::Config::new(config.id, founders.iter().copied(), seed);
    settings.election_timeout_min = options.election_timeout_min;
    settings.election_timeout_max = options.election_timeout_max;
    settings.heartbeat_interval = options.heartbeat_interval;
    settings.clock_drift_ppm = options.clock_drift_ppm;
    settings.inflight_messages_max = options.inflight_messages_max;
    // A replica that has stopped responding must leave room for the peer's other replicas.
    settings.inflight_bytes_max = (options.peer_inflight_bytes_max / 2).max(1);
    settings.append_bytes_max = options.append_bytes_max;
    settings.uncommitted_bytes_max = options.uncommitted_bytes_max;
    settings.thrifty_reads = true;
    settings.quiesce_after = options.quiesce_after;
    let share = UNAPPLIED_BYTES.get() / u64::from(config.groups.clamp(1, UNAPPLIED_SHARES_MAX));
    // The log splits long writes itself, and syncs once.
    settings.persist_bytes_max = u64::MAX;
    settings.unapplied_bytes_max = share;
    settings
}

fn term_at(restored: &raft::Restored, index: LogIndex) -> Term {
    restored
        .entries
        .iter()
        .find(|entry| entry.index == index)
        .map_or(restored.snapshot.term, |entry| entry.term)
}

/// The limit on bytes handed to the storage but not yet applied, across all groups.
const UNAPPLIED_BYTES: Threshold<u64> = Threshold::new("node_unapplied_bytes", 64 << 20);
/// With more groups than this, each group's share of that limit shrinks no further.
const UNAPPLIED_SHARES_MAX: u32 = 256;
