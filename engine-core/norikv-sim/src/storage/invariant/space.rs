//! **Dead data goes away by itself.** After a minute without writes, the tables and the values that
//! they point to take at most twice the live data, plus a fixed overhead for each table.

use nori_lsm::Stats;

use crate::storage::StorageViolation;

/// Compares the size of an idle store with `live`: the bytes of each live key with its value.
pub(in crate::storage) fn check(
    stats: &Stats,
    live: impl Iterator<Item = usize>,
) -> Result<(), StorageViolation> {
    let live: u64 = live.map(|bytes| bytes as u64 + ENTRY_BYTES).sum();
    let tables: u64 = stats.levels.iter().map(|it| u64::from(it.tables)).sum();
    let got = stats.levels.iter().map(|it| it.bytes).sum::<u64>() + stats.values.referenced_bytes;
    let max = FACTOR * live + tables * TABLE_BYTES;
    if got <= max {
        Ok(())
    } else {
        Err(StorageViolation::Space { got, max })
    }
}

const FACTOR: u64 = 2;
/// Lengths, seqno and expiry of an entry, and a pointer or the frame of a block of its own.
const ENTRY_BYTES: u64 = 64;
/// Footer, properties, filter and index of a small table.
const TABLE_BYTES: u64 = 400;

#[cfg(test)]
mod tests;
