//! Planted bugs of `log`. Each function has no effect unless its mutant is planted.

use norikv_types::{Mutant, breaks};

/// Hands out entries without a limit.
pub(super) fn floods_applier() -> bool {
    breaks(Mutant::ApplierFlooded)
}

/// Uses entries that were read back, whatever their term.
pub(super) fn ignores_fetched_term() -> bool {
    breaks(Mutant::FetchedOfAnyTerm)
}

/// Counts a write for entries that a later write replaces.
pub(super) fn counts_cut_writes() -> bool {
    breaks(Mutant::CutWritesCount)
}

/// Marks the writes before a reported one as done, too.
pub(super) fn complete_earlier_writes<'a>(earlier: impl Iterator<Item = &'a mut bool>) {
    if breaks(Mutant::LaterWriteCompletesEarlier) {
        earlier.for_each(|done| *done = true);
    }
}
