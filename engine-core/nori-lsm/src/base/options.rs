//! How a store is opened.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use core::time::Duration;

use nori_env::{BlockStore, Owner};
use nori_sstable::TableOptions;
use nori_wal::SyncPolicy;

use crate::BATCH_BYTES_MAX;
use crate::base::expiry::Expiry;
use crate::base::rules::KeyspaceOptions;

/// Options for opening a store.
///
/// With the defaults, a write is durable when it returns. Any numeric option can be changed between
/// opens.
#[derive(Debug, Clone)]
pub struct Options {
    /// Whether to open the store read-write or read-only.
    pub mode: OpenMode,
    /// The write-ahead log, which holds writes until they are flushed to tables.
    pub log: Log,
    /// The size in bytes at which the active memtable is rotated. A single batch may take a
    /// memtable over this size.
    pub memtable_bytes: u64,
    /// The number of memtables waiting to be flushed at which writes stall. Must be at least 1.
    pub memtables_waiting_max: u32,
    /// The number of sorted runs in level 0 at which they are compacted into a lower level. Must be
    /// at least 1, or at least 2 with [`Compaction::Fifo`].
    pub fresh_runs_min: u32,
    /// The number of sorted runs in level 0 at which writes stall. Must be greater than
    /// `fresh_runs_min`.
    pub fresh_runs_max: u32,
    /// The minimum target size of a level, in bytes. A level above the last one stays empty while
    /// its target size is smaller than this. Must be at least 1.
    pub level_base_bytes: u64,
    /// The ratio between the target sizes of adjacent levels. Must be at least 2.
    pub level_ratio: u32,
    /// The size in bytes at which a compaction finishes a table or a value file.
    ///
    /// This is also the target size of a slot, a key range of a level that is compacted
    /// independently. When a store with its own log opens, it caps the value at 1/32 of the space
    /// that it can use: the free space plus its tables and value files. The cap is never below 1
    /// MiB.
    pub table_bytes: u64,
    /// The capacity in bytes of the block cache, which all tables share.
    pub cache_bytes: u64,
    /// The compaction strategy.
    pub compaction: Compaction,
    /// Options for building tables.
    ///
    /// A prefix extractor receives user keys, without the keyspace ID. If one is set, prefix
    /// iterators skip tables whose filters do not contain the prefix.
    pub table: TableOptions,
    /// The minimum size in bytes of a value that is stored in a separate value file. `None` keeps
    /// all values in tables.
    ///
    /// Tables hold only pointers to these values, so compactions do not have to rewrite them. The
    /// option applies to data that flushes and compactions write from now on. Merge operands always
    /// stay in tables.
    pub value_separation: Option<u32>,
    /// The size in bytes at which the manifest is rewritten.
    pub manifest_bytes: u64,
    /// The sync policy of the store's own log.
    ///
    /// With `Interval` and `Never`, a write that has returned survives a process exit, but a power
    /// failure may lose the writes above [`Lsm::durable_seqno`](crate::Lsm::durable_seqno). The
    /// surviving writes always form a prefix of the write order, without gaps.
    pub sync: SyncPolicy,
    /// The segment size of the store's own log, in bytes. A batch that is larger than this gets a
    /// larger segment.
    pub log_segment_bytes: u64,
    /// The minimum size in bytes of a batch that is compressed in the store's own log. The
    /// compressed form is used only if it saves an eighth of the size. `None` disables compression.
    pub log_compress_min: Option<u32>,
    /// The maximum size of a batch in bytes, counting its keys, its values and a few bytes of
    /// overhead for each. Must not exceed [`BATCH_BYTES_MAX`].
    pub batch_bytes_max: u32,
    /// The initial backoff before a failed job is retried. It doubles with each consecutive
    /// failure, up to 64 times this value.
    pub retry: Duration,
    /// Options for each keyspace, by name. The default keyspace is named
    /// [`DEFAULT_KEYSPACE`](crate::DEFAULT_KEYSPACE).
    pub keyspaces: BTreeMap<String, KeyspaceOptions>,
    /// The clock that determines whether a value has expired.
    pub expiry: Expiry,
    /// The owner ID with which the store is locked. `None` generates a random one. A host that has
    /// already acquired the block store passes its own ID here.
    pub owner: Option<Owner>,
    /// The number of background threads that `Lsm::open` and `Lsm::open_on` start. With 0, writers
    /// do the background work themselves when they would otherwise stall.
    pub threads: u32,
    /// The maximum number of files that `Lsm::open` keeps open for reading. Other files are
    /// reopened on demand. With `None`, all stores in the process share a fraction of the process's
    /// open file limit.
    pub open_files_max: Option<usize>,
    /// Limits the bytes that compactions read per second, to leave disk bandwidth for other work. 0
    /// means no limit. The limit delays neither flushes nor a writer that would otherwise stall.
    pub compaction_bytes_per_second: u64,
    /// The rate, in bytes per second, at which a lowest-priority job checks live tables and value
    /// files for corruption. 0 disables scrubbing.
    pub scrub_bytes_per_second: u64,
}

