//! Detects silent nodes.
//!
//! **Invariant: a sleeping replica is woken when its leader's node is silent for the shortest
//! election timeout, has restarted, or loses its connection to this node.** For this each node
//! sends `Alive` with its boot number in every heartbeat interval. The same frame carries the
//! heartbeats of all groups that the node leads; sleeping groups cost nothing more.
//!
//! Requests that were forwarded to a silent node go to another one if repeating them is harmless:
//! the connection to a dead machine is given up only seconds later.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use nori_raft as raft;
use norikv_types::{Mono, NodeId};

use super::context::Context;
#[cfg(feature = "mutants")]
use super::mutants;
use super::replicas::LocalReplica;
use crate::node::Node;
use crate::wire::Item;
use crate::{Lane, RaftOptions};

/// When this node last heard from each peer, and when it next sends `Alive`.
#[derive(Debug)]
pub(crate) struct Liveness {
    heard: BTreeMap<NodeId, PeerLiveness>,
    /// When to send the next `Alive`; `None` if groups never sleep.
    beat_at: Option<Mono>,
    /// The next frames must carry `Alive`.
    beat_due: bool,
}

/// The liveness of one peer.
#[derive(Debug)]
struct PeerLiveness {
    /// The boot number in its last `Alive`.
    boot: Option<u64>,
    at: Mono,
    /// When its silence was noticed. This node may have been paused itself and have unread messages
    /// from the peer, so it waits briefly before it marks the peer as silent.
    doubted: Option<Mono>,
    /// It has sent nothing for longer than the silence timeout.
    silent: bool,
    /// How many sleeping local replicas have it as their leader.
    sleeping: u32,
}

impl PeerLiveness {
    const fn new(now: Mono) -> Self {
        Self {
            boot: None,
            at: now,
            doubted: None,
            silent: false,
            sleeping: 0,
        }
    }

    /// When to check it next; `None` if no message is expected from it, or if it is already silent.
    fn deadline(&self, options: &RaftOptions) -> Option<Mono> {
        let speaks = self.sleeping > 0 || self.boot.is_some();
        (speaks && !self.silent).then(|| match self.doubted {
            Some(at) => at + options.heartbeat_interval / 8,
            None => self.at + silence_timeout(options),
        })
    }

    /// Notes a message from the peer.
    fn spoke(&mut self, now: Mono) {
        self.at = self.at.max(now);
        self.doubted = None;
        self.silent = false;
    }
}

impl Liveness {
    pub(crate) fn new(options: &RaftOptions, now: Mono) -> Self {
        Self {
            heard: BTreeMap::new(),
            beat_at: (options.quiesce_after)
                .map(|_| raft::next_beat(options.heartbeat_interval, now)),
            beat_due: false,
        }
    }

    pub(crate) fn poll_timeout(&self, options: &RaftOptions) -> Option<Mono> {
        let silences = self.heard.values();
        let silences = silences.filter_map(|heard| heard.deadline(options));
        silences.chain(self.beat_at).min()
    }

    /// Whether a peer has exceeded the silence timeout.
    pub(crate) fn is_silent(&self, node: NodeId) -> bool {
        self.heard.get(&node).is_some_and(|heard| heard.silent)
    }

    /// Marks and returns the peers that have just become silent, each with the time of its last
    /// message.
    fn fall_silent(&mut self, options: &RaftOptions, now: Mono) -> Vec<(NodeId, Mono)> {
        let mut silent = Vec::new();
        for (node, heard) in &mut self.heard {
            if heard.deadline(options).is_none_or(|at| at > now) {
                continue;
            }
            if heard.doubted.is_some() {
                heard.silent = true;
                silent.push((*node, heard.at));
            } else {
                heard.doubted = Some(now);
            }
        }
        silent
    }

