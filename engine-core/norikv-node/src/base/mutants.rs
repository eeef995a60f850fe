//! Planted bugs of the node.
//!
//! Each hook changes nothing unless its [`Mutant`] is planted.

use alloc::vec::Vec;

use norikv_types::{GroupId, LogIndex, Mutant, Term, WallMs, breaks};

use crate::command::Decided;
use crate::ports::Query;
use crate::response::Position;
use crate::wire::{Committed, Step, Visit, Work};

/// Moves a watch's cursor past events that the watch has not read.
pub(crate) fn watch_skips_unread() -> bool {
    breaks(Mutant::WatchSkipsUnread)
}

/// Lets a watch use batches that were filtered before its prefix was added.
pub(crate) fn stream_ignores_filter_version() -> bool {
    breaks(Mutant::StreamIgnoresFilterVersion)
}

/// Timestamps a command with the wall clock, even if the replicated time is ahead of it.
pub(crate) fn timestamps_by_wall_clock() -> bool {
    breaks(Mutant::StampsByWallClock)
}

/// Ignores the clocks of the other members.
pub(crate) fn trusts_own_clock() -> bool {
    breaks(Mutant::TrustsOwnClock)
}

/// Takes a request that waited through a pause for a new one.
pub(crate) fn pause_not_counted() -> bool {
    breaks(Mutant::PauseNotCounted)
}

/// Serves a read before its read index is applied.
pub(crate) fn reads_before_applied() -> bool {
    breaks(Mutant::ReadsBeforeApplied)
}

/// Lets a new replica count a vote that its removed predecessor requested.
pub(crate) fn late_vote_counts() -> bool {
    breaks(Mutant::LateVoteCounts)
}

/// Removes a replica although a later configuration in its log adds it again.
pub(crate) fn old_removal_counts() -> bool {
    breaks(Mutant::OldRemovalCounts)
}

/// Accepts a peer without comparing its settings.
pub(crate) fn hears_other_clusters() -> bool {
    breaks(Mutant::HearsOtherClusters)
}

/// Founds a cluster without waiting for the other nodes' answers.
pub(crate) fn founds_unasked() -> bool {
    breaks(Mutant::FoundsUnasked)
}

/// Lets groups stay quiesced after a peer has restarted.
pub(crate) fn new_start_unnoticed() -> bool {
    breaks(Mutant::NewStartUnnoticed)
}

/// Retries a write whose outcome is unknown, even without an idempotency key.
pub(crate) fn proposes_lost_write_again() -> bool {
    breaks(Mutant::LostWriteProposedAgain)
}

/// Erases a replica whose vote is in doubt without waiting for a confirmed leader.
pub(crate) fn erases_voter_in_doubt() -> bool {
    breaks(Mutant::ErasesVoterInDoubt)
}

/// Releases the log up to the applied index, flushed or not.
pub(crate) fn unflushed_floor(applied: LogIndex) -> Option<LogIndex> {
    breaks(Mutant::LogReleasedUnflushed).then_some(applied)
}

/// Treats any entry at a proposal's index as that proposal.
pub(crate) fn term_of_other_entry(decided: Option<&Decided>) -> Option<Term> {
    let decided = decided.filter(|_| breaks(Mutant::OutcomeByIndexAlone))?;
    Some(decided.version.term)
}

/// Continues a watch although a group has no leader here.
pub(crate) fn watch_ignores_silence() -> bool {
    breaks(Mutant::WatchIgnoresSilence)
}

/// Continues a watch although its replica applies nothing.
pub(crate) fn watch_ignores_lag() -> bool {
    breaks(Mutant::WatchIgnoresLag)
}

/// Announces the entries that a follower awaits as committed, although they may not be.
pub(crate) fn announce_uncommitted(committed: Committed, awaited: LogIndex) -> Committed {
    let mut announced = committed;
    if breaks(Mutant::AnnouncesUncommitted) {
        announced.index = awaited;
    }
    announced
}

/// Ignores the index above which recovered groups continue.
pub(crate) fn recovery_reuses_indexes() -> bool {
    breaks(Mutant::RecoveryReusesIndexes)
}

