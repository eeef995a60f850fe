//! Reading, setting and keeping the expiry time of a key.

use std::time::Duration;

use nori_lsm::{Error, Log, Options, VALUE_BYTES_MAX, WallMs, WriteBatch};

use crate::support::{appending, mem, open, separated, stamped};

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn expires_at<T>(found: Result<Option<(T, Option<WallMs>)>, Error>) -> Option<u64> {
    found.unwrap().unwrap().1.map(|at| at.0)
}

#[test]
fn every_read_reports_the_expiry_time() {
    let expected = [
        ("expiring", "value", Some(WallMs(50))),
        ("merged", "value!", None),
        ("often written", "value", Some(WallMs(139))),
        ("overwritten", "value", None),
        ("plain", "value", None),
    ];
    for options in [stamped(Log::Inside), separated(stamped(Log::Inside))] {
        let options = Options {
            memtable_bytes: 1 << 20,
            ..options
        };
        let lsm = open(&mem(), options, 1).unwrap();
        let named = lsm.keyspace_with("named", appending()).unwrap();
        for key in ["expiring", "merged", "overwritten"] {
            named
                .put_expiring(key.as_bytes(), b"value", WallMs(50))
                .unwrap();
        }
        for at in 100..140 {
            named
                .put_expiring(b"often written", b"value", WallMs(at))
                .unwrap();
        }
        named.merge(b"merged", b"!").unwrap();
        named.put(b"overwritten", b"value").unwrap();
        named.put(b"plain", b"value").unwrap();
        for _ in ["in the memtable", "in tables"] {
            let (mut cursor, mut transaction) = (named.cursor(&lsm.snapshot()), lsm.transaction());
            cursor.first().unwrap();
            for (key, value, at) in expected {
                let (key, found) = (key.as_bytes(), Ok(Some((value.into(), at))));
                assert_eq!(named.get_with_expiry(key), found);
                assert_eq!(transaction.get_with_expiry_in(&named, key), found);
                assert_eq!(cursor.value().unwrap(), value.as_bytes());
                assert_eq!(cursor.expires_at(), at);
                cursor.next().unwrap();
            }
            cursor.last().unwrap();
            for (_, _, at) in expected.into_iter().rev() {
                assert_eq!(cursor.expires_at(), at);
                cursor.prev().unwrap();
            }
            assert_eq!(cursor.expires_at(), None);
            lsm.flush().unwrap();
        }
        lsm.advance_expiry(WallMs(50));
        assert_eq!(named.get_with_expiry(b"expiring"), Ok(None));
    }
}

#[test]
fn ttl_in_a_batch_starts_when_it_is_written() {
    let store = mem();
    let lsm = open(&store, stamped(Log::Inside), 1).unwrap();
    let named = lsm.keyspace("named").unwrap();
    named.store_ttl(Some(ms(7))).unwrap();
    let mut batch = WriteBatch::new();
    batch
        .put_in(&named, b"plain", b"1")
        .put_with_ttl(b"a", b"2", ms(10))
        .put_with_ttl_in(&named, b"b", b"", ms(20))
        .put_with_ttl(b"c", b"3", Duration::MAX);
    lsm.advance_expiry(WallMs(100));
    lsm.write(batch).unwrap();
    drop((named, lsm));

    // Replaying the log does not restart a TTL.
    let lsm = open(&store, stamped(Log::Inside), 2).unwrap();
    let named = lsm.keyspace("named").unwrap();
    assert_eq!(lsm.get(b"a").unwrap().unwrap(), "2");
    assert_eq!(expires_at(lsm.get_with_expiry(b"a")), Some(110));
    assert_eq!(expires_at(named.get_with_expiry(b"b")), Some(120));
    assert_eq!(expires_at(lsm.get_with_expiry(b"c")), Some(u64::MAX));
    assert_eq!(expires_at(named.get_with_expiry(b"plain")), Some(107));
}

#[test]
fn ttl_in_a_transaction_starts_at_the_commit() {
    let lsm = open(&mem(), stamped(Log::Inside), 1).unwrap();
    let named = lsm.keyspace("named").unwrap();
    lsm.advance_expiry(WallMs(100));
    let mut transaction = lsm.transaction();
    assert_eq!(transaction.get(b"a"), Ok(None));
    transaction
        .put_with_ttl(b"a", b"1", ms(10))
        .put_with_ttl_in(&named, b"b", b"2", ms(20));
    lsm.advance_expiry(WallMs(200));
    assert_eq!(expires_at(transaction.get_with_expiry(b"a")), Some(110));
    transaction.commit().unwrap();
    assert_eq!(expires_at(lsm.get_with_expiry(b"a")), Some(210));
    assert_eq!(expires_at(named.get_with_expiry(b"b")), Some(220));
}

#[test]
fn ttl_in_a_trailer_starts_at_the_rotation() {
    let lsm = open(&mem(), stamped(Log::External), 1).unwrap();
    lsm.set_trailer(|| {
        WriteBatch::new()
            .put_with_ttl(b"trailer", b"", ms(10))
            .clone()
    });
    lsm.put(b"key", b"value").unwrap();
    lsm.advance_expiry(WallMs(100));
    lsm.rotate();
    assert_eq!(expires_at(lsm.get_with_expiry(b"trailer")), Some(110));
}

#[test]
fn oversized_value_with_a_ttl_rejects_the_batch() {
    let lsm = open(&mem(), stamped(Log::Inside), 1).unwrap();
    let large = vec![0; VALUE_BYTES_MAX as usize];
    let mut batch = WriteBatch::new();
    batch
        .put_with_ttl(b"a", b"1", ms(10))
        .put_with_ttl(b"b", &large, ms(10));
    assert!(matches!(lsm.write(batch), Err(Error::ValueTooLarge { .. })));
    assert_eq!(lsm.get(b"a"), Ok(None));
}

#[test]
fn compare_and_set_can_keep_the_expiry_time_or_its_absence() {
    let lsm = open(&mem(), separated(stamped(Log::Inside)), 1).unwrap();
    let lease = lsm.put_expiring(b"lease", b"first", WallMs(50)).unwrap();
    let plain = lsm.put(b"plain", b"first").unwrap();
    lsm.flush().unwrap();
    lsm.store_ttl(Some(ms(7))).unwrap();
    for (key, version, at) in [(b"lease", lease, Some(WallMs(50))), (b"plain", plain, None)] {
        let set = |value| lsm.compare_and_set_keeping_ttl(key, version, value);
        assert!(set(b"second").unwrap() > version);
        assert_eq!(set(b"third!"), Err(Error::Conflict));
        assert_eq!(lsm.get_with_expiry(key), Ok(Some(("second".into(), at))));
    }
    let lease = lsm.get_versioned(b"lease").unwrap().unwrap().version;
    lsm.advance_expiry(WallMs(50));
    let late = lsm.compare_and_set_keeping_ttl(b"lease", lease, b"late");
    assert_eq!(late, Err(Error::Conflict));
}
