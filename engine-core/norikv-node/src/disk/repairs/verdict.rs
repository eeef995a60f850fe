//! Decides from the reports of a group's replicas whether any of its keys is lost.

use alloc::collections::BTreeMap;
use core::cmp::Reverse;

use norikv_protocol::{Corruption, CorruptionState};
use norikv_types::{GroupId, NodeId};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::ports::repair::StoredState;
use crate::state_machine::describe_lost;
use crate::wire::{Activity, ReplicaReport};

/// The reports of the nodes that have a replica.
pub(super) type Reports = BTreeMap<NodeId, ReplicaReport>;

/// The replica that is furthest ahead. Any two commands choose the same one among frozen replicas.
pub(super) fn furthest(reports: &Reports) -> Option<(NodeId, &StoredState)> {
    let states = reports
        .iter()
        .map(|(node, report)| (*node, &report.stored.state));
    states.max_by_key(|(node, state)| {
        (
            state.applied,
            state.discards.map(|discards| discards.done),
            Reverse(*node),
        )
    })
}

pub(super) fn judge(group: GroupId, reports: &Reports) -> Corruption {
    let mut corruption = Corruption::default();
    let Some((node, best)) = furthest(reports) else {
        return corruption;
    };
    let states = || reports.values().map(|report| &report.stored.state);
    corruption.lost = best
        .holes
        .iter()
        .filter_map(|hole| describe_lost(&hole.range))
        .collect();
    let bounds = best
        .holes
        .iter()
        .flat_map(|hole| [&hole.range.start, &hole.range.end]);
    corruption.confirmation =
        bounds.fold(group.0.into(), |hash, bound| xxh3_64_with_seed(bound, hash));
    let is_interrupted = last_discard(reports) > best.discards.unwrap_or_default().done;
    corruption.state = if states().all(StoredState::is_intact) {
        CorruptionState::Intact
    } else if !is_interrupted
        && (best.is_intact() || !reports[&node].is_exhausted || can_progress(reports, node))
    {
        CorruptionState::Repairing
    } else if group == GroupId::MAP || !best.can_start || corruption.lost.len() < best.holes.len() {
        CorruptionState::OwnRecordsLost
    } else {
        CorruptionState::Lost
    };
    corruption
}

/// The number of the last discard that has begun anywhere.
pub(super) fn last_discard(reports: &Reports) -> u64 {
    reports
        .values()
        .filter_map(|report| Some(report.stored.state.discards?.begun))
        .max()
        .unwrap_or(0)
}

/// Whether the `furthest` replica, or one that will get as far, can still get something from a peer.
fn can_progress(reports: &Reports, furthest: NodeId) -> bool {
    let log_start = reports.values().map(|report| report.released).max();
    let keeps_up = |report: &ReplicaReport| {
        report.activity == Activity::Applying && report.stored.state.applied >= log_start
    };
    let can_help = |source: &ReplicaReport, own: &StoredState| {
        let copy = &source.stored.state;
        if own.needs_snapshot() {
            return copy.is_intact() && keeps_up(source);
        }
        !copy.is_frozen()
            && own.holes.iter().any(|hole| {
                let is_recent = keeps_up(source) || copy.applied >= Some(hole.unchanged_since);
                is_recent && copy.first_intact(&hole.range).is_some()
            })
    };
    let mut receivers = reports
        .iter()
        .filter(|(node, report)| **node == furthest || keeps_up(report));
    receivers.any(|(_, own)| {
        reports
            .values()
            .any(|source| can_help(source, &own.stored.state))
    })
}
