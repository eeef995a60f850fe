//! Segments whose header is lost, and with it the uid that all checksums in them depend on.
#![expect(clippy::unwrap_used, reason = "what fails here fails the test")]

use std::sync::Arc;

use nori_env::{BlockStore, Geometry, MemStore, ObjectId};
use nori_wal::{Damage, Error, OpenMode, Options, Wal};
use norikv_testkit::{DiskOptions, SimDisk};

use crate::support::{Seeded, open};

fn options(mode: OpenMode) -> Options {
    Options {
        segment_bytes: 8192,
        first_segment_bytes: 8192,
        batch_bytes_max: 512,
        mode,
        ..Options::default()
    }
}

/// Found by the simulator. Opening writes a bridge, which no segment names, and a segment that only
/// the bridge names. Without their headers and copies the log must not just end before them.
#[test]
fn a_bridge_and_its_successor_that_lost_their_headers_are_reported() {
    let is_hit: [fn(&SimDisk, ObjectId) -> bool; 3] = [
        |disk, id| disk.break_sector(id, 0) && disk.flip_bit(id, 8 * (512 + 20)),
        |disk, id| disk.flip_bit(id, 8 * 30) && disk.flip_bit(id, 8 * (512 + 20)),
        |disk, id| disk.flip_bit(id, 8 * 20) && disk.flip_bit(id, 8 * (512 + 30)),
    ];
    for is_hit in is_hit {
        let disk = SimDisk::new(DiskOptions {
            unit: 512,
            ..DiskOptions::default()
        });
        let entropy = Seeded::new(7);
        let read = |disk: SimDisk, mode| open(Arc::new(disk), &entropy, &options(mode));
        for session in 0..2_u8 {
            let (wal, ..) = read(disk.clone(), OpenMode::Strict).unwrap();
            for _ in 0..10 {
                wal.append(&[&[session; 120]]).unwrap();
            }
            drop(wal);
            disk.restart();
        }
        let (_, _, intact) = read(disk.fork(), OpenMode::Strict).unwrap();
        assert_eq!(intact.records.len(), 20);

        let (bridge, active) = (ObjectId::log(3), ObjectId::log(4));
        assert!(is_hit(&disk, bridge) && is_hit(&disk, active));
        let strict = read(disk.fork(), OpenMode::Strict).map(|(_, recovery, _)| recovery);
        let Err(Error::Corrupt(range)) = strict else {
            panic!("{strict:?}");
        };
        assert_eq!((range.object, range.damage), (active, Damage::Header));

        let (wal, recovery, seen) = read(disk.clone(), OpenMode::Salvage).unwrap();
        assert_eq!(recovery.corrupt, [range]);
        assert_eq!(seen.payloads(), [[0; 120]; 10]);
        wal.append(&[b"new"]).unwrap();
        drop(wal);
        disk.restart();
        let (_, recovery, seen) = read(disk, OpenMode::Salvage).unwrap();
        assert_eq!(seen.records.len(), 11);
        assert!(!recovery.corrupt.is_empty(), "it is said again");
    }
}

/// A copy of `disk` in which these units are overwritten with `fill`.
fn with_damaged_units(disk: &MemStore, units: &[(u64, usize)], fill: u8) -> MemStore {
    let copy = MemStore::with_geometry(disk.geometry());
    let unit = disk.geometry().unit as usize;
    for id in disk.list().unwrap() {
        let object = disk.open(id).unwrap();
        let mut bytes = vec![0; usize::try_from(object.len().unwrap()).unwrap()];
        object.read_at(0, &mut bytes).unwrap();
        for (_, index) in units.iter().filter(|(number, _)| *number == id.number) {
            let mut chunks = bytes.chunks_mut(unit);
            chunks.nth(*index).unwrap_or_default().fill(fill);
        }
        copy.create(id, None).unwrap().append(0, &[&bytes]).unwrap();
    }
    copy
}

