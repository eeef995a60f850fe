//! The status of a node.

use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{GroupId, NodeId};

use crate::{Member, ReplicaStatus};

/// A node's view of itself and its cluster, for `cluster status`, `/meta/cluster` and the page.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeStatus {
    /// This node.
    pub node: NodeId,
    /// Its cluster.
    pub cluster: u64,
    /// The random number of its start.
    pub boot: u64,
    /// Whether it can serve now.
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
    /// For how long the calls of its disk have been late; `None` while the disk makes progress.
    pub disk_stall: Option<Duration>,
    /// The first damage that it has found in its storage since its start.
    pub damage: Option<String>,
    /// The members from which nothing has arrived for some seconds, in order of ids.
    pub unheard: Vec<NodeId>,
}

/// The cluster's map as this node sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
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
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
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

impl NodeStatus {
    /// The status of a node that is not ready, and knows no group and no member.
    #[must_use]
    pub const fn new(node: NodeId, cluster: u64) -> Self {
        Self {
            node,
            cluster,
            boot: 0,
            ready: false,
            halted: false,
            calls: 0,
            groups: Vec::new(),
            members: Vec::new(),
            map: None,
            stored_bytes: 0,
            disk_stall: None,
            damage: None,
            unheard: Vec::new(),
        }
    }
}

impl MapStatus {
    /// The status of a map that awaits no node.
    #[must_use]
    pub const fn new(revision: u64, version: u16, group: GroupStatus) -> Self {
        Self {
            revision,
            version,
            awaited: Vec::new(),
            removed: false,
            group,
        }
    }
}

impl GroupStatus {
    /// The status of a group without a replica on this node.
    #[must_use]
    pub const fn new(group: GroupId, replicas: Vec<NodeId>, leader: Option<NodeId>) -> Self {
        Self {
            group,
            replicas,
            leader,
            replica: None,
        }
    }
}
