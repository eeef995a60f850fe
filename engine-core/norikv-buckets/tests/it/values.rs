//! Keys and values, one by one and many at once.

use norikv_buckets::{Bucket, Error};

use crate::bucket;

fn get(bucket: &Bucket, key: &str) -> Option<Vec<u8>> {
    bucket.get(key).unwrap().map(Vec::from)
}

#[test]
fn a_missing_key_is_none_and_can_be_deleted() {
    let bucket = bucket();
    assert_eq!(get(&bucket, "k"), None);
    bucket.delete("k").unwrap();
    bucket.set("k", b"v").unwrap();
    assert!(bucket.exists("k").unwrap());
    bucket.delete("k").unwrap();
    assert!(!bucket.exists("k").unwrap());
}

#[test]
fn empty_and_large_keys_and_values_round_trip() {
    let bucket = bucket();
    let (long, value) = ("k".repeat(65_533), vec![7; 8_000_000]);
    for key in ["", &long] {
        assert!(!bucket.exists(key).unwrap());
        bucket.set(key, b"").unwrap();
        assert_eq!(get(&bucket, key), Some(Vec::new()));
        bucket.set(key, &value).unwrap();
        assert!(get(&bucket, key) == Some(value.clone()));
    }
    assert_eq!(bucket.keys(None, 10).unwrap().keys, ["", &long]);
}

#[test]
fn oversized_key_or_value_is_refused_and_nothing_is_written() {
    let bucket = bucket();
    let key = "k".repeat(65_534);
    for refused in [
        bucket.set(&key, b""),
        bucket.set_many(&[("before", &b""[..]), (&key, b"")]),
        bucket.delete_many(&["before", &key]),
    ] {
        let Err(Error::Other(why)) = refused else {
            panic!("{refused:?}");
        };
        assert!(why.contains("65533"), "{why}");
    }
    let value = vec![0; (16 << 20) + 1];
    bucket.set("k", &value).unwrap_err();
    bucket
        .set_many(&[("before", &b""[..]), ("k", &value)])
        .unwrap_err();
    assert_eq!(bucket.keys(None, 10).unwrap().keys, [""; 0]);
}

#[test]
fn get_many_returns_values_in_request_order() {
    let bucket = bucket();
    bucket
        .set_many(&[("a", "1"), ("b", "2"), ("a", "3")])
        .unwrap();
    let read = bucket.get_many(&["b", "none", "a", "b"]).unwrap();
    let read: Vec<_> = read.iter().map(Option::as_deref).collect();
    assert_eq!(read, [Some(&b"2"[..]), None, Some(b"3"), Some(b"2")]);
    bucket.delete_many(&["none", "a"]).unwrap();
    assert_eq!(bucket.keys(None, 10).unwrap().keys, ["b"]);
}

#[test]
fn set_many_accepts_several_large_values() {
    let bucket = bucket();
    let pairs: Vec<_> = (0..5).map(|n| (n.to_string(), vec![n; 3 << 20])).collect();
    bucket.set_many(&pairs).unwrap();
    for (key, value) in &pairs {
        assert!(get(&bucket, key).as_ref() == Some(value), "{key}");
    }
}

#[test]
fn an_answer_of_more_than_128_mib_is_refused() {
    let bucket = bucket();
    bucket.set("k", &vec![7; 1 << 20]).unwrap();
    assert_eq!(bucket.get_many(&["k"; 128]).unwrap().len(), 128);
    let refused = bucket.get_many(&["k"; 129]).map(|values| values.len());
    let why = "the values total more than 128 MiB; request fewer keys";
    assert_eq!(refused, Err(Error::Other(why.into())));
}
