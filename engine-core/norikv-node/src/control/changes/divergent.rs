//! Decides where a group belongs while its replicas are known to differ.
//!
//! **Invariant: no voter is removed while its copy can still be read.** It may be the only right one, and
//! only an operator can tell. So the map's plan only supplies the nodes that replace lost voters.

use alloc::vec::Vec;

use nori_raft::Configuration;
use norikv_placement::NodeRole;
use norikv_types::NodeId;

use crate::base::context::Context;
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;

/// The nodes that should hold the group, instead of those in `plan`.
pub(super) fn holders(
    cx: &Context,
    liveness: &Liveness,
    map: &MapCopy,
    configuration: &Configuration,
    plan: &[NodeId],
) -> Vec<NodeId> {
    let is_lost = |node: NodeId| {
        let member = map.get().and_then(|map| map.member(node));
        let is_given_up = member.is_none_or(|member| member.role == NodeRole::Leaving);
        let is_down_for_long = liveness
            .down_since(node)
            .is_some_and(|since| cx.now.since(since) >= cx.config.replace_after);
        !plan.contains(&node) && !liveness.is_live(cx, node) && (is_given_up || is_down_for_long)
    };
    keep_voters(
        configuration.voters(),
        &configuration.members(),
        plan,
        is_lost,
    )
}

/// All `voters` that are not lost. If they are fewer than planned, other `members` fill up first, since
/// they have begun to catch up. A learner that is not needed is dropped: it could not be compared.
fn keep_voters(
    voters: &[NodeId],
    members: &[NodeId],
    plan: &[NodeId],
    is_lost: impl Fn(NodeId) -> bool,
) -> Vec<NodeId> {
    let mut holders = Vec::from_iter(voters.iter().copied().filter(|node| !is_lost(*node)));
    for node in members.iter().chain(plan) {
        if holders.len() < plan.len() && !holders.contains(node) && !is_lost(*node) {
            holders.push(*node);
        }
    }
    holders
}

#[test]
fn plan_replaces_only_lost_voters() {
    let holders = |voters: &[u64], learners: &[u64], lost: u64| {
        let nodes = |numbers: &[u64]| Vec::from_iter(numbers.iter().copied().map(NodeId));
        let members = nodes(&[voters, learners].concat());
        let is_lost = |node: NodeId| node.0 == lost;
        let kept = keep_voters(&nodes(voters), &members, &nodes(&[4, 5, 3]), is_lost);
        Vec::from_iter(kept.into_iter().map(|node| node.0))
    };
    assert_eq!(holders(&[1, 2, 3], &[], 0), [1, 2, 3]);
    assert_eq!(holders(&[1, 2, 3, 6], &[4], 0), [1, 2, 3, 6]);
    assert_eq!(holders(&[1, 2, 3], &[], 2), [1, 3, 4]);
    assert_eq!(holders(&[1, 2, 3], &[5], 2), [1, 3, 5]);
    // Node 2 has lost its disk, and is a learner again.
    assert_eq!(holders(&[1, 3], &[2], 0), [1, 3, 2]);
}
