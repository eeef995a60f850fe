//! Groups whose leader this node does not reach, though another node may.
//!
//! **Invariant: an errand takes a detour only through a node that names the leader.** If only the
//! link between this node and the leader is cut, the group keeps its leader, and the replica here
//! hears nothing of it. After longer than an election takes, this node asks the other members for
//! the leader, and passes waiting errands to one that knows it. If none does, the errands wait for
//! an election. An attempt that waits until its deadline is certainly not applied.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::{GroupId, Mono, NodeId};

use super::Node;
use super::pending::{Client, PendingId, PendingRequest};
use crate::wire::Work;

/// Groups whose replica here has no leader that can be reached.
#[derive(Debug, Default)]
pub(crate) struct Relays(BTreeMap<GroupId, Relay>);

#[derive(Debug, Clone, Copy)]
struct Relay {
    /// When to ask the other members who leads.
    ask_at: Mono,
    /// A node that knows the leader, as last heard.
    via: Option<NodeId>,
}

impl Relay {
    const fn new(ask_at: Mono) -> Self {
        Self { ask_at, via: None }
    }
}

impl Node {
    /// The replica here follows another leader, or none any more.
    pub(super) fn leader_changed(&mut self, group: GroupId, leader: Option<NodeId>) {
        let ask_at = self.now + self.config.raft.election_timeout_max;
        match leader {
            Some(_) => self.relays.0.remove(&group),
            None => self.relays.0.insert(group, Relay::new(ask_at)),
        };
    }

    /// Passes a parked errand to a node that knows the leader, or looks for such a node.
    pub(super) fn forward_by_relay(&mut self, id: PendingId, group: GroupId) {
        if !self.replicas.contains_key(&group) {
            // Every node that can be reached was considered.
            return;
        }
        let next = self.now + self.config.raft.election_timeout_max;
        let relay = self
            .relays
            .0
            .entry(group)
            .or_insert_with(|| Relay::new(next));
        if let Some(via) = relay.via.filter(|via| !self.down.contains(via)) {
            return self.forward(id, via);
        }
        let asks = relay.ask_at <= self.now;
        if asks {
            relay.ask_at = next;
        }
        self.requests.set_timer(relay.ask_at, id);
        if asks {
            self.ask_who_leads(group, next);
        }
    }

    /// A node has answered, and said who leads the group.
    pub(super) fn note_relay(&mut self, group: GroupId, via: NodeId, leader: Option<NodeId>) {
        let Some(relay) = self.relays.0.get_mut(&group) else {
            return;
        };
        let knows = leader.is_some_and(|leader| leader != self.config.id);
        if knows && relay.via.is_none() {
            relay.via = Some(via);
            self.resume_parked(group);
        } else if !knows && relay.via == Some(via) {
            relay.via = None;
        }
    }

    /// Asks the other members for their position in the group, since every answer names the leader.
    fn ask_who_leads(&mut self, group: GroupId, deadline: Mono) {
        let replica = self.replicas.get(&group);
        let configuration = replica.and_then(|replica| replica.raft.configuration());
        let members = configuration.map_or_else(Vec::new, |members| members.members());
        for node in members {
            if node == self.config.id || self.down.contains(&node) {
                continue;
            }
            let work = Work::Watch {
                prefix: Bytes::new(),
                after: None,
                limit: 1,
            };
            let pending = PendingRequest::new(group, work, Client::Internal, self.now, deadline, 1);
            let id = self.requests.insert(pending);
            self.forward(id, node);
        }
    }
}
