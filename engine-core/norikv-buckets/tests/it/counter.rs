//! Counters are decimal text.

use std::thread;

use norikv_buckets::Error;

use crate::bucket;

#[test]
fn counter_starts_at_zero_and_is_stored_as_text() {
    let bucket = bucket();
    assert_eq!(bucket.increment("n", 5).unwrap(), 5);
    assert_eq!(bucket.increment("n", -7).unwrap(), -2);
    assert_eq!(bucket.get("n").unwrap().unwrap(), "-2");
    assert_eq!(bucket.increment_unsigned("m", u64::MAX).unwrap(), u64::MAX);
    assert_eq!(bucket.get("m").unwrap().unwrap(), "18446744073709551615");
}

#[test]
fn non_numeric_value_or_overflow_fails_and_keeps_value() {
    let bucket = bucket();
    for value in ["", "one", "1.5", " 1", "9223372036854775807", "\u{1}"] {
        bucket.set("n", value.as_bytes()).unwrap();
        assert!(matches!(bucket.increment("n", 1), Err(Error::Other(_))));
        assert_eq!(bucket.get("n").unwrap().unwrap(), value);
    }
    for value in ["-1", "18446744073709551615"] {
        bucket.set("n", value.as_bytes()).unwrap();
        assert!(matches!(
            bucket.increment_unsigned("n", 1),
            Err(Error::Other(_))
        ));
        assert_eq!(bucket.get("n").unwrap().unwrap(), value);
    }
}

#[test]
fn concurrent_increments_are_not_lost() {
    let bucket = bucket();
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                for _ in 0..250 {
                    bucket.increment("n", 1).unwrap();
                }
            });
        }
    });
    assert_eq!(bucket.increment("n", 0).unwrap(), 1_000);
}
