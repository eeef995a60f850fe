//! The planted bugs of opening and of replacing ranges. [`Mutant`] describes each.

use norikv_types::{Mutant, breaks};

use crate::tree::version_edit::LiveSet;

pub(super) fn keeps_replaced_keys() -> bool {
    breaks(Mutant::ReplacedRangeKeepsKeys)
}

/// Numbers new tables by the count of the live ones.
pub(super) fn reuse_table_numbers(live: &mut LiveSet) {
    if breaks(Mutant::TableNumberReused) {
        live.next_table = live.tables.len() as u64 + 1;
    }
}

pub(super) fn ignores_unflushed_log() -> bool {
    breaks(Mutant::UnflushedLogIgnored)
}

pub(super) fn needs_every_file() -> bool {
    breaks(Mutant::RepairNeedsEveryFile)
}
