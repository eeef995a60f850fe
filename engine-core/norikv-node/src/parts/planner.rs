//! The planner: the leader of the map's group replaces missing nodes and rebalances replicas.
//!
//! **Invariant: replicas are replaced for at most one missing node at a time.** If several nodes
//! with replicas are missing, the cause is probably not a single machine. The planner then waits
//! until all but one are back, or an operator removes them.

mod survey;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use norikv_placement::{ClusterMap, NodeRole};
use norikv_types::{GroupId, Mono, NodeId};

use self::survey::Survey;
use super::map_tasks::{MAP_TIMEOUT, MapGoal, Requester};
use crate::MemberState;
use crate::config::VERSION;
use crate::node::Node;

/// The planner's inputs besides the map.
#[derive(Debug, Default)]
pub(crate) struct Planner {
    /// Members that are gone, and since when.
    gone: BTreeMap<NodeId, Mono>,
    /// Members that held no replica in the last survey.
    pub(crate) empty: BTreeSet<NodeId>,
    pub(crate) survey: Survey,
    pub(crate) cache: PlanCache,
    /// A survey has shown that only groups whose plan has this node list it as a member.
    pub(crate) is_only_where_planned: bool,
}

/// Remembers that the current map needs no moves. Planning a thousand groups takes tens of
/// milliseconds, and its result depends only on the map and on the members that are away.
#[derive(Debug, Default)]
pub(crate) struct PlanCache {
    /// The members that were away when the map was found to be as planned.
    away: Option<BTreeSet<NodeId>>,
}

impl PlanCache {
    /// Whether the map needs no moves while the members in `away` are absent. Calls `is_placed`
    /// only if the answer is not cached.
    fn holds(&mut self, away: BTreeSet<NodeId>, is_placed: impl FnOnce() -> bool) -> bool {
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
    }
}

impl Node {
    /// Updates the set of members that SWIM considers gone.
    pub(crate) fn note_gone(&mut self) {
        let present = self
            .liveness
            .nodes_in(&[MemberState::Alive, MemberState::Suspect]);
        let (own, now) = (self.cx.config.id, self.cx.now);
        let gone = self.map.nodes().iter();
        let gone = gone.filter(|node| **node != own && !present.contains(node));
        let before = core::mem::take(&mut self.planner.gone);
        let since = |node: &NodeId| (*node, before.get(node).copied().unwrap_or(now));
        self.planner.gone = gone.map(since).collect();
    }

    /// Changes the map if it is not as planned.
    pub(crate) fn plan_map(&mut self) {
        let Some(map) = self.map.get() else {
            return self.start_survey();
        };
        let leaving = |member: &norikv_placement::NodeEntry| member.role == NodeRole::Leaving;
        let mut members = map.members.iter();
        let lingers = members.any(|member| leaving(member) && !map.places_on(member.node));
        if !self.is_as_planned() {
            self.start_map_task_once(MapGoal::Plan);
        } else if lingers {
            self.start_survey();
        }
    }

    /// Whether [`planned`](Self::planned) would leave this node's map as it is.
    fn is_as_planned(&mut self) -> bool {
        let mut cache = core::mem::take(&mut self.planner.cache);
        let is_as_planned = self.map.get().is_some_and(|map| {
            let is_placed = || self.planned(map) == *map;
            if self.pruned(map) == *map && self.awaited_by_planner(map).is_empty() {
                cache.holds(self.away(map), is_placed)
            } else {
                is_placed()
            }
        });
        self.planner.cache = cache;
        is_as_planned
    }

    /// The map without expired and dismissed entries, and with the version that all members
    /// support.
    fn pruned(&self, map: &ClusterMap) -> ClusterMap {
        let mut next = map.expire(self.cx.wall()).dismiss(&self.planner.empty);
        next.version = next.version.max(self.common_version(map));
        next
    }

