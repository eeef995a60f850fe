//! Plans of small clusters, compared with every other possible plan.

use std::collections::BTreeSet;

use norikv_placement::{ClusterMap, GroupPlan, MapChange, NodeEntry};
use norikv_types::{GroupId, NodeId};

use crate::plans::{Score, WEIGHTS, eligible, load};

/// All ways to choose `size` of the nodes.
fn choices(nodes: &[NodeId], size: usize) -> Vec<Vec<NodeId>> {
    let Some((first, rest)) = nodes.split_first().filter(|_| size > 0) else {
        return if size == 0 { vec![vec![]] } else { vec![] };
    };
    let mut with = choices(rest, size - 1);
    for choice in &mut with {
        choice.push(*first);
    }
    with.extend(choices(rest, size));
    with
}

/// Calls `visit` with every combination of one option for each place.
fn for_each_combination<T: Clone>(
    options: &[Vec<T>],
    taken: &mut Vec<T>,
    visit: &mut impl FnMut(&[T]),
) {
    let Some(next) = options.get(taken.len()) else {
        return visit(taken);
    };
    for option in next {
        taken.push(option.clone());
        for_each_combination(options, taken, visit);
        taken.pop();
    }
}

/// Rates a choice of leaders: first the pinned groups with a new leader, then how even the load is,
/// then all groups with a new leader.
fn leader_score(
    hosts: &[&NodeEntry],
    before: &[GroupPlan],
    leaders: &[NodeId],
) -> (usize, usize, usize) {
    let plans = before.iter().zip(leaders);
    let changed = plans.filter(|(plan, leader)| plan.replicas.first() != Some(leader));
    let changed: Vec<bool> = changed.map(|(plan, _)| plan.pinned).collect();
    let pinned = changed.iter().filter(|pinned| **pinned).count();
    (pinned, load(hosts, leaders.iter()), changed.len())
}

/// Checks that no other plan is better than that of `replan`.
fn check(map: &ClusterMap, away: &BTreeSet<NodeId>, case: &str) {
    let next = map.replan(away);
    assert_eq!(next.replan(away), next, "planned twice: {case}");
    let hosts = eligible(map, away);
    if hosts.is_empty() {
        return assert_eq!(&next, map, "{case}");
    }
    let nodes: Vec<NodeId> = hosts.iter().map(|host| host.node).collect();
    let (own, others) = map.groups.split_last().unwrap();
    let planned: Vec<Vec<NodeId>> = next
        .groups
        .iter()
        .map(|plan| plan.replicas.clone())
        .collect();
    let (own_planned, planned) = planned.split_last().unwrap();

    let choices_for = |plan: &GroupPlan| {
        let wanted = map.replication as usize;
        let wanted = if plan.pinned {
            plan.replicas.len()
        } else {
            wanted
        };
        choices(&nodes, wanted.min(nodes.len()))
    };
    let options: Vec<_> = others.iter().map(choices_for).collect();
    let mut best = None;
    for_each_combination(&options, &mut vec![], &mut |plan| {
        let score = Score::of(&hosts, others, plan);
        best = Some(best.map_or(score, |best: Score| best.min(score)));
    });
    assert_eq!(
        Some(Score::of(&hosts, others, planned)),
        best,
        "replicas: {case}\n{next:?}"
    );

    // The map's own group does not count as load.
    let own_score = |nodes: &Vec<NodeId>| Score {
        load: 0,
        ..Score::of(
            &hosts,
            core::slice::from_ref(own),
            core::slice::from_ref(nodes),
        )
    };
    let best = choices_for(own).iter().map(own_score).min();
    assert_eq!(
        Some(own_score(own_planned)),
        best,
        "the map's group: {case}\n{next:?}"
    );

    let leaders: Vec<NodeId> = planned.iter().map(|nodes| nodes[0]).collect();
    let mut best = None;
    for_each_combination(planned, &mut vec![], &mut |leaders| {
        let score = leader_score(&hosts, others, leaders);
        best = Some(best.map_or(score, |best: (usize, usize, usize)| best.min(score)));
    });
    assert_eq!(
        Some(leader_score(&hosts, others, &leaders)),
        best,
        "leaders: {case}\n{next:?}"
    );
}

/// The zones and weights of members, by their place.
const ZONES: [[&str; 5]; 4] = [
    ["", "", "", "", ""],
    ["a", "b", "a", "b", "a"],
    ["a", "a", "b", "c", "c"],
    ["a", "a", "a", "", "b"],
];
const MEMBER_WEIGHTS: [[u32; 5]; 3] = [
    [100, 100, 100, 100, 100],
    [100, 200, 300, 100, 200],
    [300, 100, 100, 100, 50],
];

/// A cluster that was planned before its nodes got these zones and weights.
fn cluster(
    count: usize,
    groups: u32,
    replication: u32,
    zones: &[&str],
    weights: &[u32],
) -> ClusterMap {
    let nodes: Vec<NodeId> = (1..).map(NodeId).take(count).collect();
    let mut map = ClusterMap::founding(&nodes, groups, replication).unwrap();
    for (member, (zone, weight)) in map.members.iter_mut().zip(zones.iter().zip(weights)) {
        assert_eq!(WEIGHTS % *weight as usize, 0);
        member.zone = (*zone).to_owned();
        member.weight = *weight;
    }
    map
}

/// Checks the new plan after each event that may happen to a settled cluster.
fn check_events(settled: &ClusterMap, zone: &str, weight: u32, case: &str) {
    let none_away = BTreeSet::new();
    for member in &settled.members {
        let node = member.node;
        check(
            settled,
            &BTreeSet::from([node]),
            &format!("{node} gone, {case}"),
        );
        if let Ok(drained) = settled.change(&MapChange::Drain(node)) {
            check(&drained, &none_away, &format!("{node} drained, {case}"));
        }
    }
    for replication in [1, 3] {
        let change = MapChange::SetReplication(replication);
        let changed = settled.change(&change).unwrap();
        check(
            &changed,
            &none_away,
            &format!("{replication} replicas now, {case}"),
        );
    }
    if settled.members.len() < 5 {
        let mut joined = settled.clone();
        joined.members.push(NodeEntry {
            zone: zone.to_owned(),
            weight,
            ..NodeEntry::new(settled.next_node)
        });
        joined.next_node.0 += 1;
        check(&joined, &none_away, &format!("a node joined, {case}"));
    }
}

#[test]
fn plans_for_small_clusters_are_optimal() {
    for (zones, weights) in ZONES
        .iter()
        .flat_map(|zones| MEMBER_WEIGHTS.map(|own| (zones, own)))
    {
        for (nodes, groups, replication) in (1..=5)
            .flat_map(|nodes| [1, 2, 4].map(|groups| (nodes, groups)))
            .flat_map(|(nodes, groups)| [1, 3].map(|replication| (nodes, groups, replication)))
        {
            let case = format!(
                "{groups} groups of {replication} on {nodes} nodes, zones {zones:?}, weights {weights:?}"
            );
            let founded = cluster(nodes, groups, replication, zones, &weights);
            check(&founded, &BTreeSet::new(), &case);
            let settled = founded.replan(&BTreeSet::new());
            let (zone, weight) = (zones[nodes % 5], weights[nodes % 5]);
            check_events(&settled, zone, weight, &case);

            let lead = MapChange::Lead {
                group: GroupId(0),
                node: *settled.replicas(GroupId(0)).last().unwrap(),
            };
            let pinned = settled.change(&lead).unwrap();
            check_events(&pinned, zone, weight, &format!("group 0 pinned, {case}"));
        }
    }
}
