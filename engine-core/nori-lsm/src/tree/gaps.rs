//! Long stretches of deleted keys, remembered so that the next cursor jumps over them.
//!
//! **Invariant: a gap is a fact about one moment: at its seqno no key existed in its range.** The
//! fact stays true, so writers need not know about gaps. A later reader shortens a gap by the keys
//! that were put since, which the memtables list. If some of those writes are in tables already,
//! the reader steps through the range and remembers it anew.
//!
//! Without gaps, each read of the head of a queue would visit every tombstone that no compaction
//! has dropped yet.

use alloc::collections::VecDeque;

use bytes::Bytes;
use nori_env::sync::Mutex;
use nori_sstable::SeqNo;
use norikv_types::WallMs;

use crate::base::keys::successor;
use crate::tree::guards::KeyRange;
use crate::tree::levels::Levels;

/// The gaps that cursors found last, the newest first.
#[derive(Debug, Default)]
pub(crate) struct Gaps(Mutex<VecDeque<Gap>>);

/// A range in which no key exists.
#[derive(Debug, Clone)]
pub(crate) struct Gap {
    pub(crate) start: Bytes,
    pub(crate) end: Bytes,
    /// The snapshot that found it empty.
    pub(crate) at: SeqNo,
    pub(crate) now: WallMs,
    /// About how many entries lie in it.
    pub(crate) entries: u64,
}

impl Gaps {
    pub(crate) fn remember(&self, gap: Gap) {
        let mut gaps = self.0.lock();
        gaps.retain(|old| old.at > gap.at || old.start < gap.start || old.end > gap.end);
        gaps.truncate(GAPS_MAX - 1);
        gaps.push_front(gap);
    }

    /// The newest gap around `key` that was found no later than `at` and `now`.
    pub(crate) fn around(&self, key: &[u8], at: SeqNo, now: WallMs) -> Option<Gap> {
        let gaps = self.0.lock();
        let earlier = gaps.iter().filter(|gap| gap.at <= at && gap.now <= now);
        let around = earlier.filter(|gap| gap.contains(key));
        around.max_by_key(|gap| gap.at).cloned()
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
}

const GAPS_MAX: usize = 32;
