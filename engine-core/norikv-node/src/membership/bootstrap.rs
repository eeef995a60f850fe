//! Bootstraps a cluster, and decides which peers this node accepts.
//!
//! **Invariant: a node whose directory is empty holds no replica and votes for nobody until it
//! knows whether the cluster exists.** It learns that from the introductions of its peers. Each peer
//! introduces itself on every connection before its first frame, and again on request.
//!
//! **A cluster starts at the highest version that the bootstrapping members of the map's group support.** An initial
//! node that starts after the first map is rejected if its release is older. Every later increase
//! needs all members, since one that is absent may hold data by then.
//!
//! | file | job |
//! |---|---|
//! | `compatibility` | rejects the peers of other clusters, and of releases that are too old |
//! | `decision` | decides whether this node is a founder, of the cluster and of the map's group |

mod compatibility;
mod decision;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_protocol::Failure;
use norikv_types::{ErrorKind, GroupId, Mono, NodeId};

use self::compatibility::{rejection, too_old};
use crate::base::context::Context;
use crate::config::NodeConfig;
use crate::mismatch::Ids;
use crate::wire::{FrameReader, Introduction, Item};
use crate::{
    BootstrapRole, Directory, Event, FrameRejection, InitialCluster, Mismatch, Setting,
    TrafficClass,
};

/// The peers' introductions, and the progress of the decision to found or join.
#[derive(Debug)]
pub(crate) struct Bootstrap {
    peers: BTreeMap<NodeId, Peer>,
    /// When this node started.
    since: Mono,
    /// When a peer last introduced itself for the first time.
    last_met: Mono,
    phase: Phase,
    /// A decision that the host is making durable. It has no effect until then.
    settling: Option<Directory>,
    /// Whether this node has founded the map's group since it started.
    founded_map: bool,
}

#[derive(Debug)]
enum Phase {
    /// The directory is empty, and the node asks its peers whether the cluster exists.
    Undecided {
        query_at: Mono,
        /// What the node waits for, as last reported to the operator.
        reported: Option<Event>,
    },
    /// The directory's role is durable. The decision about the map's group may follow later.
    Decided,
}

/// Another node, as it introduced itself on its last connection.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Peer {
    /// It belongs to this node's cluster.
    Known(Introduction),
    /// It was rejected because of this mismatch.
    Rejected(Mismatch),
}

impl Bootstrap {
    pub(crate) fn new(config: &NodeConfig, now: Mono) -> Self {
        let phase = match config.directory.standing {
            BootstrapRole::Undecided => Phase::Undecided {
                query_at: now + QUERY_INTERVAL,
                reported: None,
            },
            BootstrapRole::Founder | BootstrapRole::Joined => Phase::Decided,
        };
        Self {
            peers: BTreeMap::new(),
            since: now,
            last_met: now,
            phase,
            settling: None,
            founded_map: false,
        }
    }

    pub(crate) const fn poll_timeout(&self) -> Option<Mono> {
        match self.phase {
            Phase::Undecided { query_at, .. } => Some(query_at),
            Phase::Decided => None,
        }
    }

    fn introduction_of(&self, peer: NodeId) -> Option<&Introduction> {
        match self.peers.get(&peer)? {
            Peer::Known(introduction) => Some(introduction),
            Peer::Rejected(_) => None,
        }
    }

    /// The highest cluster version that this node or an accepted peer supports; 0 for any other node.
    pub(crate) fn supported_version(&self, cx: &Context, node: NodeId) -> u16 {
        if node == cx.config.id {
            return cx.config.version_max;
        }
        self.introduction_of(node)
            .map_or(0, |theirs| theirs.version_max)
    }

    /// The highest cluster version that the nodes of the first map support; 0 while one of them has not
    /// reported its own.
    pub(crate) fn initial_version(&self, cx: &Context) -> u16 {
        let counts = |node: &&NodeId| !is_latecomer(cx, **node) || self.accepts(**node);
        let nodes = cx.config.nodes.iter().filter(counts);
        let versions = nodes.map(|node| self.supported_version(cx, *node));
        versions.min().unwrap_or(0)
    }

    /// The version of the first map. A founder that is down, or was replaced, does not lower it: other nodes may
    /// have heard from it, and served by the [initial version](Self::initial_version). If it returns with an
    /// older release, every member rejects it by this map, like an initial node that starts late.
    pub(crate) fn first_map_version(&self, cx: &Context) -> u16 {
        let counts = |node: &&NodeId| {
            self.introduction_of(**node).is_some()
                || (self.outdated(**node).is_some() && !is_latecomer(cx, **node))
        };
        let peers = cx.config.nodes.iter().filter(counts);
        let versions = peers.map(|node| self.supported_version(cx, *node));
        versions.fold(cx.config.version_max, u16::min)
    }

