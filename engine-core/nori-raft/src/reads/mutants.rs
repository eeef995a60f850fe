//! Planted bugs of `reads`. Each function has no effect unless its mutant is planted.

use norikv_types::{Mono, Mutant, breaks};

use super::LeaderReads;

/// Serves reads before an entry of this term is committed.
pub(super) fn reads_before_first_commit() -> bool {
    breaks(Mutant::ReadBeforeFirstCommit)
}

/// Uses a lease that has run out.
pub(super) fn lease_never_ends() -> bool {
    breaks(Mutant::LeaseNeverEnds)
}

/// Lets a read wait for the round that is under way.
pub(super) fn join_round(round: u64) -> Option<u64> {
    breaks(Mutant::ReadJoinsRoundUnderWay).then_some(round)
}

/// Lets a follower's read wait for the question that is under way.
pub(super) fn join_question(asked: u64) -> Option<u64> {
    breaks(Mutant::FollowerJoinsQuestion).then_some(asked)
}

/// A confirmed round that covers every read.
pub(super) fn confirm_every_round() -> Option<u64> {
    breaks(Mutant::ReadWithoutARound).then_some(u64::MAX)
}

/// Confirms `round`, and counts the lease from now instead of from the round's send time.
pub(crate) fn renew_from_receipt(reads: &mut LeaderReads, round: u64, now: Mono) {
    if breaks(Mutant::LeaseFromReceive) && reads.queue.confirm(round) {
        reads.lease.confirm(round);
        reads.lease.since = Some(now);
    }
}

/// Gives a leader that wakes a lease without a round.
pub(crate) fn renew_on_wake(reads: &mut LeaderReads, now: Mono) {
    if breaks(Mutant::LeaseWhileAsleep) {
        reads.lease.since = Some(now);
    }
}
