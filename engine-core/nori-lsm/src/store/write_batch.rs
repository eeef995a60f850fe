//! The batch that callers fill.

use core::ops::Bound;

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
    /// An empty batch.
    #[must_use]
    pub fn new() -> Self {
        Self(Batch::new())
    }

    /// An empty batch with room for `bytes` of keys and values.
    #[must_use]
    pub fn with_capacity(bytes: usize) -> Self {
        Self(Batch::with_capacity(bytes))
    }

    writing_methods!();

    /// Number of writes.
    #[must_use]
    pub const fn len(&self) -> u32 {
        self.0.len()
    }

    /// Whether nothing is in it.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Bytes that it takes in the log.
    #[must_use]
    pub const fn bytes(&self) -> u64 {
        self.0.bytes()
    }

    /// The error that writing the batch will return, once a key, a value or the batch itself
    /// exceeds its limit, or it names keyspaces of two stores. Further writes are then ignored.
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