    /// Watches the leader that a drained replica relies on while it sleeps.
    pub(crate) fn watch_leader(&mut self, cx: &Context, replica: &mut LocalReplica) {
        let leader = replica
            .raft
            .leader()
            .filter(|leader| *leader != cx.config.id);
        let watched = leader.filter(|_| replica.asleep).unwrap_or(NodeId(0));
        if watched == replica.watched_leader {
            return;
        }
        self.unwatch_leader(replica);
        replica.watched_leader = watched;
        if watched != NodeId(0) {
            let peer = self
                .heard
                .entry(watched)
                .or_insert_with(|| PeerLiveness::new(cx.now));
            peer.sleeping += 1;
            // The leader has just sent a message for this group.
            peer.spoke(cx.now);
        }
    }

    /// Stops watching the leader of a replica that wakes or is removed.
    pub(crate) fn unwatch_leader(&mut self, replica: &LocalReplica) {
        let watched = Some(replica.watched_leader).filter(|leader| *leader != NodeId(0));
        if let Some(peer) = watched.and_then(|leader| self.heard.get_mut(&leader)) {
            peer.sleeping -= 1;
        }
    }
}

/// How long a node may be silent before the groups that it leads are woken. Their election timeouts
/// then count from its last message, so sleep delays no election.
const fn silence_timeout(options: &RaftOptions) -> core::time::Duration {
    options.election_timeout_min
}

impl Node {
    /// Handles a peer's `Alive`. A new boot number means that the peer has restarted.
    pub(crate) fn handle_alive(&mut self, from: NodeId, boot: u64) {
        let now = self.cx.now;
        let heard = self
            .liveness
            .heard
            .entry(from)
            .or_insert_with(|| PeerLiveness::new(now));
        heard.spoke(now);
        let restarted = heard.boot.replace(boot) != Some(boot);
        #[cfg(feature = "mutants")]
        let restarted = restarted && !mutants::new_start_unnoticed();
        if restarted {
            self.wake_groups_with(from);
        }
    }

    /// Times out every Raft whose deadline has come, and wakes groups whose leader is silent.
    pub(crate) fn tick_groups(&mut self) {
        self.replicas.handle_timeout(&mut self.cx);
        if self.liveness.beat_at.is_some_and(|at| at <= self.cx.now) {
            let interval = self.cx.config.raft.heartbeat_interval;
            self.liveness.beat_at = Some(raft::next_beat(interval, self.cx.now));
            self.liveness.beat_due = true;
        }
        for (node, heard) in self.liveness.fall_silent(&self.cx.config.raft, self.cx.now) {
            self.wake_groups_led_by(node, heard);
            self.reroute_from(node);
        }
    }

    /// Appends `Alive` to the control frame of every connected peer, if it is due.
    pub(crate) fn send_alive(&mut self) {
        if !core::mem::take(&mut self.liveness.beat_due) {
            return;
        }
        let boot = self.cx.config.boot;
        for node in &self.map.nodes {
            if *node != self.cx.config.id && !self.down.contains(node) {
                self.cx
                    .frames
                    .push(*node, Lane::Control, &Item::Alive { boot });
            }
        }
    }

    /// Wakes the groups led by a node that is disconnected or considered dead.
    pub(crate) fn leader_lost(&mut self, node: NodeId) {
        if let Some(heard) = self.liveness.heard.get(&node).map(|heard| heard.at) {
            self.wake_groups_led_by(node, heard);
        }
    }

    fn wake_groups_led_by(&mut self, node: NodeId, heard: Mono) {
        let wake = raft::Input::Wake { heard };
        self.replicas.input_where(&mut self.cx, &wake, |replica| {
            replica.watched_leader == node
        });
    }

    /// A node restarted: groups that it led need a leader, and sleeping groups led here must wake
    /// before it campaigns in them.
    fn wake_groups_with(&mut self, node: NodeId) {
        let wake = raft::Input::Wake { heard: self.cx.now };
        self.replicas.input_where(&mut self.cx, &wake, |replica| {
            let is_led_here = replica.asleep && replica.leads() && replica.has_member(node);
            replica.watched_leader == node || is_led_here
        });
    }
}
