//! **Memory is bounded.** The number of memtables waiting for a flush stays within the configured
//! limit. The total size is at most that of the allowed memtables when full, plus the batches that
//! overflow them.

use nori_lsm::Stats;

use crate::storage::model::UNCERTAIN_MAX;
use crate::storage::{StorageConfig, StorageViolation};

/// Checks the statistics of an open store.
pub(in crate::storage) fn check(
    config: &StorageConfig,
    stats: &Stats,
) -> Result<(), StorageViolation> {
    // A commit after failed commits applies several batches at once, which may rotate more than one
    // memtable.
    let late = UNCERTAIN_MAX as u64;
    let waiting_max = u64::from(config.engine.memtables_waiting_max.max(1)) + late;
    bounded(
        "memtables waiting for a flush",
        u64::from(stats.memtables_waiting),
        waiting_max,
    )?;
    let batch =
        u64::from(config.batch_bytes_max()) + 2 * ENTRY_BYTES * u64::from(config.batch_max + 1);
    let each = config.engine.memtable_bytes + batch;
    let max = (u64::from(config.engine.memtables_waiting_max.max(1)) + 1) * each + late * batch;
    // Exclude flushed memtables, which stay in memory for as long as readers hold them.
    let unflushed = stats.memtable_bytes - stats.memtable_held_bytes;
    bounded("bytes in memtables", unflushed, max)
}

fn bounded(what: &'static str, got: u64, max: u64) -> Result<(), StorageViolation> {
    if got <= max {
        Ok(())
    } else {
        Err(StorageViolation::Memory { what, got, max })
    }
}

/// An upper bound on the overhead that a memtable counts per entry.
const ENTRY_BYTES: u64 = 128;
