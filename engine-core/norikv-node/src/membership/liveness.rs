//! Tracks which peers are reachable: by their connections, by their `Alive` items, and by SWIM.
//!
//! **Invariant: a quiesced replica is woken when its leader's node is silent for the shortest
//! election timeout plus [some slack](jitter), has restarted, or loses its connection to this node. A quiesced leader is woken
//! when it loses its majority.** For this each node sends `Alive` with its boot number in every
//! heartbeat interval. The same frame carries the heartbeats of all groups that the node leads;
//! quiesced groups cost nothing more.
//!
//! Requests that were forwarded to a silent node go to another one if repeating them is harmless:
//! the connection to a dead machine is given up only seconds later.

mod damage;
mod jitter;
mod links;
mod stalls;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use nori_raft as raft;
use norikv_protocol::{Member, MemberState};
use norikv_types::{GroupId, Mono, NodeId};

use self::jitter::Slack;
use self::stalls::Stalls;
use super::bootstrap::Bootstrap;
use super::map::MapCopy;
use crate::base::context::Context;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::base::pauses::DELAY_MIN;
use crate::config::RaftOptions;
use crate::io::Output;
use crate::replicas::{LocalReplica, LocalReplicas};
use crate::wire::Item;
use crate::{Event, Membership, MembershipOutput, PortError, TrafficClass};

/// What this node knows of its peers' health, and when it next sends `Alive`.
#[derive(Debug)]
pub(crate) struct Liveness {
    membership: Box<dyn Membership>,
    /// Peers to which there is no connection, and since when.
    down: BTreeMap<NodeId, Mono>,
    congested: BTreeSet<NodeId>,
    stalls: Stalls,
    /// Damage in this node's storage that is not repaired yet.
    damage: Option<PortError>,
    heard: BTreeMap<NodeId, PeerLiveness>,
    /// When to send the next `Alive`; `None` if groups never quiesce.
    heartbeat_at: Option<Mono>,
    /// The next frames must carry `Alive`.
    heartbeat_due: bool,
}

/// The liveness of one peer.
#[derive(Debug)]
struct PeerLiveness {
    /// The boot number in its last `Alive`.
    boot: Option<u64>,
    at: Mono,
    slack: Slack,
    state: PeerState,
    /// How many quiesced local replicas have it as their leader.
    quiesced: u32,
}

/// Any message takes a peer back to `Responsive`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PeerState {
    Responsive,
    /// It has exceeded the silence timeout. This node may have been paused itself and have unread
    /// messages from the peer, so it waits briefly.
    Overdue {
        since: Mono,
    },
    /// The groups that depend on it have been woken.
    Silent,
}

impl PeerLiveness {
    const fn new(now: Mono) -> Self {
        Self {
            boot: None,
            at: now,
            slack: Slack(Duration::ZERO),
            state: PeerState::Responsive,
            quiesced: 0,
        }
    }

    /// When to check it next; `None` if no message is expected from it, or if it is already silent.
    fn deadline(&self, options: &RaftOptions) -> Option<Mono> {
        match self.state {
            _ if self.quiesced == 0 && self.boot.is_none() => None,
            PeerState::Responsive => Some(self.at + silence_timeout(options) + self.slack.0),
            PeerState::Overdue { since } => Some(since + options.heartbeat_interval / 8),
            PeerState::Silent => None,
        }
    }

    fn is_silent(&self) -> bool {
        self.state == PeerState::Silent
    }

    /// Notes a message from the peer.
    fn record_message(&mut self, now: Mono) {
        self.at = self.at.max(now);
        self.state = PeerState::Responsive;
    }
}

impl Liveness {
    /// At first no node among `nodes` is connected.
    pub(crate) fn new(cx: &Context, membership: Box<dyn Membership>, nodes: &[NodeId]) -> Self {
        let options = &cx.config.raft;
        let first_beat = raft::next_beat(options.heartbeat_interval, cx.now);
        let mut liveness = Self {
            membership,
            down: BTreeMap::new(),
            congested: BTreeSet::new(),
            stalls: Stalls::default(),
            damage: None,
            heard: BTreeMap::new(),
            heartbeat_at: options.quiesce_after.map(|_| first_beat),
            heartbeat_due: false,
        };
        for node in nodes.iter().filter(|node| **node != cx.config.id) {
            liveness.disconnect(cx.now, *node);
        }
        liveness
    }

