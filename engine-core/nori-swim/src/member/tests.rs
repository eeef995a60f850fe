use super::*;
use MemberState::{Alive, Faulty, Left, Suspect};

fn member_at(incarnation: u32, state: MemberState) -> Member {
    let incarnation = Incarnation(incarnation);
    Member {
        node: NodeId(1),
        state,
        incarnation,
        metadata: Bytes::new(),
    }
}

/// SWIM §4.2, the list of which message overrides which.
#[test]
fn alive_overrides_suspect_and_alive_of_lower_incarnations_only() {
    assert!(member_at(2, Alive).overrides(&member_at(1, Suspect)));
    assert!(member_at(2, Alive).overrides(&member_at(1, Alive)));
    assert!(!member_at(1, Alive).overrides(&member_at(1, Suspect)));
    assert!(!member_at(1, Alive).overrides(&member_at(1, Alive)));
}

#[test]
fn suspect_overrides_alive_of_its_own_incarnation_and_below() {
    assert!(member_at(1, Suspect).overrides(&member_at(1, Alive)));
    assert!(member_at(2, Suspect).overrides(&member_at(1, Alive)));
    assert!(member_at(2, Suspect).overrides(&member_at(1, Suspect)));
    assert!(!member_at(1, Suspect).overrides(&member_at(2, Alive)));
    assert!(!member_at(1, Suspect).overrides(&member_at(1, Suspect)));
}

#[test]
fn faulty_overrides_same_incarnation_and_yields_to_a_higher_one() {
    assert!(member_at(1, Faulty).overrides(&member_at(1, Suspect)));
    assert!(member_at(1, Faulty).overrides(&member_at(1, Alive)));
    assert!(!member_at(1, Faulty).overrides(&member_at(2, Alive)));
    assert!(member_at(2, Alive).overrides(&member_at(1, Faulty)));
}

#[test]
fn left_overrides_faulty_of_the_same_incarnation() {
    assert!(member_at(1, Left).overrides(&member_at(1, Faulty)));
    assert!(!member_at(1, Faulty).overrides(&member_at(1, Left)));
    assert!(member_at(2, Alive).overrides(&member_at(1, Left)));
}

#[test]
fn greater_metadata_wins_between_alive_records_of_one_incarnation() {
    let with_metadata = |incarnation, state, metadata: &'static str| Member {
        metadata: Bytes::from_static(metadata.as_bytes()),
        ..member_at(incarnation, state)
    };
    assert!(with_metadata(1, Alive, "b").overrides(&with_metadata(1, Alive, "a")));
    assert!(!with_metadata(1, Alive, "a").overrides(&with_metadata(1, Alive, "b")));
    assert!(with_metadata(2, Alive, "a").overrides(&with_metadata(1, Alive, "b")));
    assert!(!with_metadata(1, Suspect, "b").overrides(&with_metadata(1, Suspect, "a")));
}
