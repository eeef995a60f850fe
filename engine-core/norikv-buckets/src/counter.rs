//! Counters: `increment` of the interface `atomics` in `wasi:keyvalue`.

use alloc::string::ToString;
use core::fmt::Display;
use core::str::{self, FromStr};

use crate::bucket::Bucket;
use crate::error::Error;

/// Applies `add` to the decimal number in `key`, stores the result and returns it.
pub(crate) fn add<N: Copy + Default + Display + FromStr>(
    bucket: &Bucket,
    key: &str,
    add: impl Fn(N) -> Option<N>,
) -> Result<N, Error> {
    loop {
        let found = bucket.keyspace.get_versioned(key.as_bytes())?;
        let count = match &found {
            None => N::default(),
            Some(found) => str::from_utf8(&found.value)
                .ok()
                .and_then(|text| text.parse().ok())
                .ok_or_else(|| Error::Other("the value is not a decimal number".into()))?,
        };
        let sum = add(count).ok_or_else(|| Error::Other("the sum does not fit".into()))?;
        let version = found.map(|found| found.version);
        let text = sum.to_string();
        match bucket.swap(key, version, text.as_bytes()) {
            Ok(()) => return Ok(sum),
            // One of the concurrent writers has succeeded, so the loop makes progress.
            Err(nori_lsm::Error::Conflict) => {}
            Err(error) => return Err(error.into()),
        }
    }
}
