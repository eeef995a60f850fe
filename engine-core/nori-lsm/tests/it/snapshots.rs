//! What snapshots that are held for long cost.

use nori_env::{BlockStore, ObjectKind};
use nori_lsm::{Log, Lsm, Options, Snapshot};

use crate::support::{backward, dump, mem, open, small, work};

const MEMTABLE_BYTES: u64 = 16 << 10;

fn options() -> Options {
    Options {
        memtable_bytes: MEMTABLE_BYTES,
        ..small(Log::Inside)
    }
}

/// Writes `round` over 100 keys, deletes the first `round` of them, and takes a snapshot.
fn overwrite(lsm: &Lsm, round: u8) -> Snapshot {
    for key in 0..100 {
        lsm.put(&[key], &[round; 30]).unwrap();
    }
    lsm.delete_range(&[0], &[round]).unwrap();
    lsm.snapshot()
}

fn check(lsm: &Lsm, snapshot: &Snapshot, round: u8) {
    let all = dump(lsm, snapshot).unwrap();
    assert_eq!(all.len(), usize::from(100 - round));
    assert!(all.iter().all(|(_, value)| **value == [round; 30]));
    assert_eq!(backward(lsm.iter(.., snapshot)).unwrap(), all);
    for key in 0..100 {
        let value = lsm.get_at(&[key], snapshot).unwrap();
        assert_eq!(
            value.is_some_and(|value| *value == [round; 30]),
            key >= round
        );
    }
}

fn tables(store: &dyn BlockStore) -> usize {
    let all = store.list().unwrap().into_iter();
    all.filter(|id| id.kind == ObjectKind::Table).count()
}

fn live_tables(lsm: &Lsm) -> usize {
    let levels = lsm.stats().levels.into_iter();
    levels.map(|level| level.tables as usize).sum()
}

#[test]
fn memory_held_by_snapshots_is_bounded() {
    let store = mem();
    let lsm = open(&store, options(), 1).unwrap();
    let mut held = Vec::new();
    for round in 0..60 {
        held.push(overwrite(&lsm, round));
        work(&lsm).unwrap();
        assert!(lsm.stats().memtable_held_bytes <= 2 * MEMTABLE_BYTES);
    }
    for (round, snapshot) in (0..).zip(&held) {
        check(&lsm, snapshot, round);
    }
    drop(held);
    work(&lsm).unwrap();
    assert_eq!(lsm.stats().memtable_held_bytes, 0);
    assert_eq!(tables(&*store), live_tables(&lsm));
}

#[test]
fn stats_count_flushed_memtable_held_by_reader() {
    let lsm = open(&mem(), options(), 1).unwrap();
    let cursor = lsm.cursor(&overwrite(&lsm, 1));
    let bytes = lsm.stats().memtable_bytes;
    lsm.flush().unwrap();
    assert_eq!(lsm.stats().memtable_held_bytes, bytes);
    assert!(lsm.stats().memtable_bytes >= bytes);
    drop(cursor);
    assert!(lsm.stats().memtable_bytes < bytes);
}

#[test]
fn reopen_deletes_spilled_tables() {
    let store = mem();
    let lsm = open(&store, options(), 1).unwrap();
    let held: Vec<_> = (0..20).map(|round| overwrite(&lsm, round)).collect();
    work(&lsm).unwrap();
    assert!(lsm.stats().memtable_held_bytes <= 2 * MEMTABLE_BYTES);
    drop((lsm, held));
    let lsm = open(&store, options(), 2).unwrap();
    check(&lsm, &lsm.snapshot(), 19);
    work(&lsm).unwrap();
    assert_eq!(tables(&*store), live_tables(&lsm));
}
