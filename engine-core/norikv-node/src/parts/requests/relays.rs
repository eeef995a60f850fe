//! Relays requests through another node when this node cannot reach the leader.
//!
//! **Invariant: a request is relayed only through a node that knows the leader.** If only the link
//! between this node and the leader is cut, the group keeps its leader, but the local replica gets
//! no message from it. After the longest election timeout, this node asks the other members for the
//! leader, and forwards parked requests to a member that knows it. If none does, the requests wait
//! for an election. A request that stays parked until its deadline is not applied.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::{GroupId, Mono, NodeId};

use super::pending::{Client, PendingRequest};
use crate::node::Node;
use crate::parts::ids::PendingId;
use crate::wire::Work;

/// Groups whose replica here has no leader that can be reached.
#[derive(Debug, Default)]
pub(crate) struct Relays(BTreeMap<GroupId, Relay>);

#[derive(Debug, Clone, Copy)]
struct Relay {
    /// When to ask the other members for the leader.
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
    /// Notes that the local replica has a new leader, or has lost its leader.
    pub(crate) fn leader_changed(&mut self, group: GroupId, leader: Option<NodeId>) {
        let ask_at = self.cx.now + self.cx.config.raft.election_timeout_max;
        match leader {
            Some(_) => self.relays.0.remove(&group),
            None => self.relays.0.insert(group, Relay::new(ask_at)),
        };
    }

    /// Passes a parked request to a node that knows the leader, or looks for such a node.
    pub(crate) fn forward_by_relay(&mut self, id: PendingId, group: GroupId) {
        if !self.replicas.contains(group) {
            // Without a local replica, every reachable node was already considered.
            return;
        }
        let next = self.cx.now + self.cx.config.raft.election_timeout_max;
        let relay = self
            .relays
            .0
            .entry(group)
            .or_insert_with(|| Relay::new(next));
        if let Some(via) = relay.via.filter(|via| !self.liveness.is_down(*via)) {
            return self.forward(id, via);
        }
        let asks = relay.ask_at <= self.cx.now;
        if asks {
            relay.ask_at = next;
        }
        self.requests.set_timer(relay.ask_at, id);
        if asks {
            self.ask_who_leads(group, next);
        }
    }

    /// Notes the leader that `via` named in a reply. A node that knows the leader becomes the
    /// relay.
    pub(crate) fn note_relay(&mut self, group: GroupId, via: NodeId, leader: Option<NodeId>) {
        let Some(relay) = self.relays.0.get_mut(&group) else {
            return;
        };
        let knows = leader.is_some_and(|leader| leader != self.cx.config.id);
        if knows && relay.via.is_none() {
            relay.via = Some(via);
            self.resume_parked(group);
        } else if !knows && relay.via == Some(via) {
            relay.via = None;
        }
    }

    /// Asks the other members for their position in the group, since every answer names the leader.
    fn ask_who_leads(&mut self, group: GroupId, deadline: Mono) {
        let replica = self.replicas.get(group);
        let configuration = replica.and_then(|replica| replica.raft.configuration());
        let members = configuration.map_or_else(Vec::new, |members| members.members());
        for node in members {
            if node == self.cx.config.id || self.liveness.is_down(node) {
                continue;
            }
            let work = Work::Watch {
                prefix: Bytes::new(),
                after: None,
                limit: 1,
            };
            let pending =
                PendingRequest::new(group, work, Client::Internal, self.cx.now, deadline, 1);
            let id = self.requests.insert(pending);
            self.forward(id, node);
        }
    }
}
