//! Full replication is restored soon after the last fault. The voters of each group are exactly the
//! nodes that the cluster map assigns to it, and each of those nodes has a replica.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use nori_raft::Configuration;
use norikv_placement::ClusterMap;
use norikv_types::{GroupId, NodeId};

/// Compares a group's newest committed configuration with the map. Returns a description of the
/// difference, if there is one.
pub(crate) fn misplaced(
    map: &ClusterMap,
    group: GroupId,
    own: &Configuration,
    is_there: impl Fn(NodeId) -> bool,
) -> Option<String> {
    let mut plan: Vec<NodeId> = map.replicas(group).to_vec();
    plan.sort_unstable();
    if let Some(node) = plan.iter().find(|node| !is_there(**node)) {
        return Some(format!("the map has {group} on {node}, which is gone"));
    }
    let voters = own.voters();
    (voters != plan).then(|| format!("{group} is on {voters:?}; the map has it on {plan:?}"))
}

#[cfg(test)]
mod tests;