/// Whether a store is opened read-write or read-only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenMode {
    /// Opens the store for reading and writing, and creates it if it does not exist.
    ReadWrite,
    /// Opens the store for reading only.
    ///
    /// This takes no lock and writes nothing, so it works on a read-only file system. The log is
    /// replayed in memory. Nothing may write to the store while it is open in this mode. To read
    /// while a writer is active, open a checkpoint instead.
    ReadOnly,
}

/// The location of the write-ahead log, which holds writes until they are flushed to tables.
#[derive(Debug, Clone)]
pub enum Log {
    /// The store keeps its own log next to its tables. [`Options::sync`] determines whether a write
    /// is durable when it returns.
    Inside,
    /// The store keeps its own log in a separate block store.
    Own(Arc<dyn BlockStore>),
    /// The store keeps no log, and relies on the caller's. A crash loses the writes above
    /// [`Lsm::flushed_seqno`](crate::Lsm::flushed_seqno), and the caller must replay them.
    ///
    /// Flush the store before you switch to this variant from another one. If a log inside the
    /// store has unflushed writes, opening the store for writing fails with
    /// [`Error::UnflushedLog`](crate::Error::UnflushedLog). **The store cannot check a log that was
    /// passed as [`Own`](Self::Own).** The unflushed writes in such a log are lost, and you must
    /// empty the log before you use it again.
    External,
}

/// The compaction strategy. Lower write amplification comes at the cost of higher read or space
/// amplification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Compaction {
    /// A cost model chooses the number of sorted runs for each key range. Read-heavy ranges are
    /// kept in one run per level, and write-heavy ranges in several.
    Adaptive,
    /// One sorted run per level. This has the lowest read and space amplification, and the highest
    /// write amplification.
    Leveled,
    /// As many sorted runs per level as allowed. This has the lowest write amplification and the
    /// highest read amplification.
    Tiered {
        /// Whether the last level is also tiered. If so, it may use several times as much space.
        last: bool,
    },
    /// Drops the oldest tables instead of moving tables to lower levels.
    ///
    /// Tables are dropped whole, and their keys then read as not found. Merge operands are kept
    /// even if the value that they apply to is dropped. When level 0 has more than `fresh_runs_min`
    /// sorted runs, the smallest pair of adjacent runs is merged. `fresh_runs_min` must be at
    /// least 2. Tables that another strategy moved to lower levels count as older than all later
    /// writes.
    Fifo {
        /// The maximum total size of the tables in bytes. While a job is running, the total may
        /// exceed this by one sorted run.
        bytes_max: u64,
        /// If set, a table is also dropped once all of its writes are this old, by the wall clock.
        /// For a table that was flushed without a TTL, the age counts from the first time that the
        /// store is opened with one.
        ttl: Option<Duration>,
    },
}

