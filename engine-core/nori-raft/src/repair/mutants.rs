//! Planted bugs of `repair`. Each function has no effect unless its mutant is planted.

use norikv_types::{Mutant, breaks};

use super::accept::Verdict;

/// Fills a hole with an entry of any term.
pub(super) fn fill_unproven() -> Option<Verdict> {
    breaks(Mutant::RepairTakesAnyTerm).then_some(Verdict::Filled)
}
