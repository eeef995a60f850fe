//! One bad sector at the end of a sealed log is never mistaken for a torn tail, and a power failure
//! during the seal is never mistaken for corruption.
#![expect(clippy::unwrap_used, reason = "what fails here fails the test")]

use std::sync::Arc;

use nori_env::{BlockStore, ObjectId};
use nori_wal::{Error, OpenMode, Options, Replayed, SyncPolicy, Wal};
use norikv_testkit::{CrashDisk, CrashFault, DiskOptions, SimDisk};

use crate::support::{Seeded, open, small};

const SECTOR: u32 = 256;

type Mark = fn(&Wal) -> Result<(), Error>;
const MARKS: [Mark; 2] = [Wal::seal, Wal::close];

fn reopen(disk: &CrashDisk) -> Wal {
    let entropy = Seeded::new(disk.ops());
    open(Arc::new(disk.clone()), &entropy, &small()).unwrap().0
}

/// Logs of 13 records that end at each possible offset in a sector.
fn logs() -> impl Iterator<Item = (CrashDisk, Wal)> {
    (0..SECTOR as usize).step_by(8).map(|len| {
        let disk = CrashDisk::new(SECTOR, true, true);
        let wal = reopen(&disk);
        wal.append(&[&vec![1; len]]).unwrap();
        for number in 0..12 {
            wal.append(&[&[number]]).unwrap();
        }
        (disk, wal)
    })
}

/// A copy of `disk` in which one sector is filled with `byte`.
fn overwritten(disk: &CrashDisk, target: ObjectId, sector: usize, byte: u8) -> CrashDisk {
    let copy = CrashDisk::new(SECTOR, true, true);
    for id in disk.list().unwrap() {
        let mut bytes = content(disk, id);
        if id == target {
            let mut sectors = bytes.chunks_mut(SECTOR as usize);
            sectors.nth(sector).unwrap().fill(byte);
        }
        copy.create(id, None).unwrap().append(0, &[&bytes]).unwrap();
    }
    copy
}

fn content(disk: &CrashDisk, id: ObjectId) -> Vec<u8> {
    let object = disk.open(id).unwrap();
    let mut bytes = vec![0; usize::try_from(object.len().unwrap()).unwrap()];
    object.read_at(0, &mut bytes).unwrap();
    bytes
}

/// The tables and records of the log.
fn replay(disk: &CrashDisk) -> Result<Vec<Vec<u8>>, Error> {
    let mut items = Vec::new();
    Wal::replay(disk, OpenMode::Strict, &mut |replayed| {
        if let Replayed::Table(payload) | Replayed::Record { payload, .. } = replayed {
            items.push(payload.to_vec());
        }
    })?;
    Ok(items)
}

/// Destroys each of the last three used sectors of each segment, in three ways.
fn assert_no_silent_loss(disk: &CrashDisk) {
    let intact = replay(disk).unwrap();
    for id in disk.list().unwrap() {
        let last_byte = content(disk, id).iter().rposition(|byte| *byte != 0);
        for sector in (0..=last_byte.unwrap() / SECTOR as usize).rev().take(3) {
            let (unreadable, start) = (disk.fork(), sector as u64 * u64::from(SECTOR));
            unreadable.spoil(id, start..start + u64::from(SECTOR));
            let [zeroed, garbled] = [0, 0xA5].map(|byte| overwritten(disk, id, sector, byte));
            for corrupt in [unreadable, zeroed, garbled] {
                match replay(&corrupt) {
                    Ok(items) => assert_eq!(items, intact, "sector {sector} of {id}"),
                    Err(error) => assert!(matches!(error, Error::Corrupt(_)), "{error}"),
                }
            }
        }
    }
}

#[test]
fn bad_sector_after_a_seal_or_close_is_reported_or_harmless() {
    for mark in MARKS {
        for (disk, wal) in logs() {
            mark(&wal).unwrap();
            assert_no_silent_loss(&disk);
        }
    }
}

#[test]
fn bad_sector_after_a_rotation_is_reported_or_harmless() {
    for (disk, wal) in logs() {
        wal.rotate(b"").unwrap();
        assert_no_silent_loss(&disk);
        // The release leaves only the table, so it has to seal it.
        wal.rotate(b"a table").unwrap();
        wal.release_before(wal.durable_lsn()).unwrap();
        assert_no_silent_loss(&disk);
    }
}

#[test]
fn bad_sector_after_reopening_an_unsealed_log_is_reported_or_harmless() {
    for (disk, wal) in logs().step_by(5) {
        drop(wal);
        // Some of these openings merge segments. Others replace a segment that has a single group.
        for round in 0..8 {
            let wal = reopen(&disk);
            assert_no_silent_loss(&disk);
            if round % 3 > 0 {
                wal.append(&[b"unsealed"]).unwrap();
            }
        }
    }
}

#[test]
fn seal_protects_the_table_that_opening_wrote() {
    let disk = CrashDisk::new(SECTOR, true, true);
    for seed in 0..6 {
        let store = Arc::new(disk.clone());
        let opened = Wal::open(store, Seeded::new(seed), small(), &mut |replayed| {
            if let Replayed::End { table } = replayed {
                table.extend(b"a table");
            }
        });
        opened.unwrap().0.seal().unwrap();
        assert_no_silent_loss(&disk);
    }
}

#[test]
fn power_cut_during_a_seal_or_close_loses_nothing_and_is_not_corruption() {
    for (mark, step) in MARKS.into_iter().flat_map(|mark| [(mark, 0), (mark, 1)]) {
        for (disk, wal) in logs() {
            let intact = replay(&disk).unwrap();
            disk.arm(disk.ops() + step, CrashFault::PowerCut);
            mark(&wal).unwrap_err();
            for mut outcome in 0..disk.outcomes() {
                let after = disk.crash(|choices| {
                    let choice = outcome % choices;
                    outcome /= choices;
                    choice
                });
                reopen(&after).seal().unwrap();
                assert_eq!(replay(&after).unwrap(), intact);
            }
        }
    }
}

#[test]
fn seal_takes_one_append_and_one_sync_even_at_the_end_of_a_segment() {
    let disk = CrashDisk::new(SECTOR, true, true);
    let wal = reopen(&disk);
    for len in 0..300 {
        wal.append(&[&vec![1; len]]).unwrap();
        let before = disk.ops();
        wal.seal().unwrap();
        wal.seal().unwrap();
        assert_eq!(disk.ops() - before, 2);
    }
}

#[test]
fn log_closes_on_a_disk_without_space_for_the_padding() {
    let disk = SimDisk::new(DiskOptions::default());
    let options = Options {
        sync: SyncPolicy::Never,
        ..Options::default()
    };
    let (wal, ..) = open(Arc::new(disk.clone()), &Seeded::new(1), &options).unwrap();
    wal.append(&[b"last"]).unwrap();
    disk.set_capacity(Some(disk.used() + 40));
    wal.close().unwrap();
    let recovery = Wal::replay(&disk, OpenMode::Strict, &mut |_| {}).unwrap();
    assert_eq!((recovery.records, recovery.clean), (1, true));
}
