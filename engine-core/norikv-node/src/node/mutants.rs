//! Planted bugs of the node.
//!
//! Each hook changes nothing unless its [`Mutant`] is planted.

use norikv_types::{GroupId, LogIndex, Mutant, Term, breaks};

use super::Node;
use crate::Decided;

/// Moves a watch's cursor past events that the watch has not read.
pub(super) fn watch_skips_unread() -> bool {
    breaks(Mutant::WatchSkipsUnread)
}

/// Stamps a command with the wall clock, even if the replicated time is ahead of it.
pub(super) fn stamps_by_wall_clock() -> bool {
    breaks(Mutant::StampsByWallClock)
}

/// Serves a read before its read index is applied.
pub(super) fn reads_before_applied() -> bool {
    breaks(Mutant::ReadsBeforeApplied)
}

/// Lets a new replica count a vote that its removed predecessor requested.
pub(super) fn late_vote_counts() -> bool {
    breaks(Mutant::LateVoteCounts)
}

/// Removes a replica although a later configuration in its log adds it again.
pub(super) fn old_removal_counts() -> bool {
    breaks(Mutant::OldRemovalCounts)
}

/// Accepts a peer without comparing its settings.
pub(super) fn hears_other_clusters() -> bool {
    breaks(Mutant::HearsOtherClusters)
}

/// Founds a cluster without waiting for the other nodes' answers.
pub(super) fn founds_unasked() -> bool {
    breaks(Mutant::FoundsUnasked)
}

/// Lets groups sleep on after a peer has restarted.
pub(super) fn new_start_unnoticed() -> bool {
    breaks(Mutant::NewStartUnnoticed)
}

/// Retries a write whose outcome is unknown, even without an idempotency key.
pub(super) fn proposes_lost_write_again() -> bool {
    breaks(Mutant::LostWriteProposedAgain)
}

/// Erases a replica whose vote is in doubt without waiting for a confirmed leader.
pub(super) fn erase_voter_in_doubt(node: &mut Node, group: GroupId) {
    if breaks(Mutant::ErasesVoterInDoubt) {
        node.remove_replica(group);
    }
}

/// Releases the log up to the applied index, flushed or not.
pub(super) fn unflushed_floor(applied: LogIndex) -> Option<LogIndex> {
    breaks(Mutant::LogReleasedUnflushed).then_some(applied)
}

/// Treats any entry at a proposal's index as that proposal.
pub(super) fn term_of_other_entry(decided: Option<&Decided>) -> Option<Term> {
    let decided = decided.filter(|_| breaks(Mutant::OutcomeByIndexAlone))?;
    Some(decided.version.term)
}
