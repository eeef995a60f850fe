use alloc::vec;

use norikv_protocol::CorruptionState;
use norikv_types::GroupId;

use super::*;
use crate::ports::RepairResponse;
use crate::ports::repair::Content;
use crate::wire::{Activity, ReplicaReport};

/// The reports of nodes 1, 2, …, each with its applied index and the discard for which it is frozen.
fn reports(replicas: &[(u64, u64)]) -> Reports {
    let report = |&(applied, begun): &(u64, u64)| ReplicaReport {
        stored: RepairResponse {
            state: StoredState {
                applied: Some(LogIndex(applied)),
                discards: Some(Discards {
                    begun,
                    ..Discards::default()
                }),
                can_start: true,
                holes: Vec::new(),
            },
            content: Content::None,
        },
        activity: Activity::Applying,
        is_exhausted: false,
        members: Vec::new(),
        released: LogIndex(0),
    };
    (1..).map(NodeId).zip(replicas.iter().map(report)).collect()
}

fn in_phase(phase: Phase) -> Rebuild {
    Rebuild::new(NodeId(2)).to(phase)
}

fn obstacle(phase: Phase, replicas: &[(u64, u64)]) -> ErrorKind {
    in_phase(phase).next(&reports(replicas)).unwrap_err().0
}

#[test]
fn nothing_freezes_until_the_source_has_reached_the_first_reports() {
    let target = Some(LogIndex(9));
    let waiting = in_phase(Phase::Checking { target });
    let first = Rebuild::new(NodeId(2)).next(&reports(&[(9, 0), (5, 0), (8, 0)]));
    assert_eq!(first, Ok(Next::Survey(waiting)));

    let (others, number) = (vec![NodeId(1), NodeId(3)], 2 * Discards::REBUILD_STEP);
    assert_eq!(
        waiting.next(&reports(&[(20, 0), (9, 0), (19, 0)])),
        Ok(Next::Ask(
            in_phase(Phase::FreezingOthers(number)),
            others,
            freeze(number)
        ))
    );
}

#[test]
fn source_freezes_only_when_it_is_furthest() {
    let catching_up = in_phase(Phase::CatchingUp(2));
    let behind = catching_up.next(&reports(&[(20, 2), (19, 0), (19, 2)]));
    assert_eq!(behind, Ok(Next::Survey(catching_up)));

    let freezing = in_phase(Phase::FreezingSource(2));
    assert_eq!(
        catching_up.next(&reports(&[(20, 2), (20, 0), (19, 2)])),
        Ok(Next::Ask(freezing, vec![NodeId(2)], freeze(2)))
    );
}

#[test]
fn source_does_not_resume_beside_a_new_replica_or_another_rebuild() {
    for third in [(5, 0), (5, 3)] {
        let kind = obstacle(Phase::Verifying(2), &[(5, 2), (5, 2), third]);
        assert_eq!(kind, ErrorKind::NoLeader);
    }
}

#[test]
fn source_that_is_missing_empty_or_alone_is_rejected() {
    let first = Phase::Checking { target: None };
    assert_eq!(obstacle(first, &[(5, 0)]), ErrorKind::Invalid);
    assert_eq!(obstacle(first, &[(5, 0), (0, 0)]), ErrorKind::Invalid);
    let alone = Rebuild::new(NodeId(1)).next(&reports(&[(5, 0)]));
    assert_eq!(alone.unwrap_err().0, ErrorKind::Invalid);
}

#[test]
fn frozen_source_resumes_first_even_if_it_is_behind() {
    let next = Rebuild::new(NodeId(2)).next(&reports(&[(6, 0), (5, 7), (5, 7)]));
    let thawing = in_phase(Phase::Thawing);
    assert_eq!(next, Ok(Next::Ask(thawing, vec![NodeId(2)], resume(7))));
}

#[test]
fn discard_completes_an_interrupted_discard_but_no_rebuild() {
    let state = |number| verdict::judge(GroupId(0), &reports(&[(5, number); 3])).state;
    assert_eq!(state(Discards::REBUILD_STEP + 1), CorruptionState::Lost);
    assert_eq!(state(Discards::REBUILD_STEP), CorruptionState::Repairing);
}
