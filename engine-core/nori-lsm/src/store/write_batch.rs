//! The batch that callers fill.

use core::ops::Bound;
use core::time::Duration;

use nori_sstable::ValueKind;
use norikv_types::WallMs;

use crate::Error;
use crate::base::bounds::KeyBounds;
use crate::base::expiry;
use crate::base::keys;
use crate::memory::batch::Batch;
use crate::store::keyspace::Keyspace;
use crate::store::writing_methods::writing_methods;

/// An atomic group of writes: either all take effect or none, across all keyspaces and even after a
/// crash.
///
/// If a key is written several times, the last write wins. A range deletion covers earlier writes
/// in the batch, but not later ones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WriteBatch(pub(crate) Batch);

impl WriteBatch {
    /// Creates an empty batch.
    #[must_use]
    pub fn new() -> Self {
        Self(Batch::new())
    }

    /// Creates an empty batch with capacity for `bytes` of keys and values.
    #[must_use]
    pub fn with_capacity(bytes: usize) -> Self {
        Self(Batch::with_capacity(bytes))
    }

    writing_methods!();

    /// Returns the number of writes in the batch.
    #[must_use]
    pub const fn len(&self) -> u32 {
        self.0.len()
    }

    /// Returns `true` if the batch contains no writes.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the encoded size of the batch in the log, in bytes.
    #[must_use]
    pub const fn bytes(&self) -> u64 {
        self.0.bytes()
    }

    /// Returns the error that writing this batch will fail with, if the batch is invalid.
    ///
    /// A batch becomes invalid when a key, a value or the batch itself exceeds its size limit, or
    /// when it uses keyspaces from two different stores. An invalid batch ignores further writes.
    #[must_use]
    pub const fn refusal(&self) -> Option<&Error> {
        self.0.refusal()
    }

    fn bind(&mut self, keyspace: &Keyspace) -> &mut Self {
        self.0.bind(keyspace.store());
        self
    }

    fn hold(&mut self, keyspace: &Keyspace) -> &mut Self {
        self.0.hold(keyspace.lease());
        self
    }

    #[inline]
    fn add_version(
        &mut self,
        keyspace: u16,
        kind: ValueKind,
        key: &[u8],
        value: &[&[u8]],
    ) -> &mut Self {
        self.0.add_version(keyspace, kind, key, value);
        self
    }

    fn add_with_ttl(
        &mut self,
        keyspace: u16,
        key: &[u8],
        value: &[u8],
        ttl: Duration,
    ) -> &mut Self {
        self.0.add_with_ttl(keyspace, key, value, ttl);
        self
    }

    fn add_range_tombstone(
        &mut self,
        keyspace: u16,
        bounds: (Bound<&[u8]>, Bound<&[u8]>),
    ) -> &mut Self {
        self.0.add_range_tombstone(keyspace, bounds);
        self
    }
}

impl Default for WriteBatch {
    fn default() -> Self {
        Self::new()
    }
}
