//! Reopening logs after almost everything was released, on a disk that keeps and loses changes of
//! names in every order that the barriers allow.
#![expect(clippy::unwrap_used, reason = "what fails here fails the test")]

use std::sync::Arc;

use nori_env::sync::Mutex;
use nori_env::{BlockStore, IoErrorKind, IoOp, ObjectId, Owner};
use nori_wal::{Error, Options, Wal};
use norikv_testkit::{DiskOptions, FailPoint, SimDisk, StoreStep, WatchedStore};
use norikv_types::Prng;

use crate::support::{Seeded, open};

/// A writer of numbered records, and the acknowledgements that it got.
struct Writer {
    disk: SimDisk,
    entropy: Arc<Seeded>,
    submitted: u32,
    acknowledged: u32,
    /// Records below this number may be gone.
    released: u32,
}

impl Writer {
    fn new(disk: &SimDisk) -> Self {
        Self {
            disk: disk.clone(),
            entropy: Seeded::new(5),
            submitted: 0,
            acknowledged: 0,
            released: 0,
        }
    }

    fn open(&self) -> Result<Wal, Error> {
        open(Arc::new(self.disk.clone()), &self.entropy, &options()).map(|(wal, ..)| wal)
    }

    fn append(&mut self, wal: &Wal, count: u32) -> Result<(), Error> {
        for _ in 0..count {
            let record = self.submitted.to_le_bytes().repeat(30);
            self.submitted += 1;
            wal.append(&[&record])?;
            self.acknowledged = self.submitted;
        }
        Ok(())
    }

    fn release(&mut self, wal: &Wal) -> Result<(), Error> {
        self.released = self.acknowledged;
        wal.release_before(wal.durable_lsn())
    }

    /// Opens the log: it is not corrupt, and has every record that it must have, in order.
    fn check(&self, context: &str) {
        let opened = open(Arc::new(self.disk.clone()), &self.entropy, &options());
        let (_, _, seen) = opened.unwrap_or_else(|error| panic!("{context}: {error}"));
        let mut payloads = seen.payloads().into_iter();
        let numbers: Vec<u32> = payloads
            .by_ref()
            .map(|payload| u32::from_le_bytes(*payload.first_chunk().unwrap()))
            .collect();
        let first = numbers.first().copied().unwrap_or(self.acknowledged);
        let end = first + u32::try_from(numbers.len()).unwrap();
        assert!(
            numbers.iter().copied().eq(first..end),
            "{context}: {numbers:?}"
        );
        assert!(
            first <= self.released && (self.acknowledged..=self.submitted).contains(&end),
            "{context}: released {} acknowledged {} but {numbers:?}",
            self.released,
            self.acknowledged
        );
    }
}

fn options() -> Options {
    Options {
        segment_bytes: 2048,
        first_segment_bytes: 2048,
        batch_bytes_max: 256,
        spares_max: 2,
        // Always the same owner, so that the store's lock lets it in.
        owner: Some(Owner(1)),
        ..Options::default()
    }
}

fn disks() -> [DiskOptions; 4] {
    [(true, true), (true, false), (false, true), (false, false)].map(|(psow, recycle)| {
        DiskOptions {
            unit: 128,
            psow,
            recycle,
            ..DiskOptions::default()
        }
    })
}

/// Reopens a log with few records or none again and again, and releases all of them.
fn release_small_logs(writer: &mut Writer) -> Result<(), Error> {
    for count in [0, 0, 2, 0, 1] {
        let wal = writer.open()?;
        writer.append(&wal, count)?;
        writer.release(&wal)?;
        drop(wal);
        drop(writer.open()?);
    }
    Ok(())
}

/// Fills a few segments, releases them after the next opening, and writes to the spares.
fn more(writer: &mut Writer) -> Result<(), Error> {
    let wal = writer.open()?;
    writer.append(&wal, 2)?;
    drop(wal);
    for _ in 0..2 {
        let wal = writer.open()?;
        writer.append(&wal, 20)?;
        wal.rotate(b"table")?;
        writer.release(&wal)?;
        writer.append(&wal, 30)?;
        drop(wal);
        drop(writer.open()?);
        let wal = writer.open()?;
        writer.release(&wal)?;
        writer.append(&wal, 1)?;
    }
    Ok(())
}

fn cut_power_everywhere(workload: fn(&mut Writer) -> Result<(), Error>, draws: u64) {
    for geometry in disks() {
        let dry_run = SimDisk::new(geometry);
        let mut writer = Writer::new(&dry_run);
        workload(&mut writer).unwrap();
        writer.check("whole");
        let mutations = dry_run.counters().mutations;
        assert!(mutations > 50, "{mutations}");
        for at in 0..mutations {
            let disk = SimDisk::new(geometry);
            disk.power_off_after(at);
            let mut writer = Writer::new(&disk);
            if workload(&mut writer).is_ok() {
                continue; // The last mutations are the check's.
            }
            for seed in 0..draws {
                let after = disk.fork();
                let mut prng = Prng::new(seed);
                after.crash(&mut prng);
                writer.disk = after.clone();
                // The power is also cut during the next opening, at a random point.
                let context = format!("{geometry:?} cut at {at} seed {seed}");
                after.power_off_after(prng.below(12));
                if let Err(error @ Error::Corrupt(_)) = writer.open() {
                    panic!("{context}: {error}");
                }
                after.crash(&mut prng);
                writer.check(&context);
            }
        }
    }
}

#[test]
fn a_log_released_to_its_end_opens_after_a_power_cut_at_every_point() {
    cut_power_everywhere(release_small_logs, 60);
}

