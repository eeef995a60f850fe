//! Planted bugs of restoring.
//!
//! Each hook changes nothing unless its [`Mutant`] is planted.

use nori_raft::Restored;
use norikv_types::{Mutant, breaks};

/// Lets an empty replica vote before it has the log that its leader had.
pub(super) fn empty_replica_votes() -> bool {
    breaks(Mutant::EmptyReplicaVotes)
}

/// Causes the last applied entry to be applied again, if the log still holds it.
pub(super) fn one_entry_earlier(mut restored: Restored) -> Restored {
    if breaks(Mutant::RestartAppliesLastAgain) && restored.applied > restored.snapshot.index {
        restored.applied = restored.applied.prev();
    }
    restored
}