    /// The map as it should be: without expired entries, and with every replica where it belongs.
    pub(crate) fn planned(&self, map: &ClusterMap) -> ClusterMap {
        let mut next = self.pruned(map);
        if self.awaited_by_planner(&next).is_empty() {
            let placed = next.replan(&self.away(&next));
            let plans = next.groups.iter_mut().zip(placed.groups);
            for (plan, placed) in plans {
                // With too few nodes left a replica stays where it is, even on a node that is gone:
                // it may come back.
                let wanted = plan.replicas.len().min(replication(map));
                if placed.replicas.len() >= wanted {
                    *plan = placed;
                }
            }
        }
        next.following(map)
    }

    /// The highest cluster version that every member supports; 0 if any member has not reported
    /// one.
    fn common_version(&self, map: &ClusterMap) -> u16 {
        let joined = |role: &NodeRole| !matches!(role, NodeRole::Invited { .. });
        let members = map.members.iter().filter(|member| joined(&member.role));
        let versions = members.map(|member| {
            if member.node == self.cx.config.id {
                self.cx.config.version_max
            } else {
                self.founding.version_of(member.node)
            }
        });
        versions.min().unwrap_or(0)
    }

    /// The nodes that the planner waits for: missing nodes with replicas, if there are several.
    pub(crate) fn awaited_by_planner(&self, map: &ClusterMap) -> Vec<NodeId> {
        let gone = self.missing_with_replicas(map);
        if gone.len() > 1 { gone } else { Vec::new() }
    }

    /// Members that are gone, and on which the map has replicas.
    fn missing_with_replicas(&self, map: &ClusterMap) -> Vec<NodeId> {
        let active = |node: &NodeId| {
            let member = map.member(*node);
            member.is_some_and(|member| member.role == NodeRole::Active)
        };
        let gone = self.planner.gone.keys();
        gone.copied()
            .filter(|node| active(node) && map.places_on(*node))
            .collect()
    }

    /// Missing members that must get no replica: they hold none, or have been gone for too long.
    fn away(&self, map: &ClusterMap) -> BTreeSet<NodeId> {
        let missing_with_replicas = self.missing_with_replicas(map);
        let gone = self.planner.gone.iter();
        let away = gone.filter(|(node, since)| {
            let long = self.cx.now.since(**since) >= self.cx.config.replace_after;
            long || !missing_with_replicas.contains(node)
        });
        away.map(|(node, _)| *node).collect()
    }

    /// Uses a complete survey: `held` has the members of every group.
    pub(crate) fn finish_survey(&mut self, held: &BTreeMap<GroupId, Vec<NodeId>>) {
        match self.map.get() {
            Some(map) => {
                let members = map.members.iter().map(|member| member.node);
                let holds = |node: &NodeId| held.values().any(|nodes| nodes.contains(node));
                self.planner.empty = members.filter(|node| !holds(node)).collect();
                self.start_map_task_once(MapGoal::Plan);
            }
            None => {
                let map = self.first_map(held).into();
                self.start_map_task(
                    MapGoal::Found(map),
                    Requester::Internal,
                    self.cx.now + MAP_TIMEOUT,
                );
            }
        }
    }

    /// The first map of a cluster. It plans the replicas where they are now; those that an operator
    /// moved by hand stay there.
    fn first_map(&self, held: &BTreeMap<GroupId, Vec<NodeId>>) -> ClusterMap {
        let config = &self.cx.config;
        let founding = ClusterMap::founding(&config.nodes, config.groups, config.replication);
        let Ok(mut map) = founding else {
            unreachable!("the router was made of the same");
        };
        map.version = VERSION.max(self.common_version(&map));
        map.access = config.access.clone().unwrap_or_default();
        for token in &mut map.access.tokens {
            token.created = self.cx.wall();
        }
        for (group, plan) in held.iter().zip(&mut map.groups) {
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
}

/// How many replicas a group should have.
fn replication(map: &ClusterMap) -> usize {
    usize::try_from(map.replication).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests;
