//! Counters of background work, and of its effect on writers.

use nori_env::sync::{AtomicU64, Ordering};

use crate::LEVEL_COUNT;
use crate::tree::value_writer::ValueWriter;

/// Totals since the store was opened.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub(crate) flushes: AtomicU64,
    pub(crate) compactions: AtomicU64,
    pub(crate) moves: AtomicU64,
    pub(crate) flush_bytes: AtomicU64,
    pub(crate) compaction_bytes: AtomicU64,
    pub(crate) value_bytes: AtomicU64,
    pub(crate) relocated_bytes: AtomicU64,
    pub(crate) failures: AtomicU64,
    pub(crate) stalls: AtomicU64,
    pub(crate) delays: AtomicU64,
    /// By level.
    pub(crate) written_bytes: [AtomicU64; LEVEL_COUNT],
    pub(crate) read_bytes: [AtomicU64; LEVEL_COUNT],
}

impl Counters {
    pub(crate) fn flushed(&self, bytes: u64) {
        self.flushes.fetch_add(1, Ordering::Relaxed);
        self.flush_bytes.fetch_add(bytes, Ordering::Relaxed);
        self.written_bytes[0].fetch_add(bytes, Ordering::Relaxed);
    }

    /// Counts the bytes that a flush or compaction wrote to value files.
    pub(crate) fn separated(&self, values: &ValueWriter) {
        self.value_bytes
            .fetch_add(values.bytes(), Ordering::Relaxed);
        let moved = values.relocated_bytes();
        self.relocated_bytes.fetch_add(moved, Ordering::Relaxed);
    }

    /// Counts a compaction that wrote `bytes` of tables to `level`.
    pub(crate) fn compacted(&self, level: u8, bytes: u64, is_move: bool) {
        self.compactions.fetch_add(1, Ordering::Relaxed);
        self.moves.fetch_add(u64::from(is_move), Ordering::Relaxed);
        self.compaction_bytes.fetch_add(bytes, Ordering::Relaxed);
        self.written_bytes[usize::from(level)].fetch_add(bytes, Ordering::Relaxed);
    }

    /// Counts an input table of `bytes` that a compaction read from `level`.
    pub(crate) fn merged(&self, level: u8, bytes: u64) {
        self.read_bytes[usize::from(level)].fetch_add(bytes, Ordering::Relaxed);
    }
}
