//! The planted bugs of compactions. [`Mutant`] describes each.

use alloc::sync::Arc;
use alloc::vec::Vec;

use norikv_types::{Mutant, breaks};

use crate::tree::guards::KeyRange;
use crate::tree::levels::Levels;
use crate::tree::table_file::TableFile;

pub(super) fn drops_tombstones_early() -> bool {
    breaks(Mutant::TombstoneDroppedEarly)
}

/// The tables of only the newest run of level 0 in `range`, in place of those of all runs.
pub(super) fn newest_run_alone(
    levels: &Levels,
    level: u8,
    range: &KeyRange,
) -> Option<Vec<Arc<TableFile>>> {
    if level > 0 || !breaks(Mutant::NewestRunCompactedAlone) {
        return None;
    }
    let mut runs = levels.level0.iter().map(|run| run.touching(range));
    runs.find(|tables| !tables.is_empty()).map(<[_]>::to_vec)
}

/// Rewrites a corrupt table although its lost ranges are not replaced.
pub(super) fn rewrites_damaged_table_early() -> bool {
    breaks(Mutant::DamagedTableDroppedEarly)
}
