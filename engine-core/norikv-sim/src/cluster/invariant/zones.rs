//! Replicas of a group are in as many zones as possible. A node without a zone counts as a zone of
//! its own.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;

use norikv_placement::{ClusterMap, NodeEntry, NodeRole};
use norikv_types::{GroupId, NodeId};

/// Returns a description if a group spans fewer zones than it could. Groups that an operator pinned
/// are exempt.
pub(crate) fn shared(
    map: &ClusterMap,
    group: GroupId,
    is_there: impl Fn(NodeId) -> bool,
) -> Option<String> {
    let plan = (map.group_ids().zip(&map.groups)).find(|(id, _)| *id == group)?;
    let replicas = &plan.1.replicas;
    let can_hold = |member: &&NodeEntry| member.role == NodeRole::Active && is_there(member.node);
    let possible = zones(map.members.iter().filter(can_hold)).min(replicas.len());
    let used = zones(replicas.iter().filter_map(|node| map.member(*node)));
    (!plan.1.pinned && used < possible)
        .then(|| format!("{group} spans {used} zones on {replicas:?}, but could span {possible}"))
}

fn zones<'a>(members: impl Iterator<Item = &'a NodeEntry>) -> usize {
    let zone = |member: &'a NodeEntry| match member.zone.as_str() {
        "" => (member.node.0, ""),
        zone => (0, zone),
    };
    members.map(zone).collect::<BTreeSet<_>>().len()
}
