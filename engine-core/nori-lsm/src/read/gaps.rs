//! How a reader uses and records [gaps](crate::tree::gaps).
//!
//! Before a reader can jump over a known gap, it must check every put since the gap was found.
//! That may cost more than the jump saves, and the reader cannot know: the puts may have split the
//! gap anywhere. So it steps over entries until those steps have cost as much as the check will.
//!
//! **Invariant: the checks of a move never cost more than its steps.** A move therefore costs at
//! most twice as much as without gaps, and the cost of crossing a known gap depends only on the
//! number of writes since it was found.

use bytes::Bytes;
use nori_sstable::SeqNo;
use norikv_types::{Threshold, WallMs};

use crate::read::view::View;
use crate::tree::gaps::Gap;

/// The stretch without keys that one move of a cursor is crossing.
#[derive(Debug)]
pub(super) struct Crossing {
    /// The part that is known to be empty so far, as of the cursor's snapshot.
    gap: Gap,
    /// The entries that the cursor has stepped over since it last checked the puts.
    steps: u64,
    /// Whether the stretch is long enough to be remembered.
    is_long: bool,
}

impl Crossing {
    /// A crossing that begins at `edge`, for the reader at `at` and `now`.
    pub(super) fn new(edge: Bytes, at: SeqNo, now: WallMs) -> Self {
        Self {
            gap: Gap {
                start: edge.clone(),
                end: edge,
                at,
                now,
                #[cfg(feature = "mutants")]
                entries: 0,
            },
            steps: 0,
            is_long: false,
        }
    }

    /// Counts [`GAP_ENTRIES_MIN`] more steps, which ended at `key`. Returns a range around `key`
    /// that the cursor can jump over, if one is known and the steps have paid for checking it.
    pub(super) fn advance(&mut self, view: &View, key: &[u8]) -> Option<Gap> {
        self.steps += GAP_ENTRIES_MIN.get();
        self.is_long |= self.steps > GAP_ENTRIES_MIN.get();
        #[cfg(feature = "mutants")]
        super::mutants::count_steps(&mut self.gap);
        let Gap { at, now, .. } = self.gap;
        let mut known = view.levels.gaps.around(key, at, now)?;
        let since = known.at;
        if (at.0 - since.0) / PUTS_PER_ENTRY > self.steps {
            return None;
        }
        // Also if the check fails: an outdated gap must be replaced.
        self.is_long = true;
        self.steps = 0;
        if known.is_overlaid(&view.levels) {
            return None;
        }
        for memtable in view.memtables() {
            memtable.puts_between(since, at, |put| {
                #[cfg(feature = "mutants")]
                super::visits::count();
                known.exclude(put, key);
            })?;
        }
        if !known.contains(key) {
            return None;
        }
        self.gap.join(&known.start, &known.end);
        #[cfg(feature = "mutants")]
        super::mutants::count_crossed(&mut self.gap, &known);
        Some(known)
    }

    /// Ends the crossing at `edge`, and records it for later cursors.
    pub(super) fn finish(mut self, view: &View, edge: &[u8]) {
        self.gap.join(edge, edge);
        // A short gap would only displace a long one.
        if self.is_long && self.gap.start < self.gap.end {
            view.active.list_puts();
            view.levels.gaps.remember(self.gap);
        }
    }
}

/// The number of entries that a cursor skips without finding a live key before it looks for a gap.
pub(crate) const GAP_ENTRIES_MIN: Threshold<u64> = Threshold::new("lsm_gap_entries", 16);
/// Looking at this many puts costs as much as stepping over one entry.
const PUTS_PER_ENTRY: u64 = 4;
