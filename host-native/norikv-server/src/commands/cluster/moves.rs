//! Outstanding moves: the differences between the map and the actual replicas.

use std::collections::BTreeMap;

use norikv_api::{ClusterBody, MapBody};
use norikv_node::config::SnapshotOptions;

use crate::commands::shard::moves::held;

/// The replicas that a node still has to receive or remove.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(in crate::commands) struct Moves {
    /// Groups that it should hold but does not vote in yet.
    pub(super) gets: Vec<u32>,
    /// Groups that it holds but should not.
    pub(super) gives: Vec<u32>,
}

/// The nodes with outstanding moves, according to the groups in `views`.
pub(in crate::commands) fn outstanding(
    map: &MapBody,
    views: &[ClusterBody],
) -> BTreeMap<u64, Moves> {
    let mut moves = BTreeMap::<u64, Moves>::new();
    let groups = views.first().map_or(&[][..], |view| &view.groups);
    for (plan, group) in map.groups.iter().zip(groups) {
        let held = held(group, views);
        for node in plan
            .replicas
            .iter()
            .filter(|node| !held.voters.contains(node))
        {
            moves.entry(*node).or_default().gets.push(plan.group);
        }
        let mut holders = [held.voters, held.outgoing, held.learners].concat();
        holders.sort_unstable();
        holders.dedup();
        for node in holders.iter().filter(|node| !plan.replicas.contains(node)) {
            moves.entry(*node).or_default().gives.push(plan.group);
        }
    }
    moves
}

/// The text below the table of nodes.
pub(in crate::commands) fn summary(
    map: &MapBody,
    moves: &BTreeMap<u64, Moves>,
    views: &[ClusterBody],
) -> String {
    let count: usize = moves.values().map(|moves| moves.gets.len()).sum();
    let extra: usize = moves.values().map(|moves| moves.gives.len()).sum();
    let placed = match (count, extra) {
        (0, 0) => "every replica is where it belongs".to_owned(),
        (0, extra) => format!("{extra} replicas are still to be given up"),
        (1, _) => "1 replica is still to move".to_owned(),
        (count, _) => format!("{count} replicas are still to move"),
    };
    match (stall_reason(map), seconds_left(moves, views)) {
        (Some(why), _) => format!("{placed}\n{why}"),
        (None, Some(seconds)) => format!("{placed}, which takes about {seconds} s"),
        (None, None) => placed,
    }
}

/// Estimates the remaining time from the node that receives the most replicas, assuming replicas of
/// equal size. Returns `None` if nothing moves or sizes are unknown.
fn seconds_left(moves: &BTreeMap<u64, Moves>, views: &[ClusterBody]) -> Option<u64> {
    let most = moves.values().map(|moves| moves.gets.len() as u64).max();
    let held = views.iter().map(|view| {
        let groups = view.groups.iter();
        let held = groups.filter(|group| group.replicas.contains(&view.node));
        held.count() as u64
    });
    let held: u64 = held.sum();
    let stored: u64 = views.iter().map(|view| view.stored_bytes).sum();
    let bytes = stored.checked_div(held)?.saturating_mul(most?);
    let rate = SnapshotOptions::default().bytes_per_second;
    (bytes > 0).then(|| bytes.div_ceil(rate))
}

/// Why automatic moves are stopped, and how to resume them.
pub(super) fn stall_reason(map: &MapBody) -> Option<String> {
    let awaited: Vec<String> = map.awaited.iter().map(u64::to_string).collect();
    match (map.paused, awaited.first()) {
        (true, _) => {
            Some("nothing moves: paused; `norikv cluster resume` resumes the moves".to_owned())
        }
        (false, Some(first)) => Some(format!(
            "nothing moves: nodes {} are gone at once, and the cluster waits for all but one; start them, or give one up with `norikv cluster remove {first}`",
            awaited.join(" and ")
        )),
        (false, None) => None,
    }
}

#[cfg(test)]
mod tests;
