//! Power cuts at every point while a store is copied, by a checkpoint, a backup or a restore, with
//! every way in which unsynced writes may survive, on both disks at once.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use nori_env::BlockStore;
use nori_lsm::{Backups, Error, Log, Lsm, OpenMode, Options, WriteBatch, verify_store};
use norikv_testkit::{CrashDisk, CrashFault, SimEntropy, fates};
use norikv_types::Prng;

use crate::support::{dump, open, tiny};

type State = BTreeMap<Bytes, Bytes>;

/// What a run began and acknowledged.
#[derive(Debug, Default, Clone)]
struct History {
    /// Batches that were acknowledged, and that were begun.
    acknowledged: usize,
    begun: usize,
    /// The acknowledged copies, each as the number of batches in it.
    copied: Vec<usize>,
    /// Pruning was begun.
    pruned: bool,
}

fn options() -> Options {
    Options {
        manifest_bytes: 400,
        log_segment_bytes: 1 << 10,
        batch_bytes_max: 256,
        ..tiny(Log::Inside)
    }
}

fn store(disk: &CrashDisk) -> Arc<dyn BlockStore> {
    Arc::new(disk.clone())
}

fn backups(disk: &CrashDisk, seed: u64) -> Backups {
    Backups::open_in(store(disk), Arc::new(SimEntropy::new(seed)))
}

fn content(lsm: &Lsm) -> State {
    dump(lsm, &lsm.snapshot()).unwrap().into_iter().collect()
}

/// The store after so many batches. Each sets its own key and a shared one, and deletes an old key.
fn state(batches: usize) -> State {
    let mut state = State::new();
    for number in 1..=batches {
        let value = Bytes::from(format!("batch {number} {}", "x".repeat(60)));
        state.insert(format!("k{number}").into(), value.clone());
        state.insert("all".into(), value);
        state.remove(format!("k{}", number.wrapping_sub(2)).as_bytes());
    }
    state
}

impl History {
    fn write(&mut self, lsm: &Lsm) -> Result<(), Error> {
        self.begun += 1;
        let (number, after) = (self.begun, state(self.begun));
        let mut batch = WriteBatch::new();
        batch
            .put(format!("k{number}").as_bytes(), &after["all".as_bytes()])
            .put(b"all", &after["all".as_bytes()]);
        if let Some(old) = number.checked_sub(2) {
            batch.delete(format!("k{old}").as_bytes());
        }
        lsm.write(batch)?;
        self.acknowledged = self.begun;
        Ok(())
    }
}

type Run = fn(&CrashDisk, &CrashDisk, &mut History) -> Result<(), Error>;
type Check = fn(&CrashDisk, &CrashDisk, &History, &str);

/// Cuts the power at every operation of `run` on either disk.
fn every_crash_point(run: Run, check: Check) {
    let mut checked = 0;
    for (unit, psow, recycle) in [(512, true, true), (256, false, false), (64, true, false)] {
        let pair = || {
            let disk = CrashDisk::new(unit, psow, recycle);
            let other = disk.beside();
            (disk, other)
        };
        let (fault_free, other) = pair();
        run(&fault_free, &other, &mut History::default()).unwrap();
        for op in 0..fault_free.ops() {
            let (disk, other) = pair();
            disk.arm(op, CrashFault::PowerCut);
            let mut history = History::default();
            let _ = run(&disk, &other, &mut history);
            assert!(!disk.armed(), "a run repeats");
            let mut prng = Prng::new(op);
            let own = disk.undecided();
            for fates in fates(own + other.undecided(), DRAWS, &mut prng) {
                checked += 1;
                let context =
                    format!("unit {unit} psow {psow} recycle {recycle} cut at {op} {fates:?}");
                let (disk, other) = (disk.crash_as(&fates[..own]), other.crash_as(&fates[own..]));
                check(&disk, &other, &history, &context);
            }
        }
    }
    assert!(checked > 900, "{checked}");
}

/// Opens the store that was copied, and checks that it has every acknowledged batch.
fn check_source(disk: &CrashDisk, history: &History, context: &str) -> Lsm {
    let lsm = open(&store(disk), options(), 100).unwrap_or_else(|e| panic!("{context}: {e}"));
    let found = content(&lsm);
    let mut expected = history.acknowledged..=history.begun;
    assert!(
        expected.any(|batches| found == state(batches)),
        "{context}: {found:?}"
    );
    lsm
}

