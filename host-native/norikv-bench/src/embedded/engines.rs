//! The engines, each behind the same trait.
//!
//! **Invariant: a setting means the same for every engine.** An unsynced write reaches the
//! operating system before it returns. A synced write completes an `fdatasync` (or the engine's
//! equivalent) before it returns. Where an engine supports it, it gets the same memtable, cache,
//! table and block sizes, LZ4, filters of 10 bits per key and two background threads.

#[cfg(feature = "fjall")]
pub(super) mod fjall;
#[cfg(feature = "lmdb")]
pub(super) mod lmdb;
pub(super) mod nori;
#[cfg(feature = "redb")]
pub(super) mod redb;
#[cfg(feature = "rocksdb")]
pub(super) mod rocksdb;

/// Threads for flushes and compactions.
const BACKGROUND_THREADS: u32 = 2;
/// Bytes of a data block.
#[cfg(any(feature = "fjall", feature = "rocksdb"))]
const BLOCK_BYTES: u32 = 4096;
/// Filter bits for each key.
#[cfg(any(feature = "fjall", feature = "rocksdb"))]
const FILTER_BITS: f32 = 10.0;
/// Number of runs in level 0 that starts a compaction.
#[cfg(any(feature = "fjall", feature = "rocksdb"))]
const FRESH_RUNS: u8 = 4;
