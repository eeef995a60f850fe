//! Scans of keys without their values.

use nori_env::ObjectKind;
use nori_lsm::{Bytes, Error, Log, Options, WallMs};

use crate::support::{appending, disk, mem, open, separated, stamped};

fn all(keys: impl Iterator<Item = Result<Bytes, Error>>) -> Vec<Bytes> {
    keys.map(Result::unwrap).collect()
}

#[test]
fn key_scan_reads_no_value_file() {
    let (sim, store) = disk();
    let options = Options {
        memtable_bytes: 1 << 20,
        ..separated(stamped(Log::Inside))
    };
    let lsm = open(&store, options, 1).unwrap();
    let named = lsm.keyspace_with("named", appending()).unwrap();
    for key in ["deleted", "merged", "often merged", "plain"] {
        named.put(key.as_bytes(), b"value").unwrap();
    }
    named.put_expiring(b"expired", b"value", WallMs(1)).unwrap();
    named
        .put_expiring(b"expiring", b"value", WallMs(2))
        .unwrap();
    lsm.flush().unwrap();
    named.delete(b"deleted").unwrap();
    named.merge(b"merged", b"!").unwrap();
    for _ in 0..40 {
        named.merge(b"often merged", b"!").unwrap();
    }
    lsm.advance_expiry(WallMs(1));

    for id in store.list().unwrap() {
        if id.kind == ObjectKind::Values {
            for byte in 0..store.open(id).unwrap().len().unwrap() {
                assert!(sim.flip_bit(id, 8 * byte));
            }
        }
    }
    lsm.clear_caches();
    let mut expected = ["expiring", "merged", "often merged", "plain"];
    for key in expected {
        assert!(named.get(key.as_bytes()).is_err(), "{key} is in a file");
    }
    assert_eq!(all(named.range(..).keys()), expected);
    expected.reverse();
    assert_eq!(all(named.range(..).keys().rev()), expected);
}

#[test]
fn key_scan_continues_from_both_ends_of_its_entries() {
    let lsm = open(&mem(), stamped(Log::Inside), 1).unwrap();
    let mut transaction = lsm.transaction();
    // There is no merge operator, so reading these two values would fail.
    transaction.merge(b"b", b"!").merge(b"c", b"!");
    transaction.put(b"a", b"").put(b"d", b"");
    let mut entries = transaction.range(..);
    assert_eq!(entries.next().unwrap().unwrap().0, "a");
    assert_eq!(entries.next_back().unwrap().unwrap().0, "d");
    let mut keys = entries.keys();
    assert_eq!(keys.next_back(), Some(Ok("c".into())));
    assert_eq!(all(keys), ["b"]);
}
