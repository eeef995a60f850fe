//! A swap happens only if the key has not been written since it was read.

use norikv_buckets::{Bucket, CasError};

use crate::bucket;

/// The handle that a failed swap gives back.
fn failed(swapped: Result<(), CasError>) -> norikv_buckets::Cas {
    match swapped {
        Err(CasError::Failed(again)) => again,
        other => panic!("{other:?}"),
    }
}

#[test]
fn swap_fails_after_concurrent_write_and_retry_succeeds() {
    let writes: [fn(&Bucket); 3] = [
        |bucket| bucket.set("k", b"theirs").unwrap(),
        // The same value again is a write too.
        |bucket| bucket.set("k", b"old").unwrap(),
        |bucket| bucket.delete("k").unwrap(),
    ];
    for write in writes {
        let bucket = bucket();
        bucket.set("k", b"old").unwrap();
        let mut cas = bucket.cas("k").unwrap();
        assert_eq!(cas.current().unwrap().unwrap(), "old");
        write(&bucket);
        let theirs = bucket.get("k").unwrap();
        let mut again = failed(cas.swap(b"mine"));
        assert_eq!(bucket.get("k").unwrap(), theirs);
        assert_eq!(again.current().unwrap(), theirs);
        again.swap(b"mine").unwrap();
        assert_eq!(bucket.get("k").unwrap().unwrap(), "mine");
    }
}

#[test]
fn swap_of_missing_key_fails_once_key_exists() {
    let bucket = bucket();
    bucket.cas("k").unwrap().swap(b"first").unwrap();
    let cas = bucket.cas("other").unwrap();
    bucket.set("other", b"theirs").unwrap();
    failed(cas.swap(b"mine"));
    assert_eq!(bucket.get("other").unwrap().unwrap(), "theirs");
}

#[test]
fn swap_compares_with_last_read_version() {
    let bucket = bucket();
    let mut cas = bucket.cas("k").unwrap();
    bucket.set("k", b"theirs").unwrap();
    assert_eq!(cas.current().unwrap().unwrap(), "theirs");
    cas.swap(b"mine").unwrap();
}
