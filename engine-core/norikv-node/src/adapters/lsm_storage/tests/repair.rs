//! Steps of a repair whose arguments, which come from peers, are invalid.

use super::*;
use crate::PortErrorKind;
use crate::ports::RepairResponse;
use crate::ports::repair::{Content, Hole, RangeCopy, Step as RepairStep};
use crate::state_machine::{Discards, data_range};

#[test]
fn invalid_copy_is_rejected_and_a_valid_one_fills_the_hole() {
    let (corrupt, hole) = replica_with_hole();
    let read = RepairStep::Read(vec![hole.clone()]);
    let Content::Copy(valid) = take(&filled_replica(), read).unwrap().content else {
        panic!("the peer is intact");
    };
    let faults: [fn(&mut RangeCopy); 5] = [
        |copy| copy.records.reverse(),
        |copy| copy.records.push(copy.records.last().unwrap().clone()),
        |copy| copy.range.end = copy.records.last().unwrap().0.clone(),
        |copy| copy.range = copy.range.end.clone()..copy.range.start.clone(),
        |copy| copy.range.end = Bytes::from_static(&[0xff]),
    ];
    for (number, fault) in faults.into_iter().enumerate() {
        for is_complete in [true, false] {
            let mut copy = RangeCopy {
                is_complete,
                ..valid.clone()
            };
            fault(&mut copy);
            let result = take(&corrupt, RepairStep::Patch(copy));
            assert!(result.is_err(), "fault {number}, complete: {is_complete}");
        }
    }
    assert_eq!(holes(&corrupt)[0], hole);

    take(&corrupt, RepairStep::Patch(valid)).unwrap();
    assert_eq!(holes(&corrupt), []);
    assert_eq!(corrupt.scan_all(), filled_replica().scan_all());
}

#[test]
fn read_outside_the_group_is_rejected() {
    let replica = filled_replica();
    for range in invalid_ranges(&replica) {
        let unchanged_since = LogIndex(1);
        let read = RepairStep::Read(vec![Hole {
            range,
            unchanged_since,
        }]);
        assert_eq!(take(&replica, read).unwrap_err().kind, PortErrorKind::Other);
    }
}

#[test]
fn discard_with_one_invalid_hole_deletes_nothing() {
    let (replica, hole) = replica_with_hole();
    take(&replica, RepairStep::Freeze { discard: 1 }).unwrap();
    let discard = |holes| take(&replica, RepairStep::Discard { discard: 1, holes });
    for range in invalid_ranges(&replica) {
        discard(vec![hole.clone(), Hole { range, ..hole }]).unwrap_err();
        assert_eq!(holes(&replica)[0], hole);
    }
    assert!(discard(vec![hole]).unwrap().state.is_intact());
}

#[test]
fn late_steps_of_a_finished_discard_change_nothing() {
    let (replica, hole) = replica_with_hole();
    let (discard, holes) = (1, vec![hole]);
    let steps = [
        RepairStep::Freeze { discard },
        RepairStep::Discard { discard, holes },
    ];
    for step in steps.clone() {
        take(&replica, step).unwrap();
    }
    let finished = Discards {
        done: 1,
        begun: 1,
        resumed_at: LogIndex(41),
    };
    let [freeze, discard] = steps.map(|step| take(&replica, step));
    assert_eq!(freeze.unwrap().state.discards, Some(finished));
    discard.unwrap_err();
}

fn take(replica: &Replica, step: RepairStep) -> Result<RepairResponse, PortError> {
    replica.storage.repair(GROUP, &RepairRequest(step))
}

fn holes(replica: &Replica) -> Vec<Hole> {
    take(replica, RepairStep::Inspect).unwrap().state.holes
}

/// Another group's keys, and this group's with the bounds swapped.
fn invalid_ranges(replica: &Replica) -> [Range<Bytes>; 2] {
    let data_of = |group| data_range(&replica.storage.inner.shards(group));
    let Range { start, end } = data_of(GROUP);
    [data_of(GroupId(4)), end..start]
}

fn filled_replica() -> Replica {
    let replica = Replica::new();
    let log = (1..).zip(keys(40));
    let log = Vec::from_iter(log.map(|(index, key)| put(index, &key, &key.repeat(20))));
    replica.storage.apply(GROUP, &log).unwrap();
    replica.flush();
    replica
}

/// A replica with one unreadable block of clients' keys.
fn replica_with_hole() -> (Replica, Hole) {
    let mut replica = filled_replica();
    replica.reopen();
    let objects = replica.disk.list().unwrap();
    for table in objects.iter().filter(|id| id.kind == ObjectKind::Table) {
        assert!(replica.disk.flip_bit(*table, 8 * 600));
    }
    let holes = take(&replica, RepairStep::Verify).unwrap().state.holes;
    let [hole] = &holes[..] else {
        panic!("{holes:?}");
    };
    (replica, hole.clone())
}
