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

/// The options for opening a store. With `Options::default()` a write is durable when it returns.
/// Every numeric option may change from one open to the next.
#[derive(Debug, Clone)]
pub struct Options {
    /// Whether the store is opened for writing.
    pub mode: OpenMode,
    /// The log that holds writes until they are flushed to tables.
    pub log: Log,
    /// Bytes at which a memtable is rotated. One batch may exceed it.
    pub memtable_bytes: u64,
    /// Rotated memtables that may wait for their flush before writes stall; at least 1.
    pub memtables_waiting_max: u32,
    /// Runs of level 0 at which they are compacted into a lower level; at least 1.
    pub fresh_runs_min: u32,
    /// Runs of level 0 at which writes stall; above `fresh_runs_min`.
    pub fresh_runs_max: u32,
    /// Levels above the last stay empty as long as they would hold fewer bytes than this.
    pub level_base_bytes: u64,
    /// How many times larger each further level may be; at least 2.
    pub level_ratio: u32,
    /// Size in bytes at which a compaction finishes a table or a value file. This is also the
    /// target size of a slot, a key range of a level that is compacted independently. A store
    /// with its own log lowers it to a 32nd of its volume when it opens, but not below 1 MiB.
    pub table_bytes: u64,
    /// Bytes of the block cache that all tables share.
    pub cache_bytes: u64,
    /// How tables are merged as they age.
    pub compaction: Compaction,
    /// How tables are built. A prefix extractor gets keys without the number of their keyspace;
    /// iterators over a prefix then skip tables whose filters do not contain it.
    pub table: TableOptions,
    /// Values of at least this many bytes go to value files, and tables only point to them, so that
    /// compactions do not rewrite them; `None`: all values stay in tables. Applies to what flushes
    /// and compactions write from now on. Operands of merges always stay in tables.
    pub value_separation: Option<u32>,
    /// Bytes at which the manifest is rewritten.
    pub manifest_bytes: u64,
    /// The sync policy of the store's own log. With `Interval` and `Never`, a write that returned
    /// survives a process exit, but a power cut may lose writes above
    /// [`Lsm::durable_seqno`](crate::Lsm::durable_seqno). The surviving writes are a prefix without
    /// gaps.
    pub sync: SyncPolicy,
    /// Bytes of a segment of the store's own log; a longer batch gets a longer segment.
    pub log_segment_bytes: u64,
    /// Batches of at least this many bytes are compressed in the store's own log, if that makes
    /// them shorter by an eighth. `None` disables compression.
    pub log_compress_min: Option<u32>,
    /// Longest batch in bytes: its keys and values and a few bytes for each; at most
    /// [`BATCH_BYTES_MAX`].
    pub batch_bytes_max: u32,
    /// Pause before a failed job is tried again. Doubles with each failure in a row, up to 64 times
    /// this value.
    pub retry: Duration,
    /// Options of keyspaces, by name; the default keyspace is
    /// [`DEFAULT_KEYSPACE`](crate::DEFAULT_KEYSPACE).
    pub keyspaces: BTreeMap<String, KeyspaceOptions>,
    /// Which clock decides whether a value has expired.
    pub expiry: Expiry,
    /// The owner that locks the store; `None` draws a new one. A host that has acquired the store
    /// itself gives its own owner here.
    pub owner: Option<Owner>,
    /// Threads for background work that `Lsm::open` and `Lsm::open_on` start. With 0, writers do
    /// the work when they have to.
    pub threads: u32,
    /// Maximum number of files that `Lsm::open` keeps open for reading. Other files are reopened
    /// when they are read. With `None`, all stores of the process share a part of the process's
    /// limit on open files.
    pub open_files_max: Option<usize>,
    /// Limits the bytes that compactions read per second, to leave disk bandwidth for other work. 0
    /// means no limit. The limit delays neither flushes nor a writer that would otherwise stall.
    pub compaction_bytes_per_second: u64,
    /// Bytes of live tables that a lowest-priority job checks for damage each second. 0 disables
    /// scrubbing.
    pub scrub_bytes_per_second: u64,
}

/// What a store is opened for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenMode {
    /// Reading and writing. The store is created if it does not exist.
    ReadWrite,
    /// Reading only. Takes no lock and writes nothing, so it works on a read-only file system. The
    /// log is replayed in memory. The store must not be written meanwhile. To read while a writer
    /// is active, open a checkpoint.
    ReadOnly,
}

/// The log that holds writes until they are flushed to tables.
#[derive(Debug, Clone)]
pub enum Log {
    /// The store keeps its own log next to its tables. [`Options::sync`] determines the durability
    /// of a write that returned.
    Inside,
    /// The store keeps its own log in a separate block store.
    Own(Arc<dyn BlockStore>),
    /// In the caller's log: after a crash, writes above
    /// [`Lsm::flushed_seqno`](crate::Lsm::flushed_seqno) are gone, and the caller writes them
    /// again.
    ///
    /// Flush a store before you change to this from another kind of log. Opening it for writing
    /// fails with [`Error::UnflushedLog`](crate::Error::UnflushedLog) while a log inside it has
    /// unflushed writes. **A log that was given as [`Own`](Self::Own) cannot be checked**: its
    /// unflushed writes are lost, and it must be emptied before it is used again.
    External,
}

/// How tables are merged as they age. Lower write amplification costs read or space amplification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Compaction {
    /// A cost model decides for each part of the key space. Read-heavy parts are kept in one run
    /// per level, write-heavy parts in several.
    Adaptive,
    /// One run per level: the lowest read and space amplification, the highest write amplification.
    Leveled,
    /// As many runs per level as allowed: the lowest write amplification, the highest read
    /// amplification.
    Tiered {
        /// Whether the last level is tiered too. It may then take several times the space.
        last: bool,
    },
    /// Tables do not move to lower levels. The oldest are dropped whole, and their keys read as not
    /// found. Operands stay when the value below them is dropped. When level 0 has more than
    /// `fresh_runs_min` runs (here at least 2), the smallest pair of adjacent runs is merged.
    /// Tables that another style moved to lower levels count as older than all later writes.
    Fifo {
        /// Maximum total size of the tables in bytes. A running job may exceed it by one run.
        bytes_max: u64,
        /// A table is also dropped once everything in it was written this long ago, by the wall
        /// clock. For tables flushed without a ttl, the time counts from the first open with one.
        ttl: Option<Duration>,
    },
}

impl Options {
    /// These options with memtables and cache that take about `bytes` together: half for the active
    /// memtable and up to three that wait for their flush, half for the cache, which includes
    /// filters and indexes. Running jobs and one batch take memory on top.
    ///
    /// # Panics
    /// With less than [`MEMORY_BYTES_MIN`](Self::MEMORY_BYTES_MIN).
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
    /// A log of its own; memtables of 64 MiB, up to four of them waiting; level 0 compacted at 4
    /// runs, stalled at 20; levels above the last from 256 MiB on, ratio 10; tables of 64 MiB; 64
    /// MiB of cache; two threads; group sync.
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