    /// Notes a new connection. Returns whether the peer had none.
    pub(crate) fn connect(&mut self, peer: NodeId) -> bool {
        self.down.remove(&peer).is_some()
    }

    pub(crate) fn disconnect(&mut self, now: Mono, peer: NodeId) {
        self.congested.remove(&peer);
        if !self.is_down(peer) {
            self.down.insert(peer, now);
        }
    }

    /// Introduces the members of a new map to SWIM. The node's first map also tells it the cluster version,
    /// which may exclude peers that are connected already.
    pub(crate) fn follow_map(
        &mut self,
        cx: &mut Context,
        bootstrap: &mut Bootstrap,
        map: &MapCopy,
        is_first: bool,
    ) {
        if is_first {
            for peer in bootstrap.reject_older_peers(cx, map.version()) {
                self.disconnect(cx.now, peer);
            }
        }
        for node in map.unconnected(cx, bootstrap) {
            self.disconnect(cx.now, node);
        }
        self.membership.meet(cx.now, map.nodes());
        // SWIM reports no change when a dead node is removed.
        cx.metrics.members(&self.members(map));
    }

    pub(crate) fn handle_packet(&mut self, now: Mono, from: NodeId, bytes: Bytes) {
        self.membership.handle_packet(now, from, bytes);
    }

    pub(crate) fn leave(&mut self, now: Mono) {
        self.membership.leave(now);
    }

    /// Times SWIM out if its deadline has come. Returns whether it has.
    pub(crate) fn time_out_membership(&mut self, now: Mono) -> bool {
        let is_due = self.membership.poll_timeout().is_some_and(|at| at <= now);
        if is_due {
            self.membership.handle_timeout(now);
        }
        is_due
    }

    /// Sends SWIM's packets up to the next change of a member, and acts on that. Returns its new state.
    pub(crate) fn poll_change(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        bootstrap: &Bootstrap,
        map: &MapCopy,
    ) -> Option<MemberState> {
        let member = loop {
            match self.membership.poll_output()? {
                MembershipOutput::Send { to, .. } if bootstrap.rejects(to) => {}
                MembershipOutput::Send { to, packet } => {
                    cx.outbox.push_back(Output::Datagram { to, packet });
                }
                MembershipOutput::Changed(member) => break member,
            }
        };
        let state = member.state;
        if matches!(state, MemberState::Faulty | MemberState::Left) {
            self.mark_unreachable(cx, replicas, member.node);
        }
        cx.emit_event(Event::Member(member));
        cx.metrics.members(&self.members(map));
        Some(state)
    }

    pub(crate) fn poll_timeout(&self, options: &RaftOptions) -> Option<Mono> {
        let silences = self
            .heard
            .values()
            .filter_map(|peer| peer.deadline(options));
        silences
            .chain(self.heartbeat_at)
            .chain(self.membership.poll_timeout())
            .min()
    }

    /// Whether there is no connection to a peer.
    pub(crate) fn is_down(&self, peer: NodeId) -> bool {
        self.down.contains_key(&peer)
    }

    /// Since when there has been no connection to a peer.
    pub(crate) fn down_since(&self, peer: NodeId) -> Option<Mono> {
        self.down.get(&peer).copied()
    }

    /// The nodes that are in one of these states, according to SWIM.
    pub(crate) fn nodes_in(&self, states: &[MemberState]) -> BTreeSet<NodeId> {
        let members = self.membership.members().into_iter();
        let members = members.filter(|member| states.contains(&member.state));
        members.map(|member| member.node).collect()
    }

    /// Whether a peer has exceeded the silence timeout.
    pub(crate) fn is_silent(&self, node: NodeId) -> bool {
        self.heard.get(&node).is_some_and(PeerLiveness::is_silent)
    }

    /// Whether a peer is neither disconnected nor silent.
    pub(crate) fn may_respond(&self, node: NodeId) -> bool {
        !self.is_down(node) && !self.is_silent(node)
    }

    /// The peers that are disconnected or silent. One may come twice.
    pub(crate) fn absent(&self) -> impl Iterator<Item = NodeId> {
        let silent = self.heard.iter().filter(|(_, peer)| peer.is_silent());
        self.down
            .keys()
            .chain(silent.map(|(node, _)| node))
            .copied()
    }

