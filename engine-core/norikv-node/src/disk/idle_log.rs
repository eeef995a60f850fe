//! Releases the entries that a quiet node keeps for nobody.
//!
//! **Invariant: a group with an absent member keeps its usual log**, so that the member can catch up
//! without a snapshot.

use super::absences::Absences;
use super::snapshots::Snapshots;
use crate::base::context::Context;
use crate::membership::liveness::Liveness;
use crate::replicas::LocalReplicas;

/// Releases all flushed entries that neither a follower nor a snapshot transfer needs.
pub(crate) fn release(
    cx: &mut Context,
    replicas: &mut LocalReplicas,
    liveness: &Liveness,
    snapshots: &Snapshots,
    absences: &mut Absences,
) {
    let complete = replicas.groups_where(|replica| {
        replica.raft.configuration().is_some_and(|configuration| {
            let mut members = configuration.members().into_iter();
            members.all(|node| liveness.is_live(cx, node))
        })
    });
    for group in complete {
        // A member that has just returned is live, but a follower cannot see how far behind it is.
        if absences.retains(cx, replicas, liveness, group) {
            continue;
        }
        let leader = replicas.led(group).into_iter();
        let followers = leader.flat_map(|leader| leader.raft.status().peers);
        let matched = followers.map(|follower| follower.match_index);
        let hold = matched.chain(snapshots.oldest_needed(group, cx.now)).min();
        replicas.release_flushed(cx, group, hold);
    }
}
