//! `wasi:keyvalue@0.2.0-draft2`: a cursor is a key, and compare-and-swap is supported.

use alloc::string::String;
use alloc::vec::Vec;
use core::cell::RefCell;

use norikv_buckets::{Bucket, Cas, CasError, Error, KeyPage};

use crate::Component;
use crate::bindings::exports::wasi::keyvalue0_2_0_draft2 as draft2;

store!(draft2, cursor: String, keys: keys);
#[cfg(not(feature = "spin"))]
batch!(draft2, found: Option<(String, Vec<u8>)>, |key, value| Some((key, value?)));
#[cfg(feature = "spin")]
batch!(draft2, found: (String, Option<Vec<u8>>), |key, value| (key, value));

fn keys(bucket: &Bucket, cursor: Option<String>, limit: usize) -> Result<KeyPage<String>, Error> {
    bucket.keys(cursor.as_deref(), limit)
}

impl draft2::atomics::Guest for Component {
    type Cas = RefCell<Cas>;

    fn increment(
        bucket: draft2::store::BucketBorrow<'_>,
        key: String,
        delta: i64,
    ) -> Result<i64, draft2::store::Error> {
        Ok(bucket.get::<Bucket>().increment(&key, delta)?)
    }

    fn swap(cas: draft2::atomics::Cas, value: Vec<u8>) -> Result<(), draft2::atomics::CasError> {
        let cas = cas.into_inner::<RefCell<Cas>>().into_inner();
        cas.swap(&value).map_err(|error| match error {
            CasError::Store(error) => draft2::atomics::CasError::StoreError(error.into()),
            CasError::Failed(again) => draft2::atomics::CasError::CasFailed(handle(again)),
        })
    }
}

impl draft2::atomics::GuestCas for RefCell<Cas> {
    fn new(
        bucket: draft2::store::BucketBorrow<'_>,
        key: String,
    ) -> Result<draft2::atomics::Cas, draft2::store::Error> {
        Ok(handle(bucket.get::<Bucket>().cas(&key)?))
    }

    fn current(&self) -> Result<Option<Vec<u8>>, draft2::store::Error> {
        Ok(self.borrow_mut().current()?.map(Vec::from))
    }
}

fn handle(cas: Cas) -> draft2::atomics::Cas {
    draft2::atomics::Cas::new(RefCell::new(cas))
}
