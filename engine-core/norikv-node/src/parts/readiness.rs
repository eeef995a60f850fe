//! Decides whether this node can serve.
//!
//! **Invariant: a node that started empty in an existing cluster is ready only once it votes in
//! every group of its plan, and every other group has replaced it.** Operators replace the next
//! disk when this node is ready. Before that, a group has no vote to spare.
//!
//! The map records the end of that wait, so a restart does not end it: the node's entry gets the id
//! of the new directory only after the node has regained its votes. An invited node has no votes to
//! regain, so its entry gets the id at once.

use norikv_placement::{MapChange, NodeEntry, NodeRole};

use super::context::Context;
use super::map::MapCopy;
use super::planner::Planner;
use super::replicas::LocalReplicas;
use crate::FoundingRole;

/// Whether this node started empty in an existing cluster, and a group still lacks the vote that
/// was lost with its disk.
pub(crate) fn is_regaining_votes(
    cx: &Context,
    replicas: &LocalReplicas,
    map: &MapCopy,
    planner: &Planner,
) -> bool {
    let (own, directory) = (cx.config.id, &cx.config.directory);
    let entry = map.get().and_then(|map| map.member(own));
    let is_recorded = entry.map_or(0, |entry| entry.directory) == directory.id.0;
    let is_invited = entry.is_some_and(|entry| matches!(entry.role, NodeRole::Invited { .. }));
    if directory.standing != FoundingRole::Joined || is_recorded || is_invited {
        return false;
    }
    // The initial placement is the plan only for the initial nodes of a cluster without a map.
    let lacks_plan = directory.has_map() || !cx.config.nodes.contains(&own);
    if map.get().is_none() && lacks_plan {
        return true;
    }
    let groups = cx.all_groups().filter(|group| cx.has_group(*group));
    let mut planned = groups.filter(|group| map.plan_of(cx, *group).contains(&own));
    let lacks_vote = planned.any(|group| {
        let replica = replicas.get(group);
        replica.is_none_or(|replica| !replica.votes(own))
    });
    lacks_vote || may_be_leaving_groups(cx, map, planner)
}

/// Whether a group may still list this node although its plan does not, as during a drain. Such
/// a group removes this node in the change that promotes its successor.
pub(crate) fn may_be_leaving_groups(cx: &Context, map: &MapCopy, planner: &Planner) -> bool {
    let is_unplanned = |group| !map.plan_of(cx, group).contains(&cx.config.id);
    map.get().is_some() && !planner.is_only_where_planned() && cx.all_groups().any(is_unplanned)
}

/// The change that updates this node's entry in the map: the node may be new, or have another
/// directory or address.
pub(crate) fn own_entry_update(
    cx: &Context,
    replicas: &LocalReplicas,
    map: &MapCopy,
    planner: &Planner,
) -> Option<MapChange> {
    let known = map.get()?.member(cx.config.id)?;
    // The new id ends the wait of a node that lost its disk.
    let directory = if is_regaining_votes(cx, replicas, map, planner) {
        known.directory
    } else {
        cx.config.directory.id.0
    };
    let entry = NodeEntry {
        node: known.node,
        role: known.role,
        directory,
        ..cx.config.entry.clone()
    };
    let is_invited = matches!(known.role, NodeRole::Invited { .. });
    (is_invited || entry != *known).then_some(MapChange::Introduce(entry))
}
