//! Compaction filters, which let compactions drop or change values.

use alloc::vec::Vec;
use core::fmt;

use norikv_types::WallMs;

/// Decides about each value that a compaction would keep. The first compaction of a value may come
/// at any time; until then reads return it unchanged.
pub trait CompactionFilter: Send + Sync + fmt::Debug {
    /// Decides whether to keep, remove or change `value`. The decision must be the same in every
    /// run of the program.
    fn filter(&self, key: &[u8], value: &[u8]) -> FilterDecision;

    /// When `value` expires, if the filter removes values by time. The store asks for a sample of
    /// each table, and rewrites the table once much of it has expired by
    /// [`expired_until`](Self::expired_until).
    fn expires_at(&self, key: &[u8], value: &[u8]) -> Option<WallMs> {
        let _ = (key, value);
        None
    }

    /// The filter's time: it removes every value with a key in `first..=last` that
    /// [expires](Self::expires_at) at or before this time. It may grow without notice. The store
    /// polls it under a lock, so it must be quick and must not call the store.
    fn expired_until(&self, first: &[u8], last: &[u8]) -> WallMs {
        let _ = (first, last);
        WallMs(0)
    }
}

/// The decision of a compaction filter about one value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FilterDecision {
    /// It stays.
    Keep,
    /// The key is deleted; no older value comes back.
    Remove,
    /// The key has this value from now on.
    Change(Vec<u8>),
}
