//! The store against a `BTreeMap`, with small thresholds and with other options at each opening.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use nori_env::{BlockStore as _, ObjectKind};
use nori_lsm::{
    Compaction, DEFAULT_KEYSPACE, Iter, Job, JobState, Log, Lsm, Options, Snapshot, TableOptions,
    WriteBatch,
};
use norikv_test_support::budget;
use norikv_testkit::{SimDisk, SimEntropy, VirtualClock};
use norikv_types::{Prng, Thresholds, WallMs};
use proptest::prelude::*;

use crate::support::{backward, disk, entries, forward, mem, open, tiny, work};

type Model = BTreeMap<Bytes, Bytes>;

#[derive(Debug, Clone)]
enum Step {
    Write(Vec<(u8, Option<u8>)>),
    Rotate,
    TakeJob,
    PushJob(u8),
    DropJob,
    Work,
    Flush,
    Snapshot,
    DropSnapshot,
    Range(u8, u8),
    Replace(u8, u8, Vec<u8>),
    /// Rounds in which three keys are put and deleted, and all keys are listed.
    Churn {
        rounds: u8,
        stride: u8,
    },
    /// Writes to the named keyspace.
    WriteNamed(Vec<(u8, Option<u8>)>),
    DropNamed,
    CompactAll,
    /// Opens the store with the options of this seed.
    Reopen(u64),
    /// Corrupts the file and the bit that this seed chooses, and repairs the store.
    Repair(u64),
}

const NAMED: &str = "named";

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let writes = prop::collection::vec((0_u8..40, prop::option::weighted(0.7, any::<u8>())), 1..6);
    let step = prop_oneof![
        12 => writes.clone().prop_map(Step::Write),
        3 => writes.prop_map(Step::WriteNamed),
        2 => Just(Step::Rotate),
        3 => Just(Step::TakeJob),
        4 => (1_u8..80).prop_map(Step::PushJob),
        1 => Just(Step::DropJob),
        1 => Just(Step::Work),
        1 => Just(Step::Flush),
        2 => Just(Step::Snapshot),
        1 => Just(Step::DropSnapshot),
        4 => (0_u8..42, 0_u8..42).prop_map(|(a, b)| Step::Range(a, b)),
        1 => (0_u8..40, 1_u8..20, prop::collection::vec(0_u8..40, 0..10))
            .prop_map(|(from, len, keys)| Step::Replace(from, len, keys)),
        1 => (1_u8..40, 1_u8..40).prop_map(|(rounds, stride)| Step::Churn { rounds, stride }),
        1 => prop_oneof![Just(Step::DropNamed), Just(Step::CompactAll)],
        1 => any::<u64>().prop_map(Step::Reopen),
        1 => any::<u64>().prop_map(Step::Repair),
    ];
    prop::collection::vec(step, 1..120)
}

fn key(number: u8) -> Bytes {
    Bytes::from(format!("key{number:02}"))
}

fn value(number: u8) -> Bytes {
    Bytes::from(vec![number; usize::from(number % 50)])
}

fn check(lsm: &Lsm, snapshot: &Snapshot, model: &Model, from: Bound<Bytes>, to: Bound<Bytes>) {
    let expected: Vec<_> = match (&from, &to) {
        (Bound::Included(from), Bound::Excluded(to)) if from >= to => Vec::new(),
        _ => model
            .range((from.clone(), to.clone()))
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect(),
    };
    let iter = || lsm.iter((from.clone(), to.clone()), snapshot);
    assert_eq!(forward(iter()).unwrap(), expected);
    if !matches!((&from, &to), (Bound::Included(from), Bound::Excluded(to)) if from > to) {
        check_behind(iter(), model, &to);
    }
    assert_eq!(backward(iter()).unwrap(), expected);
    let keys = iter().into_iter().keys().map(Result::unwrap);
    assert!(keys.eq(expected.into_iter().map(|(key, _)| key)));
}

/// Checks that `behind` returns no later key than the first one after the range.
fn check_behind(mut iter: Iter, model: &Model, to: &Bound<Bytes>) {
    while iter.next().unwrap().is_some() {}
    let behind = iter.key_after_range();
    let first = match to {
        Bound::Included(to) => model
            .range((Bound::Excluded(to.clone()), Bound::Unbounded))
            .next(),
        Bound::Excluded(to) => model.range(to.clone()..).next(),
        Bound::Unbounded => None,
    };
    match (to, &behind) {
        (Bound::Included(to), Some(behind)) => assert!(behind > to),
        (Bound::Excluded(to), Some(behind)) => assert!(behind >= to),
        (Bound::Unbounded, behind) => assert_eq!(*behind, None),
        (_, None) => {}
    }
    if let Some((first, _)) = first {
        assert!(behind.is_some_and(|behind| behind <= *first));
    }
}