    /// The rejection of `peer`, if its release is [too old for a rolling upgrade](Setting::Outdated).
    pub(crate) fn outdated(&self, peer: NodeId) -> Option<&Mismatch> {
        match self.peers.get(&peer)? {
            Peer::Rejected(mismatch) => {
                matches!(mismatch.setting, Setting::Outdated { .. }).then_some(mismatch)
            }
            Peer::Known(_) => None,
        }
    }

    /// The boot number in a peer's introduction, if its host has drawn one.
    pub(crate) fn boot_of(&self, peer: NodeId) -> Option<u64> {
        let boot = self.introduction_of(peer)?.boot;
        (boot != 0).then_some(boot)
    }

    /// Whether a node without a map has evidence that the cluster has none yet. An empty directory
    /// is no evidence, and neither is a founder's missing copy of the map.
    pub(crate) fn precedes_map(&self, directory: &Directory) -> bool {
        if directory.has_map() {
            return self.founded_map;
        }
        let reports_no_map = |peer: &Peer| match peer {
            Peer::Known(Introduction { directory, .. }) => {
                directory.standing == BootstrapRole::Founder && !directory.has_map()
            }
            Peer::Rejected(_) => false,
        };
        match directory.standing {
            BootstrapRole::Undecided => false,
            BootstrapRole::Founder => true,
            BootstrapRole::Joined => self.peers.values().any(reports_no_map),
        }
    }

    /// Whether the peer was rejected. Nothing is sent to such a peer.
    pub(crate) fn rejects(&self, peer: NodeId) -> bool {
        matches!(self.peers.get(&peer), Some(Peer::Rejected(_)))
    }

    /// Handles a peer's introduction, and returns whether the peer is accepted. `version` is the cluster's.
    pub(crate) fn handle_introduction(
        &mut self,
        cx: &mut Context,
        version: u16,
        from: NodeId,
        introduction: &[u8],
    ) -> bool {
        let peer = compatibility::check(cx, version, from, introduction)
            .map_or_else(Peer::Rejected, Peer::Known);
        let before = self.peers.insert(from, peer.clone());
        if before.is_none() {
            self.last_met = cx.now;
        }
        match peer {
            Peer::Rejected(mismatch) => {
                if before != Some(Peer::Rejected(mismatch.clone())) {
                    cx.emit_event(Event::PeerRefused(mismatch));
                }
                false
            }
            Peer::Known(_) => {
                self.decide(cx);
                true
            }
        }
    }

    /// Rejects the accepted peers that do not support the `version` of this node's first map, and returns
    /// them. The node that created the map may not have met them.
    pub(crate) fn reject_older_peers(&mut self, cx: &mut Context, version: u16) -> Vec<NodeId> {
        let mut rejected = Vec::new();
        for node in Vec::from_iter(self.peers.keys().copied()) {
            if let Some(theirs) = self.introduction_of(node)
                && let Some(setting) = too_old(theirs.version_max, version)
            {
                let mismatch = rejection(cx, node, setting, None);
                self.peers.insert(node, Peer::Rejected(mismatch.clone()));
                cx.emit_event(Event::PeerRefused(mismatch));
                rejected.push(node);
            }
        }
        rejected
    }

    /// Whether this node accepts frames and packets from a peer.
    pub(crate) fn accepts(&self, from: NodeId) -> bool {
        self.introduction_of(from).is_some()
    }

