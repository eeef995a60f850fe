//! Planted bugs of `election`. Each function has no effect unless its mutant is planted.

use norikv_types::{Mutant, breaks};

/// Votes right after a restart.
pub(super) fn votes_after_restart() -> bool {
    breaks(Mutant::RestartForgetsTheLease)
}

/// Votes although it heard from a leader recently.
pub(super) fn votes_during_lease() -> bool {
    breaks(Mutant::VotesDuringALease)
}

/// Grants a second vote in a term.
pub(super) fn votes_twice() -> bool {
    breaks(Mutant::VotesTwice)
}

/// Votes for a candidate whose log is behind.
pub(super) fn ignores_log() -> bool {
    breaks(Mutant::NoLogCheck)
}
