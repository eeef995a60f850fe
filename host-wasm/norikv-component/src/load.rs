//! World `load`: a guest that generates load with `set` and `get` calls.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::Component;
use crate::bindings::Guest;
use crate::bindings::wasi::keyvalue0_2_0_draft2::store::{Bucket, open};

impl Guest for Component {
    fn set(count: u32, value: Vec<u8>) {
        let bucket = bucket();
        for n in 0..count {
            let set = bucket.set(&key(n, count, 0), &value);
            set.expect("the store takes it");
        }
    }

    fn get(count: u32) -> u32 {
        let bucket = bucket();
        let found = |n: &u32| {
            let value = bucket.get(&key(*n, count, count / 3));
            value.expect("the store can be read").is_some()
        };
        let found = (0..count).filter(found).count();
        u32::try_from(found).unwrap_or(u32::MAX)
    }
}

fn bucket() -> Bucket {
    open("").expect("there is a default bucket")
}

/// Returns key `n` of `count` keys. As `n` goes through `0..count`, each key occurs once, in a
/// scattered order.
fn key(n: u32, count: u32, from: u32) -> String {
    let place = (u64::from(n) + u64::from(from)) * STEP % u64::from(count);
    format!("{place:016}")
}

/// A prime, so that every key occurs.
const STEP: u64 = 2_654_435_761;
