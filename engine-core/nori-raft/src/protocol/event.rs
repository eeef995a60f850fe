//! Events of a replica, for observers. No behaviour depends on them.

use norikv_types::{LogIndex, NodeId, Term};
use serde::{Deserialize, Serialize};

use super::entry::SnapshotMeta;
use super::status::{PeerState, Role};

/// A change inside a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Event {
    /// It took another role.
    RoleChanged {
        /// The new one.
        role: Role,
        /// In this term.
        term: Term,
    },
    /// It moved to another term.
    TermChanged {
        /// The new one.
        term: Term,
    },
    /// It knows another leader, or none.
    LeaderChanged {
        /// The new one.
        leader: Option<NodeId>,
        /// In this term.
        term: Term,
    },
    /// It voted. The vote is sent only once it is durable.
    VoteCast {
        /// The candidate.
        candidate: NodeId,
        /// In this term.
        term: Term,
    },
    /// More of the log is committed.
    CommitAdvanced {
        /// Up to here.
        commit_index: LogIndex,
    },
    /// Entries that conflicted with the leader's were dropped.
    LogTruncated {
        /// From here on.
        from: LogIndex,
    },
    /// Another configuration is in force, as [`Raft::configuration`](crate::Raft::configuration)
    /// says.
    ConfigurationChanged {
        /// Its entry, or the snapshot that brought it.
        index: LogIndex,
    },
    /// A leader treats a peer differently.
    PeerStateChanged {
        /// The peer.
        peer: NodeId,
        /// The peer's new state.
        state: PeerState,
    },
    /// It fell asleep: the group is idle.
    Quiesced {
        /// In this term.
        term: Term,
    },
    /// It woke.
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
    /// them. Repeated while it stays so.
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
}
