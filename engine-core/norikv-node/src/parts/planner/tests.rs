use super::*;

#[test]
fn a_map_at_rest_is_planned_again_only_when_other_members_are_away() {
    let mut cache = PlanCache::default();
    let away = || BTreeSet::from([NodeId(2)]);
    assert!(cache.holds(BTreeSet::new(), || true));
    assert!(cache.holds(BTreeSet::new(), || panic!("nothing has changed")));
    assert!(!cache.holds(away(), || false));
    assert!(
        !cache.holds(away(), || false),
        "moves are asked for until they are made"
    );
    assert!(cache.holds(away(), || true));
}
