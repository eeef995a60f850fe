//! Compaction filters, which let compactions drop or change values.

use alloc::vec::Vec;
use core::fmt;

/// Decides about each value that a compaction would keep. The first compaction of a value may come
/// at any time; until then reads return it unchanged.
pub trait CompactionFilter: Send + Sync + fmt::Debug {
    /// Decides whether to keep, remove or change `value`. The decision must be the same in every
    /// run of the program.
    fn filter(&self, key: &[u8], value: &[u8]) -> FilterDecision;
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
