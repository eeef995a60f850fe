//! Inspecting intact and corrupt logs without opening them.
#![expect(clippy::unwrap_used, reason = "what fails here fails the test")]

use std::sync::Arc;

use nori_env::{BlockStore, MemStore, ObjectId};
use nori_wal::{FrameKind, Inspected, LogId, Wal};

use crate::support::{Seeded, open, small};
use norikv_testkit::CrashDisk;

/// The parts of a segment, as text.
fn segment_parts(store: &dyn BlockStore, id: ObjectId) -> Vec<String> {
    let mut segment_parts = Vec::new();
    Wal::inspect(store, id, &mut |seen| {
        segment_parts.push(match seen {
            Inspected::Header(header) => format!("header {} base {}", header.number, header.base),
            Inspected::Frame(frame) => match frame.kind {
                FrameKind::Link { number, .. } => format!("link to {number}"),
                kind => format!("{kind:?} of {} at {}", frame.records, frame.offset),
            },
            Inspected::Record {
                log,
                payload,
                verifies,
                ..
            } => {
                assert!(verifies);
                format!("{log}: {}", String::from_utf8_lossy(payload))
            }
            Inspected::Bad { start, end, part } => format!("bad {part:?} {start}..{end}"),
            Inspected::Rest { start, rest, .. } => format!("{rest:?} from {start}"),
            _ => unreachable!("nothing else is told"),
        });
    })
    .unwrap();
    segment_parts
}

fn written() -> (MemStore, Vec<u8>) {
    let disk = MemStore::new();
    let (wal, ..) = open(Arc::new(disk.clone()), &Seeded::new(1), &small()).unwrap();
    wal.append_to(LogId(7), &[b"one", b"two"]).unwrap();
    wal.append(&[b"three"]).unwrap();
    wal.close().unwrap();
    let mut bytes = vec![0; 4096];
    disk.open(ObjectId::log(2))
        .unwrap()
        .read_at(0, &mut bytes)
        .unwrap();
    (disk, bytes)
}

/// The second segment with these bytes changed.
fn changed(bytes: &[u8], changes: &[usize]) -> MemStore {
    let mut bytes = bytes.to_vec();
    for at in changes {
        bytes[*at] ^= 0x40;
    }
    let disk = MemStore::new();
    let object = disk.create(ObjectId::log(2), Some(4096)).unwrap();
    object.append(0, &[&bytes]).unwrap();
    disk
}

#[test]
fn inspect_lists_frames_and_damaged_ranges_in_order() {
    let (disk, bytes) = written();
    let first = segment_parts(&disk, ObjectId::log(1));
    assert_eq!(first, ["header 1 base 0", "link to 2", "Zeros from 664"]);
    let intact = [
        "header 2 base 56",
        "Group of 2 at 608",
        "7: one",
        "7: two",
        "Group of 1 at 680",
        "0: three",
        "Seal of 0 at 736",
        "Close of 0 at 1024",
        "Zeros from 1064",
    ];
    assert_eq!(segment_parts(&disk, ObjectId::log(2)), intact);

    let mut bad_body = intact.to_vec();
    bad_body.splice(1..4, ["bad Body 608..680"]);
    let disk = changed(&bytes, &[662]);
    assert_eq!(segment_parts(&disk, ObjectId::log(2)), bad_body);

    let mut bad_head = intact.to_vec();
    bad_head.splice(1..4, ["bad Frames 608..680"]);
    let disk = changed(&bytes, &[612]);
    assert_eq!(segment_parts(&disk, ObjectId::log(2)), bad_head);

    for (at, bad) in [(30, "bad Header 0..96"), (542, "bad Header 512..608")] {
        let mut one_left = intact.to_vec();
        one_left.insert(1, bad);
        assert_eq!(
            segment_parts(&changed(&bytes, &[at]), ObjectId::log(2)),
            one_left
        );
    }

    let mut bad_header = intact.to_vec();
    bad_header[0] = "bad Header 0..608";
    let disk = changed(&bytes, &[30, 542]);
    assert_eq!(segment_parts(&disk, ObjectId::log(2)), bad_header);

    // With a wrong uid nothing verifies.
    let disk = changed(&bytes, &[9, 521]);
    let nothing = ["bad Header 0..96", "Torn from 0"];
    assert_eq!(segment_parts(&disk, ObjectId::log(2)), nothing);

    let disk = changed(&bytes, &[1040]);
    assert_eq!(
        segment_parts(&disk, ObjectId::log(2)).last().unwrap(),
        "Torn from 1024"
    );
}

