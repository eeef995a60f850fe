//! Opening takes no lasting space, and needs none.
#![expect(clippy::unwrap_used, reason = "what fails here fails the test")]

use std::sync::Arc;

use nori_wal::{
    BlockStore, Error, IoErrorKind, MemStore, ObjectId, OpenMode, Options, Replayed, SyncPolicy,
    Wal,
};
use norikv_testkit::{CrashDisk, CrashFault};
use norikv_types::Prng;

use crate::support::{Seeded, open, small};

/// Segments with so much unused space that a single one is worth a merge.
fn roomy() -> Options {
    Options {
        first_segment_bytes: 80 << 10,
        ..Options::default()
    }
}

fn payloads(wal: &Wal) -> Vec<Vec<u8>> {
    wal.iter().map(|record| record.unwrap().1).collect()
}

/// Leaves `free` bytes of the disk.
fn fill(disk: &MemStore, free: u64) {
    let bytes = disk.geometry().capacity.unwrap() - disk.used() - free;
    disk.create(ObjectId::table(1), Some(bytes)).unwrap();
}

#[test]
fn short_runs_leave_few_files_and_keep_every_position() {
    for sync in [SyncPolicy::Group, SyncPolicy::Never] {
        for (writes, closes) in [(true, true), (true, false), (false, true), (false, false)] {
            let (disk, entropy) = (MemStore::new(), Seeded::new(1));
            let options = Options { sync, ..roomy() };
            let mut expected = Vec::new();
            for run in 0..30 {
                let (wal, _, seen) = open(Arc::new(disk.clone()), &entropy, &options).unwrap();
                assert_eq!(seen.records, expected);
                assert_eq!(wal.iter().map(Result::unwrap).collect::<Vec<_>>(), expected);
                if writes || run == 0 {
                    let end = wal.append(&[&[run]]).unwrap();
                    expected.push((nori_wal::Lsn(end.0 - 1 - Wal::RECORD_OVERHEAD), vec![run]));
                }
                if closes {
                    wal.close().unwrap();
                }
                assert!(
                    disk.list().unwrap().len() <= 6 && disk.used() < 100 << 10,
                    "run {run}"
                );
            }
            assert!(Wal::verify(&disk).unwrap().is_sound());
        }
    }
}

#[test]
fn merge_loses_nothing_to_a_fault_at_any_point_and_a_second_one_in_the_next_opening() {
    let (entropy, mut prng) = (Seeded::new(2), Prng::new(2));
    let reopen = |disk: &CrashDisk| open(Arc::new(disk.clone()), &entropy, &small());
    for (psow, recycle) in [(true, true), (false, false)] {
        let before = CrashDisk::new(64, psow, recycle);
        for run in 0..3 {
            let (wal, ..) = reopen(&before).unwrap();
            wal.append(&[&[run]]).unwrap();
            wal.append(&[b"not proven durable"]).unwrap();
        }
        let dry_run = before.fork();
        let (wal, _, expected) = reopen(&dry_run).unwrap();
        assert_eq!(wal.segments().len(), 2, "this opening merges");
        let mut cut_power = |disk: &CrashDisk, count| {
            for _ in 0..count {
                let after = disk.crash(|choices| prng.below(choices));
                assert_eq!(reopen(&after).unwrap().2, expected);
            }
        };
        for op in before.ops()..dry_run.ops() {
            for fault in [
                CrashFault::PowerCut,
                CrashFault::SyncFailed,
                CrashFault::NoSpace,
            ] {
                let disk = before.fork();
                disk.arm(op, fault);
                drop(reopen(&disk));
                if disk.armed() {
                    continue;
                }
                cut_power(&disk, 20);
                // Only the process dies, so the next one sees bytes that are not durable.
                let killed = disk.restart();
                for op in killed.ops().. {
                    let disk = killed.fork();
                    disk.arm(op, CrashFault::PowerCut);
                    drop(reopen(&disk));
                    cut_power(&disk, 2);
                    if disk.armed() {
                        break;
                    }
                }
            }
        }
    }
}