/// Keeps its `own` map if that has seen more changes than `theirs`, even if those are recoveries.
pub(crate) fn outranks_recovery(own: Option<u64>, theirs: u64) -> bool {
    let changes = |revision: u64| (revision >> 32) + (revision & u64::from(u32::MAX));
    breaks(Mutant::RecoveryOutranked) && own.map(changes) >= Some(changes(theirs))
}

/// Removes a voter without asking whether the others are live.
pub(crate) fn removes_live_voter() -> bool {
    breaks(Mutant::RemovesLiveVoter)
}

/// Lets a group shrink onto a node that is away.
pub(crate) fn plans_sole_replica_away() -> bool {
    breaks(Mutant::PlansSoleReplicaAway)
}

/// Ignores a leader's report of lost entries.
pub(crate) fn old_copy_unnoticed() -> bool {
    breaks(Mutant::OldCopyUnnoticed)
}

/// Founds the map only with all initial nodes.
pub(crate) fn map_awaits_all_founders() -> bool {
    breaks(Mutant::MapAwaitsAllFounders)
}

/// Leads on while the disk hangs.
pub(crate) fn stalled_leader_stays() -> bool {
    breaks(Mutant::StalledLeaderStays)
}

/// Fails a read that has met damage, although a peer could serve it.
pub(crate) fn fails_damaged_read() -> bool {
    breaks(Mutant::DamagedReadFails)
}

/// Takes a new replica without checking the free space.
pub(crate) fn ignores_room() -> bool {
    breaks(Mutant::ReplicaIgnoresRoom)
}

/// Halts when the install of a snapshot finds no space.
pub(crate) fn halts_without_room() -> bool {
    breaks(Mutant::InstallWithoutRoomHalts)
}

/// Counts no relay as a leader.
pub(crate) fn relayed_node_unready() -> bool {
    breaks(Mutant::RelayedNodeUnready)
}

/// Never answers a request of a peer whose traffic class is full.
pub(crate) fn drops_congested_response() -> bool {
    breaks(Mutant::CongestedAnswerDropped)
}

/// Answers a read although a key that it covers is locked.
#[expect(clippy::wildcard_enum_match_arm, reason = "a planted bug")]
pub(crate) fn reads_through_lock(work: &Work) -> bool {
    breaks(match work {
        Work::Get { .. } => Mutant::GetIgnoresLock,
        Work::Position { .. } | Work::Visit(_) => Mutant::CutIgnoresLocks,
        _ => Mutant::ScanIgnoresLocks,
    })
}

/// Releases an old lock without asking its coordinator group.
pub(crate) fn releases_unasked() -> bool {
    breaks(Mutant::LockReleasedByTimeout)
}

/// Forgets a commit record although a participant has not applied it.
pub(crate) fn forgets_unfinished() -> bool {
    breaks(Mutant::DecisionForgottenEarly)
}

/// Starts again after a commit whose outcome is unknown.
pub(crate) fn takes_lost_commit_for_abort() -> bool {
    breaks(Mutant::LostCommitTakenForAbort)
}

/// Answers a transaction without writes from its locks alone.
pub(crate) fn responds_without_commit(only_reads: bool) -> bool {
    only_reads && breaks(Mutant::ReaderSkipsCommit)
}

/// Takes a value for expired by the `latest` time of all groups.
pub(crate) fn is_expired_elsewhere(expires_at: Option<WallMs>, latest: WallMs) -> bool {
    expires_at.is_some_and(|at| at <= latest) && breaks(Mutant::ExpiresByOtherGroup)
}

/// Takes the first round of a cut for the second, or overlooks its locks.
pub(crate) fn misread_rounds(mut first: Position, second: Position) -> (Position, Position) {
    first.is_locked &= !breaks(Mutant::CutIgnoresLocks);
    (
        first,
        if breaks(Mutant::CutReadsOnce) {
            first
        } else {
            second
        },
    )
}

/// Returns a short read without validating it.
pub(crate) fn skips_validation() -> bool {
    breaks(Mutant::ReadSkipsValidation) || validates_before_reading()
}

