//! How a reader uses and records [gaps](crate::tree::gaps).

use nori_sstable::SeqNo;
use norikv_types::WallMs;

use crate::read::view::View;
use crate::tree::gaps::Gap;

impl View {
    /// Remembers `gap`, which a reader of this view found.
    pub(super) fn remember_gap(&self, gap: Gap) {
        self.active.list_puts();
        self.levels.gaps.remember(gap);
    }

    /// A gap around `key` for the reader at `at` and `now`.
    pub(super) fn gap_around(&self, key: &[u8], at: SeqNo, now: WallMs) -> Option<Gap> {
        let mut gap = self.levels.gaps.around(key, at, now)?;
        if at.0 - gap.at.0 > gap.entries.saturating_mul(PUTS_PER_ENTRY)
            || gap.is_overlaid(&self.levels)
        {
            return None;
        }
        let since = gap.at;
        for memtable in self.memtables() {
            memtable.puts_between(since, at, |put| gap.exclude(put, key))?;
        }
        gap.contains(key).then_some(Gap { at, now, ..gap })
    }
}

/// The number of entries that a cursor skips without finding a live key before it looks for a gap.
pub(crate) const GAP_ENTRIES_MIN: u64 = 16;
/// Looking at this many puts costs as much as stepping over one entry.
const PUTS_PER_ENTRY: u64 = 4;
