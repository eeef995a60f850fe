//! The planner: the leader of the map's group replaces missing nodes and rebalances replicas.
//!
//! **Invariant: replicas are replaced for at most one missing node at a time.** If several nodes
//! with replicas are missing, the cause is probably not a single machine. The planner then waits
//! until all but one are back, or an operator removes them.

mod survey;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use norikv_placement::{ClusterMap, Leaders, NodeRole};
use norikv_protocol::{Expect, MemberState, cluster_version};
use norikv_types::{GroupId, Mono, NodeId};

use self::survey::Survey;
use super::map_tasks::MapGoal;
use crate::base::context::Context;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::membership::bootstrap::Bootstrap;
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;

/// The planner's inputs besides the map.
#[derive(Debug, Default)]
pub(crate) struct Planner {
    /// Members that are gone, and since when.
    gone: BTreeMap<NodeId, Mono>,
    /// Members that do not answer at this moment. SWIM takes seconds to call them gone.
    silent: BTreeSet<NodeId>,
    /// Members that held no replica in the last survey under the current map.
    empty: BTreeSet<NodeId>,
    /// The preference that was stored with the map when this node last read it.
    leaders: Leaders,
    /// The revision of that map, and its log index. A change of the preference keeps the revision.
    leaders_read_at: (u64, u64),
    /// Members that are down or stalled, while there is a preference. Others of their zone lead.
    unfit: BTreeSet<NodeId>,
    survey: Survey,
    cache: PlanCache,
    /// A survey has shown that only groups whose plan has this node list it as a member.
    is_only_where_planned: bool,
}

/// Remembers that the current map needs no moves. Planning a thousand groups takes tens of
/// milliseconds, and its result depends only on the map, the preference for leaders, and the members
/// that are away or unfit to lead.
#[derive(Debug, Default)]
pub(crate) struct PlanCache {
    /// The members that were away when the map was found to be as planned.
    away: Option<BTreeSet<NodeId>>,
}

impl PlanCache {
    /// Whether the map needs no moves while the members in `away` are absent. Calls `is_placed`
    /// only if the response is not cached.
    fn is_balanced(&mut self, away: BTreeSet<NodeId>, is_placed: impl FnOnce() -> bool) -> bool {
        if self.away.as_ref() != Some(&away) {
            self.away = is_placed().then_some(away);
        }
        self.away.is_some()
    }
}

impl Planner {
    /// Drops the conclusions about the previous map.
    pub(crate) fn map_changed(&mut self) {
        self.cache = PlanCache::default();
        self.is_only_where_planned = false;
        self.empty.clear();
        self.survey.abandon();
    }

    /// Plans with the preference of the map that has this `revision` and this version in its group,
    /// unless a newer one was read before.
    pub(crate) fn prefer(&mut self, leaders: Leaders, revision: u64, stored: Expect) {
        let index = match stored {
            Expect::Version(version) => version.index.0,
            Expect::Any | Expect::Absent => 0,
        };
        if (revision, index) < self.leaders_read_at {
            return;
        }
        self.leaders_read_at = (revision, index);
        if self.leaders != leaders {
            (self.leaders, self.cache) = (leaders, PlanCache::default());
            self.unfit.clear();
        }
    }

    /// Whether a survey has shown that only groups whose plan has this node list it as a member.
    pub(crate) const fn is_only_where_planned(&self) -> bool {
        self.is_only_where_planned
    }

    /// Updates the members that are gone, silent or unfit to lead.
    pub(crate) fn note_gone(&mut self, cx: &Context, liveness: &Liveness, map: &MapCopy) {
        let present = liveness.nodes_in(&[MemberState::Alive, MemberState::Suspect]);
        let (own, now) = (cx.config.id, cx.now);
        let gone = map.nodes().iter();
        let gone = gone.filter(|node| **node != own && !present.contains(node));
        let before = core::mem::take(&mut self.gone);
        let since = |node: &NodeId| (*node, before.get(node).copied().unwrap_or(now));
        self.gone = gone.map(since).collect();
        let nodes = map.nodes().iter().copied();
        self.silent = nodes.filter(|node| !liveness.may_respond(*node)).collect();
        self.silent.remove(&own);
        let is_unfit = |node: &NodeId| {
            let is_down = self.gone.contains_key(node) || self.silent.contains(node);
            self.leaders != Leaders::Spread && (is_down || liveness.yields_leadership(now, *node))
        };
        let unfit = map.nodes().iter().copied().filter(is_unfit).collect();
        if self.unfit != unfit {
            (self.unfit, self.cache) = (unfit, PlanCache::default());
        }
    }

    /// Whether [`planned`](Self::planned) would leave this node's map as it is.
    pub(crate) fn is_as_planned(
        &mut self,
        cx: &Context,
        bootstrap: &Bootstrap,
        map: &ClusterMap,
    ) -> bool {
        let mut cache = core::mem::take(&mut self.cache);
        let is_placed = || self.planned(cx, bootstrap, map) == *map;
        // With replication 1, placement avoids silent nodes. The cache's key omits them.
        let is_cached =
            self.awaited(map).is_empty() && (map.replication > 1 || self.silent.is_empty());
        let is_as_planned = if is_cached && self.pruned(cx, bootstrap, map) == *map {
            cache.is_balanced(self.away(cx, map), is_placed)
        } else {
            is_placed()
        };
        self.cache = cache;
        is_as_planned
    }

    /// The map without expired and dismissed entries, and with the version that all members
    /// support.
    fn pruned(&self, cx: &Context, bootstrap: &Bootstrap, map: &ClusterMap) -> ClusterMap {
        let mut next = map.expire(cx.wall()).dismiss(&self.empty);
        next.version = next.version.max(common_version(cx, bootstrap, map));
        next
    }

