//! The differences between two maps, by group.

use alloc::vec::Vec;

use norikv_types::{GroupId, NodeId};

use crate::ClusterMap;

/// What changes for one group between two maps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupMove {
    /// The group.
    pub group: GroupId,
    /// Nodes that get a replica, ascending.
    pub add: Vec<NodeId>,
    /// Nodes that give up their replica, ascending.
    pub remove: Vec<NodeId>,
    /// The new preferred leader, if it changed.
    pub lead: Option<NodeId>,
}

impl ClusterMap {
    /// The moves that turn this map's placement into that of `next`. Unchanged groups are omitted.
    #[must_use]
    pub fn moves_to(&self, next: &Self) -> Vec<GroupMove> {
        let moved = |group| {
            let (before, after) = (self.replicas(group), next.replicas(group));
            let lead = after.first().copied();
            let change = GroupMove {
                group,
                add: missing(before, after),
                remove: missing(after, before),
                lead: lead.filter(|lead| before.first() != Some(lead)),
            };
            let stays = change.add.is_empty() && change.remove.is_empty() && change.lead.is_none();
            (!stays).then_some(change)
        };
        next.group_ids().filter_map(moved).collect()
    }
}

/// The nodes of `all` that are not among `some`, ascending.
fn missing(some: &[NodeId], all: &[NodeId]) -> Vec<NodeId> {
    let mut missing = all.to_vec();
    missing.retain(|node| !some.contains(node));
    missing.sort_unstable();
    missing
}

#[cfg(test)]
mod tests;