/// The header holds the uid, without which no frame verifies. The link holds the only other one.
#[test]
fn two_damaged_units_never_roll_the_log_back_silently() {
    for (psow, rotates) in [(true, false), (true, true), (false, false), (false, true)] {
        let disk = MemStore::with_geometry(Geometry {
            unit: 512,
            psow,
            recycle: true,
            capacity: None,
        });
        let entropy = Seeded::new(7);
        let strict = options(OpenMode::Strict);
        for session in 0..2_u8 {
            let (wal, ..) = open(Arc::new(disk.clone()), &entropy, &strict).unwrap();
            if rotates {
                wal.append(&[b"before the link"]).unwrap();
                wal.rotate(b"").unwrap();
            }
            for _ in 0..10 {
                wal.append(&[&[session; 200]]).unwrap();
            }
        }
        let (_, _, intact) = open(
            Arc::new(with_damaged_units(&disk, &[], 0)),
            &entropy,
            &strict,
        )
        .unwrap();
        let newest = disk.list().unwrap().last().unwrap().number;
        let units = [newest - 1, newest].map(|number| (0..4).map(move |index| (number, index)));
        let units: Vec<_> = units.into_iter().flatten().collect();
        for (one, other) in units
            .iter()
            .flat_map(|a| units.iter().map(move |b| (*a, *b)))
        {
            for fill in [0, 0xA5] {
                let what = format!("psow {psow}, rotates {rotates}: {one:?}, {other:?}, {fill}");
                let damaged = Arc::new(with_damaged_units(&disk, &[one, other], fill));
                match open(damaged, &entropy, &strict) {
                    Ok((_, _, seen)) => assert!(seen == intact, "{what}: wound back"),
                    // The first unit holds nothing but the header.
                    Err(Error::Corrupt(_)) => assert!(one.1 + other.1 > 0, "{what}: refused"),
                    Err(error) => panic!("{what}: {error}"),
                }
            }
        }
    }
}

#[test]
fn verify_reports_a_damaged_header_or_header_copy() {
    let disk = MemStore::with_geometry(Geometry {
        unit: 512,
        psow: false,
        recycle: true,
        capacity: None,
    });
    let strict = options(OpenMode::Strict);
    let (wal, ..) = open(Arc::new(disk.clone()), &Seeded::new(7), &strict).unwrap();
    let units = [(1, 0), (1, 1), (2, 0), (2, 1)];
    let verify = |unit| Wal::verify(&with_damaged_units(&disk, &[unit], 0)).unwrap();
    // So far nothing proves that they were synced: a crash may leave the same.
    assert!(units.into_iter().all(|unit| verify(unit).is_sound()));
    wal.append(&[b"one"]).unwrap();
    for unit in units {
        let verified = verify(unit);
        assert!(!verified.is_sound() && verified.recovery.corrupt.is_empty());
        let bad = verified
            .segments
            .iter()
            .filter(|it| it.bad_header.is_some());
        assert_eq!(bad.map(|it| it.object.number).collect::<Vec<_>>(), [unit.0]);
    }
}

#[test]
fn header_copy_in_recycled_segment_does_not_revive_old_records() {
    let disk = MemStore::new();
    let strict = options(OpenMode::Strict);
    let (wal, ..) = open(Arc::new(disk.clone()), &Seeded::new(7), &strict).unwrap();
    wal.append(&[b"released"]).unwrap();
    wal.rotate(b"").unwrap();
    wal.release_before(wal.durable_lsn()).unwrap();
    wal.append(&[b"kept"]).unwrap();
    let spare = disk.list().unwrap().last().unwrap().number;
    assert!(spare > wal.segments().last().unwrap().number);
    // As a rotation leaves it that was cut short in the header's unit.
    let torn = Arc::new(with_damaged_units(&disk, &[(spare, 0)], 0xA5));
    let (_, _, seen) = open(torn, &Seeded::new(8), &strict).unwrap();
    assert_eq!(seen.payloads(), [b"kept"]);
}
