use super::*;

#[test]
fn a_map_at_rest_is_planned_again_only_when_other_members_are_away() {
    let mut rest = Rest::default();
    let away = || BTreeSet::from([NodeId(2)]);
    assert!(rest.holds(BTreeSet::new(), || true));
    assert!(rest.holds(BTreeSet::new(), || panic!("nothing has changed")));
    assert!(!rest.holds(away(), || false));
    assert!(
        !rest.holds(away(), || false),
        "moves are asked for until they are made"
    );
    assert!(rest.holds(away(), || true));
}
