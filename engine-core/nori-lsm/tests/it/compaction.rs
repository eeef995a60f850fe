//! How tables are merged as they age.

use nori_lsm::{Compaction, JobKind, Log, Lsm, Options};
use norikv_types::Prng;

use crate::support::{dump, mem, open, small, work};

fn styles() -> [Compaction; 4] {
    [
        Compaction::Adaptive,
        Compaction::Leveled,
        Compaction::Tiered { last: false },
        Compaction::Tiered { last: true },
    ]
}

fn options(compaction: Compaction) -> Options {
    Options {
        compaction,
        memtable_bytes: 1 << 10,
        table_bytes: 512,
        ..small(Log::External)
    }
}

/// Overwrites `keys` keys at random; returns the last write of each (`u64::MAX`: none).
fn overwrite(lsm: &Lsm, keys: u64, writes: u64, seed: u64) -> Vec<u64> {
    let mut prng = Prng::new(seed);
    let mut last = vec![u64::MAX; usize::try_from(keys).unwrap()];
    for number in 0..writes {
        let key = prng.below(keys);
        lsm.put(&key.to_be_bytes(), &number.to_be_bytes()).unwrap();
        last[usize::try_from(key).unwrap()] = number;
        if prng.below(16) == 0 {
            work(lsm).unwrap();
        }
    }
    last
}

fn check(lsm: &Lsm, expected: &[u64]) {
    let all: Vec<_> = (0_u64..)
        .zip(expected)
        .filter(|(_, number)| **number != u64::MAX)
        .map(|(key, number)| (key.to_be_bytes().to_vec(), number.to_be_bytes().to_vec()))
        .collect();
    let dumped = dump(lsm, &lsm.snapshot()).unwrap();
    let dumped: Vec<_> = dumped
        .iter()
        .map(|(k, v)| (k.to_vec(), v.to_vec()))
        .collect();
    assert_eq!(dumped, all);
    for (key, value) in &all {
        assert_eq!(lsm.get(key).unwrap().as_deref(), Some(&value[..]));
    }
}

#[test]
fn every_style_keeps_the_newest_version_of_each_key() {
    for style in styles() {
        let lsm = open(&mem(), options(style), 1).unwrap();
        let expected = overwrite(&lsm, 300, 2_000, 7);
        check(&lsm, &expected);
        lsm.flush().unwrap();
        work(&lsm).unwrap();
        check(&lsm, &expected);
        lsm.compact_range(b"", None).unwrap();
        let stats = lsm.stats();
        assert!(
            stats.levels[..6].iter().all(|level| level.tables == 0),
            "all is in the last level: {style:?}: {stats:?}"
        );
        check(&lsm, &expected);
    }
}

#[test]
fn compaction_style_can_change_on_reopen() {
    let data = mem();
    let mut expected = vec![u64::MAX; 200];
    for (seed, style) in (1..).zip(styles().into_iter().cycle().take(5)) {
        let lsm = open(&data, options(style), seed).unwrap();
        check(&lsm, &expected);
        for (old, new) in expected.iter_mut().zip(overwrite(&lsm, 200, 600, seed)) {
            *old = if new == u64::MAX { *old } else { new };
        }
        lsm.flush().unwrap();
        check(&lsm, &expected);
    }
}

#[test]
fn tiered_levels_have_several_runs_and_leveled_ones_do_not() {
    let runs = |style| {
        let options = Options {
            level_ratio: 4,
            ..options(style)
        };
        let lsm = open(&mem(), options, 1).unwrap();
        let mut runs_max = 0;
        for seed in 0..20 {
            overwrite(&lsm, 400, 100, seed);
            work(&lsm).unwrap();
            runs_max = runs_max.max(
                lsm.stats().levels[1..]
                    .iter()
                    .map(|level| level.runs)
                    .max()
                    .unwrap(),
            );
        }
        runs_max
    };
    assert_eq!(runs(Compaction::Leveled), 1);
    assert!(runs(Compaction::Tiered { last: false }) > 1);
}

#[test]
fn settled_store_has_bounded_space_amplification() {
    let lsm = open(&mem(), options(Compaction::Adaptive), 1).unwrap();
    for seed in 0..30 {
        overwrite(&lsm, 400, 200, seed);
    }
    lsm.flush().unwrap();
    lsm.settle().unwrap();
    let space = |lsm: &Lsm| -> u64 { lsm.stats().levels.iter().map(|level| level.bytes).sum() };
    let settled = space(&lsm);
    lsm.compact_range(b"", None).unwrap();
    // With a ratio of 2, the levels above the last one may hold as much as the last one.
    assert!(settled <= 2 * space(&lsm), "{settled} of {}", space(&lsm));
}

/// Widening each slot anew, table by table, would take minutes.
#[test]
fn picker_is_fast_with_thousands_of_blocked_slots() {
    let options = Options {
        table_bytes: 256,
        level_base_bytes: 1 << 30,
        manifest_bytes: 4 << 20,
        fresh_runs_max: 20,
        compaction: Compaction::Leveled,
        ..small(Log::External)
    };
    let lsm = open(&mem(), options, 1).unwrap();
    let ingest = |keys: &mut dyn Iterator<Item = u32>, value: &[u8]| {
        let mut ingestion = lsm.ingest().unwrap();
        keys.for_each(|key| ingestion.put(&key.to_be_bytes(), value).unwrap());
        ingestion.finish().unwrap();
    };
    ingest(&mut (0..12_000), &[7; 60]);
    work(&lsm).unwrap();
    lsm.compact_range(b"", None).unwrap();
    work(&lsm).unwrap();
    assert!(lsm.stats().levels[6].slots > 1_500);
    // Each table of one run overlaps two of the other.
    ingest(&mut (0..12_000).step_by(2), b"");
    ingest(&mut (5..12_000).step_by(2), b"");
    let jobs: Vec<_> = std::iter::from_fn(|| lsm.next_job()).take(2).collect();
    let kinds: Vec<_> = jobs.iter().map(|job| job.kind()).collect();
    assert_eq!(kinds, [JobKind::Compaction]);
}
