//! Counts the injected faults and the protocol states in which they occurred.
//!
//! **Invariant: a (fault, state) pair is counted only if it really occurred.** The state is sampled
//! just before the fault is injected.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use norikv_protocol::Role;
use serde::{Deserialize, Serialize};

use crate::Tally;
use crate::cluster::Worker;
use crate::cluster::plan::FaultKind;
use crate::cluster::system::Cluster;

/// Counts of faults and of (fault, state) pairs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// How often each kind of fault was injected.
    pub faults: Tally<FaultKind>,
    /// How often each kind of fault was injected in each state.
    pub pairs: Tally<(FaultKind, Phase)>,
}

/// A state of the cluster, or of the target node, at the time of a fault. Several states can hold
/// at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The node leads a group.
    Leading,
    /// The node is a follower in a group.
    Following,
    /// The node asks for votes or pre-votes.
    Campaigning,
    /// No process runs on the node.
    Down,
    /// No node knows a leader for some group.
    Leaderless,
    /// The log of the node is being written.
    Writing,
    /// Entries wait to be applied.
    Applying,
    /// A flush, a compaction or a log truncation is in progress.
    Maintaining,
    /// A follower needs a snapshot.
    Snapshot,
    /// Links are cut.
    Parted,
    /// A process is paused.
    Paused,
    /// A follower lacks entries that the leader has.
    Lagging,
    /// A replica on the node is quiesced.
    Asleep,
}

/// A state of a transaction across groups at the time of a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TransactionState {
    /// It holds a lock, and is not decided.
    Locked,
    /// It has committed, and a group has yet to store its part.
    Committed,
    /// One group besides the home has stored its part, and another has not.
    HalfFinished,
    /// A client waits for a cut, which may pause it.
    Cutting,
    /// A client waits for a page of a snapshot, which may pause it.
    Scanning,
}

/// Something that happens only in a cluster with a history. A mark without a count was not tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    /// A client waited behind another in the queue of a lock.
    LockQueued,
    /// A node returned to a follower that had kept far more log for it than it usually keeps.
    LogRetained,
    /// A watch was behind the events that a node had evicted from its history.
    HistoryEvicted,
    /// A host read a cold key before it applied the entry that needs it.
    Prefetched,
    /// A node began a full compaction.
    FullCompaction,
    /// The check of a steady state ran to its end.
    CostChecked,
    /// A replica took part in a comparison.
    Compared,
    /// Replicas that differed were rebuilt.
    Rebuilt,
    /// A range of a namespace needed another page.
    RangePaged,
    /// A watcher of a namespace was told of a compaction.
    WatcherCompacted,
    /// The records of a namespace were counted after its last sweep.
    NamespaceSwept,
    /// A discard dropped a namespace.
    NamespaceDiscarded,
    /// A page came from a pinned snapshot.
    PinRead,
    /// A scan continued on the state of a first page that had pinned nothing.
    FirstPageConfirmed,
    /// A scan continued on a new snapshot.
    SnapshotReplaced,
    /// A strict scan failed, since its snapshot was gone.
    SnapshotLost,
}

impl Mark {
    /// Every mark.
    pub const ALL: &[Self] = &[
        Self::LockQueued,
        Self::LogRetained,
        Self::HistoryEvicted,
        Self::Prefetched,
        Self::FullCompaction,
        Self::CostChecked,
        Self::Compared,
        Self::Rebuilt,
        Self::RangePaged,
        Self::WatcherCompacted,
        Self::NamespaceSwept,
        Self::NamespaceDiscarded,
        Self::PinRead,
        Self::FirstPageConfirmed,
        Self::SnapshotReplaced,
        Self::SnapshotLost,
    ];
}

impl TransactionState {
    /// Every state.
    pub const ALL: &[Self] = &[
        Self::Locked,
        Self::Committed,
        Self::HalfFinished,
        Self::Cutting,
        Self::Scanning,
    ];
}

impl Coverage {
    pub(crate) fn record_fault(&mut self, kind: FaultKind, phases: Vec<Phase>) {
        self.faults.count(kind);
        for phase in phases {
            self.pairs.count((kind, phase));
        }
    }

    /// Adds the counts of another run.
    pub fn add(&mut self, other: &Self) {
        self.faults.add(&other.faults);
        self.pairs.add(&other.pairs);
    }

    /// Pairs that never occurred, in order.
    #[must_use]
    pub fn missing(&self) -> Vec<(FaultKind, Phase)> {
        let all = FaultKind::ALL
            .into_iter()
            .flat_map(|kind| Phase::ALL.into_iter().map(move |phase| (kind, phase)));
        all.filter(|pair| self.pairs.of(*pair) == 0).collect()
    }
}

impl Phase {
    /// Every state.
    pub const ALL: [Self; 13] = [
        Self::Leading,
        Self::Following,
        Self::Campaigning,
        Self::Down,
        Self::Leaderless,
        Self::Writing,
        Self::Applying,
        Self::Maintaining,
        Self::Snapshot,
        Self::Parted,
        Self::Paused,
        Self::Lagging,
        Self::Asleep,
    ];

    /// The states that currently hold at `host`, or at any host if `host` is `None`.
    pub(crate) fn current(cluster: &Cluster, host: Option<usize>) -> Vec<Self> {
        let mut phases = Vec::new();
        let mut holds = |phase| {
            if !phases.contains(&phase) {
                phases.push(phase);
            }
        };
        let mut leaders = BTreeMap::new();
        for (nth, machine) in cluster.hosts().iter().enumerate() {
            let own = host.is_none_or(|host| host == nth);
            let Some(process) = &machine.process else {
                if own {
                    holds(Self::Down);
                }
                continue;
            };
            if machine.paused_until > cluster.now() {
                holds(Self::Paused);
            }
            if own {
                let queues = &process.queues;
                for (worker, phase) in [
                    (Worker::Log, Self::Writing),
                    (Worker::Apply, Self::Applying),
                    (Worker::Job, Self::Maintaining),
                    (Worker::Snapshot, Self::Snapshot),
                ] {
                    if queues.busy & worker.bit() != 0 {
                        holds(phase);
                    }
                }
            }
            for group in process.node.status().groups {
                *leaders.entry(group.group).or_insert(false) |= group.leader.is_some();
                let Some(replica) = group.replica else {
                    continue;
                };
                if own {
                    holds(match replica.role {
                        Role::Leader => Self::Leading,
                        Role::Candidate | Role::PreCandidate => Self::Campaigning,
                        Role::Follower => Self::Following,
                    });
                }
                if own && replica.asleep {
                    holds(Self::Asleep);
                }
                let lags = |peer: &norikv_protocol::PeerStatus| {
                    peer.match_index.0 + LAG < replica.last_index.0
                };
                let installs = |peer: &norikv_protocol::PeerStatus| {
                    peer.state == norikv_protocol::PeerState::Snapshot
                };
                if replica.peers.iter().any(installs) {
                    holds(Self::Snapshot);
                }
                if replica.peers.iter().any(lags) {
                    holds(Self::Lagging);
                }
            }
        }
        if leaders.values().any(|known| !known) {
            holds(Self::Leaderless);
        }
        if cluster.network().cuts().next().is_some() {
            holds(Self::Parted);
        }
        phases
    }
}

/// A follower counts as lagging if it lacks more than this many entries.
const LAG: u64 = 8;
