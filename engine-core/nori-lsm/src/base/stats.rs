//! Statistics of a store.

use alloc::vec::Vec;

use nori_sstable::SeqNo;

/// Point-in-time statistics of a store, as returned by [`Lsm::stats`](crate::Lsm::stats).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stats {
    /// Statistics for each level, starting with level 0.
    pub levels: Vec<LevelStats>,
    /// The total size of all memtables in bytes: keys, values and a fixed overhead per entry.
    pub memtable_bytes: u64,
    /// The part of `memtable_bytes` in flushed memtables that are still pinned by snapshots,
    /// iterators or large values.
    pub memtable_held_bytes: u64,
    /// The size in bytes of the blocks, filters and indexes in the cache.
    pub cache_bytes: u64,
    /// The number of rotated memtables that are waiting to be flushed.
    pub memtables_waiting: u32,
    /// The sequence number of the last write that is visible to readers.
    pub visible_seqno: SeqNo,
    /// All writes up to and including this sequence number have been flushed to tables.
    pub flushed_seqno: SeqNo,
    /// The number of memtables flushed since the store was opened.
    pub flushes: u64,
    /// The number of compactions since the store was opened, including `moves`.
    pub compactions: u64,
    /// The number of compactions that only moved tables, without rewriting them.
    pub moves: u64,
    /// Bytes of batches written since the store was opened.
    pub user_bytes: u64,
    /// Bytes of tables and value files written by flushes.
    pub flush_bytes: u64,
    /// Bytes of tables and value files written by compactions.
    pub compaction_bytes: u64,
    /// Statistics of value files.
    pub values: ValueStats,
    /// The number of sampled lookups. One in 64 lookups that reach the tables is sampled.
    pub sampled_gets: u64,
    /// The total number of sorted runs that overlap the keys of the sampled lookups.
    pub sampled_runs: u64,
    /// The number of jobs that failed and have been or will be retried.
    pub failures: u64,
    /// The number of writes that stalled, and had to wait for background work or do it themselves.
    pub stalls: u64,
    /// The number of times that writes were delayed to avoid a stall.
    pub delays: u64,
}

/// Statistics of one level.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LevelStats {
    /// The number of sorted runs.
    pub runs: u32,
    /// The number of tables.
    pub tables: u32,
    /// The total size of the tables in bytes.
    pub bytes: u64,
    /// The number of slots, which are key ranges that are compacted independently. Always 1 in
    /// level 0.
    pub slots: u32,
    /// Bytes of tables that flushes and compactions have written to this level since the store was
    /// opened.
    pub written_bytes: u64,
    /// Bytes of tables that compactions have read from this level since the store was opened.
    pub read_bytes: u64,
}

/// Statistics of value files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ValueStats {
    /// The number of value files.
    pub files: u32,
    /// The total size in bytes of the values in these files.
    pub bytes: u64,
    /// The part of `bytes` that tables still reference. The rest is garbage.
    pub referenced_bytes: u64,
    /// Bytes of value files that flushes and compactions have written since the store was opened.
    pub written_bytes: u64,
    /// Bytes of values that compactions have relocated since the store was opened, to reclaim files
    /// with a high share of garbage.
    pub relocated_bytes: u64,
}

impl Stats {
    /// Returns the write amplification since the store was opened, as a percentage: the bytes of
    /// tables and value files written per 100 bytes of batches.
    #[must_use]
    pub fn write_amplification_percent(&self) -> u64 {
        (self.flush_bytes + self.compaction_bytes) * 100 / self.user_bytes.max(1)
    }

    /// Returns the read amplification as a percentage: 100 times the average number of sorted runs
    /// that overlap the key of a lookup. It is based on one in 64 of the lookups that reach the
    /// tables.
    #[must_use]
    pub fn read_amplification_percent(&self) -> u64 {
        self.sampled_runs * 100 / self.sampled_gets.max(1)
    }

    /// Returns the space amplification: the size of all tables and value files, as a percentage of
    /// the size of the last level plus the values that tables reference.
    ///
    /// The excess over 100 is an upper bound on the space used by unreferenced values, and by old
    /// versions and tombstones that have not been compacted yet.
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
