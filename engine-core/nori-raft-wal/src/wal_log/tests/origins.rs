//! The origins of replicas.

use super::*;

const GROUP: GroupId = GroupId(1);
const SINCE: Version = Version {
    term: Term(2),
    index: LogIndex(258),
};
const ORIGINS: [(GroupId, ReplicaOrigin); 2] = [
    (GroupId(0), ReplicaOrigin::Initial),
    (GROUP, ReplicaOrigin::Invited(SINCE)),
];

#[test]
fn origin_outlives_its_segment_and_a_snapshot() {
    let disk = SimDisk::new(DiskOptions::default());
    let log = open(&disk, 1);
    log.store_origins(&ORIGINS).unwrap();
    let log = reopen(&disk, log);
    let first = log.segments()[0].number;
    for index in 1..=100 {
        append(&log, GROUP, &[entry(1, index, 4_000)]);
    }
    log.append(&[PersistRef::reset(GROUP, &HardState::default(), SINCE)])
        .unwrap();
    log.release(GROUP, SINCE.index).unwrap();
    assert!(log.segments()[0].number > first);

    let log = reopen(&disk, log);
    for (group, origin) in ORIGINS {
        assert_eq!(log.origin(group), Some(origin));
    }
    assert_eq!(log.origin(GroupId(2)), None);
}

#[test]
fn reset_to_zero_drops_the_origin_and_leaves_a_log_that_can_be_restored() {
    let disk = SimDisk::new(DiskOptions::default());
    let log = open(&disk, 1);
    log.store_origins(&ORIGINS).unwrap();
    append(&log, GROUP, &[entry(1, 1, 10)]);
    log.restore(GROUP).unwrap_err();
    let hard_state = HardState {
        term: SINCE.term,
        ..HardState::default()
    };
    log.append(&[PersistRef::reset(GROUP, &hard_state, Version::default())])
        .unwrap();
    let restored = log.restore(GROUP).unwrap();
    assert_eq!(log.origin(GROUP), None);

    let log = reopen(&disk, log);
    assert_eq!(log.restore(GROUP).unwrap(), restored);
    assert_eq!(log.origin(GROUP), None);
}

#[test]
fn origins_are_encoded_as_documented() {
    let (group, origin) = ORIGINS[1];
    let encoded_origin = b"\x02\x02\0\0\0\0\0\0\0\x02\x01\0\0\0\0\0\0";
    let mut record = Vec::new();
    WalRecordRef::Origin { group, origin }.encode(&mut record);
    assert_eq!(record, [&b"\x07\x01\0\0\0"[..], encoded_origin].concat());

    let mut row = GroupState::default().row(group);
    let without = table::encode([row].into_iter(), false);
    assert_eq!(without[0], 2, "earlier releases can read it");
    row.origin = Some(origin);
    let with = table::encode([row].into_iter(), false);
    let (head, rest) = (&b"\x03\0\x01\0\0\0"[..], [0; 56]);
    assert_eq!(with, [head, &rest, b"\x02", encoded_origin].concat());
    assert_eq!(table::decode(&with).unwrap().rows, [row]);
}