    /// The map as it should be: without expired entries, and with every replica where it belongs.
    pub(crate) fn planned(
        &self,
        cx: &Context,
        bootstrap: &Bootstrap,
        map: &ClusterMap,
    ) -> ClusterMap {
        let mut next = self.pruned(cx, bootstrap, map);
        if self.awaited(&next).is_empty() {
            let placed = next.replan_with(&self.away(cx, &next), &self.leaders, &self.unfit);
            let plans = next.groups.iter_mut().zip(placed.groups);
            for (plan, placed) in plans {
                // With too few nodes left a replica stays where it is, even on a node that is gone:
                // it may come back.
                let wanted = plan.replicas.len().min(replication(map));
                let is_stranded = matches!(placed.replicas[..], [sole] if map.replication == 1 && self.silent.contains(&sole));
                #[cfg(feature = "mutants")]
                let is_stranded = is_stranded && !mutants::plans_sole_replica_away();
                if placed.replicas.len() >= wanted && !is_stranded {
                    *plan = placed;
                }
            }
        }
        next.following(map)
    }

    /// The nodes that the planner waits for: missing nodes with replicas, if there are several.
    pub(crate) fn awaited(&self, map: &ClusterMap) -> Vec<NodeId> {
        let gone = self.missing_with_replicas(map);
        if gone.len() > 1 { gone } else { Vec::new() }
    }

    /// Members that are gone, and on which the map has replicas.
    fn missing_with_replicas(&self, map: &ClusterMap) -> Vec<NodeId> {
        let active = |node: &NodeId| {
            let member = map.member(*node);
            member.is_some_and(|member| member.role == NodeRole::Active)
        };
        let gone = self.gone.keys();
        gone.copied()
            .filter(|node| active(node) && map.places_on(*node))
            .collect()
    }

    /// Missing members that must get no replica: they hold none, or have been gone for too long. Groups
    /// that shrink keep their live replicas, so then no missing member gets one.
    fn away(&self, cx: &Context, map: &ClusterMap) -> BTreeSet<NodeId> {
        let missing_with_replicas = self.missing_with_replicas(map);
        let mut plans = map.groups.iter();
        let shrinks = plans.any(|plan| !plan.pinned && plan.replicas.len() > replication(map));
        #[cfg(feature = "mutants")]
        let shrinks = shrinks && !mutants::plans_sole_replica_away();
        let gone = self.gone.iter();
        let away = gone.filter(|(node, since)| {
            let long = cx.now.since(**since) >= cx.config.replace_after;
            long || shrinks || !missing_with_replicas.contains(node)
        });
        let silent = self.silent.iter();
        let silent = silent.filter(|node| shrinks || !map.places_on(**node));
        away.map(|(node, _)| node).chain(silent).copied().collect()
    }

    /// Uses a complete survey, which has the `members` of every group. Returns the goal of the task
    /// that follows from it.
    pub(crate) fn conclude(
        &mut self,
        cx: &Context,
        bootstrap: &Bootstrap,
        map: &MapCopy,
        members: &BTreeMap<GroupId, Vec<NodeId>>,
    ) -> MapGoal {
        let Some(current) = map.get() else {
            return MapGoal::Found(first_map(cx, bootstrap, members).into());
        };
        let has_replica = |node: &NodeId| members.values().any(|nodes| nodes.contains(node));
        let nodes = current.members.iter().map(|member| member.node);
        self.empty = nodes.filter(|node| !has_replica(node)).collect();
        MapGoal::Plan
    }
}

/// The highest cluster version that every member supports; 0 if any member has not reported
/// one.
fn common_version(cx: &Context, bootstrap: &Bootstrap, map: &ClusterMap) -> u16 {
    let joined = |role: &NodeRole| !matches!(role, NodeRole::Invited { .. });
    let members = map.members.iter().filter(|member| joined(&member.role));
    let versions = members.map(|member| bootstrap.supported_version(cx, member.node));
    versions.min().unwrap_or(0)
}

/// The first map of a cluster. It plans the replicas where they are now; those that an operator
/// moved by hand stay there.
fn first_map(
    cx: &Context,
    bootstrap: &Bootstrap,
    members: &BTreeMap<GroupId, Vec<NodeId>>,
) -> ClusterMap {
    let config = &cx.config;
    let first = ClusterMap::founding(&config.nodes, config.groups, config.replication);
    let Ok(mut map) = first else {
        unreachable!("the router was made of the same");
    };
    map.version = cluster_version::MIN.max(bootstrap.first_map_version(cx));
    if let Some(beginning) = config.beginning {
        map.begin_at(beginning.at.index);
    }
    map.access = config.access.clone().unwrap_or_default();
    for token in &mut map.access.tokens {
        token.created = cx.wall();
    }
    for (group, plan) in members.iter().zip(&mut map.groups) {
        let (_, nodes) = group;
        let mut planned = plan.replicas.clone();
        planned.sort_unstable();
        if planned != *nodes {
            let leader = plan.replicas.first().copied();
            plan.replicas.clone_from(nodes);
            plan.replicas
                .sort_unstable_by_key(|node| (Some(*node) != leader, *node));
            plan.pinned = true;
        }
    }
    map
}

/// Whether a leaving member has no replica by the map. A survey then shows whether it has left its
/// groups, so that its entry can be removed.
pub(crate) fn has_drained_member(map: &ClusterMap) -> bool {
    let mut members = map.members.iter();
    members.any(|member| member.role == NodeRole::Leaving && !map.places_on(member.node))
}

/// How many replicas a group should have.
fn replication(map: &ClusterMap) -> usize {
    usize::try_from(map.replication).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests;
