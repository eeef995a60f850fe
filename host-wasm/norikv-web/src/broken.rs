//! Describes an invariant violation in separate fields that the page can display.

use norikv_sim::Violation;
use norikv_types::{GroupId, Mono, NodeId};
use serde::Serialize;
use tsify::Tsify;

/// A violated invariant, with the time of the violation and the group and nodes involved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Tsify)]
pub(crate) struct Broken {
    /// The invariant's name, as accepted by `norikv sim --until`.
    invariant: &'static str,
    text: String,
    #[tsify(type = "number | null")]
    group: Option<GroupId>,
    #[tsify(type = "number[]")]
    nodes: Vec<NodeId>,
    key: Option<u32>,
    #[tsify(type = "number")]
    at: Mono,
    steps: u64,
}

impl Broken {
    pub(crate) fn new(violation: &Violation, at: Mono, steps: u64) -> Self {
        let (group, nodes) = group_and_nodes(violation);
        Self {
            invariant: violation.name(),
            text: violation.to_string(),
            group,
            nodes,
            key: match *violation {
                Violation::StaleRead { key, .. } | Violation::NotLinearizable { key, .. } => {
                    Some(key)
                }
                _ => None,
            },
            at,
            steps,
        }
    }
}

/// The group and the nodes that the violation names, if any.
fn group_and_nodes(violation: &Violation) -> (Option<GroupId>, Vec<NodeId>) {
    match *violation {
        Violation::TwoLeaders {
            group,
            first,
            second,
            ..
        }
        | Violation::ReplicasDiffer {
            group,
            first,
            second,
        } => (Some(group), vec![first, second]),
        Violation::LeaseOverlaps { group, holder, .. } => (Some(group), vec![holder]),
        Violation::Misuse {
            node, group, from, ..
        } => (Some(group), vec![node, from]),
        Violation::HardStateWentBack { node, group, .. }
        | Violation::LogMismatch { node, group, .. }
        | Violation::AppliedAnother { node, group, .. }
        | Violation::OutcomesDiffer { node, group, .. }
        | Violation::LeaderIncomplete { node, group, .. }
        | Violation::DurableLost { node, group, .. }
        | Violation::LacksWhatItPromised { node, group }
        | Violation::SaidTooEarly { node, group, .. }
        | Violation::VotedTwice { node, group, .. }
        | Violation::CommittedOldTerm { node, group, .. }
        | Violation::UnsafeStop { node, group }
        | Violation::CommittedByFew { node, group, .. }
        | Violation::UnsafeChange { node, group, .. }
        | Violation::ElectedByFew { node, group, .. }
        | Violation::RemovedMember { node, group }
        | Violation::BegunOverPast { node, group }
        | Violation::StoredByStranger { node, group }
        | Violation::WatchIncomplete { node, group }
        | Violation::LeaderOverwrote { node, group, .. } => (Some(group), vec![node]),
        Violation::AcknowledgedTooEarly { group, .. }
        | Violation::AppliedTwice { group, .. }
        | Violation::HealthTooGood { group }
        | Violation::WatchedWrong { group, .. }
        | Violation::ScannedWrong { group, .. }
        | Violation::TimeOff { group, .. }
        | Violation::NoLeader { group, .. } => (Some(group), Vec::new()),
        Violation::Unbounded { node, .. }
        | Violation::TooManyMessages { node, .. }
        | Violation::PassedToStranger { node, .. }
        | Violation::CannotOpen { node, .. }
        | Violation::Halted { node, .. } => (None, vec![node]),
        _ => (None, Vec::new()),
    }
}