fn check_all(lsm: &Lsm, model: &Model, snapshots: &[(Snapshot, Model)]) {
    check(
        lsm,
        &lsm.snapshot(),
        model,
        Bound::Unbounded,
        Bound::Unbounded,
    );
    for number in 0..40 {
        assert_eq!(
            lsm.get(&key(number)).unwrap().as_ref(),
            model.get(&key(number))
        );
    }
    for (snapshot, then) in snapshots {
        check(lsm, snapshot, then, Bound::Unbounded, Bound::Unbounded);
        for number in 0..40 {
            let got = lsm.get_at(&key(number), snapshot).unwrap();
            assert_eq!(got.as_ref(), then.get(&key(number)));
        }
    }
}

fn check_named(lsm: &Lsm, model: &Model) {
    let content = lsm.keyspace(NAMED).unwrap().range(..);
    assert_eq!(content.collect::<Result<Model, _>>().unwrap(), *model);
}

fn write(lsm: &Lsm, keyspace: &str, model: &mut Model, writes: &[(u8, Option<u8>)]) {
    let (keyspace, mut batch) = (lsm.keyspace(keyspace).unwrap(), WriteBatch::new());
    for &(number, byte) in writes {
        match byte.map(value) {
            Some(value) => {
                batch.put_in(&keyspace, &key(number), &value);
                model.insert(key(number), value);
            }
            None => {
                batch.delete_in(&keyspace, &key(number));
                model.remove(&key(number));
            }
        }
    }
    lsm.write(batch).unwrap();
}

fn draw_options(log: Log, seed: u64) -> Options {
    fn pick<T: Copy, const N: usize>(prng: &mut Prng, items: [T; N]) -> T {
        items[usize::try_from(prng.below(N as u64)).unwrap()]
    }
    let prng = &mut Prng::new(seed);
    let tiered = Compaction::Tiered { last: true };
    Options {
        memtable_bytes: pick(prng, [200, 200, 8 << 10]),
        table_bytes: pick(prng, [256, 2 << 10]),
        compaction: pick(prng, [Compaction::Adaptive, Compaction::Leveled, tiered]),
        value_separation: pick(prng, [None, Some(4), Some(30)]),
        table: TableOptions {
            block_bytes: pick(prng, [64, 4_096]),
            bits_per_key: pick(prng, [0, 2, 10]),
            ..TableOptions::default()
        },
        ..tiny(log)
    }
}

/// Flips a bit in a table or a value file of a closed store, if there is such a file.
fn corrupt(disk: &SimDisk, seed: u64) {
    let (mut files, mut prng) = (disk.list().unwrap(), Prng::new(seed));
    files.retain(|id| matches!(id.kind, ObjectKind::Table | ObjectKind::Values));
    prng.shuffle(&mut files);
    if let Some(&id) = files.first() {
        let bits = 8 * disk.open(id).unwrap().len().unwrap();
        assert!(bits == 0 || disk.flip_bit(id, prng.below(bits)));
    }
}

/// Checks the salvage of each keyspace, and fills its holes from its model.
fn repair(lsm: &Lsm, models: [(&str, &Model); 2]) {
    lsm.find_all_damage().unwrap();
    for (name, model) in models {
        let keyspace = lsm.keyspace(name).unwrap();
        let Some(salvage) = keyspace.salvage(&lsm.snapshot()) else {
            continue;
        };
        let readable = keyspace.range_at(.., &salvage.readable);
        let mut readable = readable.collect::<Result<Model, _>>().unwrap();
        for hole in salvage.holes {
            let mut batch = WriteBatch::new();
            batch.clear_in(&keyspace, hole.range.clone());
            readable.retain(|key, _| !hole.range.contains(key));
            for (key, value) in model.range(hole.range) {
                batch.put_in(&keyspace, key, value);
                readable.insert(key.clone(), value.clone());
            }
            lsm.write(batch).unwrap();
        }
        assert_eq!(readable, *model, "the salvage of {name} outside its holes");
    }
    lsm.flush().unwrap();
    lsm.survey_damage().unwrap();
    lsm.settle().unwrap();
    assert_eq!(lsm.damaged_tables(), []);
}