impl Options {
    /// Sizes the memtables and the cache so that together they use about `bytes` of memory.
    ///
    /// Half of the budget goes to the active memtable and up to three that are waiting to be
    /// flushed. The other half goes to the cache, which includes filters and indexes. Running jobs
    /// and one batch use additional memory.
    ///
    /// # Panics
    /// Panics if `bytes` is less than [`MEMORY_BYTES_MIN`](Self::MEMORY_BYTES_MIN).
    #[must_use]
    pub fn with_memory(self, bytes: u64) -> Self {
        assert!(
            bytes >= Self::MEMORY_BYTES_MIN,
            "the memory budget must be at least MEMORY_BYTES_MIN"
        );
        Self {
            memtable_bytes: bytes / 8,
            memtables_waiting_max: 3,
            cache_bytes: bytes / 2,
            ..self
        }
    }

    /// The smallest budget that [`with_memory`](Self::with_memory) accepts.
    pub const MEMORY_BYTES_MIN: u64 = 64 << 10;

    /// The age at which FIFO compaction drops tables, if there is one.
    pub(crate) const fn fifo_ttl(&self) -> Option<Duration> {
        match self.compaction {
            Compaction::Fifo { ttl, .. } => ttl,
            _ => None,
        }
    }

    /// # Panics
    /// When an option is outside its documented range.
    pub(crate) fn check(&self) {
        assert!(
            self.memtables_waiting_max >= 1,
            "memtables_waiting_max must be at least 1"
        );
        assert!(
            self.fresh_runs_min >= 1,
            "fresh_runs_min must be at least 1"
        );
        assert!(
            self.fresh_runs_max > self.fresh_runs_min,
            "fresh_runs_max must be above fresh_runs_min"
        );
        // If everything were merged into a single run, nothing could be dropped by age.
        let is_fifo = matches!(self.compaction, Compaction::Fifo { .. });
        assert!(
            !is_fifo || self.fresh_runs_min >= 2,
            "with Fifo, fresh_runs_min must be at least 2"
        );
        assert!(self.level_ratio >= 2, "level_ratio must be at least 2");
        assert!(
            self.level_base_bytes >= 1,
            "level_base_bytes must be at least 1"
        );
        assert!(
            self.batch_bytes_max <= BATCH_BYTES_MAX,
            "batch_bytes_max must be at most BATCH_BYTES_MAX"
        );
    }
}

impl Default for Options {
    /// Returns the default options:
    ///
    /// - The store keeps its own log, with [`SyncPolicy::Group`].
    /// - Memtables are 64 MiB, and up to four can wait to be flushed.
    /// - Level 0 is compacted at 4 sorted runs, and stalls writes at 20.
    /// - Levels above the last are used from a target size of 256 MiB, and the level ratio is 10.
    /// - Tables are 64 MiB, and so is the cache.
    /// - There are two background threads.
    fn default() -> Self {
        Self {
            mode: OpenMode::ReadWrite,
            log: Log::Inside,
            memtable_bytes: 64 << 20,
            memtables_waiting_max: 4,
            fresh_runs_min: 4,
            fresh_runs_max: 20,
            level_base_bytes: 256 << 20,
            level_ratio: 10,
            table_bytes: 64 << 20,
            cache_bytes: 64 << 20,
            compaction: Compaction::Adaptive,
            table: TableOptions::default(),
            value_separation: None,
            manifest_bytes: 4 << 20,
            sync: SyncPolicy::Group,
            log_segment_bytes: 128 << 20,
            log_compress_min: None,
            batch_bytes_max: BATCH_BYTES_MAX,
            retry: Duration::from_millis(250),
            keyspaces: BTreeMap::new(),
            expiry: Expiry::Wall,
            owner: None,
            threads: 2,
            open_files_max: None,
            compaction_bytes_per_second: 0,
            scrub_bytes_per_second: 0,
        }
    }
}
