//! The status of a replica, for observers.

use alloc::vec::Vec;

use norikv_types::{LogIndex, Mono, NodeId, Term, Version};
use serde::{Deserialize, Serialize};

use super::configuration::Configuration;

/// A replica's role (Raft §5.1; pre-candidates: dissertation §9.6).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Replicates the leader's log.
    Follower,
    /// Requests pre-votes to find out whether it could win an election.
    PreCandidate,
    /// Requests votes to become the leader.
    Candidate,
    /// Accepts proposals and replicates its log to the group.
    Leader,
}

/// The state of a leader's replication to a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PeerState {
    /// The leader is searching for the last index at which the logs match, one message at a time.
    Probe,
    /// The leader streams entries without waiting for each acknowledgement.
    Replicate,
    /// The leader is waiting for the peer to receive a snapshot.
    Snapshot,
}

/// A replica's role, term, indexes and peers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The replica's node id.
    pub id: NodeId,
    /// The current role.
    pub role: Role,
    /// The current term.
    pub term: Term,
    /// The node that the replica voted for in `term`.
    pub voted_for: Option<NodeId>,
    /// The leader of `term`, if known.
    pub leader: Option<NodeId>,
    /// The members of the group, if known.
    pub configuration: Option<Configuration>,
    /// The log starts after this position.
    pub log_start: Version,
    /// The log's last entry.
    pub last: Version,
    /// The index of the last durable entry.
    pub durable_index: LogIndex,
    /// The index of the last entry that is known to be committed.
    pub commit_index: LogIndex,
    /// The term of the entry at `commit_index`, or 0 if it is unknown because the log is corrupt.
    pub commit_term: Term,
    /// The index of the last entry that was passed to the host to be applied.
    pub handed_out_index: LogIndex,
    /// The index of the last entry that the host has reported as applied.
    pub applied_index: LogIndex,
    /// When the lease expires, if this replica is the leader and holds one.
    pub lease_until: Option<Mono>,
    /// The leader's view of its peers, sorted by id. Empty on other replicas.
    pub peers: Vec<PeerStatus>,
}

/// A leader's view of one peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerStatus {
    /// The peer.
    pub id: NodeId,
    /// The peer's replication state.
    pub state: PeerState,
    /// The index up to which the peer's log matches the leader's and is durable.
    pub match_index: LogIndex,
    /// The index of the next entry to send to the peer.
    pub next_index: LogIndex,
    /// When the peer last responded, or when the leader was elected or left quiescence.
    pub last_contact: Mono,
}

/// A replica's election timer, and the votes of its campaign.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ElectionStatus {
    /// When the election timer started, and when it expires. `None` if no timer is running, as on a
    /// leader or a quiesced replica.
    pub timer: Option<(Mono, Mono)>,
    /// The voters that have granted their vote or pre-vote.
    pub granted: Vec<NodeId>,
    /// The voters that have rejected the request.
    pub refused: Vec<NodeId>,
}
