//! The leader of each group moves the group's replicas to the nodes in the map.
//!
//! **Invariant: each step depends only on the newest map and the current configuration**, so a new
//! leader or a changed map needs no record of earlier steps. New replicas catch up first; one
//! change then promotes them and removes the old ones. A leader never removes itself: it transfers
//! leadership to a node that stays.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{GroupId, Mono, NodeId};

use super::{FOREVER, Step, next_step};
use crate::MemberState;
use crate::node::Node;
use crate::parts::replicas::LocalReplica;
use crate::parts::requests::{Client, NewRequest};
use crate::wire::Work;

/// The moves and leadership transfers that this node has started.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    groups: BTreeSet<GroupId>,
    /// Groups whose leadership this node has transferred, and when a transfer may be tried again.
    handed: BTreeMap<GroupId, Mono>,
    /// This node is about to stop, and hands over every group that another node can lead.
    leaves: bool,
}

impl Node {
    /// Hands all groups over to other nodes, now and whenever this node becomes their leader again.
    pub(crate) fn hand_over_all(&mut self) {
        self.changes.leaves = true;
        self.place_all();
    }

    /// Hands a group over again if this node became its leader while it is about to stop.
    pub(crate) fn hand_over_if_leaving(&mut self, group: GroupId) {
        if self.changes.leaves {
            self.place(group);
        }
    }

    /// Starts to move the groups led here to their nodes in the map, a few at a time.
    pub(crate) fn place_all(&mut self) {
        if self.map.get().is_none() {
            return;
        }
        for group in self.replicas.groups_where(LocalReplica::leads) {
            self.place(group);
        }
    }

    /// Starts to move a group led here to its nodes in the map, unless it is moving already.
    pub(crate) fn place(&mut self, id: GroupId) {
        let Some(replica) = self.replicas.led(id) else {
            return;
        };
        let under_way = &self.changes.groups;
        if under_way.contains(&id) {
            return;
        }
        match self.next_placement(replica) {
            Step::Done => return,
            // A transfer is cheap. Only moves of replicas count against the limit.
            Step::HandOver(_) => {}
            Step::Wait(_) | Step::Propose(_) if under_way.len() >= MOVES_MAX => return,
            Step::Wait(_) | Step::Propose(_) => {}
        }
        self.changes.groups.insert(id);
        let deadline = self.cx.now + FOREVER;
        self.start(NewRequest::new(
            id,
            Work::no_change(),
            Client::Placing,
            deadline,
        ));
    }

    /// The next step that moves a group led here to its nodes in the map.
    pub(crate) fn next_placement(&self, replica: &LocalReplica) -> Step {
        let (own, plan) = (self.cx.config.id, self.map.plan_of(&self.cx, replica.id));
        let Some(configuration) = replica.raft.configuration() else {
            return Step::Done;
        };
        if plan.is_empty() {
            return Step::Done;
        }
        if self.changes.leaves {
            let mut others = plan.iter().filter(|node| **node != own);
            let next = others.find(|node| self.can_lead(replica, **node));
            return next.map_or(Step::Done, |node| Step::HandOver(*node));
        }
        let members = configuration.members().into_iter();
        let extra = members.filter(|node| !plan.contains(node) && *node != own);
        let extra: Vec<NodeId> = extra.collect();
        match next_step(replica, plan, &extra) {
            Step::Done => {}
            step => return step,
        }
        let leads_best = plan.first() == Some(&own);
        let tried = self.changes.handed.get(&replica.id);
        if leads_best || tried.is_some_and(|until| self.cx.now < *until) {
            return Step::Done;
        }
        let mut stay = plan.iter();
        let next = if plan.contains(&own) {
            stay.next().filter(|node| self.can_lead(replica, **node))
        } else {
            stay.find(|node| self.can_lead(replica, **node))
        };
        next.map_or(Step::Done, |node| Step::HandOver(*node))
    }

    /// Ends a move: the group matches the map, or this node no longer leads it.
    pub(crate) fn finish_placement(&mut self, group: GroupId, done: bool) {
        self.changes.groups.remove(&group);
        if done {
            // Another move can start.
            self.map.poll_soon(self.cx.now);
        }
    }

    /// Whether a node can take over at once.
    fn can_lead(&self, replica: &LocalReplica, node: NodeId) -> bool {
        let status = replica.raft.status();
        let peer = status.peers.iter().find(|peer| peer.id == node);
        let caught_up = peer.is_some_and(|peer| {
            let behind = status.last.index.0.saturating_sub(peer.match_index.0);
            peer.state == nori_raft::PeerState::Replicate && behind <= LAG_MAX
        });
        let alive = self
            .liveness
            .nodes_in(&[MemberState::Alive])
            .contains(&node);
        caught_up && alive && !self.liveness.is_down(node)
    }

    /// Notes that a group is handed over, so that this is not tried again too soon.
    pub(crate) fn note_hand_over(&mut self, group: GroupId) {
        let again = self.cx.now + HAND_OVER_AGAIN;
        self.changes.handed.insert(group, again);
    }
}

/// The maximum number of groups led by one node that may move replicas at the same time.
const MOVES_MAX: usize = 4;
/// The maximum lag, in entries, at which a node may take over leadership.
const LAG_MAX: u64 = 64;
/// The shortest time between two leadership transfers of a group. Writes wait during a transfer.
const HAND_OVER_AGAIN: Duration = Duration::from_secs(5);
