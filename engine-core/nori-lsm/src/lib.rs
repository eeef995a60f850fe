//! An ordered key-value engine on block storage.
//!
//! **Invariant: a read returns what was last acknowledged for the key, or a typed error; never an
//! older value, and never "not found" because of damage.** The engine owns no threads: background
//! work is handed out as [`Job`]s.
#![no_std]
#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

extern crate alloc;
#[cfg(any(test, unix, windows))]
extern crate std;

mod access;
mod backup;
mod batch;
mod bounds;
mod checkpoint;
mod collect;
mod compaction;
mod compaction_filter;
mod conflict;
mod cover;
mod cursor;
mod durability;
mod engine;
mod entries;
mod error;
mod event;
mod expiry;
mod fifo;
mod flush;
#[cfg(feature = "fuzzing")]
pub mod fuzz;
mod gaps;
mod guards;
mod heat;
mod ingest;
mod iter;
mod jobs;
mod keyspace;
mod keyspaces;
mod levels;
mod lsm;
mod manifest;
mod memtable;
mod merge;
mod merge_operator;
mod methods;
mod open;
mod options;
mod picking;
mod pins;
#[cfg(any(unix, windows))]
mod pool;
mod pressure;
mod range_set;
mod rate;
mod read_set;
mod reconcile;
mod replace;
mod resolve;
mod rules;
mod run_writer;
mod scrub;
mod shape;
mod size;
mod snapshot;
mod source;
mod space;
mod spill;
mod stats;
mod table_file;
mod transaction;
mod transfer;
mod value_use;
mod value_writer;
mod values;
mod varint;
mod verify;
mod version_edit;
mod view;
mod write;
mod writes;

pub use backup::{Backups, Generation, Pruned};
pub use batch::WriteBatch;
pub use bounds::KeyBounds;
pub use bytes::Bytes;
pub use compaction_filter::{CompactionFilter, FilterDecision};
pub use cursor::Cursor;
pub use entries::Entries;
pub use error::{Damage, Error};
pub use event::Event;
pub use expiry::Expiry;
pub use ingest::Ingestion;
pub use iter::Iter;
pub use jobs::{Job, JobKind, JobState};
pub use keyspace::Keyspace;
pub use lsm::{Lsm, LsmEngine};
pub use manifest::{EditInfo, ManifestContent, ManifestPart, TableInfo, inspect_manifest};
pub use merge_operator::{MergeOperator, MergeRefused};
pub use nori_env::{BlockStore, Clock, Entropy, IoError, IoErrorKind, ObjectId, Owner};
pub use nori_sstable::{
    Compression, FilterKind, PrefixExtractor, SeqNo, TableMeta, TableOptions, VALUE_BYTES_MAX,
};
pub use nori_wal::{Lsn, SyncPolicy};
pub use norikv_types::{Mono, WallMs};
pub use options::{Compaction, Log, OpenMode, Options};
pub use pressure::{Pressure, PressureLevel};
pub use resolve::Versioned;
pub use rules::KeyspaceOptions;
pub use scrub::Scrubbed;
pub use snapshot::Snapshot;
pub use stats::{LevelStats, Stats, ValueStats};
pub use transaction::Transaction;
pub use transfer::Progress;
pub use verify::{Finding, Verified, verify_log, verify_store};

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
#[doc = include_str!("../../../docs/crates/nori-lsm.md")]
struct Manual;
