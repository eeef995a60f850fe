//! Decides whether this node can serve.
//!
//! **Invariant: a node is ready if it serves as much as its peers can.** A group that [no node can serve](outages)
//! does not count, or a load balancer would turn its outage into that of all groups. A node that is cut off,
//! serves no group or is catching up is not ready.
//!
//! **Invariant: a node that started empty in an existing cluster is ready only once it votes in
//! every group of its plan, and every other group has replaced it.** Operators replace the next
//! disk when this node is ready. Before that, a group has no vote to spare.
//!
//! The map records the end of that wait, so a restart does not end it: the node's entry gets the id
//! of the new directory only after the node has regained its votes. An invited node has no votes to
//! regain, so its entry gets the id at once.
//!
//! A replica that a move is filling has no vote to regain either, and does not hold the node back.

mod outages;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use nori_raft as raft;
use norikv_placement::{ClusterMap, MapChange, NodeEntry, NodeRole};
use norikv_types::{GroupId, LogIndex, NodeId, Term};

use self::outages::{Outages, Reach};
use super::planner::Planner;
use crate::BootstrapRole;
use crate::base::context::Context;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::replicas::{LocalReplica, LocalReplicas};
use crate::serving::requests::Requests;

/// What this node's replicas wait for.
#[derive(Debug, Default)]
pub(crate) struct Readiness {
    /// The groups in which this node should vote but does not yet, as far as this process knows why.
    missing_votes: BTreeMap<GroupId, Cause>,
    /// The term and commit index of the leader that a replica found after it had none.
    catch_up_to: BTreeMap<GroupId, (Term, LogIndex)>,
    outages: Outages,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// The map has moved a replica here.
    Move,
    /// The replica here was erased, to be filled again.
    LostVote,
}

impl Readiness {
    pub(crate) fn note_lost_vote(&mut self, group: GroupId) {
        self.missing_votes.insert(group, Cause::LostVote);
    }

    /// Notes how far a replica must catch up, before it gets `message`. After a restart or a partition it may
    /// find its former leader, so an applied entry of that term does not show that it is current.
    pub(crate) fn note_message(
        &mut self,
        replicas: &LocalReplicas,
        group: GroupId,
        message: &raft::Message,
    ) {
        if let raft::Body::Append(append) = &message.body
            && let Some(replica) = replicas.get(group)
            && replica.leader().is_none()
            && is_behind(replica, (message.term, append.commit_index))
        {
            self.catch_up_to
                .insert(group, (message.term, append.commit_index));
        }
    }

    /// Notes the groups that `next` moves here, before it replaces the copy.
    pub(crate) fn note_moves(&mut self, cx: &Context, map: &MapCopy, next: &ClusterMap) {
        let Some(map) = map.get().filter(|map| map.revision < next.revision) else {
            return;
        };
        let has_own = |map: &ClusterMap, group| map.replicas(group).contains(&cx.config.id);
        for group in cx.data_groups() {
            if has_own(next, group) && !has_own(map, group) {
                self.missing_votes.entry(group).or_insert(Cause::Move);
            }
        }
    }

    /// Forgets what the replicas no longer wait for, and times the outages.
    pub(crate) fn refresh(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        liveness: &Liveness,
        map: &MapCopy,
    ) {
        self.missing_votes
            .retain(|group, _| lacks_vote(cx, replicas, map, *group, &LocalReplica::ready));
        self.catch_up_to.retain(|group, target| {
            (replicas.get(*group)).is_some_and(|replica| is_behind(replica, *target))
        });
        let reach = Reach::of(cx, liveness, map);
        self.outages.refresh(cx, replicas, &reach);
        let count = self.outages.groups(cx, replicas, map, &reach).len();
        (cx.metrics.groups_unavailable).set(i64::try_from(count).unwrap_or(i64::MAX));
    }

    /// See [`NodeStatus::unavailable`](norikv_protocol::NodeStatus::unavailable).
    pub(crate) fn unavailable_groups(
        &self,
        cx: &Context,
        replicas: &LocalReplicas,
        liveness: &Liveness,
        map: &MapCopy,
    ) -> Vec<GroupId> {
        let reach = Reach::of(cx, liveness, map);
        self.outages.groups(cx, replicas, map, &reach)
    }