    /// Whether `node` is this node, or a connected peer that is neither silent nor given up by SWIM.
    pub(crate) fn is_live(&self, cx: &Context, node: NodeId) -> bool {
        let is_gone = || {
            self.nodes_in(&[MemberState::Faulty, MemberState::Left])
                .contains(&node)
        };
        node == cx.config.id || self.may_respond(node) && !is_gone()
    }

    /// Wakes the groups that depend on a lost `node`, whose last message came at `heard`: those that
    /// it leads, and those led here that have no majority without it. An awake leader without a
    /// majority steps down.
    pub(crate) fn wake_groups_of(
        &self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        node: NodeId,
        heard: Mono,
    ) {
        let is_lost = |voter: &&NodeId| **voter == node || !self.may_respond(**voter);
        let lacks_majority = |members: &raft::Configuration| {
            members.voters().iter().filter(is_lost).count() * 2 >= members.voters().len()
        };
        replicas.input_where(cx, &raft::Input::Wake { heard }, |replica| {
            let is_quiesced_leader = replica.is_quiesced && replica.leads();
            replica.watched_leader == node
                || (is_quiesced_leader && replica.raft.configuration().is_some_and(lacks_majority))
        });
    }

    /// This node did not run for `delay`, and so could not hear its peers.
    pub(crate) fn excuse_delay(&mut self, now: Mono, delay: Duration) {
        for peer in self.heard.values_mut().filter(|peer| !peer.is_silent()) {
            peer.at = now.min(peer.at + delay);
        }
    }

    /// Marks and returns the peers that have just become silent, each with the time of its last
    /// message.
    fn mark_silent_peers(&mut self, options: &RaftOptions, now: Mono) -> Vec<(NodeId, Mono)> {
        let mut silent = Vec::new();
        for (node, heard) in &mut self.heard {
            if heard.deadline(options).is_none_or(|at| at > now) {
                continue;
            }
            heard.state = match heard.state {
                PeerState::Responsive => PeerState::Overdue { since: now },
                PeerState::Overdue { .. } => {
                    silent.push((*node, heard.at + heard.slack.0));
                    PeerState::Silent
                }
                PeerState::Silent => unreachable!("a silent peer has no deadline"),
            };
        }
        silent
    }

    /// Watches the leader that a drained replica relies on while it is quiesced.
    pub(crate) fn watch_leader(&mut self, cx: &Context, replica: &mut LocalReplica) {
        let leader = replica
            .raft
            .leader()
            .filter(|leader| *leader != cx.config.id);
        let watched = leader.filter(|_| replica.is_quiesced).unwrap_or(NodeId(0));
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
            peer.quiesced += 1;
            // The leader has just sent a message for this group.
            peer.record_message(cx.now);
        }
    }

    /// Stops watching the leader of a replica that wakes or is removed.
    pub(crate) fn unwatch_leader(&mut self, replica: &LocalReplica) {
        if replica.watched_leader == NodeId(0) {
            return;
        }
        let peer = self.heard.get_mut(&replica.watched_leader);
        let peer = peer.expect("a watched leader stays known");
        assert!(peer.quiesced > 0, "each replica is counted once");
        peer.quiesced -= 1;
    }

    /// Handles a peer's `Alive`. A new boot number means that the peer has restarted.
    pub(crate) fn handle_alive(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        from: NodeId,
        boot: u64,
    ) {
        let now = cx.now;
        let heard = self
            .heard
            .entry(from)
            .or_insert_with(|| PeerLiveness::new(now));
        if heard.boot == Some(boot) {
            heard.slack.observe(&cx.config.raft, now.since(heard.at));
        }
        heard.record_message(now);
        let restarted = heard.boot.replace(boot) != Some(boot);
        #[cfg(feature = "mutants")]
        let restarted = restarted && !mutants::new_start_unnoticed();
        if restarted {
            wake_groups_with(cx, replicas, from);
        }
    }

    /// Schedules `Alive`. Returns the peers that have just become silent, each with the time of its
    /// last message.
    pub(crate) fn handle_timeout(&mut self, cx: &Context) -> Vec<(NodeId, Mono)> {
        if self.heartbeat_at.is_some_and(|at| at <= cx.now) {
            let interval = cx.config.raft.heartbeat_interval;
            self.heartbeat_at = Some(raft::next_beat(interval, cx.now));
            self.heartbeat_due = true;
        }
        self.mark_silent_peers(&cx.config.raft, cx.now)
    }

    /// Appends `Alive` to the control frame of every connected peer, if it is due.
    pub(crate) fn send_alive(&mut self, cx: &mut Context, map: &MapCopy) {
        if !core::mem::take(&mut self.heartbeat_due) {
            return;
        }
        let boot = cx.config.boot;
        for node in map.nodes() {
            if *node != cx.config.id && !self.is_down(*node) {
                cx.frames
                    .push(*node, TrafficClass::Control, &Item::Alive { boot });
            }
        }
    }

    /// Sends the host's message to a peer, unless that is down or congested.
    pub(crate) fn send_to_host(
        &self,
        cx: &mut Context,
        bootstrap: &Bootstrap,
        to: NodeId,
        bytes: Bytes,
    ) {
        if bootstrap.accepts(to) && !self.is_down(to) && !self.is_congested(to) {
            cx.frames
                .push(to, TrafficClass::Forward, &Item::Host { bytes });
        }
    }

    /// Tells the Rafts of a node that is disconnected or considered dead, and wakes its groups.
    pub(crate) fn mark_unreachable(
        &self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        node: NodeId,
    ) {
        if let Some(peer) = self.heard.get(&node) {
            self.wake_groups_of(cx, replicas, node, peer.at);
        }
        let input = raft::Input::Unreachable(node);
        replicas.input_where(cx, &input, |replica| replica.has_member(node));
    }

    /// Every node of the cluster, in order of ids.
    pub(crate) fn members(&self, map: &MapCopy) -> Vec<Member> {
        let mut members = self.membership.members();
        if map.get().is_some() {
            members.retain(|member| map.nodes().contains(&member.node));
        }
        for node in map.nodes() {
            if !members.iter().any(|member| member.node == *node) {
                members.push(Member {
                    node: *node,
                    state: MemberState::Unknown,
                    incarnation: 0,
                    metadata: Bytes::new(),
                });
            }
        }
        members.sort_by_key(|member| member.node);
        members
    }
}

