//! The checks that validate consistent reads.

use super::*;
use crate::command::{Access, Lock};
use crate::ports::Inspection;
use crate::ports::inspection::{Check, KeySet};
use crate::response::WorkResult;

fn lock(index: u64, key: &Bytes) -> Entry {
    let lock = Lock {
        fingerprint: index,
        attempt: None,
        waits: false,
        lead_ms: 0,
        read_bytes_max: 0,
        stored_bytes: 0,
        keys: vec![Access {
            key: key.clone(),
            writes: true,
            needs_value: false,
            needs_history: false,
        }],
    };
    let command = Command {
        timestamp: WallMs(1),
        tracked: true,
        ..Command::new(Operation::Lock(Box::new(lock)), None)
    };
    entry(index, Payload::Command(command.encode()))
}

#[test]
fn each_of_many_checks_fails_only_for_its_own_writes_and_locks() {
    let (replica, keys) = (Replica::new(), keys(40));
    let entries = [
        put(1, &keys[5], b"before the read"),
        put(2, &keys[3], b"written"),
        put(3, &keys[16], b"written"),
        lock(4, &keys[15]),
        lock(5, &keys[39]),
    ];
    replica.storage.apply(GROUP, &entries).unwrap();
    let check = |key: &Bytes| Check {
        keys: KeySet::Keys(vec![key.clone()]),
        since: vec![(GROUP, LogIndex(1))],
    };
    let query = Query::Inspect(Box::new(Inspection {
        groups: vec![GROUP],
        checks: keys.iter().map(check).collect(),
        timers_until: Vec::new(),
        pins: false,
    }));

    let result = replica.storage.query(&query).unwrap();
    let WorkResult::Inspected(inspected) = result.response else {
        panic!("{result:?}");
    };
    assert_eq!(inspected.conflicts, [3, 15, 16, 39]);
    // These describe the first check alone.
    assert_eq!(result.holders, []);
    assert!(matches!(inspected.views[..], [view] if !view.is_locked));
}