    /// See `Node::ready`, for a node that has not halted.
    pub(crate) fn is_ready(
        &self,
        cx: &Context,
        replicas: &LocalReplicas,
        liveness: &Liveness,
        map: &MapCopy,
        requests: &Requests,
        planner: &Planner,
    ) -> bool {
        let has_cut_link = liveness.has_cut_link(cx, map);
        #[cfg(feature = "mutants")]
        let has_cut_link = has_cut_link && !mutants::relayed_node_unready();
        let is_relayed = |replica: &LocalReplica| {
            let via = requests.relay_of(replica.id).filter(|_| has_cut_link);
            via.is_some_and(|via| liveness.is_live(cx, via)) && !replica.is_in_doubt()
        };
        let is_current = |replica: &LocalReplica| {
            let target = self.catch_up_to.get(&replica.id);
            replica.ready() && !target.is_some_and(|target| is_behind(replica, *target))
        };
        let serves = |replica: &LocalReplica| is_current(replica) || is_relayed(replica);
        let reach = Reach::of(cx, liveness, map);
        let unavailable = self.outages.groups(cx, replicas, map, &reach);
        let serves_like_peers = |replica: &LocalReplica| {
            serves(replica)
                || (unavailable.binary_search(&replica.id).is_ok() && !replica.is_in_doubt())
        };
        let is_cut_off = reach.is_minority() && !unavailable.is_empty();
        let serves_nothing = unavailable.len() == cx.data_groups().count();
        let is_stalled = liveness.stalled_since().is_some();
        let is_dispensable = is_stalled && liveness.has_healthy_majority(cx, map.nodes());
        !cx.is_undecided()
            && !map.is_dismissed()
            && !is_dispensable
            && !is_cut_off
            && !serves_nothing
            && !cx.data_groups().any(|group| replicas.is_blocked(group))
            && !is_regaining_votes(cx, replicas, map, planner, &serves)
            && self.has_replicas_ready(cx, replicas, map, &serves_like_peers)
    }

    /// Whether no erased replica awaits its vote, and all others can serve, except those that a move
    /// is filling.
    fn has_replicas_ready(
        &self,
        cx: &Context,
        replicas: &LocalReplicas,
        map: &MapCopy,
        serves: Serves<'_>,
    ) -> bool {
        let own = cx.config.id;
        let is_filling = |replica: &LocalReplica| {
            let members = replica.raft.configuration();
            // A leader with a newer map may invite this node before that map arrives here.
            let is_unplanned = map.get().is_some() && !map.plan_of(cx, replica.id).contains(&own);
            (is_unplanned || self.missing_votes.get(&replica.id) == Some(&Cause::Move))
                && !replica.is_in_doubt()
                && !members.is_some_and(|members| members.is_voter(own))
        };
        // Without a map, the plan does not show that an operator has removed a replica.
        let causes = self.missing_votes.iter().filter(|_| map.get().is_some());
        let mut lost = causes.filter(|(_, cause)| **cause == Cause::LostVote);
        let mut data = replicas.iter().filter(|replica| replica.id != GroupId::MAP);
        !lost.any(|(group, _)| lacks_vote(cx, replicas, map, *group, &LocalReplica::ready))
            && data.all(|replica| serves(replica) || is_filling(replica))
    }
}

/// See `Node::is_map_stale`.
pub(crate) fn is_map_stale(
    cx: &Context,
    replicas: &LocalReplicas,
    liveness: &Liveness,
    map: &MapCopy,
) -> bool {
    let Some(holders) = map.get().map(|map| map.replicas(GroupId::MAP)) else {
        return false;
    };
    let is_absent = |node: NodeId| !liveness.may_respond(node);
    let absent_count = holders.iter().filter(|node| is_absent(**node)).count();
    let is_leader_absent = || match replicas.get(GroupId::MAP) {
        Some(replica) => replica.leader().is_none_or(is_absent),
        // Without a replica the leader is unknown. It may be any holder that others still reach.
        None => liveness.has_cut_link(cx, map),
    };
    map.is_dismissed()
        || (absent_count > 0 && (absent_count * 2 >= holders.len() || is_leader_absent()))
}

