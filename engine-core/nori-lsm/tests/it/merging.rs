//! Merge operators that keep to their contract, and nothing more.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use nori_lsm::{KeyspaceOptions, Log, Lsm, MergeOperator, MergeRefused, Options};

use crate::support::{mem, open, small, work};

/// Adds points to an account, which starts with 100.
#[derive(Debug)]
struct Points;

impl MergeOperator for Points {
    fn merge(&self, _: &[u8], older: Option<&[u8]>, newer: &[u8]) -> Result<Vec<u8>, MergeRefused> {
        let points = |text: &[u8]| String::from_utf8_lossy(text).parse::<u64>().unwrap();
        Ok((older.map_or(100, points) + points(newer))
            .to_string()
            .into_bytes())
    }
}

/// Appends, and counts the bytes that it writes.
#[derive(Debug, Default)]
struct Append(AtomicUsize);

impl MergeOperator for Append {
    fn merge(&self, _: &[u8], older: Option<&[u8]>, newer: &[u8]) -> Result<Vec<u8>, MergeRefused> {
        let merged = [older.unwrap_or_default(), newer].concat();
        self.0.fetch_add(merged.len(), Ordering::Relaxed);
        Ok(merged)
    }
}

fn with(operator: Arc<dyn MergeOperator>, options: Options) -> Lsm {
    let default = KeyspaceOptions {
        merge_operator: Some(operator),
        ..KeyspaceOptions::default()
    };
    let options = Options {
        keyspaces: [("default".to_owned(), default)].into(),
        ..options
    };
    open(&mem(), options, 1).unwrap()
}

#[test]
fn operator_gets_no_base_only_if_key_has_no_value() {
    let lsm = with(Arc::new(Points), small(Log::Inside));
    let check = |when: &str, ann: &str, bob: &str| {
        assert_eq!(lsm.get(b"ann").unwrap().unwrap(), ann.as_bytes(), "{when}");
        assert_eq!(lsm.get(b"bob").unwrap().unwrap(), bob.as_bytes(), "{when}");
    };
    lsm.put(b"ann", b"5").unwrap();
    for round in 1..=3 {
        lsm.rotate();
        work(&lsm).unwrap();
        for key in [b"ann", b"bob"] {
            lsm.merge(key, b"1").unwrap();
            lsm.merge(key, b"1").unwrap();
        }
        let (ann, bob) = ((5 + 2 * round).to_string(), (100 + 2 * round).to_string());
        check("in memory", &ann, &bob);
        lsm.rotate();
        work(&lsm).unwrap();
        check("flushed", &ann, &bob);
    }
    lsm.compact_range(b"", None).unwrap();
    check("compacted", "11", "106");
}

#[test]
fn merging_many_operands_copies_each_byte_few_times() {
    let append = Arc::new(Append::default());
    let options = Options {
        memtable_bytes: 16 << 20,
        ..small(Log::Inside)
    };
    let lsm = with(Arc::clone(&append) as Arc<dyn MergeOperator>, options);
    let count = 10_000;
    for nth in 0..count {
        lsm.merge(b"events", format!("{nth:07};").as_bytes())
            .unwrap();
    }
    let all = lsm.get(b"events").unwrap().unwrap();
    assert_eq!(all.len(), 8 * count);
    assert!(all.chunks(8).is_sorted());
    let copied = append.0.load(Ordering::Relaxed) / all.len();
    assert!(copied <= 16, "each byte was copied {copied} times");
}

/// Panics on its first two calls, like an operator with a bug.
#[derive(Debug, Default)]
struct PanicsTwice(AtomicUsize);

impl MergeOperator for PanicsTwice {
    fn merge(&self, _: &[u8], older: Option<&[u8]>, newer: &[u8]) -> Result<Vec<u8>, MergeRefused> {
        let calls = self.0.fetch_add(1, Ordering::Relaxed);
        assert!(calls >= 2, "a mistake that shows twice");
        Ok([older.unwrap_or_default(), newer].concat())
    }
}

#[test]
fn panicking_operator_does_not_stop_background_work() {
    let lsm = with(Arc::new(PanicsTwice::default()), small(Log::Inside));
    for _ in 0..3 {
        lsm.merge(b"list", b"ab").unwrap();
        lsm.merge(b"list", b"cd").unwrap();
        lsm.rotate();
        work(&lsm).unwrap();
    }
    assert_eq!(lsm.stats().memtables_waiting, 0);
    assert_eq!(lsm.get(b"list").unwrap().unwrap(), &b"abcdabcdabcd"[..]);
}
