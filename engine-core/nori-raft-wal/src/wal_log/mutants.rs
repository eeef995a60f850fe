//! Planted bugs of the log adapter.
//!
//! Each hook changes nothing unless its [`Mutant`] is planted.

use nori_raft::HardState;
use norikv_types::{LogIndex, Mutant, breaks};

use super::runs::Runs;

/// Writes a group's term to a table without its vote.
pub(super) fn without_vote(hard_state: HardState) -> Option<HardState> {
    breaks(Mutant::TableForgetsVote).then_some(HardState {
        voted_for: None,
        ..hard_state
    })
}

/// Replays a rewrite at `index` as an append, which truncates the log.
pub(super) fn truncate_at_rewrite(entries: &mut Runs, last: &mut LogIndex, index: LogIndex) {
    if breaks(Mutant::RewriteCuts) {
        *last = index;
        entries.cut(index);
    }
}

/// Whether a log opens although its files were removed.
pub(super) fn missing_log_is_empty() -> bool {
    breaks(Mutant::MissingLogIsEmpty)
}
