//! The status of a node.

use alloc::vec::Vec;

use nori_raft::{Configuration, PeerStatus, Role};
use norikv_protocol::Member;
use norikv_types::{GroupId, LogIndex, Mono, NodeId, Term};
use serde::{Deserialize, Serialize};

/// A node's view of itself and its cluster, for `cluster status`, `/meta/cluster` and the page.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeStatus {
    /// This node.
    pub node: NodeId,
    /// Its cluster.
    pub cluster: u64,
    /// The random number of its start.
    pub boot: u64,
    /// Whether it can serve: see [`Node::ready`](crate::Node::ready).
    pub ready: bool,
    /// Whether it stopped for a failure of its disk.
    pub halted: bool,
    /// Calls in progress, including forwarded ones.
    pub calls: u32,
    /// The groups of the cluster, in order of ids.
    pub groups: Vec<GroupStatus>,
    /// The nodes of the cluster, in order of ids.
    pub members: Vec<Member>,
    /// The cluster's map, as far as it is known here.
    pub map: Option<MapStatus>,
    /// Bytes that the groups take on this node's disk, where its host says so; else 0.
    pub stored_bytes: u64,
}

/// The cluster's map as this node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MapStatus {
    /// Counts the changes.
    pub revision: u64,
    /// The cluster version: what every member understands.
    pub version: u16,
    /// Nodes with replicas that are gone at the same time, as this node sees it. Nothing moves by
    /// itself until all but one are back or removed.
    pub awaited: Vec<NodeId>,
    /// Whether this node was removed from the cluster. It then serves no requests, and its view of
    /// the other nodes is out of date.
    pub removed: bool,
    /// The group that replicates the map.
    pub group: GroupStatus,
}

/// A group as this node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupStatus {
    /// The group.
    pub group: GroupId,
    /// The nodes that hold it.
    pub replicas: Vec<NodeId>,
    /// Its leader, if known.
    pub leader: Option<NodeId>,
    /// This node's replica; `None` when it holds none.
    pub replica: Option<ReplicaStatus>,
}

/// A replica of a group on this node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaStatus {
    /// Its role.
    pub role: Role,
    /// Its term.
    pub term: Term,
    /// The last entry of its log.
    pub last_index: LogIndex,
    /// The term of that entry.
    pub last_term: Term,
    /// The last entry known to be committed.
    pub commit_index: LogIndex,
    /// The term of that entry; 0 if damage to the log hides it.
    pub commit_term: Term,
    /// The last entry applied.
    pub applied_index: LogIndex,
    /// The last entry that survives a crash without the log.
    pub flushed_index: LogIndex,
    /// The last entry released from the log.
    pub released_index: LogIndex,
    /// Whether it can serve.
    pub ready: bool,
    /// Whether damage in the log may have destroyed its vote. The replica is then inactive until
    /// the group's leader replaces it.
    pub in_doubt: bool,
    /// Whether it sleeps: there is nothing to do.
    pub asleep: bool,
    /// The members of the group, by the newest configuration in its log; `None` if no leader has
    /// sent one yet.
    pub configuration: Option<Configuration>,
    /// When a leader's lease ends, by its own clock, if it has one.
    pub lease_until: Option<Mono>,
    /// A leader's view of its peers, by id.
    pub peers: Vec<PeerStatus>,
}