/// Whether `replica` has yet to apply what its leader had committed. In a later term it must apply an
/// entry of that term instead.
fn is_behind(replica: &LocalReplica, (term, commit_index): (Term, LogIndex)) -> bool {
    replica.term == term && replica.applied.index < commit_index
}

/// Tells whether a replica has a way to its leader.
type Serves<'a> = &'a dyn Fn(&LocalReplica) -> bool;

/// Whether the plan has this node in `group`, and it does not serve there as a voter.
fn lacks_vote(
    cx: &Context,
    replicas: &LocalReplicas,
    map: &MapCopy,
    group: GroupId,
    serves: Serves<'_>,
) -> bool {
    let own = cx.config.id;
    map.plan_of(cx, group).contains(&own)
        && replicas
            .get(group)
            .is_none_or(|replica| !serves(replica) || !replica.is_voter(own))
}

/// Whether this node started empty in an existing cluster, and a group still lacks the vote that
/// was lost with its disk.
fn is_regaining_votes(
    cx: &Context,
    replicas: &LocalReplicas,
    map: &MapCopy,
    planner: &Planner,
    serves: Serves<'_>,
) -> bool {
    let (own, directory) = (cx.config.id, &cx.config.directory);
    let entry = map.get().and_then(|map| map.member(own));
    let is_recorded = entry.map_or(0, |entry| entry.directory) == directory.id.0;
    let is_invited = entry.is_some_and(|entry| matches!(entry.role, NodeRole::Invited { .. }));
    if directory.standing != BootstrapRole::Joined || is_recorded || is_invited {
        return false;
    }
    // The initial placement is the plan only for the initial nodes of a cluster without a map.
    let lacks_plan = directory.has_map() || !cx.config.nodes.contains(&own);
    if map.get().is_none() && lacks_plan {
        return true;
    }
    // Without a map, a restart forgets since when a replica is a member. Only its leader can then
    // show that it has caught up.
    let serves = map
        .get()
        .map_or(&LocalReplica::ready as Serves<'_>, |_| serves);
    let mut groups = cx.all_groups().filter(|group| cx.has_group(*group));
    groups.any(|group| lacks_vote(cx, replicas, map, group, serves))
        || may_be_leaving_groups(cx, map, planner)
}

/// Whether a group may still list this node although its plan does not, as during a drain. Such
/// a group removes this node in the change that promotes its successor.
fn may_be_leaving_groups(cx: &Context, map: &MapCopy, planner: &Planner) -> bool {
    let is_unplanned = |group| !map.plan_of(cx, group).contains(&cx.config.id);
    map.get().is_some() && !planner.is_only_where_planned() && cx.all_groups().any(is_unplanned)
}

/// Whether only a survey of the groups can tell that this node has regained its votes.
pub(crate) fn needs_survey(
    cx: &Context,
    replicas: &LocalReplicas,
    map: &MapCopy,
    planner: &Planner,
) -> bool {
    may_be_leaving_groups(cx, map, planner)
        && is_regaining_votes(cx, replicas, map, planner, &LocalReplica::ready)
}

/// The change that updates this node's entry in the map: the node may be new, or have another
/// directory or address.
pub(crate) fn own_entry_update(
    cx: &Context,
    replicas: &LocalReplicas,
    map: &MapCopy,
    planner: &Planner,
) -> Option<MapChange> {
    let known = map.get()?.member(cx.config.id)?;
    // The new id ends the wait of a node that lost its disk.
    let directory = if is_regaining_votes(cx, replicas, map, planner, &LocalReplica::ready) {
        known.directory
    } else {
        cx.config.directory.id.0
    };
    let entry = NodeEntry {
        node: known.node,
        role: known.role,
        directory,
        ..cx.config.entry.clone()
    };
    let is_invited = matches!(known.role, NodeRole::Invited { .. });
    (is_invited || entry != *known).then_some(MapChange::Introduce(entry))
}
