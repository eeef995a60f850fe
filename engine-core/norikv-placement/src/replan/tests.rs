use alloc::vec;

use norikv_types::GroupId;

use super::*;
use crate::NodeEntry;

/// Nodes 1, 2, 3, … hold `groups` groups of three replicas.
fn founded(nodes: u64, groups: u32) -> ClusterMap {
    let nodes: Vec<NodeId> = (1..=nodes).map(NodeId).collect();
    ClusterMap::founding(&nodes, groups, 3).unwrap()
}

/// How many replicas are in `after` but not in `before`.
fn moves(before: &ClusterMap, after: &ClusterMap) -> usize {
    let plans = before.groups.iter().zip(&after.groups);
    let new = |(before, after): (&GroupPlan, &GroupPlan)| {
        let mut nodes = after.replicas.clone();
        nodes.retain(|node| !before.replicas.contains(node));
        nodes.len()
    };
    plans.map(new).sum()
}

/// How many replicas each member has, without those of the map's group.
fn loads(map: &ClusterMap) -> Vec<usize> {
    let (_, plans) = map.groups.split_last().unwrap();
    let load = |node: NodeId| {
        plans
            .iter()
            .filter(|plan| plan.replicas.contains(&node))
            .count()
    };
    map.members.iter().map(|member| load(member.node)).collect()
}

#[test]
fn replanning_a_new_cluster_moves_no_replica() {
    for groups in [1, 8, 64] {
        for nodes in 1..=12 {
            let map = founded(nodes, groups);
            let next = map.replan(&BTreeSet::new());
            assert_eq!(moves(&map, &next), 0, "{groups} groups on {nodes} nodes");
            assert_eq!(next.replan(&BTreeSet::new()), next);
        }
    }
}

#[test]
fn a_node_that_joins_takes_its_share_and_nothing_else_moves() {
    let mut map = founded(63, 1_024);
    map.members.push(NodeEntry::new(NodeId(64)));
    let next = map.replan(&BTreeSet::new());
    assert_eq!(moves(&map, &next), 48);
    assert_eq!(loads(&next), vec![48; 64]);

    for (at, member) in (0_u32..).zip(&mut map.members) {
        member.zone = std::format!("zone {}", at / 8 % 3);
        member.weight = 100 + at % 4 * 50;
    }
    let next = map.replan(&BTreeSet::new());
    assert_eq!(next.replan(&BTreeSet::new()), next);
    let mut drained = next.clone();
    drained.members[4].role = NodeRole::Draining;
    let after = drained.replan(&BTreeSet::new());
    assert_eq!(moves(&drained, &after), loads(&next)[4]);
    assert_eq!(after.replicas(GroupId(0)).len(), 3);
}

#[test]
fn plan_matches_the_documented_example() {
    let planned = |map: &ClusterMap| -> Vec<Vec<u64>> {
        let numbers = |plan: &GroupPlan| plan.replicas.iter().map(|node| node.0).collect();
        map.groups.iter().map(numbers).collect()
    };
    let none_away = BTreeSet::new();
    let mut map = founded(3, 4);
    let expected = [[1, 2, 3], [2, 1, 3], [3, 1, 2], [1, 2, 3], [1, 2, 3]];
    assert_eq!(planned(&map), expected);

    map.members.push(NodeEntry::new(NodeId(4)));
    let mut map = map.replan(&none_away);
    let expected = [[1, 2, 4], [2, 1, 3], [3, 2, 4], [4, 1, 3], [1, 2, 3]];
    assert_eq!(planned(&map), expected);

    map.members[1].role = NodeRole::Draining;
    let mut map = map.replan(&none_away);
    let expected = [[1, 3, 4], [4, 1, 3], [3, 1, 4], [4, 1, 3], [1, 3, 4]];
    assert_eq!(planned(&map), expected);

    map.members[1].role = NodeRole::Active;
    let map = map.replan(&none_away);
    let expected = [[1, 2, 4], [4, 1, 3], [3, 1, 2], [2, 3, 4], [1, 3, 4]];
    assert_eq!(planned(&map), expected);
}

/// How many groups each member leads, without the map's group.
fn led(map: &ClusterMap) -> Vec<usize> {
    let (_, plans) = map.groups.split_last().unwrap();
    let led = |node| plans.iter().filter(|plan| plan.replicas[0] == node).count();
    map.members.iter().map(|member| led(member.node)).collect()
}

#[test]
fn a_preferred_zone_shares_all_groups_until_it_is_away() {
    let none_away = BTreeSet::new();
    let mut map = founded(6, 64);
    for (member, zone) in map.members.iter_mut().zip(["a", "b", "c", "a", "b", "c"]) {
        member.zone = zone.into();
    }
    let (spread, zone) = (map.replan(&none_away), Leaders::Zone("b".into()));
    let gathered = spread.replan_with(&none_away, &zone, &none_away);
    assert_eq!(led(&gathered), [0, 32, 0, 0, 32, 0]);
    assert_eq!(moves(&spread, &gathered), 0);
    assert_eq!(
        gathered.replan_with(&none_away, &zone, &none_away),
        gathered
    );

    let zone_away = BTreeSet::from([NodeId(2), NodeId(5)]);
    let degraded = gathered.replan_with(&none_away, &zone, &[NodeId(2)].into());
    assert_eq!(led(&degraded), [0, 32, 0, 0, 32, 0], "no group has both");
    let without = gathered.replan_with(&zone_away, &zone, &none_away);
    assert_eq!(led(&without), [16, 0, 16, 16, 0, 16]);
    let spread_again = led(&gathered.replan(&none_away));
    assert!(spread_again.iter().all(|led| (10..=11).contains(led)));
}

#[test]
fn a_preferred_node_leads_what_it_holds_except_a_pinned_group() {
    let (none_away, node) = (BTreeSet::new(), Leaders::Node(NodeId(2)));
    let mut map = founded(3, 8);
    map.groups[0].pinned = true;
    assert_eq!(
        led(&map.replan_with(&none_away, &node, &none_away)),
        [1, 7, 0]
    );

    let map = founded(6, 64).replan_with(&none_away, &node, &none_away);
    assert_eq!(led(&map)[1], loads(&map)[1]);
    assert_eq!(loads(&map), [32; 6]);
}
