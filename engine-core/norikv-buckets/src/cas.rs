//! Compare-and-swap: a write that happens only if the key has not changed since it was read.

use alloc::string::String;

use bytes::Bytes;
use nori_lsm::SeqNo;

use crate::bucket::Bucket;
use crate::error::Error;

/// A key as it was last read. Its value can be replaced if the key has not been written since.
#[derive(Debug)]
pub struct Cas {
    bucket: Bucket,
    key: String,
    /// `None`: the key had no value.
    seen: Option<SeqNo>,
}

/// Why a swap failed. Nothing was written.
#[derive(Debug, thiserror::Error)]
pub enum CasError {
    /// The store failed.
    #[error(transparent)]
    Store(#[from] Error),
    /// The key was written since it was read. The enclosed handle has read the new value and can be
    /// used to retry the swap.
    #[error("the key changed concurrently")]
    Failed(Cas),
}

impl Cas {
    pub(crate) fn new(bucket: Bucket, key: String) -> Result<Self, Error> {
        let mut cas = Self {
            bucket,
            key,
            seen: None,
        };
        cas.current()?;
        Ok(cas)
    }

    /// Reads the key again. The swap then succeeds only if the key is not written after this read.
    ///
    /// # Errors
    /// `Other` when the store cannot be read.
    pub fn current(&mut self) -> Result<Option<Bytes>, Error> {
        let found = self.bucket.keyspace.get_versioned(self.key.as_bytes())?;
        self.seen = found.as_ref().map(|found| found.version);
        Ok(found.map(|found| found.value))
    }

    /// Sets the key to `value` if it has not been written since it was last read.
    ///
    /// # Errors
    /// [`CasError`]
    pub fn swap(mut self, value: &[u8]) -> Result<(), CasError> {
        match self.bucket.swap(&self.key, self.seen, value) {
            Ok(()) => Ok(()),
            Err(nori_lsm::Error::Conflict) => {
                self.current()?;
                Err(CasError::Failed(self))
            }
            Err(error) => Err(CasError::Store(error.into())),
        }
    }
}

impl Bucket {
    /// Sets `key` to `value` if its version is still `seen`.
    pub(crate) fn swap(
        &self,
        key: &str,
        seen: Option<SeqNo>,
        value: &[u8],
    ) -> Result<(), nori_lsm::Error> {
        self.keyspace
            .compare_and_set(key.as_bytes(), seen, Some(value))?;
        self.shared.after_write();
        Ok(())
    }
}
