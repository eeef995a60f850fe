//! Compaction filters, which let compactions drop or change values.

use alloc::vec::Vec;
use core::fmt;

use norikv_types::WallMs;

/// Lets compactions remove or change the values that they would otherwise keep.
///
/// There is no guarantee of when a value is first compacted. Until then, reads return it unchanged.
pub trait CompactionFilter: Send + Sync + fmt::Debug {
    /// Decides whether to keep, remove or change `value`. The decision must be deterministic,
    /// including across restarts.
    fn filter(&self, key: &[u8], value: &[u8]) -> FilterDecision;

    /// Returns the time at which `value` expires, if the filter removes values by time.
    ///
    /// The store calls this on a sample of each table's entries. It rewrites a table once a large
    /// share of it has expired according to [`expired_until`](Self::expired_until). The default
    /// implementation returns `None`.
    fn expires_at(&self, key: &[u8], value: &[u8]) -> Option<WallMs> {
        let _ = (key, value);
        None
    }

    /// Returns the filter's expiry cutoff for the keys in `first..=last`. The filter removes every
    /// value in that range that [expires](Self::expires_at) at or before the cutoff.
    ///
    /// The cutoff may advance without the store being notified. The store polls this method while
    /// it holds a lock, so the method must return quickly and must not call into the store.
    fn expired_until(&self, first: &[u8], last: &[u8]) -> WallMs {
        let _ = (first, last);
        WallMs(0)
    }
}

/// What a [`CompactionFilter`] does with a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FilterDecision {
    /// Keep the value unchanged.
    Keep,
    /// Delete the key. Older values of the key do not reappear.
    Remove,
    /// Replace the value with this one.
    Change(Vec<u8>),
}
