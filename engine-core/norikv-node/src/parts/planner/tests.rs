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