    /// The items of a frame, unless its sender or its envelope is rejected.
    pub(crate) fn open_frame<'a>(
        &self,
        cx: &mut Context,
        from: NodeId,
        bytes: &'a [u8],
    ) -> Option<FrameReader<'a>> {
        let opened = if self.accepts(from) {
            FrameReader::open(bytes, cx.config.cluster, from, cx.config.id)
        } else if self.rejects(from) {
            // Its rejection was reported when it introduced itself.
            return None;
        } else {
            Err(FrameRejection::Stranger)
        };
        opened
            .map_err(|reason| cx.emit_event(Event::FrameRefused { from, reason }))
            .ok()
    }

    /// Handles an item while this node is undecided. Peers that have decided may send any kind.
    pub(crate) fn handle_item_while_undecided(
        &mut self,
        cx: &mut Context,
        version: u16,
        from: NodeId,
        item: Item,
    ) {
        match item {
            Item::Introduction { bytes, asks } => {
                self.handle_reintroduction(cx, version, from, &bytes, asks);
            }
            Item::Request(request) => {
                let failure = self.undecided_failure(cx, ErrorKind::NotLeader);
                cx.reject_request(from, &request, None, failure);
            }
            Item::Raft { .. }
            | Item::Reply(_)
            | Item::Chunk(_)
            | Item::Fetch(_)
            | Item::Alive { .. }
            | Item::NoReplica { .. }
            | Item::Join { .. }
            | Item::NotMember { .. }
            | Item::Offer(_)
            | Item::NoExport(_)
            | Item::Progress(_)
            | Item::MemberQuery { .. }
            | Item::MapRevision { .. }
            | Item::Map { .. }
            | Item::Invite { .. }
            | Item::Clock { .. }
            | Item::LostEntries(_)
            | Item::Sent { .. }
            | Item::Space(_)
            | Item::Disk(_)
            | Item::Host { .. }
            | Item::Size(_)
            | Item::AskTerms(_)
            | Item::AskGroupTerms(..)
            | Item::Terms(..)
            | Item::Blocked { .. }
            | Item::Pull(_)
            | Item::Changes(_)
            | Item::Repair(_)
            | Item::Verify(_)
            | Item::AwaitsCommit(_)
            | Item::Committed(_)
            | Item::Behind(_) => {}
        }
    }

    /// A peer introduces itself again, with its present state.
    pub(crate) fn handle_reintroduction(
        &mut self,
        cx: &mut Context,
        version: u16,
        from: NodeId,
        bytes: &Bytes,
        asks: bool,
    ) {
        if self.handle_introduction(cx, version, from, bytes) && asks {
            introduce_to(cx, from, false);
        }
    }

    /// Asks the other nodes again, and reports those that have not answered.
    pub(crate) fn handle_timeout(&mut self, cx: &mut Context) {
        if self.poll_timeout().is_none_or(|at| cx.now < at) {
            return;
        }
        let obstacle = self.obstacle(cx);
        let Phase::Undecided { query_at, reported } = &mut self.phase else {
            unreachable!("only an undecided node has a timeout");
        };
        *query_at = cx.now + QUERY_INTERVAL;
        // A peer may have decided since it introduced itself.
        for (node, peer) in &self.peers {
            if matches!(peer, Peer::Known(_)) {
                introduce_to(cx, *node, true);
            }
        }
        if cx.now.since(self.since) >= REPORT_AFTER && obstacle != *reported {
            reported.clone_from(&obstacle);
            obstacle.into_iter().for_each(|event| cx.emit_event(event));
        }
    }

    /// What keeps this node from deciding. A missing node may still show that the cluster exists.
    fn obstacle(&self, cx: &Context) -> Option<Event> {
        let (awaited, joining) = (self.awaited(cx), self.join_only_nodes(cx));
        if awaited.is_empty() {
            (!joining.is_empty()).then_some(Event::BootstrapBlocked(joining))
        } else {
            Some(Event::AwaitsPeers(awaited))
        }
    }

    /// The initial nodes that take no part in a bootstrap, which may include this one.
    fn join_only_nodes(&self, cx: &Context) -> Vec<NodeId> {
        let joins_only = |node: &NodeId| match self.peers.get(node) {
            _ if *node == cx.config.id => cx.config.initial_cluster == InitialCluster::JoinOnly,
            Some(Peer::Known(theirs)) => theirs.joins_only,
            Some(Peer::Rejected(_)) | None => false,
        };
        cx.config.nodes.iter().copied().filter(joins_only).collect()
    }

    /// The nodes whose responses are missing.
    fn awaited(&self, cx: &Context) -> Vec<NodeId> {
        let nodes = cx.config.nodes.iter().copied();
        let answers = |node: &NodeId| *node == cx.config.id || self.accepts(*node);
        nodes.filter(|node| !answers(node)).collect()
    }

    /// The failure of a call that comes before the decision.
    pub(crate) fn undecided_failure(&self, cx: &Context, kind: ErrorKind) -> Failure {
        let own = cx.config.id;
        if let Some(outdated) = cx.config.nodes.iter().find_map(|node| self.outdated(*node)) {
            return Failure::rejected(kind, format!("{outdated}"));
        }
        let message = match self.awaited(cx).as_slice() {
            [] if self.join_only_nodes(cx).is_empty() => format!("{own} is still starting"),
            [] => format!("{own} has no data and must not bootstrap a cluster; see its log"),
            awaited => {
                let awaited = Ids(awaited);
                format!(
                    "{own} has no data yet and is waiting to hear from nodes {awaited} whether the cluster exists"
                )
            }
        };
        Failure::rejected(kind, message)
    }
}

/// Whether the router places the map's group. A custom one need not, and its cluster then never has a map.
pub(super) fn can_have_map(cx: &Context) -> bool {
    !cx.router.replicas(GroupId::MAP).is_empty()
}

/// Whether the map's group was bootstrapped without `node`.
fn is_latecomer(cx: &Context, node: NodeId) -> bool {
    let directory = &cx.config.directory;
    let mut founders = directory.map_founders.iter();
    directory.has_map() && !founders.any(|(founder, _)| *founder == node)
}

fn introduce_to(cx: &mut Context, to: NodeId, asks: bool) {
    let bytes = cx.config.introduction();
    let item = Item::Introduction { bytes, asks };
    cx.frames.push(to, TrafficClass::Control, &item);
}

/// How often an undecided node asks again.
const QUERY_INTERVAL: Duration = Duration::from_millis(500);
/// After this time without a decision the operator is told which answers are missing.
const REPORT_AFTER: Duration = Duration::from_secs(2);
