//! Detects silent nodes, and keeps the deadlines of all Rafts.
//!
//! **Invariant: a sleeping replica is woken when its leader's node is silent for the shortest
//! election timeout, has restarted, or loses its connection to this node.** For this each node
//! sends `Alive` with its boot number in every heartbeat interval. The same frame carries the
//! heartbeats of all groups that the node leads; sleeping groups cost nothing more.
//!
//! Requests that were forwarded to a silent node go to another one if repeating them is harmless:
//! the connection to a dead machine is given up only seconds later.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use nori_raft as raft;
use norikv_types::{GroupId, Mono, NodeId};

#[cfg(feature = "mutants")]
use super::mutants;
use super::replicas::local_replica::LocalReplica;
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
    /// The deadlines of the groups' Rafts.
    deadlines: BTreeSet<(Mono, GroupId)>,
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
            deadlines: BTreeSet::new(),
        }
    }

    pub(crate) fn poll_timeout(&self, options: &RaftOptions) -> Option<Mono> {
        let silences = self.heard.values();
        let silences = silences.filter_map(|heard| heard.deadline(options));
        let rafts = self.deadlines.first().map(|(at, _)| *at);
        silences.chain(self.beat_at).chain(rafts).min()
    }

    /// Moves a group's deadline.
    pub(crate) fn reschedule(&mut self, group: GroupId, before: Mono, at: Mono) {
        if before == at {
            return;
        }
        if before != Mono::MAX {
            self.deadlines.remove(&(before, group));
        }
        if at != Mono::MAX {
            self.deadlines.insert((at, group));
        }
    }

    /// The next group whose deadline has come.
    fn due(&mut self, now: Mono) -> Option<GroupId> {
        self.deadlines.first().filter(|(at, _)| *at <= now)?;
        self.deadlines.pop_first().map(|(_, group)| group)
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

    fn sleeps_under(&mut self, leader: NodeId, now: Mono) {
        let heard = self
            .heard
            .entry(leader)
            .or_insert_with(|| PeerLiveness::new(now));
        heard.sleeping += 1;
        // The leader has just sent a message for this group.
        heard.spoke(now);
    }

    fn woke_under(&mut self, leader: NodeId) {
        if let Some(heard) = self.heard.get_mut(&leader) {
            heard.sleeping -= 1;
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

    /// Notes a drained Raft's deadline, and the leader that a sleeping group relies on.
    pub(crate) fn update_timers(&mut self, id: GroupId) {
        let Some(replica) = self.replicas.get_mut(&id) else {
            return;
        };
        let deadline = replica.raft.poll_timeout().unwrap_or(Mono::MAX);
        let before = core::mem::replace(&mut replica.deadline, deadline);
        self.liveness.reschedule(id, before, deadline);
        let asleep = replica.raft.is_quiescent();
        if asleep != replica.asleep {
            replica.asleep = asleep;
            replica.trim();
            self.cx
                .metrics
                .groups_asleep
                .add(if asleep { 1 } else { -1 });
        }
        let own = self.cx.config.id;
        let leader = replica.raft.leader().filter(|leader| *leader != own);
        let watched = leader.filter(|_| asleep).unwrap_or(NodeId(0));
        let before = core::mem::replace(&mut replica.watched_leader, watched);
        if before != watched {
            if before != NodeId(0) {
                self.liveness.woke_under(before);
            }
            if watched != NodeId(0) {
                self.liveness.sleeps_under(watched, self.cx.now);
            }
        }
    }

    /// Unregisters the deadline and the watched leader of a removed replica.
    pub(crate) fn remove_timers(&mut self, replica: &LocalReplica) {
        self.liveness
            .reschedule(replica.id, replica.deadline, Mono::MAX);
        if replica.asleep {
            self.cx.metrics.groups_asleep.add(-1);
        }
        if replica.watched_leader != NodeId(0) {
            self.liveness.woke_under(replica.watched_leader);
        }
    }

    /// Times out every Raft whose deadline has come, and wakes groups whose leader is silent.
    pub(crate) fn tick_groups(&mut self) {
        while let Some(group) = self.liveness.due(self.cx.now) {
            if let Some(replica) = self.replicas.get_mut(&group) {
                replica.deadline = Mono::MAX;
            }
            self.raft_input(group, raft::Input::Timeout);
        }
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
        let watching = self.replicas.values();
        let watching = watching.filter(|replica| replica.watched_leader == node);
        let groups: Vec<GroupId> = watching.map(|replica| replica.id).collect();
        for group in groups {
            self.raft_input(group, raft::Input::Wake { heard });
        }
    }

    /// A node restarted: groups that it led need a leader, and sleeping groups led here must wake
    /// before it campaigns in them.
    fn wake_groups_with(&mut self, node: NodeId) {
        let concerned = self.replicas.values().filter(|replica| {
            let holds = || {
                let configuration = replica.raft.configuration();
                configuration.is_some_and(|members| members.contains(node))
            };
            replica.watched_leader == node || (replica.asleep && replica.leads() && holds())
        });
        let groups: Vec<GroupId> = concerned.map(|replica| replica.id).collect();
        for group in groups {
            let heard = self.cx.now;
            self.raft_input(group, raft::Input::Wake { heard });
        }
    }
}
