//! Every crash point of small runs of the whole store, with the ways in which unsynced writes may
//! survive: all subsets of up to ten units and names, and a selection beyond that ([`fates`]).

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use nori_env::{BlockStore, ObjectId, ObjectKind};
use nori_lsm::{
    DEFAULT_KEYSPACE, Error, KeyspaceOptions, Log, Lsm, MergeOperator, MergeRefused, Options,
    WriteBatch,
};
use norikv_test_support::budget;
use norikv_testkit::{CrashDisk, CrashFault, SimEntropy, UnitFate, VirtualClock, fates};
use norikv_types::{Prng, WallMs};

use crate::support::{dump, tiny, work};

mod scripts;

use scripts::{delete, everything, ingesting, long, put, short};

type State = BTreeMap<Bytes, Bytes>;

/// One step of a run.
#[derive(Debug, Clone)]
enum Step {
    /// A batch: keys, and values or deletions.
    Write(Vec<(&'static str, Option<String>)>),
    /// A batch with writes of every kind, in two keyspaces.
    Batch(Vec<Op>),
    DropSide,
    Compact,
    Ingest(Vec<(&'static str, String)>),
    Rotate,
    /// Runs all background jobs.
    Work,
    Flush,
    Reopen,
    Close,
}

/// One write of a batch; the first field says whether it goes to the other keyspace.
#[derive(Debug, Clone)]
enum Op {
    Put(bool, &'static str, &'static str),
    Delete(bool, &'static str),
    Range(bool, &'static str, &'static str),
    Merge(bool, &'static str, &'static str),
    /// A value that expires; the last field says whether it has expired already.
    Expiring(bool, &'static str, &'static str, bool),
}

/// Appends operands.
#[derive(Debug)]
struct Append;

impl MergeOperator for Append {
    fn merge(&self, _: &[u8], older: Option<&[u8]>, newer: &[u8]) -> Result<Vec<u8>, MergeRefused> {
        Ok([older.unwrap_or_default(), newer].concat())
    }
}

/// A key of the model.
fn name(side: bool, key: &str) -> Bytes {
    Bytes::from(format!("{}{key}", if side { "side:" } else { "" }))
}

fn apply(state: &mut State, op: &Op) {
    match *op {
        Op::Put(side, key, value) | Op::Expiring(side, key, value, false) => {
            state.insert(name(side, key), value.into());
        }
        Op::Delete(side, key) | Op::Expiring(side, key, _, true) => {
            state.remove(&name(side, key));
        }
        Op::Range(side, from, to) => {
            let range = name(side, from)..name(side, to);
            state.retain(|key, _| key.starts_with(b"side:") != side || !range.contains(key));
        }
        Op::Merge(side, key, operand) => {
            let value = state.entry(name(side, key)).or_default();
            *value = [value, operand.as_bytes()].concat().into();
        }
    }
}

/// What a run began and acknowledged.
#[derive(Debug, Default, Clone, Copy)]
struct History {
    /// Changes that were acknowledged, and that were begun.
    acknowledged: usize,
    begun: usize,
}

/// A run, and the state after each of its changes.
struct Script {
    steps: Vec<Step>,
    /// Whether values are stored in value files.
    separates: bool,
    states: Vec<State>,
}

impl Script {
    fn new(steps: Vec<Step>) -> Self {
        let mut states = vec![State::new()];
        for step in &steps {
            let mut state = states.last().unwrap().clone();
            let mut set = |key: &str, value: Option<&String>| match value {
                Some(value) => {
                    drop(state.insert(Bytes::from(key.to_owned()), value.clone().into()));
                }
                None => drop(state.remove(key.as_bytes())),
            };
            match step {
                Step::Write(batch) => batch
                    .iter()
                    .for_each(|(key, value)| set(key, value.as_ref())),
                Step::Ingest(pairs) => pairs.iter().for_each(|(key, value)| set(key, Some(value))),
                Step::Batch(ops) => ops.iter().for_each(|op| apply(&mut state, op)),
                Step::DropSide => state.retain(|key, _| !key.starts_with(b"side:")),
                _ => continue,
            }
            states.push(state);
        }
        Self {
            steps,
            states,
            separates: false,
        }
    }

    fn separated(self) -> Self {
        Self {
            separates: true,
            ..self
        }
    }

    fn options(&self) -> Options {
        if self.separates {
            Options {
                value_separation: Some(1),
                ..options()
            }
        } else {
            options()
        }
    }

    /// Runs the script, and repeats a failed change up to `retries` times.
    fn run(
        &self,
        disk: &CrashDisk,
        seed: u64,
        history: &mut History,
        retries: u32,
    ) -> Result<(), Error> {
        let store: Arc<dyn BlockStore> = Arc::new(disk.clone());
        let retry = |action: &mut dyn FnMut() -> Result<(), Error>| {
            let mut left = retries;
            loop {
                match action() {
                    Err(_) if left > 0 => left -= 1,
                    other => return other,
                }
            }
        };
        let mut lsm = None;
        retry(&mut || open(&store, self.options(), seed).map(|opened| lsm = Some(opened)))?;
        for (number, step) in (0..).zip(&self.steps) {
            let open_now = lsm.as_ref().unwrap();
            match step {
                Step::Write(_) | Step::Ingest(_) | Step::Batch(_) | Step::DropSide => {
                    history.begun += 1;
                    retry(&mut || change(open_now, step))?;
                    history.acknowledged = history.begun;
                }
                Step::Rotate => open_now.rotate(),
                // A failed job loses no data.
                Step::Work => drop(work(open_now)),
                Step::Compact => drop(open_now.compact_range(b"", None)),
                Step::Flush => retry(&mut || open_now.flush())?,
                Step::Close => retry(&mut || open_now.close())?,
                Step::Reopen => {
                    lsm = None;
                    let seed = seed + number;
                    retry(&mut || {
                        open(&store, self.options(), seed).map(|opened| lsm = Some(opened))
                    })?;
                }
            }
        }
        Ok(())
    }

    /// The state of `lsm`, which must be one that the caller may expect.
    fn state_of(&self, lsm: &Lsm, history: History, context: &str) -> State {
        let found = dump_all_keyspaces(lsm).unwrap();
        let expected = &self.states[history.acknowledged..=history.begun];
        assert!(
            expected.contains(&found),
            "{context}: {found:?} where {expected:?} was told"
        );
        for (key, value) in &found {
            let got = match key.strip_prefix(b"side:") {
                Some(key) => lsm.keyspace("side").unwrap().get(key),
                None => lsm.get(key),
            };
            assert_eq!(got.unwrap().as_ref(), Some(value), "{context}");
        }
        found
    }
}

/// Both keyspaces in one snapshot.
fn dump_all_keyspaces(lsm: &Lsm) -> Result<State, Error> {
    let snapshot = lsm.snapshot();
    let mut all: State = dump(lsm, &snapshot)?.into_iter().collect();
    if lsm.keyspaces().iter().any(|name| **name == *"side") {
        let mut iter = lsm.keyspace("side")?.iter(.., &snapshot);
        while let Some((key, value)) = iter.next()? {
            all.insert([&b"side:"[..], &key].concat().into(), value);
        }
    }
    Ok(all)
}

fn change(lsm: &Lsm, step: &Step) -> Result<(), Error> {
    match step {
        Step::Batch(ops) => {
            let spaces = [lsm.keyspace(DEFAULT_KEYSPACE)?, lsm.keyspace("side")?];
            let of = |side: bool| &spaces[usize::from(side)];
            let mut batch = WriteBatch::new();
            for op in ops {
                match *op {
                    Op::Put(side, key, value) => {
                        batch.put_in(of(side), key.as_bytes(), value.as_bytes())
                    }
                    Op::Delete(side, key) => batch.delete_in(of(side), key.as_bytes()),
                    Op::Range(side, from, to) => {
                        batch.delete_range_in(of(side), from.as_bytes(), to.as_bytes())
                    }
                    Op::Merge(side, key, operand) => {
                        batch.merge_in(of(side), key.as_bytes(), operand.as_bytes())
                    }
                    Op::Expiring(side, key, value, expired) => {
                        let at = WallMs(if expired { 1 } else { 1_000_000 });
                        batch.put_expiring_in(of(side), key.as_bytes(), value.as_bytes(), at)
                    }
                };
            }
            lsm.write(batch).map(drop)
        }
        Step::DropSide => lsm.drop_keyspace("side").map(drop),
        Step::Write(batch) => {
            let mut writes = WriteBatch::new();
            for (key, value) in batch {
                match value {
                    Some(value) => writes.put(key.as_bytes(), value.as_bytes()),
                    None => writes.delete(key.as_bytes()),
                };
            }
            lsm.write(writes).map(drop)
        }
        Step::Ingest(pairs) => {
            let mut ingestion = lsm.ingest()?;
            for (key, value) in pairs {
                ingestion.put(key.as_bytes(), value.as_bytes())?;
            }
            ingestion.finish().map(drop)
        }
        _ => Ok(()),
    }
}

fn open(store: &Arc<dyn BlockStore>, options: Options, seed: u64) -> Result<Lsm, Error> {
    Lsm::open_in(
        Arc::clone(store),
        Arc::new(VirtualClock::new(WallMs(10))),
        Arc::new(SimEntropy::new(seed)),
        options,
    )
}

fn options() -> Options {
    let appending = KeyspaceOptions {
        merge_operator: Some(Arc::new(Append)),
        ..KeyspaceOptions::default()
    };
    let keyspaces = [DEFAULT_KEYSPACE, "side"].map(|name| (name.to_owned(), appending.clone()));
    Options {
        keyspaces: keyspaces.into(),
        memtable_bytes: 400,
        manifest_bytes: 400,
        log_segment_bytes: 1 << 10,
        batch_bytes_max: 256,
        ..tiny(Log::Inside)
    }
}

/// Cuts the power at every operation of `script`; returns how many outcomes were checked. In one of
/// `deep_in` outcomes, the power is cut during recovery too.
fn every_crash_point(script: &Script, unit: u32, psow: bool, recycle: bool, deep_in: u64) -> u64 {
    let fault_free = CrashDisk::new(unit, psow, recycle);
    let mut history = History::default();
    let result = script.run(&fault_free, SEED, &mut history, 0);
    result.unwrap_or_else(|error| panic!("after change {}: {error}", history.acknowledged));
    let is_values = |id: &ObjectId| id.kind == ObjectKind::Values;
    let has_values = fault_free.list().unwrap().iter().any(is_values);
    assert_eq!(has_values, script.separates);
    let mut checked = 0;
    for op in budget::sample(0..fault_free.ops()) {
        let disk = CrashDisk::new(unit, psow, recycle);
        disk.arm(op, CrashFault::PowerCut);
        let mut history = History::default();
        // A failure in a background job need not fail the run.
        let _ = script.run(&disk, SEED, &mut history, 0);
        assert!(!disk.armed(), "a run repeats");
        let mut prng = Prng::new(op);
        for fates in fates(disk.undecided(), DRAWS, &mut prng) {
            checked += 1;
            let deep = match (deep_in, prng.below(deep_in)) {
                (1, _) => usize::MAX,
                (_, 0) => 8,
                _ => 0,
            };
            let context =
                format!("unit {unit} psow {psow} recycle {recycle} cut at {op} {fates:?}");
            recover(script, &disk, &fates, history, deep, &context);
        }
    }
    checked
}

/// Opens the store after a crash and writes to it. Then cuts the power at each operation of the
/// opening, and checks up to `deep` outcomes each time.
fn recover(
    script: &Script,
    disk: &CrashDisk,
    fates: &[UnitFate],
    history: History,
    deep: usize,
    context: &str,
) {
    let reopen = |disk: &CrashDisk, seed: u64| {
        let store: Arc<dyn BlockStore> = Arc::new(disk.clone());
        open(&store, script.options(), seed)
    };
    let after = disk.crash_as(fates);
    let uninterrupted = after.fork();
    let lsm = reopen(&uninterrupted, 100).unwrap_or_else(|error| panic!("{context}: {error}"));
    let state = script.state_of(&lsm, history, context);
    let opened = uninterrupted.ops();
    // The recovered state is durable, and the store accepts new writes.
    lsm.put(b"after", b"the crash").unwrap();
    drop(lsm);
    let lost = vec![UnitFate::Lost; uninterrupted.undecided()];
    let lsm = reopen(&uninterrupted.crash_as(&lost), 101)
        .unwrap_or_else(|error| panic!("{context}: {error}"));
    let mut expected = state.clone();
    expected.insert("after".into(), "the crash".into());
    let found = dump_all_keyspaces(&lsm).unwrap();
    assert_eq!(found, expected, "{context}: and again");
    drop(lsm);
    if deep == 0 {
        return;
    }
    for again in after.ops()..opened {
        let second = after.fork();
        second.arm(again, CrashFault::PowerCut);
        let _ = reopen(&second, 100);
        let mut prng = Prng::new(again);
        let mut all = self::fates(second.undecided(), 3, &mut prng);
        prng.shuffle(&mut all);
        for fates in all.iter().take(deep) {
            let context = format!("{context}, opening cut at {again} {fates:?}");
            let lsm = reopen(&second.crash_as(fates), 102);
            let lsm = lsm.unwrap_or_else(|error| panic!("{context}: {error}"));
            let found = dump_all_keyspaces(&lsm).unwrap();
            assert_eq!(found, state, "{context}");
        }
    }
}

fn check_all_geometries(script: &Script) {
    let mut checked = 0;
    for (unit, psow, recycle) in [(512, true, true), (256, false, false), (64, true, false)] {
        checked += every_crash_point(script, unit, psow, recycle, 24);
    }
    assert!(checked > budget::cases(2_000).into(), "{checked}");
}

#[test]
#[ignore = "takes minutes; `cargo xtask nightly` runs it"]
fn crash_during_recovery_does_not_change_recovered_state() {
    let script = Script::new(vec![
        put(&[("a", "1")]),
        put(&[("b", "1")]),
        Step::Flush,
        delete("a"),
    ]);
    let checked = every_crash_point(&script, 512, true, false, 1)
        + every_crash_point(&script, 256, false, true, 1);
    assert!(checked > budget::cases(200).into(), "{checked}");
}

#[test]
fn a_short_run_survives_every_crash_point() {
    check_all_geometries(&short());
}

#[test]
#[ignore = "takes minutes; `cargo xtask nightly` runs it"]
fn compactions_and_manifest_rollovers_survive_every_crash_point() {
    check_all_geometries(&long());
}

#[test]
#[ignore = "takes minutes; `cargo xtask nightly` runs it"]
fn range_deletes_merges_expiry_and_keyspaces_survive_every_crash_point() {
    check_all_geometries(&everything());
}

#[test]
fn ingestion_is_atomic_at_every_crash_point() {
    check_all_geometries(&ingesting());
}

#[test]
#[ignore = "takes minutes; `cargo xtask nightly` runs it"]
fn compactions_with_value_separation_survive_every_crash_point() {
    check_all_geometries(&long().separated());
}

#[test]
#[ignore = "takes minutes; `cargo xtask nightly` runs it"]
fn all_operations_with_value_separation_survive_every_crash_point() {
    check_all_geometries(&everything().separated());
    check_all_geometries(&ingesting().separated());
}

/// The scripts that are run with faults, and whether the disk recycles objects.
fn runs() -> [(Script, bool); 8] {
    [
        (short(), true),
        (long(), false),
        (long(), true),
        (ingesting(), true),
        (everything(), true),
        (long().separated(), true),
        (ingesting().separated(), true),
        (everything().separated(), true),
    ]
}

#[test]
fn no_space_at_any_operation_is_recoverable_without_data_loss() {
    for (script, recycle) in runs() {
        let fault_free = CrashDisk::new(512, true, recycle);
        script
            .run(&fault_free, SEED, &mut History::default(), 0)
            .unwrap();
        let mut injected = 0;
        for op in 0..fault_free.ops() {
            let context = format!("recycle {recycle}, no space at {op}");
            let disk = CrashDisk::new(512, true, recycle);
            disk.arm(op, CrashFault::NoSpace);
            let mut history = History::default();
            let result = script.run(&disk, SEED, &mut history, 3);
            result.unwrap_or_else(|error| panic!("{context}: {error}"));
            injected += u32::from(!disk.armed());
            let history = History {
                acknowledged: script.states.len() - 1,
                begun: script.states.len() - 1,
            };
            let lost = vec![UnitFate::Lost; disk.undecided()];
            recover(&script, &disk, &lost, history, 0, &context);
        }
        assert!(injected > 5, "{injected}");
    }
}

#[test]
fn failed_sync_keeps_acknowledged_writes_and_reopened_state_is_durable() {
    for (script, recycle) in runs() {
        let fault_free = CrashDisk::new(512, true, recycle);
        script
            .run(&fault_free, SEED, &mut History::default(), 0)
            .unwrap();
        let mut injected = 0;
        for op in 0..fault_free.ops() {
            let context = format!("recycle {recycle}, failed sync at {op}");
            let disk = CrashDisk::new(512, true, recycle);
            disk.arm(op, CrashFault::SyncFailed);
            let mut history = History::default();
            let _ = script.run(&disk, SEED, &mut history, 0);
            if disk.armed() {
                continue;
            }
            injected += 1;
            for lost in [UnitFate::Lost, UnitFate::Kept] {
                let fates = vec![lost; disk.undecided()];
                recover(&script, &disk, &fates, history, 0, &context);
            }
            // Only the process restarts: the caches still show data that the disk lost.
            let cached = disk.restart();
            let store: Arc<dyn BlockStore> = Arc::new(cached.clone());
            let lsm = open(&store, script.options(), 100);
            let lsm = lsm.unwrap_or_else(|error| panic!("{context}: {error}"));
            let state = script.state_of(&lsm, history, &context);
            drop(lsm);
            let lost = vec![UnitFate::Lost; cached.undecided()];
            let store: Arc<dyn BlockStore> = Arc::new(cached.crash_as(&lost));
            let lsm = open(&store, script.options(), 101);
            let lsm = lsm.unwrap_or_else(|error| panic!("{context}, then a crash: {error}"));
            let found = dump_all_keyspaces(&lsm).unwrap();
            assert_eq!(found, state, "{context}, then a crash");
        }
        assert!(injected > 5, "{injected}");
    }
}

const SEED: u64 = 40;
const DRAWS: usize = 24;
