//! The answer to `get-many`.
//!
//! **Invariant: an answer has a bounded size.** The host holds all of it at once, outside the memory
//! limit of the guest, and a short list of keys can name one large value many times.

use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::error::Error;

/// The values that were read so far, in the order of their keys. A host whose buckets are not in a
/// store collects its values in an `Answer` too.
#[derive(Debug, Default)]
pub struct Answer {
    values: Vec<Option<Bytes>>,
    bytes: usize,
}

impl Answer {
    /// Adds the value of the next key; `None` if the key is missing.
    ///
    /// # Errors
    /// `Other` when the values have more than 128 MiB together.
    pub fn push(&mut self, value: Option<Bytes>) -> Result<(), Error> {
        self.bytes += value.as_ref().map_or(0, Bytes::len);
        if self.bytes > MIB_MAX << 20 {
            let why = format!("the values have more than {MIB_MAX} MiB; ask for fewer keys");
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
