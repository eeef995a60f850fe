use alloc::vec::Vec;

use super::*;
use crate::protocol::{AppendOutcome, AppendReply, Body};

fn acknowledgement(match_index: u64) -> Message {
    Message {
        term: Term(1),
        body: Body::AppendReply(AppendReply {
            round: 1,
            outcome: AppendOutcome::Accepted {
                match_index: LogIndex(match_index),
                received_index: LogIndex(match_index),
                installing: None,
            },
        }),
    }
}

fn vote() -> Message {
    Message {
        term: Term(1),
        body: Body::VoteReply { granted: true },
    }
}

/// Stages entries `from..=last` and issues the write.
fn write(durability: &mut Durability, from: u64, last: u64) -> WriteId {
    durability.stage_entries(LogIndex(from));
    durability.issue(Term(1), LogIndex(last)).unwrap().write
}

#[test]
fn no_write_is_issued_when_nothing_is_staged() {
    let mut durability = Durability::new(LogIndex(3));
    assert_eq!(durability.issue(Term(1), LogIndex(3)), None);
    assert_eq!(durability.durable_index(), LogIndex(3));
    assert_eq!(durability.newest_write(), 0);
}

#[test]
fn write_numbers_grow_by_one() {
    let mut durability = Durability::new(LogIndex(0));
    let numbers: Vec<u64> = (1..5)
        .map(|index| write(&mut durability, index, index).number)
        .collect();
    assert_eq!(numbers, [1, 2, 3, 4]);
}

#[test]
fn write_is_durable_only_after_all_earlier_writes_complete() {
    let mut durability = Durability::new(LogIndex(0));
    let first = write(&mut durability, 1, 2);
    let second = write(&mut durability, 3, 5);
    assert!(!durability.complete(second));
    assert_eq!(durability.durable_index(), LogIndex(0));
    assert!(durability.complete(first));
    assert_eq!(durability.durable_index(), LogIndex(5));
    assert!(!durability.complete(first), "late");
}

#[test]
fn truncation_invalidates_in_flight_entries_above_it() {
    let mut durability = Durability::new(LogIndex(0));
    let first = write(&mut durability, 1, 6);
    let second = write(&mut durability, 4, 4);
    durability.complete(first);
    assert_eq!(durability.durable_index(), LogIndex(3));
    durability.complete(second);
    assert_eq!(durability.durable_index(), LogIndex(4));
}

#[test]
fn truncation_lowers_the_durable_index() {
    let mut durability = Durability::new(LogIndex(9));
    durability.stage_entries(LogIndex(5));
    assert_eq!(durability.durable_index(), LogIndex(4));
}

#[test]
fn reset_invalidates_in_flight_entries_and_sets_the_durable_index() {
    let mut durability = Durability::new(LogIndex(0));
    let first = write(&mut durability, 1, 50);
    let snapshot = SnapshotMeta {
        index: LogIndex(20),
        term: Term(1),
    };
    durability.stage_reset(snapshot);
    assert_eq!(durability.durable_index(), LogIndex(20));
    durability.complete(first);
    assert_eq!(durability.durable_index(), LogIndex(20));
    let staged = durability.issue(Term(1), LogIndex(20)).unwrap();
    assert_eq!((staged.reset, staged.entries_from), (Some(snapshot), None));
}

#[test]
fn message_without_a_pending_write_is_not_held() {
    let mut durability = Durability::new(LogIndex(0));
    let needs = durability.hard_state_write();
    assert!(durability.hold(needs, NodeId(2), vote()).is_some());
}

#[test]
fn held_messages_are_released_in_order_once_durable() {
    let mut durability = Durability::new(LogIndex(0));
    durability.stage_hard_state();
    let needs = durability.hard_state_write();
    assert!(durability.hold(needs, NodeId(2), vote()).is_none());
    let first = durability.issue(Term(1), LogIndex(0)).unwrap().write;
    let second = write(&mut durability, 1, 1);
    let newest = durability.newest_write();
    assert!(
        durability
            .hold(newest, NodeId(3), acknowledgement(1))
            .is_none()
    );
    assert_eq!(durability.release(), None);
    durability.complete(first);
    assert_eq!(durability.release(), Some((NodeId(2), vote())));
    assert_eq!(durability.release(), None);
    durability.complete(second);
    assert_eq!(durability.release(), Some((NodeId(3), acknowledgement(1))));
}

#[test]
fn consecutive_acknowledgements_are_coalesced() {
    let mut durability = Durability::new(LogIndex(0));
    let mut last = None;
    for index in 1..4 {
        last = Some(write(&mut durability, index, index));
        let newest = durability.newest_write();
        durability.hold(newest, NodeId(2), acknowledgement(index));
        if index < 3 {
            durability.complete(last.unwrap());
        }
    }
    assert_eq!(durability.release(), Some((NodeId(2), acknowledgement(2))));
    durability.complete(last.unwrap());
    assert_eq!(durability.release(), Some((NodeId(2), acknowledgement(3))));
    assert_eq!(durability.release(), None);
}

#[test]
fn only_writes_that_were_issued_are_known() {
    let mut durability = Durability::new(LogIndex(0));
    let first = write(&mut durability, 1, 1);
    let unknown = WriteId {
        term: Term(7),
        ..first
    };
    assert!(durability.was_issued(first));
    assert!(!durability.was_issued(unknown));
    assert!(!durability.was_issued(WriteId { number: 2, ..first }));
    assert!(!durability.was_issued(WriteId { number: 0, ..first }));
    durability.complete(first);
    assert!(durability.was_issued(first), "a late report is harmless");
}
