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
    /// Asks whether a campaign could succeed.
    PreCandidate,
    /// Asks for votes.
    Candidate,
    /// Accepts proposals and replicates its log to the group.
    Leader,
}

/// The state of a leader's replication to a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PeerState {
    /// Looks for the place where the logs agree, one message at a time.
    Probe,
    /// Streams entries without waiting.
    Replicate,
    /// Waits for a snapshot to arrive there.
    Snapshot,
}

/// A replica's role, term, indexes and peers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The replica.
    pub id: NodeId,
    /// Its role.
    pub role: Role,
    /// Its term.
    pub term: Term,
    /// The node that it voted for in that term.
    pub voted_for: Option<NodeId>,
    /// The leader of that term, where known.
    pub leader: Option<NodeId>,
    /// The members of the group, where known.
    pub configuration: Option<Configuration>,
    /// The log starts after this position.
    pub log_start: Version,
    /// The log's last entry.
    pub last: Version,
    /// Up to here the log survives a crash.
    pub durable_index: LogIndex,
    /// Up to here it is committed.
    pub commit_index: LogIndex,
    /// The term of the entry at `commit_index`, or 0 if it is unknown because the log is damaged.
    pub commit_term: Term,
    /// Up to here entries were handed out for application.
    pub handed_out_index: LogIndex,
    /// Up to here the host has applied.
    pub applied_index: LogIndex,
    /// When a leader's lease ends, if it has one.
    pub lease_until: Option<Mono>,
    /// A leader's view of its peers, by id.
    pub peers: Vec<PeerStatus>,
}

/// A leader's view of one peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerStatus {
    /// The peer.
    pub id: NodeId,
    /// The peer's replication state.
    pub state: PeerState,
    /// Up to here its log matches the leader's and is durable.
    pub match_index: LogIndex,
    /// The next entry to send to it.
    pub next_index: LogIndex,
    /// When it last answered, or when the leader was elected or woke.
    pub last_contact: Mono,
}

/// A replica's election timer, and the votes of its campaign.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ElectionStatus {
    /// When the timer started, and when it expires. A leader and a sleeping replica have none.
    pub timer: Option<(Mono, Mono)>,
    /// The voters that have granted their vote or pre-vote.
    pub granted: Vec<NodeId>,
    /// The voters that have refused it.
    pub refused: Vec<NodeId>,
}
