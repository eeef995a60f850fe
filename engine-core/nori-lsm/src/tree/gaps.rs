//! Long stretches of deleted keys, remembered so that the next cursor jumps over them.
//!
//! **Invariant: a gap is a fact about one moment: at its seqno no key existed in its range.** The
//! fact stays true, so writers need not know about gaps. A later reader shortens a gap by the keys
//! that were put since, which the memtables list. If some of those writes are in tables already,
//! the reader steps through the range and remembers it anew.
//!
//! Without gaps, each look at the head of a queue visits every tombstone that no compaction has
//! dropped yet.

use alloc::collections::VecDeque;

use bytes::Bytes;
use nori_env::sync::Mutex;
use nori_sstable::SeqNo;
use norikv_types::WallMs;

use crate::read::view::View;
use crate::store::keyspace::successor;
use crate::tree::guards::KeyRange;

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
    /// Remembers `gap`, which a reader of `view` found.
    pub(crate) fn remember(&self, view: &View, gap: Gap) {
        view.active.list_puts();
        let mut gaps = self.0.lock();
        gaps.retain(|old| old.at > gap.at || old.start < gap.start || old.end > gap.end);
        gaps.truncate(GAPS_MAX - 1);
        gaps.push_front(gap);
    }

    /// A gap around `key` for the reader of `view` at `at` and `now`.
    pub(crate) fn around(&self, view: &View, key: &[u8], at: SeqNo, now: WallMs) -> Option<Gap> {
        let gaps = self.0.lock();
        let earlier = gaps.iter().filter(|gap| gap.at <= at && gap.now <= now);
        let around = earlier.filter(|gap| gap.holds(key));
        let mut gap = around.max_by_key(|gap| gap.at)?.clone();
        drop(gaps);
        if at.0 - gap.at.0 > gap.entries.saturating_mul(PUTS_AN_ENTRY) || gap.is_overlaid(view) {
            return None;
        }
        let since = gap.at;
        for memtable in view.memtables() {
            memtable.puts_between(since, at, |put| gap.leave_out(put, key))?;
        }
        gap.holds(key).then_some(Gap { at, now, ..gap })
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

    fn holds(&self, key: &[u8]) -> bool {
        *self.start <= *key && *key < *self.end
    }

    /// Shrinks to the side of `put` on which `key` lies.
    fn leave_out(&mut self, put: &[u8], key: &[u8]) {
        match put < key {
            _ if !self.holds(put) => {}
            true => self.start = successor(put),
            false => self.end = Bytes::copy_from_slice(put),
        }
    }

    /// Whether a table of `view` may hold a later write in the range.
    fn is_overlaid(&self, view: &View) -> bool {
        let range = KeyRange {
            from: self.start.clone(),
            to: Some(self.end.clone()),
        };
        let mut tables = view.levels.runs().flat_map(|run| run.touching(&range));
        tables.any(|table| table.meta().seqno_max > self.at)
    }
}

/// Entries without a key that a cursor steps over before it looks for a gap.
pub(crate) const GAP_ENTRIES_MIN: u64 = 16;
/// Looking at this many puts costs as much as stepping over one entry.
const PUTS_AN_ENTRY: u64 = 4;
const GAPS_MAX: usize = 32;