#[test]
fn verify_locates_damage_in_a_log_that_does_not_open() {
    let (disk, bytes) = written();
    let sound = Wal::verify(&disk).unwrap();
    assert!(sound.is_sound() && sound.recovery.clean);
    assert_eq!(sound.recovery.records, 3);
    let counts: Vec<_> = (sound.segments.iter())
        .map(|segment| (segment.object.number, segment.bytes, segment.records))
        .collect();
    assert_eq!(counts, [(1, 664, 0), (2, 4096, 3)]);

    let disk = changed(&bytes, &[662]);
    let opened = open(Arc::new(disk.clone()), &Seeded::new(2), &small());
    assert!(opened.is_err());
    let damaged = Wal::verify(&disk).unwrap();
    assert!(!damaged.is_sound());
    assert_eq!(damaged.segments[0].bad.first(), Some(&(608..680)));
    assert_eq!(damaged.recovery.corrupt[0].object, ObjectId::log(2));
}

#[test]
fn verify_finds_unreadable_ranges_outside_frames() {
    let disk = CrashDisk::new(64, true, true);
    let (wal, ..) = open(Arc::new(disk.clone()), &Seeded::new(3), &small()).unwrap();
    wal.append(&[b"one"]).unwrap();
    drop(wal);
    assert!(Wal::verify(&disk).unwrap().is_sound());
    disk.spoil(ObjectId::log(2), 3000..3010);
    let verified = Wal::verify(&disk).unwrap();
    assert!(!verified.is_sound());
    // Both units that the range touches.
    assert_eq!(verified.segments[1].unreadable.first(), Some(&(2944..3072)));
    assert_eq!(verified.recovery.records, 1);
}

#[test]
fn verify_reports_a_log_without_valid_headers() {
    let (_, bytes) = written();
    let disk = changed(&bytes, &[9, 521]);
    assert!(open(Arc::new(disk.clone()), &Seeded::new(2), &small()).is_err());
    let verified = Wal::verify(&disk).unwrap();
    assert!(!verified.is_sound() && !verified.segments[0].has_header);
    assert_eq!(verified.recovery.corrupt.len(), 1);
}

#[test]
fn damaged_header_of_the_only_segment_is_not_mistaken_for_a_new_log() {
    let (_, bytes) = written();
    for bit in 0..96 * 8 {
        let mut image = bytes.clone();
        image[bit / 8] ^= 1 << (bit % 8);
        image[512 + bit / 8] ^= 1 << (bit % 8);
        let disk = changed(&image, &[]);
        let opened = open(Arc::new(disk), &Seeded::new(2), &small());
        assert!(opened.is_err(), "bit {bit}");
    }
}

#[test]
fn torn_tail_is_not_corruption() {
    let (_, bytes) = written();
    let disk = MemStore::new();
    let object = disk.create(ObjectId::log(2), Some(4096)).unwrap();
    object.append(0, &[&bytes[..712]]).unwrap();
    let first = disk.create(ObjectId::log(1), None).unwrap();
    let (intact, _) = written();
    let mut bridge = vec![0; 664];
    intact
        .open(ObjectId::log(1))
        .unwrap()
        .read_at(0, &mut bridge)
        .unwrap();
    first.append(0, &[&bridge]).unwrap();
    let verified = Wal::verify(&disk).unwrap();
    assert!(verified.is_sound() && verified.recovery.uncertain.is_some());
    assert_eq!(
        segment_parts(&disk, ObjectId::log(2)).last().unwrap(),
        "Torn from 680"
    );
}
