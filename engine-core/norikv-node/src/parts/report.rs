//! Reports the node's status.

use alloc::vec::Vec;

use norikv_types::{GroupId, NodeId};

use super::context::Context;
use super::map::MapCopy;
use super::planner::Planner;
use super::replicas::{LocalReplica, LocalReplicas};
use crate::{GroupStatus, MapStatus, ReplicaStatus};

pub(crate) fn group_status(
    cx: &Context,
    replicas: &LocalReplicas,
    map: &MapCopy,
    group: GroupId,
) -> GroupStatus {
    GroupStatus {
        group,
        replicas: members_of(cx, replicas, map, group),
        leader: replicas.leader_of(group),
        replica: replicas.get(group).map(replica_status),
    }
}

/// The members of a group by the local replica's configuration, or by the plan if there is
/// none.
fn members_of(
    cx: &Context,
    replicas: &LocalReplicas,
    map: &MapCopy,
    group: GroupId,
) -> Vec<NodeId> {
    let replica = replicas.get(group);
    match replica.and_then(|replica| replica.raft.configuration()) {
        Some(configuration) => configuration.members(),
        None => map.plan_of(cx, group).to_vec(),
    }
}

pub(crate) fn map_status(
    cx: &Context,
    replicas: &LocalReplicas,
    map: &MapCopy,
    planner: &Planner,
) -> Option<MapStatus> {
    let current = map.get()?;
    Some(MapStatus {
        revision: current.revision,
        version: current.version,
        awaited: planner.awaited(current),
        removed: map.is_dismissed(),
        group: group_status(cx, replicas, map, GroupId::MAP),
    })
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
