//! The worlds `store` and `store-filesystem`: the storage engine behind `wasi:keyvalue`.
//!
//! **Invariant: all drafts of `wasi:keyvalue` expose the same buckets.** Each draft has one file
//! that adapts its types to `norikv-buckets`.

#[macro_use]
mod adapter;
#[cfg(feature = "filesystem")]
mod directory;
mod draft;
mod draft2;
#[cfg(not(feature = "filesystem"))]
mod memory;

use nori_env::sync::Mutex;
use norikv_buckets::{Bucket, Buckets, Error, Grants};

#[cfg(feature = "filesystem")]
use directory as storage;
#[cfg(not(feature = "filesystem"))]
use memory as storage;

/// The buckets of this instance. The first call of `open` opens their store.
static BUCKETS: Mutex<Option<Buckets>> = Mutex::new(None);

fn open(name: &str) -> Result<Bucket, Error> {
    let mut buckets = BUCKETS.lock();
    if let Some(buckets) = &*buckets {
        return buckets.open(name);
    }
    let opened = Buckets::without_threads(storage::open()?, Grants::Any);
    buckets.insert(opened).open(name)
}

/// Maximum number of keys in one page of a listing.
const PAGE_KEYS: usize = 1_000;