#[test]
fn a_released_log_that_writes_to_its_spares_opens_after_a_power_cut_at_every_point() {
    cut_power_everywhere(more, 12);
}

#[test]
fn unreleased_records_survive_repeated_reopens() {
    for geometry in disks() {
        for rotates in [false, true] {
            let disk = SimDisk::new(geometry);
            let mut writer = Writer::new(&disk);
            let wal = writer.open().unwrap();
            writer.append(&wal, 2).unwrap();
            drop(wal);
            let wal = writer.open().unwrap();
            if rotates {
                wal.rotate(b"table").unwrap();
            }
            writer.release(&wal).unwrap();
            writer.append(&wal, 1).unwrap();
            drop(wal);
            writer.check("once");
            writer.check("twice");
        }
    }
}

#[test]
fn rotation_during_release_keeps_segment_numbers_increasing() {
    let disk = SimDisk::new(DiskOptions::default());
    let rotated = Arc::new(Mutex::new(None::<Arc<Wal>>));
    let store = WatchedStore::new(disk.clone(), {
        let rotated = Arc::clone(&rotated);
        move |step| {
            let wal = matches!(step, StoreStep::Recycling(_)).then(|| rotated.lock().take());
            if let Some(wal) = wal.flatten() {
                wal.rotate(b"").unwrap();
            }
        }
    });
    let mut writer = Writer::new(&disk);
    let (wal, ..) = open(store, &writer.entropy, &options()).unwrap();
    let wal = Arc::new(wal);
    writer.append(&wal, 200).unwrap();
    assert!(wal.segments().len() > 3);
    *rotated.lock() = Some(Arc::clone(&wal));
    writer.release(&wal).unwrap();
    assert!(rotated.lock().is_none(), "a rotation took place");
    for _ in 0..4 {
        writer.append(&wal, 1).unwrap();
        wal.rotate(b"").unwrap();
        assert!(
            (wal.segments()).is_sorted_by(|older, newer| older.number < newer.number),
            "{:?}",
            wal.segments()
        );
        writer.append(&wal, 1).unwrap();
        writer.release(&wal).unwrap();
        writer.disk = disk.fork();
        writer.check("released");
        writer.disk = disk.clone();
    }
}

#[test]
fn failed_release_barrier_is_not_mistaken_for_data_loss() {
    for (geometry, nth) in disks().into_iter().flat_map(|disk| [(disk, 0), (disk, 1)]) {
        let disk = SimDisk::new(geometry);
        let mut writer = Writer::new(&disk);
        let wal = writer.open().unwrap();
        writer.append(&wal, 40).unwrap();
        // Each released segment takes a barrier; the first is the small segment that opening wrote.
        disk.fail(FailPoint::nth(IoOp::Barrier, nth, IoErrorKind::SyncFailed));
        assert!(matches!(writer.release(&wal), Err(Error::Io(_))));
        for _ in 0..4 {
            wal.rotate(b"").unwrap();
            writer.append(&wal, 1).unwrap();
            writer.release(&wal).unwrap();
            writer.disk = disk.fork();
            writer.check("released");
            writer.disk = disk.clone();
        }
    }
}

/// Found by the storage world, seed 331: the only frame that proved that the segment counts was
/// corrupt. Opening treated the log as new, and failed an assertion.
#[test]
fn bit_flip_in_a_released_log_is_not_mistaken_for_a_new_log() {
    for more in 0..3 {
        let disk = SimDisk::new(DiskOptions {
            unit: 512,
            ..DiskOptions::default()
        });
        let mut writer = Writer::new(&disk);
        let wal = writer.open().unwrap();
        while wal.segments().len() < 4 {
            writer.append(&wal, 1).unwrap();
        }
        writer.release(&wal).unwrap();
        writer.append(&wal, more).unwrap();
        let first = wal.first_lsn();
        drop(wal);
        disk.restart();
        let read = |disk: SimDisk| open(Arc::new(disk), &writer.entropy, &options());
        let total = read(disk.fork()).unwrap().2.records.len();
        let mut outcomes = [0, 0];
        for id in disk.list().unwrap() {
            for bit in 0..8 * 4096 {
                let copy = disk.fork();
                if !copy.flip_bit(id, bit) {
                    break;
                }
                let opened = read(copy);
                outcomes[usize::from(opened.is_ok())] += 1;
                if let Ok((_, recovery, seen)) = opened {
                    assert!(recovery.end >= first, "bit {bit} of {id}: {recovery:?}");
                    let lost = total - seen.records.len();
                    assert!(lost <= 1, "bit {bit} of {id}: {lost} of {total} are lost");
                }
            }
        }
        assert!(outcomes[1] > 100, "{outcomes:?}");
    }
}

/// The last unit that was written also holds stale bytes. If these are unreadable, the acknowledged
/// records in the unit must still be read.
#[test]
fn records_in_recycled_segment_survive_bad_sectors_in_stale_bytes() {
    let disk = SimDisk::new(DiskOptions {
        unit: 512,
        ..DiskOptions::default()
    });
    let mut writer = Writer::new(&disk);
    let wal = writer.open().unwrap();
    while wal.segments().len() < 4 {
        writer.append(&wal, 1).unwrap();
    }
    for closed in wal.segments().iter().rev().skip(1) {
        for sector in 0..4 {
            assert!(disk.break_sector(ObjectId::log(closed.number), sector * 512));
        }
    }
    writer.release(&wal).unwrap();
    let mut met = 0;
    for _ in 0..40 {
        writer.append(&wal, 1).unwrap();
        writer.disk = disk.fork();
        writer.check("written anew");
        met += writer.disk.counters().media_errors;
        writer.disk = disk.clone();
    }
    assert!(met > 0, "no recycled segment had a bad sector");
}