/// Wakes the leader of a quiesced follower that gets a pre-vote from a third node. Only the link
/// between those two may be cut. A leader that slept on would be deposed without learning of it.
pub(crate) fn wake_challenged_leader(
    cx: &mut Context,
    replicas: &mut LocalReplicas,
    from: NodeId,
    group: GroupId,
    message: &raft::Message,
) {
    let follows_other =
        |replica: &LocalReplica| ![NodeId(0), from].contains(&replica.watched_leader);
    if matches!(message.body, raft::Body::PreVote { .. })
        && replicas.get(group).is_some_and(follows_other)
    {
        // A follower's read reaches the leader in every release. No request has the id 0.
        let (read, mode) = (raft::ReadId(0), raft::ReadMode::Follower { lease: false });
        replicas.input(cx, group, raft::Input::Read { read, mode });
    }
}

/// How long a node may be silent before the groups that it leads are woken. Their election timeouts
/// then count from its last message, so quiescence delays no election.
const fn silence_timeout(options: &RaftOptions) -> Duration {
    options.election_timeout_min
}

/// A node restarted: groups that it led need a leader, and quiesced groups led here must wake
/// before it campaigns in them.
fn wake_groups_with(cx: &mut Context, replicas: &mut LocalReplicas, node: NodeId) {
    let wake = raft::Input::Wake { heard: cx.now };
    replicas.input_where(cx, &wake, |replica| {
        let is_led_here = replica.is_quiesced && replica.leads() && replica.has_member(node);
        replica.watched_leader == node || is_led_here
    });
}

impl Liveness {
    /// Moves the node's time to `now`. If the node was paused, its peers are not blamed for the silence.
    /// `due` is when it should have woken up, and is only needed after a gap of [`DELAY_MIN`].
    pub(crate) fn advance_time(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        now: Mono,
        due: Option<Mono>,
    ) {
        if now < cx.now {
            // The node's time never goes back, so the groups would not notice the jump by themselves.
            replicas.input_where(cx, &raft::Input::ClockJumped, |_| true);
        }
        if now.since(cx.now) >= DELAY_MIN
            && let Some(delay) = cx.pauses.note_gap(cx.now, now, due)
        {
            replicas.excuse_delay(now, delay);
            self.excuse_delay(now, delay);
        }
        cx.now = cx.now.max(now);
    }
}
