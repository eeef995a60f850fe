use alloc::vec;

use super::*;
use crate::MapChange;

#[test]
fn move_lists_added_and_removed_replicas_and_the_new_leader() {
    let nodes: Vec<NodeId> = (1..=4).map(NodeId).collect();
    let map = ClusterMap::founding(&nodes, 8, 3).unwrap();
    assert_eq!(map.moves_to(&map), []);

    let group = GroupId(5);
    let leader = map.replicas(group)[0];
    let free = nodes
        .iter()
        .find(|node| !map.replicas(group).contains(node));
    let free = *free.unwrap();
    let place = MapChange::Place {
        group,
        add: vec![free],
        remove: vec![leader],
    };
    let next = map.change(&place).unwrap();
    let expected = GroupMove {
        group,
        add: vec![free],
        remove: vec![leader],
        lead: Some(map.replicas(group)[1]),
    };
    assert_eq!(map.moves_to(&next), [expected]);

    let other = map.replicas(GroupId::MAP)[1];
    let lead = MapChange::Lead {
        group: GroupId::MAP,
        node: other,
    };
    let expected = GroupMove {
        group: GroupId::MAP,
        add: vec![],
        remove: vec![],
        lead: Some(other),
    };
    assert_eq!(map.moves_to(&map.change(&lead).unwrap()), [expected]);
}
