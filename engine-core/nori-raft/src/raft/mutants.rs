//! Planted bugs of `raft`. Each function has no effect unless its mutant is planted.

use norikv_types::{LogIndex, Mutant, breaks};

use super::Raft;

/// An index to apply up to that ignores missing entries.
pub(super) fn apply_past_damage(raft: &Raft) -> Option<LogIndex> {
    breaks(Mutant::AppliesWhatItLost)
        .then(|| raft.commit_index.min(raft.durability.durable_index()))
}

/// A leader does not step down when it is no longer a voter.
pub(super) fn leads_after_removal() -> bool {
    breaks(Mutant::RemovedLeaderCounts)
}
