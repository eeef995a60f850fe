//! An ordered key-value engine on block storage.
//!
//! **Invariant: a read returns what was last acknowledged for the key, or a typed error; never an
//! older value, and never "not found" because of damage.** Background work is handed out as
//! [`Job`]s. `Lsm::open` starts a pool of threads for them; a host without threads steps them.
#![no_std]
#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

extern crate alloc;
#[cfg(any(test, unix, windows))]
extern crate std;

// The modules, from the bottom up. Each uses only modules that come before it in this list.

// Errors, options, events and keys.
mod base;

// The integer codec of batches and edits.
mod varint;

// The on-disk state.
mod tree;

// Batches and memtables.
mod memory;

// Views, snapshots and cursors.
mod read;

// The log, the order of writes, and the installation of tables.
mod write;

// Flushes, compactions and back-pressure.
mod jobs;

// The public handles.
mod store;

#[cfg(feature = "fuzzing")]
pub mod fuzz;

// Former names.
mod compat;

pub use base::bounds::KeyBounds;
pub use base::compaction_filter::{CompactionFilter, FilterDecision};
pub use base::error::{Damage, Error};
pub use base::event::{Event, JobKind};
pub use base::expiry::Expiry;
pub use base::finding::Finding;
pub use base::layout::{
    JobProgress, Layout, MemtableLayout, Probe, SlotLayout, TableLayout, TreeKey,
};
pub use base::merge_operator::{MergeOperator, MergeRefused};
pub use base::options::{Compaction, Log, OpenMode, Options};
pub use base::rules::KeyspaceOptions;
pub use base::stats::{LevelStats, Stats, ValueStats};
pub use bytes::Bytes;
pub use jobs::damage::DamagedTable;
pub use jobs::manual::CompactionProgress;
pub use jobs::pressure::{Pressure, PressureLevel};
pub use jobs::queue::{Job, JobState};
pub use jobs::scrub::{ScrubPosition, Scrubbed};
pub use nori_env::{BlockStore, Clock, Entropy, IoError, IoErrorKind, ObjectId, Owner};
pub use nori_sstable::{
    Compression, FilterKind, PrefixExtractor, SeqNo, TableMeta, TableOptions, VALUE_BYTES_MAX,
};
pub use nori_wal::{Lsn, SyncPolicy};
pub use norikv_types::{Mono, WallMs};
pub use read::cursor::Cursor;
pub use read::entries::Entries;
pub use read::iter::Iter;
pub use read::resolve::Versioned;
pub use read::salvage::{Hole, Salvage};
pub use read::snapshot::Snapshot;
#[cfg(feature = "mutants")]
#[doc(hidden)]
pub use read::visits::entries_visited;
pub use store::backup::{Backups, Generation, Pruned};
pub use store::ingest::Ingestion;
pub use store::keyspace::Keyspace;
pub use store::lsm::{Lsm, LsmEngine};
pub use store::transaction::Transaction;
pub use store::transfer::Progress;
pub use store::verify::{Verified, verify_log, verify_store};
pub use store::write_batch::WriteBatch;
pub use tree::manifest::{EditInfo, ManifestContent, ManifestPart, TableInfo, inspect_manifest};

/// Longest batch in bytes: its keys and values and a few bytes for each (256 MiB).
pub const BATCH_BYTES_MAX: u32 = 256 << 20;
/// Longest key in bytes.
pub const KEY_BYTES_MAX: u32 = nori_sstable::KEY_BYTES_MAX - 2;
/// The name of the keyspace that the methods of [`Lsm`] read and write.
pub const DEFAULT_KEYSPACE: &str = "default";
/// The format version of the manifest.
pub const FORMAT_VERSION: u32 = 1;

/// Levels, level 0 included.
const LEVEL_COUNT: usize = 7;
/// The last level.
const LEVEL_MAX: u8 = 6;
/// Most lanes that a level other than level 0 may have.
const LANES_MAX: u64 = 8;

const _: () = assert!(LEVEL_MAX as usize + 1 == LEVEL_COUNT);

#[cfg(doctest)]
#[doc = include_str!("../../../docs/embed/nori-lsm.md")]
struct Manual;

#[cfg(doctest)]
#[doc = include_str!("../../../docs/embed/storage-operations.md")]
struct Operations;
