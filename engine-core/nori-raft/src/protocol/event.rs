//! Events of a replica, for observers. No behaviour depends on them.

use norikv_types::{LogIndex, NodeId, Term, Version};
use serde::{Deserialize, Serialize};

use super::entry::SnapshotMeta;
use super::status::{PeerState, Role};

/// A state change in a replica, reported for logging, metrics and monitoring.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Event {
    /// The replica changed its role.
    RoleChanged {
        /// The new role.
        role: Role,
        /// The term in which the role changed.
        term: Term,
    },
    /// The replica advanced to a later term.
    TermChanged {
        /// The new term.
        term: Term,
    },
    /// The replica learned of a new leader, or no longer knows who the leader is.
    LeaderChanged {
        /// The new leader, if known.
        leader: Option<NodeId>,
        /// The replica's current term.
        term: Term,
    },
    /// The replica voted. The vote is sent only once it is durable.
    VoteCast {
        /// The candidate.
        candidate: NodeId,
        /// The term of the vote.
        term: Term,
    },
    /// The commit index advanced.
    CommitAdvanced {
        /// The new commit index.
        commit_index: LogIndex,
    },
    /// Entries that conflicted with the leader's log were removed.
    LogTruncated {
        /// The index of the first removed entry.
        from: LogIndex,
    },
    /// The active configuration changed. [`Raft::configuration`](crate::Raft::configuration)
    /// returns the new one.
    ConfigurationChanged {
        /// The index of the entry or snapshot that contains the configuration.
        index: LogIndex,
    },
    /// A leader changed a peer's replication state.
    PeerStateChanged {
        /// The peer.
        peer: NodeId,
        /// The peer's new state.
        state: PeerState,
    },
    /// The replica quiesced because the group is idle.
    Quiesced {
        /// The replica's current term.
        term: Term,
    },
    /// The replica is no longer quiesced.
    Woke {
        /// The replica's current term.
        term: Term,
    },
    /// Stored entries can no longer be read. The replica requests them from its peers.
    EntriesDamaged {
        /// The index of the first unreadable entry.
        from: LogIndex,
        /// The index of the last unreadable entry.
        up_to: LogIndex,
    },
    /// The replica requested the missing entries from every peer, and none sent them. The peers may
    /// have compacted them.
    ///
    /// If the state machine has durably applied these entries, the host can compact the log past
    /// them. The event repeats while the repair is stalled.
    RepairStalled,
    /// All missing entries have been recovered and are durable.
    Repaired,
    /// A snapshot replaced the state machine's state. The log was discarded too, unless it
    /// contained the snapshot's last entry.
    SnapshotInstalled {
        /// The snapshot's position in the log.
        snapshot: SnapshotMeta,
        /// Whether the log was kept.
        log_kept: bool,
    },
    /// A peer is missing an entry that it previously acknowledged to this leader. The event repeats
    /// with each heartbeat.
    ///
    /// A peer whose log is corrupt repairs itself. Otherwise the peer was started with an empty
    /// disk or an old copy of its disk, and will never catch up. The peer's host should then call
    /// [`Raft::check_rollback`](crate::Raft::check_rollback).
    PeerLostEntries {
        /// The peer.
        peer: NodeId,
        /// The term and index of the entry that the peer acknowledged.
        acknowledged: Version,
    },
}