#[test]
fn damage_to_a_merged_record_is_reported_each_time_and_costs_no_other() {
    let (disk, entropy) = (MemStore::new(), Seeded::new(3));
    for batch in [&[b"first".as_slice()][..], &[b"second"], &[b"third"], &[]] {
        let (wal, ..) = open(Arc::new(disk.clone()), &entropy, &roomy()).unwrap();
        wal.append(batch).unwrap();
        if !batch.is_empty() {
            wal.close().unwrap();
        }
    }
    let id = disk.list().unwrap()[0];
    let bridge = disk.open(id).unwrap();
    let mut bytes = vec![0; usize::try_from(bridge.len().unwrap()).unwrap()];
    bridge.read_at(0, &mut bytes).unwrap();
    let at = bytes.windows(6).position(|it| it == b"second").unwrap();
    bytes[at] ^= 1;
    disk.delete(id).unwrap();
    disk.create(id, None).unwrap().append(0, &[&bytes]).unwrap();

    let strict = open(Arc::new(disk.clone()), &entropy, &roomy());
    assert!(matches!(strict, Err(Error::Corrupt(range)) if range.object == id));
    let salvage = Options {
        mode: OpenMode::Salvage,
        ..roomy()
    };
    for _ in 0..3 {
        let (_, recovery, seen) = open(Arc::new(disk.clone()), &entropy, &salvage).unwrap();
        assert_eq!(recovery.corrupt.len(), 1);
        assert_eq!(seen.payloads(), [b"first", b"third"]);
        assert_eq!(disk.list().unwrap().len(), 3);
    }
}

#[test]
fn log_on_a_full_disk_opens_and_takes_writes_once_there_is_room() {
    for free in (0..120).map(|kib| kib << 10).step_by(3) {
        let (disk, entropy) = (MemStore::with_capacity(1 << 20), Seeded::new(4));
        let reopen = || open(Arc::new(disk.clone()), &entropy, &roomy()).unwrap().0;
        let mut expected = vec![vec![1; 20_000], vec![2]];
        for record in &expected {
            reopen().append(&[record]).unwrap();
        }
        fill(&disk, free);
        let wal = reopen();
        assert_eq!(payloads(&wal), expected, "{free} bytes free");
        let refused = wal.append(&[b"new"]).err();
        disk.delete(ObjectId::table(1)).unwrap();
        if let Some(error) = refused {
            assert!(free < 16 << 10, "a few blocks are enough");
            assert!(matches!(error, Error::Io(error) if error.kind == IoErrorKind::NoSpace));
            assert!(wal.durable_lsn() < wal.end_lsn());
            wal.append(&[b"new"]).unwrap();
        }
        expected.push(b"new".to_vec());
        assert_eq!(payloads(&wal), expected);
        drop(wal);
        assert_eq!(payloads(&reopen()), expected);
    }
}

#[test]
fn log_that_filled_its_disk_makes_room_by_a_release() {
    let (disk, entropy) = (MemStore::with_capacity(64 << 10), Seeded::new(5));
    let reopen = || open(Arc::new(disk.clone()), &entropy, &small()).unwrap().0;
    let wal = reopen();
    let count = (0..)
        .take_while(|_| wal.append(&[&[7; 500]]).is_ok())
        .count();
    drop(wal);
    fill(&disk, 0);
    reopen().close().unwrap();
    let wal = reopen();
    assert_eq!(payloads(&wal).len(), count);
    wal.append(&[b"refused"]).unwrap_err();
    wal.release_before(wal.end_lsn()).unwrap();
    wal.append(&[b"new"]).unwrap();
    drop(wal);
    assert_eq!(payloads(&reopen()).last().unwrap(), b"new");
}

#[test]
fn opening_fails_if_its_table_cannot_be_made_durable() {
    let (disk, entropy) = (MemStore::with_capacity(64 << 10), Seeded::new(6));
    open(Arc::new(disk.clone()), &entropy, &small()).unwrap();
    fill(&disk, 0);
    let opened = Wal::open(Arc::new(disk), entropy, small(), &mut |replayed| {
        if let Replayed::End { table } = replayed {
            table.push(1);
        }
    });
    assert!(matches!(opened, Err(Error::Io(error)) if error.kind == IoErrorKind::NoSpace));
}
