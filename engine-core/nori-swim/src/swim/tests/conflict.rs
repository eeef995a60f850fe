//! Two processes with one id.

use super::*;

#[test]
fn only_a_process_that_keeps_overriding_this_member_is_a_conflict() {
    let mut rig = Rig::new(2);
    let metadata = Bytes::from_static(b"elsewhere");
    let conflict = Event::IdConflict {
        metadata: metadata.clone(),
    };
    let mut is_conflict = |incarnation| {
        let mut record = record_of(1, MemberState::Alive, incarnation);
        record.member.metadata = metadata.clone();
        rig.swim.apply_record(rig.now, &record);
        rig.drain().1.contains(&conflict)
    };
    assert!(![5; 20].into_iter().any(&mut is_conflict), "a restart");
    assert!((7..30).step_by(2).any(is_conflict));
}