/// Checks that the copy is `state(batches)`. Without an acknowledgement it may fail to open.
fn check_copy(disk: &CrashDisk, batches: usize, history: &History, context: &str) {
    let read_only = Options {
        mode: OpenMode::ReadOnly,
        ..options()
    };
    match open(&store(disk), read_only, 101) {
        Ok(lsm) => assert_eq!(content(&lsm), state(batches), "{context}"),
        Err(error) => {
            assert!(
                history.copied.is_empty(),
                "{context}: acknowledged, {error}"
            );
            return;
        }
    }
    let verified = verify_store(disk, None, &mut |_| ()).unwrap();
    assert!(verified.findings.is_empty(), "{context}: {verified:?}");
    let lsm = open(&store(disk), options(), 102).unwrap_or_else(|e| panic!("{context}: {e}"));
    assert_eq!(content(&lsm), state(batches), "{context}");
}

fn checkpointing(disk: &CrashDisk, target: &CrashDisk, history: &mut History) -> Result<(), Error> {
    let lsm = open(&store(disk), options(), 1)?;
    history.write(&lsm)?;
    lsm.flush()?;
    history.write(&lsm)?;
    lsm.checkpoint_in(&store(target), &mut |_| ())?;
    history.copied.push(2);
    history.write(&lsm)
}

#[test]
fn interrupted_checkpoint_is_complete_or_does_not_open() {
    every_crash_point(checkpointing, |disk, target, history, context| {
        drop(check_source(disk, history, context));
        check_copy(target, 2, history, context);
    });
}

fn backing_up(disk: &CrashDisk, other: &CrashDisk, history: &mut History) -> Result<(), Error> {
    let (lsm, backups) = (open(&store(disk), options(), 1)?, backups(other, 2));
    for _ in 0..3 {
        history.write(&lsm)?;
        let taken = lsm.backup(&backups, &mut |_| ())?;
        assert_eq!(taken.number, history.acknowledged as u64);
        history.copied.push(history.acknowledged);
    }
    history.pruned = true;
    backups.prune(2).map(drop)
}

/// What generation `number` restores to.
fn restored(backups: &Backups, number: u64, context: &str) -> State {
    let target = store(&CrashDisk::new(512, true, false));
    backups
        .restore(number, &target, &mut |_| ())
        .unwrap_or_else(|e| panic!("{context}: generation {number}: {e}"));
    content(&open(&target, options(), 103).unwrap())
}

#[test]
fn interrupted_backup_preserves_earlier_generations() {
    every_crash_point(backing_up, |disk, other, history, context| {
        let backups = backups(other, 104);
        let listed = backups.generations().unwrap();
        for generation in &listed {
            let batches = usize::try_from(generation.number).unwrap();
            let found = restored(&backups, generation.number, context);
            assert_eq!(found, state(batches), "{context}");
        }
        let kept = history.copied.len()
            - if history.pruned {
                2
            } else {
                history.copied.len()
            };
        for copied in &history.copied[kept..] {
            let is_listed = listed.iter().any(|it| it.number == *copied as u64);
            assert!(is_listed, "{context}: generation {copied} is not there");
        }
        // The next backup succeeds too.
        let lsm = check_source(disk, history, context);
        let next = lsm.backup(&backups, &mut |_| ());
        let next = next.unwrap_or_else(|e| panic!("{context}: {e}"));
        let found = restored(&backups, next.number, context);
        assert_eq!(found, content(&lsm), "{context}: the next");
    });
}

fn restoring(_: &CrashDisk, target: &CrashDisk, history: &mut History) -> Result<(), Error> {
    // Restoring only reads the backups, so they are on a disk without faults.
    let other = CrashDisk::new(512, true, false);
    backing_up(&other.beside(), &other, &mut History::default())?;
    backups(&other, 3).restore(2, &store(target), &mut |_| ())?;
    history.copied.push(2);
    Ok(())
}

#[test]
fn interrupted_restore_is_complete_or_does_not_open() {
    every_crash_point(restoring, |_, target, history, context| {
        check_copy(target, 2, history, context);
    });
}

const DRAWS: usize = 24;
