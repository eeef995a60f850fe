//! Reports the node's status.

use alloc::vec::Vec;

use norikv_types::{GroupId, NodeId};

use super::replicas::LocalReplica;
use crate::node::Node;
use crate::{GroupStatus, NodeConfig, NodeStatus, ReplicaStatus};

impl Node {
    /// Whether it has a replica of a group.
    #[must_use]
    pub fn holds(&self, group: GroupId) -> bool {
        self.replicas.contains(group)
    }

    /// The node's view of itself and its cluster.
    #[must_use]
    pub fn status(&self) -> NodeStatus {
        let groups = (0..self.cx.router.groups()).map(GroupId);
        let groups = groups.map(|group| self.group_status(group)).collect();
        NodeStatus {
            node: self.cx.config.id,
            cluster: self.cx.config.cluster,
            boot: self.cx.config.boot,
            ready: self.ready(),
            halted: self.halted.is_some(),
            calls: u32::try_from(self.requests.table().len()).unwrap_or(u32::MAX),
            groups,
            members: self.liveness.members(&self.map),
            map: self.map_status(),
            stored_bytes: 0,
        }
    }

    pub(crate) fn group_status(&self, group: GroupId) -> GroupStatus {
        GroupStatus {
            group,
            replicas: self.members_of(group),
            leader: self.replicas.leader_of(group),
            replica: self.replicas.get(group).map(replica_status),
        }
    }

    /// The members of a group by the local replica's configuration, or by the plan if there is
    /// none.
    fn members_of(&self, group: GroupId) -> Vec<NodeId> {
        let replica = self.replicas.get(group);
        match replica.and_then(|replica| replica.raft.configuration()) {
            Some(configuration) => configuration.members(),
            None => self.map.plan_of(&self.cx, group).to_vec(),
        }
    }

    /// The node's configuration.
    #[must_use]
    pub const fn config(&self) -> &NodeConfig {
        &self.cx.config
    }
}

fn replica_status(replica: &LocalReplica) -> ReplicaStatus {
    let status = replica.raft.status();
    ReplicaStatus {
        role: status.role,
        term: status.term,
        last_index: status.last.index,
        last_term: status.last.term,
        commit_index: status.commit_index,
        commit_term: status.commit_term,
        applied_index: replica.applied.index,
        flushed_index: replica.retention.flushed(),
        released_index: replica.retention.released(),
        ready: replica.ready(),
        in_doubt: replica.is_in_doubt(),
        asleep: replica.asleep,
        configuration: status.configuration,
        lease_until: status.lease_until,
        peers: status.peers,
    }
}
