//! Preallocated segments grow with the log.
#![expect(clippy::unwrap_used, reason = "what fails here fails the test")]

use std::sync::Arc;

use nori_wal::{BlockStore, Error, Event, MemStore, Options, Wal};
use norikv_testkit::{CrashDisk, CrashFault};
use norikv_types::Prng;

use crate::support::{Seeded, open};

const MIB: u64 = 1 << 20;

fn log(options: &Options) -> (MemStore, Wal) {
    let disk = MemStore::new();
    let (wal, ..) = open(Arc::new(disk.clone()), &Seeded::new(1), options).unwrap();
    (disk, wal)
}

fn stored_bytes(disk: &MemStore) -> u64 {
    let ids = disk.list().unwrap().into_iter();
    ids.map(|id| disk.open(id).unwrap().len().unwrap()).sum()
}

#[test]
fn disk_usage_is_proportional_to_bytes_written() {
    let (disk, wal) = log(&Options::default());
    assert!(stored_bytes(&disk) < MIB + MIB / 8);
    while wal.written_lsn().0 < 12 * MIB {
        wal.append(&[&[7; 4000]]).unwrap();
        wal.prepare().unwrap();
        let (stored, written) = (stored_bytes(&disk), wal.written_lsn().0);
        assert!(stored < 3 * written.max(MIB), "{stored} for {written}");
    }
}

#[test]
fn promptly_released_log_reaches_full_segment_size_then_only_recycles() {
    let (_, wal) = log(&Options {
        segment_bytes: 64 << 10,
        first_segment_bytes: 4 << 10,
        batch_bytes_max: 8 << 10,
        ..Options::default()
    });
    let mut recycled = 0;
    while wal.written_lsn().0 < MIB {
        let end = wal.append(&[&[7; 200]]).unwrap();
        // As a host does that sleeps until this position.
        if wal.wants_segment_at().unwrap() <= end {
            wal.prepare().unwrap();
        }
        wal.release_before(end).unwrap();
        for event in wal.drain_events() {
            match event {
                Event::Rotated { ready, .. } => assert!(ready, "at {end}"),
                Event::Prepared(_) | Event::Deleted(_) => assert!(end.0 < 192 << 10, "at {end}"),
                Event::Recycled { .. } => recycled += 1,
                _ => {}
            }
        }
    }
    assert!(recycled > 10, "{recycled}");
}

#[test]
fn largest_batch_fits_in_a_new_log_and_after_a_table() {
    let options = Options::default();
    let record = vec![7; options.batch_bytes_max as usize - 8];
    let (_, wal) = log(&options);
    wal.append(&[&record]).unwrap();
    assert_eq!(wal.iter().next().unwrap().unwrap().1, record);

    let (_, wal) = log(&options);
    wal.append(&[&record[..600 << 10]]).unwrap();
    assert!(wal.prepare().unwrap(), "a spare that is too small");
    wal.rotate(b"table").unwrap();
    let segments = wal.segments().len();
    wal.append(&[&record]).unwrap();
    assert_eq!(wal.segments().len(), segments);
}

#[test]
fn a_growing_log_opens_after_a_power_cut_at_every_point() {
    let options = Options {
        segment_bytes: 16 << 10,
        first_segment_bytes: 640,
        batch_bytes_max: 2048,
        ..Options::default()
    };
    let record = |number: u8| vec![number; if number % 8 == 4 { 2000 } else { 150 }];
    let run = |disk: &CrashDisk, acknowledged: &mut u8| -> Result<(), Error> {
        let (wal, ..) = open(Arc::new(disk.clone()), &Seeded::new(5), &options)?;
        for number in 0..24 {
            wal.append(&[&record(number)])?;
            *acknowledged = number + 1;
            wal.prepare()?;
            if number == 20 {
                wal.shrink()?;
            }
        }
        Ok(())
    };
    let mut prng = Prng::new(78);
    for psow in [true, false] {
        let dry_run = CrashDisk::new(64, psow, true);
        run(&dry_run, &mut 0).unwrap();
        for op in 0..dry_run.ops() {
            let disk = CrashDisk::new(64, psow, true);
            disk.arm(op, CrashFault::PowerCut);
            let mut acknowledged = 0;
            run(&disk, &mut acknowledged).unwrap_err();
            for _ in 0..10 {
                let after = Arc::new(disk.crash(|choices| prng.below(choices)));
                let (_, _, seen) = open(after, &Seeded::new(6), &options)
                    .unwrap_or_else(|error| panic!("psow {psow}, op {op}: {error}"));
                let count = u8::try_from(seen.records.len()).unwrap();
                assert!(
                    (acknowledged..=acknowledged + 1).contains(&count),
                    "psow {psow}, op {op}"
                );
                assert_eq!(seen.payloads(), (0..count).map(record).collect::<Vec<_>>());
            }
        }
    }
}

#[test]
fn shrunk_log_gives_back_its_space_and_grows_again() {
    let (disk, wal) = log(&Options {
        segment_bytes: 64 << 10,
        first_segment_bytes: 8 << 10,
        batch_bytes_max: 8 << 10,
        ..Options::default()
    });
    for _ in 0..2 {
        for _ in 0..300 {
            let end = wal.append(&[&[7; 1000]]).unwrap();
            wal.prepare().unwrap();
            wal.release_before(end).unwrap();
        }
        assert!(stored_bytes(&disk) >= 128 << 10);
        assert_eq!(wal.stored_bytes(), stored_bytes(&disk));

        assert!(wal.shrink_with(b"table").unwrap());
        wal.release_before(wal.durable_lsn()).unwrap();
        assert_eq!(stored_bytes(&disk), 8 << 10);
        assert!(!wal.shrink_with(b"table").unwrap());
    }
}

#[test]
fn quiet_log_does_not_prepare_the_segment_that_shrink_deleted() {
    let (disk, wal) = log(&Options::default());
    wal.append(&[&vec![7; 600 << 10]]).unwrap();
    let before = stored_bytes(&disk);
    assert!(wal.prepare().unwrap());
    wal.shrink().unwrap();
    assert!(!wal.prepare().unwrap());
    assert_eq!(stored_bytes(&disk), before);
}
