//! Statistics of a store.

use alloc::vec::Vec;

use nori_sstable::SeqNo;

/// Statistics of a store at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stats {
    /// By level, level 0 first.
    pub levels: Vec<LevelStats>,
    /// Bytes of all memtables: keys, values and a fixed overhead per entry.
    pub memtable_bytes: u64,
    /// Of these, the bytes of flushed memtables that snapshots, iterators or large values hold.
    pub memtable_held_bytes: u64,
    /// Bytes of the cache: blocks, filters and indexes.
    pub cache_bytes: u64,
    /// Rotated memtables that wait for their flush.
    pub memtables_waiting: u32,
    /// The last write that readers see.
    pub visible_seqno: SeqNo,
    /// Every write at or below this seqno is in tables.
    pub flushed_seqno: SeqNo,
    /// Memtables flushed since the store was opened.
    pub flushes: u64,
    /// Compactions since the store was opened, moves included.
    pub compactions: u64,
    /// Compactions that only moved tables.
    pub moves: u64,
    /// Bytes of batches written since the store was opened.
    pub user_bytes: u64,
    /// Bytes of tables and value files written by flushes.
    pub flush_bytes: u64,
    /// Bytes of tables and value files written by compactions.
    pub compaction_bytes: u64,
    /// Statistics of value files.
    pub values: ValueStats,
    /// Look-ups in the tables that were sampled, one in 64.
    pub sampled_gets: u64,
    /// Total number of runs that overlap the keys of the sampled look-ups.
    pub sampled_runs: u64,
    /// Jobs that failed and were or will be tried again.
    pub failures: u64,
    /// Writes that had to wait for background work, or do it.
    pub stalls: u64,
    /// Number of times that writes were delayed to avoid a stall.
    pub delays: u64,
}

/// Statistics of one level.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LevelStats {
    /// Sorted runs; below level 0 these are the lanes.
    pub runs: u32,
    /// Tables.
    pub tables: u32,
    /// Bytes of the tables.
    pub bytes: u64,
    /// Parts of the key space that are compacted independently; 1 in level 0.
    pub slots: u32,
    /// Bytes of tables of this level that flushes and compactions wrote since the store was opened.
    pub written_bytes: u64,
    /// Bytes of tables of this level that compactions read since then.
    pub read_bytes: u64,
}

/// Statistics of value files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ValueStats {
    /// Value files.
    pub files: u32,
    /// Bytes of the values in them.
    pub bytes: u64,
    /// Of these, the bytes that tables point to; the others are garbage.
    pub referenced_bytes: u64,
    /// Bytes of value files that flushes and compactions wrote since the store was opened.
    pub written_bytes: u64,
    /// Bytes of values that compactions moved since then to free files with much garbage.
    pub relocated_bytes: u64,
}

impl Stats {
    /// Bytes of tables and value files written for each hundred bytes of batches, since the store
    /// was opened.
    #[must_use]
    pub fn write_amplification_percent(&self) -> u64 {
        (self.flush_bytes + self.compaction_bytes) * 100 / self.user_bytes.max(1)
    }

    /// Average number of runs over the key of a look-up in the tables, in hundredths; one look-up
    /// in 64 is counted.
    #[must_use]
    pub fn read_amplification_percent(&self) -> u64 {
        self.sampled_runs * 100 / self.sampled_gets.max(1)
    }

    /// The size of all tables and value files, as a percentage of the size of the last level plus
    /// the values that tables point to. The excess over 100 is an upper bound on the space taken by
    /// unreferenced values and by versions and tombstones that are not merged yet.
    #[must_use]
    pub fn space_amplification_percent(&self) -> u64 {
        let all: u64 = self.levels.iter().map(|level| level.bytes).sum();
        let last = self.levels.last().map_or(0, |level| level.bytes);
        let values = self.values;
        (all + values.bytes) * 100 / (last + values.referenced_bytes).max(1)
    }
}

/// `len` as a statistic; saturates.
pub(crate) fn count(len: usize) -> u32 {
    u32::try_from(len).unwrap_or(u32::MAX)
}
