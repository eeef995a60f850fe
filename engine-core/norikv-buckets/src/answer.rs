//! The answer to `get-many`.
//!
//! **Invariant: an answer has a bounded size.** The bound is needed because the host holds the
//! whole answer in memory, outside the guest's memory limit. A short list of keys can request the
//! same large value many times.

use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::error::Error;

/// The values read so far, in the order of the requested keys. Hosts whose buckets are not backed
/// by a local store also collect their values in an `Answer`.
#[derive(Debug, Default)]
pub struct Answer {
    values: Vec<Option<Bytes>>,
    bytes: usize,
}

impl Answer {
    /// Adds the value of the next key; `None` if the key is missing.
    ///
    /// # Errors
    /// `Other` when the values total more than 128 MiB.
    pub fn push(&mut self, value: Option<Bytes>) -> Result<(), Error> {
        self.bytes += value.as_ref().map_or(0, Bytes::len);
        if self.bytes > MIB_MAX << 20 {
            let why = format!("the values total more than {MIB_MAX} MiB; request fewer keys");
            return Err(Error::Other(why));
        }
        self.values.push(value);
        Ok(())
    }

    /// All values.
    #[must_use]
    pub fn into_values(self) -> Vec<Option<Bytes>> {
        self.values
    }
}

const MIB_MAX: usize = 128;
