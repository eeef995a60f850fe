//! Finds the moves whose new node has no room for the replica.
//!
//! **Invariant: such a move adds no learner and holds back no other move.** The old replica stays. The
//! new node checks an invitation too, since only it knows what other leaders send.

use nori_raft::PeerState;
use norikv_protocol::WaitingMove;
use norikv_types::LogIndex;

use crate::base::context::Context;
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::replicas::LocalReplica;

/// The move of the group of `leader` that waits for space, if there is one.
pub(crate) fn waiting_move(
    cx: &Context,
    liveness: &Liveness,
    map: &MapCopy,
    leader: &LocalReplica,
) -> Option<WaitingMove> {
    let (group, members) = (leader.id, leader.raft.configuration()?);
    let plan = map.get()?.replicas(group).iter().copied();
    plan.filter(|node| !members.is_voter(*node))
        .find_map(|node| {
            let size = (cx.volumes).size_of(group, map.lacks_voters(cx, group, members));
            let missing_bytes = cx.volumes.missing_bytes(node, size);
            // A learner that has begun has taken its space already.
            let has_begun = || {
                leader.raft.status().peers.iter().any(|it| {
                    it.id == node
                        && (it.match_index > LogIndex(0) || it.state == PeerState::Snapshot)
                })
            };
            (missing_bytes > 0 && !has_begun() && liveness.is_live(cx, node))
                .then(|| WaitingMove::new(group, node, size.bytes, missing_bytes))
        })
}