fn run(steps: Vec<Step>, own_log: bool, seed: u64) {
    let _thresholds = Thresholds::draw(seed).enter();
    let (disk, data) = disk();
    let log = if own_log {
        Log::Own(mem())
    } else {
        Log::External
    };
    let options = |seed| draw_options(log.clone(), seed);
    let mut lsm = open(&data, options(seed), 1).unwrap();
    let (mut model, mut named) = (Model::new(), Model::new());
    let mut snapshots: Vec<(Snapshot, Model)> = Vec::new();
    let mut jobs: Vec<Job> = Vec::new();
    for (number, step) in steps.into_iter().enumerate() {
        match step {
            Step::Write(writes) => write(&lsm, DEFAULT_KEYSPACE, &mut model, &writes),
            Step::WriteNamed(writes) => write(&lsm, NAMED, &mut named, &writes),
            Step::DropNamed => {
                lsm.drop_keyspace(NAMED).unwrap();
                named.clear();
            }
            Step::Churn { rounds, stride } => {
                for round in 0..rounds {
                    let keys = [0, 1, 2].map(|nth| (round + nth * stride) % 40);
                    for byte in [Some(round), None] {
                        let writes = keys.map(|number| (number, byte));
                        write(&lsm, DEFAULT_KEYSPACE, &mut model, &writes);
                    }
                    let all = Bound::Unbounded;
                    check(&lsm, &lsm.snapshot(), &model, all.clone(), all);
                }
            }
            Step::CompactAll => lsm.compact_range(b"", None).unwrap(),
            Step::Rotate => lsm.rotate(),
            Step::TakeJob => jobs.extend(lsm.next_job()),
            Step::PushJob(budget) => {
                if let Some(job) = jobs.first_mut()
                    && job.step(u64::from(budget)).unwrap() == JobState::Done
                {
                    jobs.remove(0);
                }
            }
            Step::DropJob => drop(jobs.pop()),
            Step::Work => work(&lsm).unwrap(),
            Step::Flush => lsm.flush().unwrap(),
            Step::Snapshot => snapshots.push((lsm.snapshot(), model.clone())),
            Step::DropSnapshot => drop(snapshots.pop()),
            Step::Range(a, b) => {
                let (from, to) = (Bound::Included(key(a)), Bound::Excluded(key(b)));
                check(&lsm, &lsm.snapshot(), &model, from, to);
                if let Some((snapshot, then)) = snapshots.first() {
                    check(
                        &lsm,
                        snapshot,
                        then,
                        Bound::Excluded(key(a)),
                        Bound::Unbounded,
                    );
                    check(
                        &lsm,
                        snapshot,
                        then,
                        Bound::Unbounded,
                        Bound::Included(key(b)),
                    );
                }
            }
            Step::Replace(from, len, keys) => {
                let range = key(from)..key(from + len);
                let new: Model = keys
                    .into_iter()
                    .map(|number| (key(number), value(number)))
                    .filter(|(key, _)| range.contains(key))
                    .collect();
                model.retain(|key, _| !range.contains(key));
                model.extend(new.clone());
                lsm.replace_ranges(&[range], &mut entries(new.into_iter().collect()))
                    .unwrap();
            }
            Step::Reopen(seed) | Step::Repair(seed) => {
                check_all(&lsm, &model, &snapshots);
                check_named(&lsm, &named);
                jobs.clear();
                snapshots.clear();
                if !own_log {
                    lsm.flush().unwrap();
                }
                let seqno = lsm.visible_seqno();
                drop(lsm);
                let entropy_seed = 100 + number as u64;
                if matches!(step, Step::Repair(_)) {
                    corrupt(&disk, seed);
                    let clock = Arc::new(VirtualClock::new(WallMs(0)));
                    let entropy = Arc::new(SimEntropy::new(entropy_seed));
                    lsm = Lsm::open_for_repair(Arc::clone(&data), clock, entropy, options(seed))
                        .unwrap();
                    repair(&lsm, [(DEFAULT_KEYSPACE, &model), (NAMED, &named)]);
                    continue;
                }
                lsm = open(&data, options(seed), entropy_seed).unwrap();
                if own_log {
                    // A replacement that wrote nothing took a seqno that is not stored.
                    assert!(lsm.visible_seqno() <= seqno);
                }
            }
        }
    }
    check_all(&lsm, &model, &snapshots);
    drop((jobs, snapshots));
    lsm.flush().unwrap();
    work(&lsm).unwrap();
    check_all(&lsm, &model, &[]);
    check_named(&lsm, &named);
    let stats = lsm.stats();
    let tables: u32 = stats.levels.iter().map(|level| level.tables).sum();
    assert_eq!(
        data.list().unwrap().len(),
        (tables + stats.values.files) as usize + 1,
        "nothing but live files and the manifest is left"
    );
}

proptest! {
    #![proptest_config(ProptestConfig { cases: budget::cases(300), ..ProptestConfig::default() })]

    #[test]
    fn the_store_agrees_with_a_btree_map(steps in steps(), seed in any::<u64>()) {
        run(steps, true, seed);
    }

    #[test]
    fn the_store_without_a_log_agrees_with_a_btree_map(steps in steps(), seed in any::<u64>()) {
        run(steps, false, seed);
    }
}