/// Confirms the leaders before a short read, instead of after it.
pub(crate) fn validates_before_reading() -> bool {
    breaks(Mutant::ValidationPrecedesRead)
}

/// Takes a snapshot or a cut although its keys have changed.
pub(crate) fn skips_validation_of_attempt() -> bool {
    breaks(Mutant::CutReadsOnce)
}

/// Pins a follower that has not reached the leader's position.
pub(crate) fn pins_below_position() -> bool {
    breaks(Mutant::PinBelowPosition)
}

/// Reads a pin that was not reported before its validation began.
pub(crate) fn late_pin_counts() -> bool {
    breaks(Mutant::LatePinCounts)
}

/// Reads the local replicas instead of a pin that is gone.
pub(crate) fn live_page(visit: &Visit, has_replica: impl Fn(GroupId) -> bool) -> Option<Query> {
    let Step::Page(page) = &visit.step else {
        return None;
    };
    let groups = Vec::from_iter(
        visit
            .groups
            .iter()
            .copied()
            .filter(|group| has_replica(*group)),
    );
    (breaks(Mutant::LostPinReadsLiveData) && page.keys.is_empty() && !groups.is_empty()).then(
        || Query::ScanGroups {
            groups,
            prefix: page.prefix.clone(),
            listing: page.listing.clone().into(),
            after: page.after.clone(),
            limit: page.limit,
            bytes_max: 1 << 20,
        },
    )
}

/// Lets a scan read the local replicas without a round of terms.
pub(crate) fn scans_without_round() -> bool {
    breaks(Mutant::ScanWithoutRound)
}

/// The round in which a report to round `number` counts.
pub(crate) fn round_of_report(number: u64, newest: u64) -> u64 {
    if breaks(Mutant::ReportCountsInLaterRound) {
        newest
    } else {
        number
    }
}

/// Starts a request although its gate is closed.
pub(crate) fn admits_everything() -> bool {
    breaks(Mutant::AdmitsEverything)
}

/// Keeps a response although its pool is full.
pub(crate) fn ignores_response_memory() -> bool {
    breaks(Mutant::IgnoresResponseMemory)
}

/// Lets the reads that wait for room for their responses sleep on.
pub(crate) fn memory_wakes_nobody(pool: crate::reservation::Pool) -> bool {
    !pool.is_for_lookups() && breaks(Mutant::MemoryWakesNobody)
}

/// The size of a window that never fills.
pub(crate) fn unlimited_send_window() -> Option<u64> {
    breaks(Mutant::IgnoresSendWindow).then_some(u64::MAX)
}

/// Sends every append in the traffic class of entries.
pub(crate) fn queues_heartbeats_behind_entries() -> bool {
    breaks(Mutant::HeartbeatsQueueBehindEntries)
}

/// Lets a request that waits for a leader or a lock keep its admission slot.
pub(crate) fn blocked_request_keeps_slot() -> bool {
    breaks(Mutant::BlockedRequestKeepsSlot)
}

/// Repairs a range from a copy that is ahead of the replica.
pub(crate) fn patches_ahead_of_log() -> bool {
    breaks(Mutant::RepairAheadOfLog)
}

/// Discards keys on one replica while the others go on.
pub(crate) fn discards_without_freeze() -> bool {
    breaks(Mutant::DiscardWithoutFreeze)
}

/// Keeps the log from before a discard.
pub(crate) fn keeps_log_after_discard() -> bool {
    breaks(Mutant::DiscardKeepsLog)
}

/// Proposes a write that needs a record known to be corrupt.
pub(crate) fn skips_dry_run() -> bool {
    breaks(Mutant::CorruptWriteProposed)
}

/// Erases a recovering replica as soon as it is invited.
pub(crate) fn erases_tables_at_invitation() -> bool {
    breaks(Mutant::RejoinErasesTables)
}

/// Copies no origin into the log.
pub(crate) fn keeps_origin_only_in_tables() -> bool {
    breaks(Mutant::OriginOnlyInTables)
}
