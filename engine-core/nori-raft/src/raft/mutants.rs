//! Planted bugs of `raft`. Each function has no effect unless its mutant is planted.

use norikv_types::{LogIndex, Mutant, NodeId, Term, breaks};

use super::Raft;
use crate::protocol::{Body, Entries, HardState, Output, ReadId};

/// An index to apply up to that ignores missing entries.
pub(super) fn apply_past_damage(raft: &Raft) -> Option<LogIndex> {
    breaks(Mutant::AppliesWhatItLost)
        .then(|| raft.commit_index.min(raft.durability.durable_index()))
}

/// A leader does not step down when it is no longer a voter.
pub(super) fn leads_after_removal() -> bool {
    breaks(Mutant::RemovedLeaderCounts)
}

/// Sends a vote before it is durable. Returns whether it did.
pub(super) fn send_vote_early(raft: &mut Raft, to: NodeId, granted: bool) -> bool {
    let early = granted && breaks(Mutant::VoteNotDurable);
    if early {
        raft.send_after(0, to, Body::VoteReply { granted });
    }
    early
}

/// The current term, for a vote of any term.
pub(super) fn count_old_vote(raft: &Raft) -> Option<Term> {
    breaks(Mutant::CountsOldVotes).then_some(raft.term)
}

/// Votes and campaigns with a corrupt log.
pub(super) fn votes_while_damaged() -> bool {
    breaks(Mutant::VotesWhileDamaged)
}

/// Stores the term without the vote.
pub(super) fn drop_vote(hard_state: HardState) -> HardState {
    let voted_for = hard_state
        .voted_for
        .filter(|_| !breaks(Mutant::VoteNotStored));
    HardState {
        voted_for,
        ..hard_state
    }
}

/// Stores repaired entries as appended ones, which cut the entries after them.
pub(super) fn append_rewrites(entries: Entries, rewrites: Entries) -> (Entries, Entries) {
    if breaks(Mutant::RepairCuts) && entries.is_empty() {
        (rewrites, entries)
    } else {
        (entries, rewrites)
    }
}

/// Keeps the lease after a jump of the clock.
pub(super) fn trusts_clock() -> bool {
    breaks(Mutant::LeaseOutlivesPause)
}

/// Serves a read immediately although it was `queued` for a heartbeat round.
pub(super) fn answer_without_round(raft: &mut Raft, queued: bool) {
    if queued && breaks(Mutant::ReadWithoutARound) {
        raft.confirm_rounds();
    }
}

/// Serves a read at a follower by its own commit index. Returns whether it did.
pub(super) fn answer_without_leader(raft: &mut Raft, read: ReadId) -> bool {
    let answers = breaks(Mutant::FollowerDoesNotAsk);
    if answers {
        let index = raft.commit_index;
        raft.outbox.push(Output::ReadReady { read, index });
    }
    answers
}

/// Quiesces while a follower lacks entries.
pub(super) fn sleeps_while_lagging() -> bool {
    breaks(Mutant::SleepsWhileBehind)
}

/// Cuts the log after `end`, where a delayed append of `round` ended.
pub(super) fn cut_after_delayed_append(raft: &mut Raft, round: u64, end: LogIndex) {
    let delayed = round < raft.follower.round();
    if breaks(Mutant::DelayedAppendCuts) && delayed && end < raft.log.last_index() {
        let keep = end.max(raft.commit_index);
        raft.log.truncate(keep.next());
        raft.membership.truncate(keep.next());
        raft.follower.reset_to(keep);
    }
}

/// A commit index that is limited by the log's end instead of by the entries that match.
pub(super) fn commit_unverified(raft: &Raft, leader_commit: LogIndex) -> Option<LogIndex> {
    breaks(Mutant::CommitsUnverified).then(|| leader_commit.min(raft.log.last_index()))
}

/// The current term, for an acknowledgement of any term.
pub(super) fn count_old_acknowledgement(raft: &Raft) -> Option<Term> {
    breaks(Mutant::AckWithoutTermCheck).then_some(raft.term)
}

/// Drops the entries after a snapshot with those before it.
pub(super) fn drops_log_at_snapshot() -> bool {
    breaks(Mutant::SnapshotDropsTail)
}
