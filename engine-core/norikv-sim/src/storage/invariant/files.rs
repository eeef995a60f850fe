//! **The manifest and the files on the disk agree.** Once background work is done and no reader is
//! left:
//!
//! - The disk holds exactly the live tables and value files.
//! - There is one manifest.
//! - The log has only a few segments, regardless of how much was written.

use nori_env::{ObjectId, ObjectKind};
use nori_lsm::Stats;

use crate::storage::StorageViolation;

/// Counts the objects of an idle store. `calm` is false if a disk operation failed since the store
/// was opened. The log may then be longer, until the next flush releases the leftover segments.
pub(in crate::storage) fn check(
    objects: &[ObjectId],
    stats: &Stats,
    calm: bool,
) -> Result<(), StorageViolation> {
    let count = |kind| objects.iter().filter(|id| id.kind == kind).count() as u64;
    let live: u64 = stats
        .levels
        .iter()
        .map(|level| u64::from(level.tables))
        .sum();
    same("tables", count(ObjectKind::Table), live)?;
    let values = u64::from(stats.values.files);
    same("value files", count(ObjectKind::Values), values)?;
    same("manifests", count(ObjectKind::Manifest), 1)?;
    let logs = count(ObjectKind::Log);
    if calm && logs > LOGS_MAX {
        return Err(StorageViolation::Objects {
            what: "log segments",
            got: logs,
            expected: LOGS_MAX,
        });
    }
    Ok(())
}

fn same(what: &'static str, got: u64, expected: u64) -> Result<(), StorageViolation> {
    if got == expected {
        Ok(())
    } else {
        Err(StorageViolation::Objects {
            what,
            got,
            expected,
        })
    }
}

/// The maximum number of log segments: the segment of the last flushed batch, the bridge segment
/// that recovery writes after it, the active segment, and two spares.
const LOGS_MAX: u64 = 5;
