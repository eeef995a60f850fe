//! How the tests of `replan` rate a plan.

use std::collections::BTreeSet;

use norikv_placement::{ClusterMap, GroupPlan, NodeEntry, NodeRole};
use norikv_types::NodeId;

/// The costs of a plan of replicas, the most important first. The lowest score is the best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Score {
    /// Replicas of pinned groups on other nodes than before.
    pub(crate) pins_moved: usize,
    /// Pairs of replicas of one group that are in one zone.
    pub(crate) shared_zones: usize,
    /// The sum of load² / weight, in parts of [`WEIGHTS`]. It is least when loads are in proportion to
    /// weights.
    pub(crate) load: usize,
    /// Replicas on other nodes than before.
    pub(crate) moves: usize,
    /// Groups whose leader gives up its replica.
    pub(crate) leaders_moved: usize,
}

impl Score {
    pub(crate) fn of(hosts: &[&NodeEntry], before: &[GroupPlan], plan: &[Vec<NodeId>]) -> Self {
        let new = |(before, after): (&GroupPlan, &Vec<NodeId>)| {
            let is_new = |node: &&NodeId| !before.replicas.contains(node);
            (before.pinned, after.iter().filter(is_new).count())
        };
        let new: Vec<(bool, usize)> = before.iter().zip(plan).map(new).collect();
        let pinned = new.iter().filter(|(pinned, _)| *pinned);
        Self {
            pins_moved: pinned.map(|(_, moves)| moves).sum(),
            shared_zones: plan.iter().map(|nodes| shared_zones(hosts, nodes)).sum(),
            load: load(hosts, plan.iter().flatten()),
            moves: new.iter().map(|(_, moves)| moves).sum(),
            leaders_moved: (before.iter().zip(plan))
                .filter(|(before, after)| !after.contains(&before.replicas[0]))
                .count(),
        }
    }
}

/// Pairs of `nodes` that are in one zone.
pub(crate) fn shared_zones(hosts: &[&NodeEntry], nodes: &[NodeId]) -> usize {
    let zone = |node: &NodeId| {
        let host = hosts.iter().find(|host| host.node == *node);
        host.map(|host| host.zone.as_str())
            .filter(|zone| !zone.is_empty())
    };
    let mut shared = 0;
    for (at, node) in nodes.iter().enumerate() {
        let before = nodes.iter().take(at);
        shared += before
            .filter(|other| zone(node).is_some() && zone(other) == zone(node))
            .count();
    }
    shared
}

/// The sum of load² / weight over `hosts`, in parts of [`WEIGHTS`].
pub(crate) fn load<'a>(hosts: &[&NodeEntry], placed: impl Iterator<Item = &'a NodeId>) -> usize {
    let mut loads = vec![0; hosts.len()];
    for node in placed {
        let host = hosts.iter().position(|host| host.node == *node);
        loads[host.expect("replicas are on fit members")] += 1;
    }
    let part = |(load, host): (usize, &&NodeEntry)| load * load * (WEIGHTS / host.weight as usize);
    loads.into_iter().zip(hosts).map(part).sum()
}

/// The members that may hold replicas.
pub(crate) fn eligible<'a>(map: &'a ClusterMap, away: &BTreeSet<NodeId>) -> Vec<&'a NodeEntry> {
    let eligible =
        |member: &&NodeEntry| member.role == NodeRole::Active && !away.contains(&member.node);
    map.members.iter().filter(eligible).collect()
}

/// A multiple of every weight in these tests.
pub(crate) const WEIGHTS: usize = 600;
