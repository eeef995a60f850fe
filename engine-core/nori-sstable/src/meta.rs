//! What the manifest keeps about a table.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::SeqNo;

/// The metadata of a table, which the caller stores in its manifest.
///
/// It contains enough information to select the table for a read and to verify the table's footer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableMeta {
    /// The random number that salts every checksum of the table.
    pub uid: u64,
    /// The size of the whole object in bytes.
    pub size: u64,
    /// The number of entries, including point tombstones.
    pub entries: u64,
    /// The number of entries that are point tombstones.
    pub tombstones: u64,
    /// The number of range tombstones, as counted by
    /// [`RangeTombstones::len`](crate::RangeTombstones::len). They are not included in `entries`.
    pub range_tombstones: u64,
    /// The smallest user key among the entries and the deleted ranges.
    pub smallest: Bytes,
    /// The largest user key among the entries, or the exclusive end of a deleted range if
    /// [`largest_is_exclusive`](Self::largest_is_exclusive).
    pub largest: Bytes,
    /// Whether `largest` is the end of a range tombstone, and so is not in the table.
    pub largest_is_exclusive: bool,
    /// The lowest sequence number in the table.
    pub seqno_min: SeqNo,
    /// The highest sequence number in the table.
    pub seqno_max: SeqNo,
    /// The expected checksum of the table's footer.
    pub footer_checksum: u32,
}

impl TableMeta {
    /// Returns whether `user_key` is within the table's key range.
    #[must_use]
    pub fn covers(&self, user_key: &[u8]) -> bool {
        *self.smallest <= *user_key && !self.ends_before(user_key)
    }

    /// Returns whether the table's entire key range is before `user_key`.
    #[must_use]
    pub fn ends_before(&self, user_key: &[u8]) -> bool {
        if self.largest_is_exclusive {
            *self.largest <= *user_key
        } else {
            *self.largest < *user_key
        }
    }

    /// Returns whether the inclusive range `from..=to` overlaps the table's key range.
    #[must_use]
    pub fn overlaps(&self, from: &[u8], to: &[u8]) -> bool {
        *self.smallest <= *to && !self.ends_before(from)
    }
}
