//! Planted bugs of restoring.
//!
//! Each hook changes nothing unless its [`Mutant`] is planted.

use norikv_types::{Mutant, Version, breaks};

/// Lets an empty replica vote before it has the log that its leader had.
pub(super) fn empty_replica_votes() -> bool {
    breaks(Mutant::EmptyReplicaVotes)
}

/// Causes the last applied entry to be applied again, if the log after `start` still holds it.
pub(super) fn one_entry_earlier(applied: Version, start: Version) -> Option<Version> {
    let repeats = breaks(Mutant::RestartAppliesLastAgain) && applied.index > start.index;
    repeats.then(|| Version {
        index: applied.index.prev(),
        ..applied
    })
}
