//! Planted bugs of `replication`. Each function has no effect unless its mutant is planted.

use alloc::vec::Vec;

use norikv_types::{LogIndex, Mutant, NodeId, Version, breaks};

use super::Replication;
use super::follower::{Acknowledgement, FollowerState};
use crate::log::{Durability, Log};
use crate::protocol::{Configuration, INDEX_MAX};

/// The commit index of the mutants that count one replica too many.
pub(super) fn miscount(
    replication: &Replication,
    configuration: &Configuration,
    own: NodeId,
    durable: LogIndex,
) -> Option<LogIndex> {
    let one_too_many = breaks(Mutant::LeaderCountsTwice)
        || breaks(Mutant::LearnerCounts)
        || breaks(Mutant::RemovedLeaderCounts);
    if !one_too_many {
        return None;
    }
    let votes = |id: &NodeId| configuration.voters().contains(id);
    let mut counted: Vec<LogIndex> = replication
        .peers
        .iter()
        .filter(|peer| votes(&peer.id) || breaks(Mutant::LearnerCounts))
        .map(|peer| peer.match_index)
        .collect();
    if votes(&own) || breaks(Mutant::RemovedLeaderCounts) {
        counted.push(durable);
    }
    if breaks(Mutant::LeaderCountsTwice) {
        counted.push(durable);
    }
    counted.sort_unstable_by(|a, b| b.cmp(a));
    let size = configuration.quorum().incoming.size();
    counted.get(size - 1).copied()
}

/// Commits an entry of an earlier term by counting replicas.
pub(super) fn commits_old_term() -> bool {
    breaks(Mutant::CommitsOldTerm)
}

/// Sends commands to a witness.
pub(super) fn sends_commands_to_witness() -> bool {
    breaks(Mutant::WitnessGetsCommands)
}

/// Probes again at the index that the peer rejected.
pub(super) fn repeat_probe(prev_index: LogIndex) -> Option<LogIndex> {
    breaks(Mutant::NeverStepsBack).then_some(prev_index)
}

/// Whether `log` has an entry at the index of `prev`, of any term.
pub(super) fn match_by_index(prev: Version, log: &Log) -> Option<bool> {
    breaks(Mutant::PrevTermNotCompared).then(|| prev.index <= log.last_index())
}

/// An acknowledgement of the whole log, whether or not it matches the leader's.
pub(crate) fn acknowledge_whole_log(
    all: bool,
    log: &Log,
    durability: &Durability,
) -> Option<Acknowledgement> {
    let whole = FollowerState::new(log.last_index());
    breaks(Mutant::AcksWholeLog).then(|| whole.acknowledgement(all, INDEX_MAX, durability))
}

/// An intact index that ignores missing entries.
pub(super) fn ignore_damage() -> Option<LogIndex> {
    breaks(Mutant::AcksWhatItLost).then_some(INDEX_MAX)
}

/// A durable index that covers everything received.
pub(super) fn assume_durable(received_index: LogIndex) -> Option<LogIndex> {
    breaks(Mutant::AckBeforeDurable).then_some(received_index)
}

/// Campaigns and votes for a transfer that the leader gave up.
pub(super) fn accepts_stale_transfer() -> bool {
    breaks(Mutant::StaleTransferHeeded)
}

/// Treats entries as lost as soon as they are late.
pub(super) fn resends_queued_entries() -> bool {
    breaks(Mutant::ResendsQueuedEntries)
}
