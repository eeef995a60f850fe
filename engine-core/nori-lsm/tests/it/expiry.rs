//! Reading, setting and keeping the expiry time of a key.

use nori_lsm::{Log, WallMs};

use crate::support::{appending, mem, open, separated, stamped};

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
        let options = nori_lsm::Options {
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
