//! Events of a replica, for observers. No behaviour depends on them.

use norikv_types::{LogIndex, NodeId, Term, Version};
use serde::{Deserialize, Serialize};

use super::entry::SnapshotMeta;
use super::status::{PeerState, Role};

/// A change inside a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Event {
    /// The replica changed its role.
    RoleChanged {
        /// The new role.
        role: Role,
        /// In this term.
        term: Term,
    },
    /// The replica moved to another term.
    TermChanged {
        /// The new term.
        term: Term,
    },
    /// The replica learned of another leader, or no longer knows a leader.
    LeaderChanged {
        /// The new leader, if known.
        leader: Option<NodeId>,
        /// In this term.
        term: Term,
    },
    /// The replica voted. The vote is sent only once it is durable.
    VoteCast {
        /// The candidate.
        candidate: NodeId,
        /// In this term.
        term: Term,
    },
    /// More of the log is committed.
    CommitAdvanced {
        /// The new commit index.
        commit_index: LogIndex,
    },
    /// Entries that conflicted with the leader's were dropped.
    LogTruncated {
        /// The first dropped index.
        from: LogIndex,
    },
    /// The configuration in force changed. [`Raft::configuration`](crate::Raft::configuration)
    /// returns the new one.
    ConfigurationChanged {
        /// Its entry, or the snapshot that brought it.
        index: LogIndex,
    },
    /// A leader changed a peer's replication state.
    PeerStateChanged {
        /// The peer.
        peer: NodeId,
        /// The peer's new state.
        state: PeerState,
    },
    /// The replica went to sleep because the group is idle.
    Quiesced {
        /// In this term.
        term: Term,
    },
    /// The replica woke up.
    Woke {
        /// In this term.
        term: Term,
    },
    /// Entries that were stored cannot be read any more. Peers are asked for them.
    EntriesDamaged {
        /// The first one.
        from: LogIndex,
        /// The last one.
        up_to: LogIndex,
    },
    /// Every peer was asked for the missing entries, and none sent them: they may be compacted
    /// there. If the host's state machine holds them durably, the host can compact this log past
    /// them. The event repeats while the repair is stalled.
    RepairStalled,
    /// All missing entries are back, and durable.
    Repaired,
    /// A snapshot replaced the state, and also the log unless that contained the snapshot's
    /// position.
    SnapshotInstalled {
        /// What it covers.
        snapshot: SnapshotMeta,
        /// Whether the log was kept.
        log_kept: bool,
    },
    /// A peer lacks an entry that it has acknowledged to this leader. The event repeats with each
    /// heartbeat. A peer with a damaged log repairs itself. Any other peer has an empty disk or an
    /// old copy of it, and never catches up: its host calls
    /// [`Raft::check_rollback`](crate::Raft::check_rollback).
    PeerLostEntries {
        /// The peer.
        peer: NodeId,
        /// The entry.
        acknowledged: Version,
    },
}
