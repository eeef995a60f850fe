use super::*;

#[test]
fn balanced_map_is_replanned_only_when_absent_members_change() {
    let mut cache = PlanCache::default();
    let away = || BTreeSet::from([NodeId(2)]);
    assert!(cache.is_balanced(BTreeSet::new(), || true));
    assert!(cache.is_balanced(BTreeSet::new(), || panic!("nothing has changed")));
    assert!(!cache.is_balanced(away(), || false));
    assert!(
        !cache.is_balanced(away(), || false),
        "moves are asked for until they are made"
    );
    assert!(cache.is_balanced(away(), || true));
}

#[test]
fn late_read_does_not_bring_an_earlier_preference_back() {
    let at = |index| {
        let (term, index) = (norikv_types::Term(1), norikv_types::LogIndex(index));
        Expect::Version(norikv_types::Version { term, index })
    };
    let (mut planner, on_node) = (Planner::default(), Leaders::Node(NodeId(2)));
    planner.prefer(on_node.clone(), 5, at(9));
    planner.prefer(Leaders::Spread, 5, at(8));
    assert_eq!(planner.leaders, on_node);
    // The map's group was given up, and has a new log.
    planner.prefer(Leaders::Spread, 6, at(2));
    assert_eq!(planner.leaders, Leaders::Spread);
}
