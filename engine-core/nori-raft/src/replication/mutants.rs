//! Planted bugs of `replication`. Each function has no effect unless its mutant is planted.

use alloc::vec::Vec;

use norikv_types::{LogIndex, Mutant, NodeId, breaks};

use super::Replication;
use crate::protocol::Configuration;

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
