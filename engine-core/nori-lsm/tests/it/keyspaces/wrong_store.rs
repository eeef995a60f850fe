//! Handles and snapshots that are given to another store.

use nori_lsm::{DEFAULT_KEYSPACE, Error, Keyspace, Lsm, WallMs, WriteBatch};

use super::options;
use crate::support::{mem, open};

const REFUSED: Option<Error> = Some(Error::WrongStore);

/// Two stores with the same seed, keyspace numbers and seqnos.
fn twins() -> [(Lsm, Keyspace); 2] {
    ["ours", "theirs"].map(|value| {
        let lsm = open(&mem(), options(), 1).expect("the store is empty");
        let keyspace = lsm.keyspace("accounts").expect("the name is valid");
        keyspace
            .put(b"key", value.as_bytes())
            .expect("there is room");
        (lsm, keyspace)
    })
}

#[test]
fn batch_with_keyspace_of_another_store_writes_nothing() {
    let [(lsm, ours), (other, theirs)] = twins();
    let before = lsm.visible_seqno();
    for theirs in [&theirs, &other.keyspace(DEFAULT_KEYSPACE).unwrap()] {
        for batch in [
            WriteBatch::new().put_in(theirs, b"key", b""),
            WriteBatch::new().put_expiring_in(theirs, b"key", b"", WallMs(9)),
            WriteBatch::new().merge_in(theirs, b"key", b""),
            WriteBatch::new().delete_range_in(theirs, b"a", b"z"),
            WriteBatch::new().clear_in(theirs, ..).clear_in(&ours, ..),
            WriteBatch::new()
                .clear_in(&ours, ..)
                .delete_in(theirs, b"key"),
        ] {
            assert_eq!(lsm.write(batch.clone()).err(), REFUSED);
            assert_eq!(lsm.write_synced(batch.clone()).err(), REFUSED);
            assert_eq!(lsm.try_write(batch.clone()).err(), REFUSED);
        }
    }
    assert_eq!(lsm.visible_seqno(), before);
}

#[test]
fn snapshot_of_another_store_cannot_be_read() {
    let [(lsm, ours), (other, _)] = twins();
    for snapshot in [&other.snapshot(), other.transaction().snapshot()] {
        assert_eq!(lsm.get_at(b"key", snapshot).err(), REFUSED);
        assert_eq!(ours.get_at(b"key", snapshot).err(), REFUSED);
        assert_eq!(ours.iter(.., snapshot).next().err(), REFUSED);
        assert_eq!(ours.iter_prefix(b"k", snapshot).prev().err(), REFUSED);
        let entries: Vec<_> = ours.range_at(.., snapshot).take(2).collect();
        assert_eq!(entries, [Err(Error::WrongStore)]);
        let mut cursor = ours.cursor(snapshot);
        assert_eq!(cursor.seek(b"key").err(), REFUSED);
        assert_eq!(cursor.last().err(), REFUSED);
    }
}

#[test]
fn transaction_refuses_keyspace_of_another_store() {
    let [(lsm, ours), (_, theirs)] = twins();
    let mut tx = lsm.transaction();
    assert_eq!(tx.get_in(&theirs, b"key").err(), REFUSED);
    assert_eq!(tx.first_in(&theirs, ..).err(), REFUSED);
    assert_eq!(tx.iter_in(&theirs, ..).next().err(), REFUSED);
    assert_eq!(tx.range_in(&theirs, ..).next().unwrap().err(), REFUSED);
    tx.clear_in(&theirs, ..);
    assert_eq!(tx.get_in(&ours, b"key").unwrap().unwrap(), "ours");
    assert_eq!(tx.commit().err(), REFUSED);
}
