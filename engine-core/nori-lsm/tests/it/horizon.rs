//! `Hole::unchanged_since` must cover every write of a key whose lookup fails, including the deletes whose
//! tombstones are gone.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use nori_env::{BlockStore, ObjectKind};
use nori_lsm::{Job, JobState, Log, Lsm, Options, SeqNo};
use norikv_test_support::budget;
use norikv_testkit::{DiskOptions, SimDisk};
use norikv_types::{Mutant, Prng};

use crate::support::{open, tiny};

const KEYS: u64 = 200;

fn key(number: u64) -> Bytes {
    Bytes::copy_from_slice(&number.to_be_bytes())
}

fn options(seed: u64) -> Options {
    let mut options = Options {
        // The test runs all jobs itself, and leaves some half done. No write may wait for one.
        memtables_waiting_max: 1_000,
        fresh_runs_max: 1_000,
        cache_bytes: 0,
        ..tiny(Log::External)
    };
    // Without a filter, every absent key is a false positive.
    options.table.bits_per_key = if seed.is_multiple_of(2) { 0 } else { 2 };
    options
}

/// Writes at random among jobs that overlap in time. Returns the seqno of each key's last change.
fn write_history(lsm: &Lsm, prng: &mut Prng) -> BTreeMap<Bytes, SeqNo> {
    let mut changed_at = BTreeMap::new();
    let mut jobs: Vec<Job> = Vec::new();
    // Writes cluster around a moving key, so that tables are narrow and leave gaps between them.
    let mut centre = 0;
    for _ in 0..100 + prng.below(500) {
        if prng.below(12) == 0 {
            centre = prng.below(KEYS - 8);
        }
        let number = centre + prng.below(4);
        match prng.below(10) {
            0..=4 => {
                changed_at.insert(key(number), lsm.put(&key(number), &[1; 20]).unwrap());
            }
            5..=8 => {
                changed_at.insert(key(number), lsm.delete(&key(number)).unwrap());
            }
            _ => {
                let seqno = lsm.delete_range(&key(number), &key(number + 4)).unwrap();
                changed_at.extend((number..number + 4).map(|number| (key(number), seqno)));
            }
        }
        jobs.extend(lsm.next_job());
        // The newest job is the likeliest to run, so the oldest one is overtaken many times.
        for position in (0..jobs.len()).rev() {
            let (odds, budget) = if position == 0 && jobs.len() > 1 {
                (30, 20)
            } else {
                (1, 400)
            };
            if prng.below(odds) == 0 && jobs[position].step(budget).unwrap() == JobState::Done {
                jobs.remove(position);
            }
        }
    }
    for mut job in jobs {
        while job.step(1 << 20).unwrap() == JobState::More {}
    }
    changed_at
}

/// Corrupts each table in turn. Returns how many failing lookups it checked, or the first key that has
/// changed after the bound of its holes.
fn check_bounds(seed: u64) -> Result<usize, String> {
    let disk = SimDisk::new(DiskOptions::default());
    let store: Arc<dyn BlockStore> = Arc::new(disk.clone());
    let lsm = open(&store, options(seed), seed).unwrap();
    let changed_at = write_history(&lsm, &mut Prng::new(seed));
    lsm.flush().unwrap();
    drop(lsm);

    let mut checked = 0;
    let objects = store.list().unwrap().into_iter();
    for table in objects.filter(|object| object.kind == ObjectKind::Table) {
        let copy = disk.fork();
        assert!(copy.flip_bit(table, 8 * 10));
        let store: Arc<dyn BlockStore> = Arc::new(copy);
        // A table with only range tombstones has no data block.
        let Ok(lsm) = open(&store, options(seed), seed) else {
            continue;
        };
        lsm.find_damage(&key(0), &key(KEYS)).unwrap();
        let holes = lsm.salvage(&lsm.snapshot()).map(|salvage| salvage.holes);
        for hole in holes.unwrap_or_default() {
            let bound = hole.unchanged_since.expect("the filter is intact");
            for (key, seqno) in changed_at.range(hole.range.clone()) {
                if lsm.get(key).is_err() {
                    if *seqno > bound {
                        return Err(format!("seed {seed}: {key:?} at {seqno:?} is in {hole:?}"));
                    }
                    checked += 1;
                }
            }
        }
    }
    Ok(checked)
}

#[test]
fn key_whose_lookup_fails_has_not_changed_since_the_bound_of_its_hole() {
    let seeds = 0..u64::from(budget::cases(1_000));
    let checked: usize = seeds.map(|seed| check_bounds(seed).unwrap()).sum();
    assert!(checked > 100, "only {checked} lookups failed");
}

#[test]
fn newest_entry_of_a_table_is_no_such_bound() {
    let _planted = Mutant::HoleDatedByNewestEntry.plant();
    assert!((0..50).any(|seed| check_bounds(seed).is_err()));
}

#[test]
fn replacing_table_has_no_bound() {
    let disk = SimDisk::new(DiskOptions::default());
    let store: Arc<dyn BlockStore> = Arc::new(disk.clone());
    let lsm = open(&store, options(0), 1).unwrap();
    let mut entry = Some((key(1), Bytes::from_static(&[1; 20])));
    lsm.replace_ranges(&[key(0)..key(2)], &mut || Ok(entry.take()))
        .unwrap();
    let mut objects = store.list().unwrap().into_iter();
    let table = objects.find(|object| object.kind == ObjectKind::Table);
    assert!(disk.flip_bit(table.unwrap(), 8 * 10));

    lsm.find_damage(&key(0), &key(KEYS)).unwrap();
    let holes = lsm.salvage(&lsm.snapshot()).unwrap().holes;
    assert_eq!(holes.len(), 1);
    assert_eq!(holes[0].unchanged_since, None);
}
