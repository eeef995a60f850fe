//! Long stretches of deleted keys, remembered so that the next cursor jumps over them.
//!
//! **Invariant: a gap is a fact about one point in time: at its seqno no key existed in its
//! range.** The fact stays true, so writers need not know about gaps. A later reader shortens a gap
//! by the keys that were put since, which the memtables list. If some of those writes are in tables
//! already, the reader steps through the range and remembers it anew.
//!
//! Without gaps, each read of the head of a queue would visit every tombstone that no compaction
//! has dropped yet.

use alloc::vec::Vec;

use bytes::Bytes;
use nori_env::sync::Mutex;
use nori_sstable::SeqNo;
use norikv_types::{Threshold, WallMs};

use crate::base::keys::successor;
use crate::tree::guards::KeyRange;
use crate::tree::levels::Levels;

/// The gaps that cursors have found.
#[derive(Debug, Default)]
pub(crate) struct Gaps(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    /// Disjoint, in key order.
    gaps: Vec<Gap>,
    /// The memory that `gaps` takes.
    bytes: usize,
}

/// A range in which no key exists.
#[derive(Debug, Clone)]
pub(crate) struct Gap {
    pub(crate) start: Bytes,
    pub(crate) end: Bytes,
    /// The snapshot that found it empty.
    pub(crate) at: SeqNo,
    pub(crate) now: WallMs,
    /// Only for [`Mutant::GapCountMultiplies`](norikv_types::Mutant::GapCountMultiplies).
    #[cfg(feature = "mutants")]
    pub(crate) entries: u64,
}

impl Gaps {
    pub(crate) fn clear(&self) {
        *self.0.lock() = Known::default();
    }

    /// Records `gap` in place of the parts of older gaps that it overlaps. Does nothing if it
    /// overlaps a newer gap, which is of more use to later readers.
    pub(crate) fn remember(&self, gap: Gap) {
        debug_assert!(gap.start < gap.end, "a gap is not empty");
        let mut known = self.0.lock();
        if known.bytes > BYTES_MAX.get() {
            *known = Known::default();
        }
        let first = known.gaps.partition_point(|old| old.end <= gap.start);
        let end = known.gaps.partition_point(|old| old.start < gap.end);
        let overlapped = &known.gaps[first..end];
        if overlapped.iter().any(|old| old.at > gap.at) {
            return;
        }
        let before = overlapped.first().filter(|old| old.start < gap.start);
        let before = before.map(|old| Gap {
            end: gap.start.clone(),
            ..old.clone()
        });
        let after = overlapped.last().filter(|old| old.end > gap.end);
        let after = after.map(|old| Gap {
            start: gap.end.clone(),
            ..old.clone()
        });
        let added = [before, Some(gap), after];
        let removed_bytes: usize = overlapped.iter().map(Gap::bytes).sum();
        let added_bytes: usize = added.iter().flatten().map(Gap::bytes).sum();
        known.bytes = known.bytes - removed_bytes + added_bytes;
        known.gaps.splice(first..end, added.into_iter().flatten());
    }

    /// The gap around `key`, if it was found no later than `at` and `now`.
    pub(crate) fn around(&self, key: &[u8], at: SeqNo, now: WallMs) -> Option<Gap> {
        let known = self.0.lock();
        let index = known.gaps.partition_point(|gap| *gap.end <= *key);
        let gap = known.gaps.get(index)?;
        (gap.contains(key) && gap.at <= at && gap.now <= now).then(|| gap.clone())
    }
}

impl Gap {
    /// Grows to include `start..end`, which is empty too and touches it.
    pub(crate) fn join(&mut self, start: &[u8], end: &[u8]) {
        if *start < *self.start {
            self.start = Bytes::copy_from_slice(start);
        }
        if *end > *self.end {
            self.end = Bytes::copy_from_slice(end);
        }
    }

    pub(crate) fn contains(&self, key: &[u8]) -> bool {
        *self.start <= *key && *key < *self.end
    }

    /// Shrinks the gap to exclude `put`, keeping the side that contains `key`.
    pub(crate) fn exclude(&mut self, put: &[u8], key: &[u8]) {
        if !self.contains(put) {
            return;
        }
        if put < key {
            self.start = successor(put);
        } else {
            self.end = Bytes::copy_from_slice(put);
        }
    }

    /// Whether a table of `levels` may hold a later write in the range.
    pub(crate) fn is_overlaid(&self, levels: &Levels) -> bool {
        let range = KeyRange {
            from: self.start.clone(),
            to: Some(self.end.clone()),
        };
        let mut tables = levels.runs().flat_map(|run| run.touching(&range));
        tables.any(|table| table.meta().seqno_max > self.at)
    }

    fn bytes(&self) -> usize {
        GAP_BYTES + self.start.len() + self.end.len()
    }
}

/// Once the gaps take more memory than this, all are forgotten. About 2,000 gaps fit.
const BYTES_MAX: Threshold<usize> = Threshold::new("lsm_gap_bytes", 256 << 10);
/// The size of a gap without its keys. A constant, so that all targets forget gaps at the same time.
const GAP_BYTES: usize = 80;

#[cfg(test)]
mod tests;
