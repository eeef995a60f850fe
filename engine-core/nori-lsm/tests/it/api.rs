//! The calls that a program makes with nori-lsm as its only dependency.

use std::ops::Bound;
use std::thread;
use std::time::Duration;

use nori_lsm::{
    Bytes, Entries, Error, Expiry, Log, LsmEngine, Options, SyncPolicy, WallMs, WriteBatch,
};

use crate::support::{disk, mem, open, small};

fn letters() -> LsmEngine {
    let options = Options {
        expiry: Expiry::Stamp,
        ..small(Log::Inside)
    };
    let lsm = open(&mem(), options, 1).unwrap();
    for key in ["a", "b", "bb", "c"] {
        lsm.put(key.as_bytes(), b"1").unwrap();
    }
    lsm
}

fn keys(entries: impl Iterator<Item = <Entries as Iterator>::Item>) -> Vec<Bytes> {
    entries.map(|entry| entry.unwrap().0).collect()
}

#[test]
fn ranges_accept_any_key_type_and_iterate_both_ways() {
    let lsm = letters();
    assert_eq!(keys(lsm.range(..)), ["a", "b", "bb", "c"]);
    assert_eq!(keys(lsm.range(b"a"..b"c")), ["a", "b", "bb"]);
    assert_eq!(keys(lsm.range("bb"..)), ["bb", "c"]);
    assert_eq!(keys(lsm.range(..=String::from("b")).rev()), ["b", "a"]);
    assert_eq!(
        keys(lsm.range((Bound::Excluded("b"), Bound::Unbounded))),
        ["bb", "c"]
    );
    assert_eq!(keys(lsm.prefix("b")), ["b", "bb"]);
    assert_eq!(lsm.prefix("b").last().unwrap().unwrap().0, "bb");
    let before = lsm.snapshot();
    lsm.delete(b"a").unwrap();
    assert_eq!(keys(lsm.range_at(.."b", &before)), ["a"]);
    let mut transaction = lsm.transaction();
    transaction.put(b"d", b"2");
    assert_eq!(keys(transaction.range("c"..)), ["c", "d"]);
}

#[test]
fn iterator_ends_after_an_error() {
    let lsm = letters();
    lsm.merge(b"b", b"without an operator").unwrap();
    let all: Vec<_> = lsm.range(..).map(|entry| entry.is_ok()).take(5).collect();
    assert_eq!(all, [true, false]);
}

#[test]
fn unbounded_clear_stays_inside_keyspace() {
    let lsm = letters();
    let next = lsm.keyspace("next").unwrap();
    next.put(b"", b"stays").unwrap();
    lsm.put(&[0xff; 40], b"goes").unwrap();
    lsm.clear("bb"..).unwrap();
    let mut batch = WriteBatch::new();
    batch.clear(..="a");
    lsm.write(batch).unwrap();
    for _ in 0..2 {
        assert_eq!(keys(lsm.range(..)), ["b"]);
        assert!(next.contains_key(b"").unwrap());
        lsm.compact_range(b"", None).unwrap();
    }
}

#[test]
fn multi_get_keeps_key_order_and_ttl_expires_values() {
    let lsm = letters();
    lsm.advance_expiry(WallMs(1_000));
    lsm.put_with_ttl(b"a", b"2", Duration::from_secs(1))
        .unwrap();
    lsm.advance_expiry(WallMs(1_999));
    let values = lsm.multi_get(["c", "x", "a"]).unwrap();
    assert_eq!(values, [Some("1".into()), None, Some("2".into())]);
    lsm.advance_expiry(WallMs(2_000));
    assert!(!lsm.contains_key(b"a").unwrap());
}

#[test]
fn update_retries_conflicts_and_returns_closure_error() {
    let lsm = letters();
    let append = || {
        lsm.update(|transaction| {
            let old = transaction.get(b"a")?.unwrap_or_default();
            thread::yield_now();
            transaction.put(b"a", &[&old[..], b"1"].concat());
            Ok::<_, Error>(())
        })
    };
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| (0..25).try_for_each(|_| append()).unwrap());
        }
    });
    let refused = lsm.update(|transaction| {
        transaction.delete(b"a");
        Err::<(), _>(Error::Conflict)
    });
    assert_eq!(refused, Err(Error::Conflict));
    assert_eq!(lsm.get(b"a").unwrap().unwrap().len(), 101);
}

#[test]
fn write_synced_is_durable_with_sync_policy_never() {
    for log in [Log::Inside, Log::External] {
        let options = Options {
            sync: SyncPolicy::Never,
            ..small(log)
        };
        let lsm = open(&disk().1, options, 1).unwrap();
        assert!(lsm.put(b"a", b"1").unwrap() > lsm.durable_seqno());
        let mut batch = WriteBatch::new();
        batch.put(b"b", b"2");
        assert_eq!(lsm.write_synced(batch).unwrap(), lsm.durable_seqno());
    }
}

#[test]
fn reading_first_key_conflicts_only_with_writes_up_to_it() {
    for (written, expected) in [("a0", false), ("b", false), ("b0", true), ("a", true)] {
        let lsm = letters();
        let mut transaction = lsm.transaction();
        assert_eq!(transaction.first("a0"..).unwrap().unwrap().0, "b");
        transaction.delete(b"b");
        lsm.put(written.as_bytes(), b"2").unwrap();
        assert_eq!(transaction.commit().is_ok(), expected, "{written}");
    }
}
