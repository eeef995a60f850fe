//! Tests the checks of where replicas are, and in which zones.

use super::*;
use crate::cluster::invariant::zones::shared;

const GROUP: GroupId = GroupId(0);

fn ids(ids: &[u64]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// Five nodes in these zones, and the group on 1, 2 and 3.
fn map(zones: [&str; 5]) -> ClusterMap {
    let mut map = ClusterMap::founding(&ids(&[1, 2, 3, 4, 5]), 1, 3).expect("a map");
    for (member, zone) in map.members.iter_mut().zip(zones) {
        member.zone = zone.into();
    }
    map.groups[0].replicas = ids(&[3, 1, 2]);
    map
}

#[test]
fn voters_must_match_the_map_and_not_be_gone() {
    let map = map([""; 5]);
    let check = |voters: &[u64], gone| {
        let own = Configuration::new(ids(voters)).expect("voters");
        misplaced(&map, GROUP, &own, |node| node != NodeId(gone))
    };
    assert_eq!(check(&[1, 2, 3], 4), None);
    assert!(check(&[1, 2, 4], 5).is_some(), "on another node");
    assert!(check(&[1, 2, 3, 4], 5).is_some(), "on one too many");
    assert!(check(&[1, 2, 3], 2).is_some(), "on one that is gone");
}

#[test]
fn replicas_share_a_zone_only_if_no_other_zone_is_available() {
    let check = |zones, gone| shared(&map(zones), GROUP, |node| node != NodeId(gone));
    assert_eq!(check(["a", "b", "c", "a", "b"], 0), None);
    assert!(check(["a", "a", "b", "c", "c"], 0).is_some());
    assert_eq!(
        check(["a", "a", "b", "c", "a"], 4),
        None,
        "the third is gone"
    );
    assert_eq!(check(["a", "a", "b", "b", "a"], 0), None, "there are two");
    assert!(
        check(["a", "a", "b", "", "a"], 0).is_some(),
        "none is shared"
    );
    let mut pinned = map(["a", "a", "b", "c", "c"]);
    pinned.groups[0].pinned = true;
    assert_eq!(shared(&pinned, GROUP, |_| true), None, "placed by hand");
}
