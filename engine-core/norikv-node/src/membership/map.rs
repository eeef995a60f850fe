//! The cluster's map, as this node knows it.
//!
//! **Invariant: a node's copy only gets newer, and is always a map that the map's group has
//! committed.** The map is the value of one key, which a group of its own replicates. Nodes
//! exchange the revisions of their copies, and the node with the newer copy sends it. So every node
//! knows the members and the places of the replicas without asking a quorum. Its copy may be a
//! moment behind.

pub(crate) mod gate;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use nori_raft::Configuration;
use norikv_placement::ClusterMap;
use norikv_protocol::{Failure, KnownAccess, Response, cluster_version};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono, NodeId};

use super::bootstrap::{Bootstrap, can_have_map};
use crate::base::context::Context;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::config::NodeConfig;
use crate::io::Output;
use crate::wire::Item;
use crate::{Event, TrafficClass};

/// This node's copy of the map, and the revisions of its peers' copies.
#[derive(Debug)]
pub(crate) struct MapCopy {
    map: Option<Box<ClusterMap>>,
    /// The members of the cluster; without a map, its initial nodes.
    nodes: Vec<NodeId>,
    /// The revisions that connected peers have.
    known: BTreeMap<NodeId, Option<u64>>,
    /// The removed nodes that were reported for having removed this node too.
    split: BTreeSet<NodeId>,
    /// When the regular work on the map is due; `None` while the cluster has no map.
    poll_at: Option<Mono>,
    /// This node was removed from the cluster: it rejects all calls.
    is_dismissed: bool,
}

impl MapCopy {
    pub(crate) fn new(config: &NodeConfig, now: Mono) -> Self {
        Self {
            map: config.map.clone().map(Box::new),
            nodes: config
                .map
                .as_ref()
                .map_or_else(|| config.nodes.clone(), nodes_of),
            known: BTreeMap::new(),
            split: BTreeSet::new(),
            poll_at: config.directory.has_map().then_some(now),
            is_dismissed: false,
        }
    }

    /// Replaces the copy if `map` is newer. Returns whether it is.
    pub(crate) fn adopt(&mut self, cx: &mut Context, map: ClusterMap) -> bool {
        #[cfg(feature = "mutants")]
        if mutants::outranks_recovery(self.revision(), map.revision) {
            return false;
        }
        if self.revision() >= Some(map.revision) {
            return false;
        }
        // The copy takes effect before it is stored. A crash only returns to an older committed map.
        cx.outbox.push_back(Output::Map(Box::new(map.clone())));
        self.nodes = nodes_of(&map);
        cx.clocks.set_members(&self.nodes);
        self.map = Some(Box::new(map));
        self.poll_soon(cx.now);
        true
    }

    /// Decodes the map that a peer sent, and notes its revision.
    pub(crate) fn receive(
        &mut self,
        cx: &mut Context,
        from: NodeId,
        bytes: &[u8],
    ) -> Option<ClusterMap> {
        match decode(cx, bytes) {
            Ok(map) => {
                self.known.insert(from, Some(map.revision));
                Some(map)
            }
            Err(detail) => {
                let group = GroupId::MAP;
                cx.emit_event(Event::Misuse {
                    group,
                    from,
                    detail,
                });
                None
            }
        }
    }

    /// Handles an item from a removed node. Such a node only learns of its removal. Its own map is
    /// never adopted, but shows whether it went on without this node.
    pub(crate) fn handle_removed(&mut self, cx: &mut Context, from: NodeId, item: Item) {
        match item {
            Item::MapRevision { revision } => {
                let is_first = self.known.insert(from, revision).flatten().is_none();
                if is_first || revision < self.revision() {
                    self.send(cx, from);
                }
            }
            Item::Map { bytes } if !self.is_removed(cx) => {
                let theirs = ClusterMap::decode(&bytes);
                if theirs.is_some_and(|map| map.was_removed(cx.config.id))
                    && self.split.insert(from)
                {
                    cx.emit_event(Event::Split { peer: from });
                }
            }
            Item::Raft { .. }
            | Item::Request(_)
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
            | Item::Introduction { .. }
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

    /// Whether the map says that this node was removed. A map from before its invitation does not.
    pub(crate) fn is_removed(&self, cx: &Context) -> bool {
        self.was_removed(cx.config.id)
    }

    /// Whether `node` was removed. No Raft message may pass between it and a member: after a recovery
    /// their logs differ, even within one term.
    pub(crate) fn was_removed(&self, node: NodeId) -> bool {
        self.get().is_some_and(|map| map.was_removed(node))
    }

    /// Whether `members` has fewer voters than the plan of `group`.
    pub(crate) fn lacks_voters(
        &self,
        cx: &Context,
        group: GroupId,
        members: &Configuration,
    ) -> bool {
        members.voters().len() < self.plan_of(cx, group).len()
    }

    /// Schedules the next poll. Returns whether the regular work on the map is due now.
    pub(crate) fn start_poll(&mut self, cx: &mut Context) -> bool {
        if self.poll_at.is_none_or(|at| cx.now < at) {
            return false;
        }
        if !cx.config.directory.has_map() {
            self.stop_polling();
            return false;
        }
        self.poll_at = Some(cx.now + POLL_INTERVAL);
        if self.map.is_none() {
            // A connected member answers with its map.
            for peer in self.known.keys() {
                self.send_revision(cx, *peer);
            }
        }
        true
    }

    pub(crate) const fn poll_soon(&mut self, now: Mono) {
        self.poll_at = Some(now);
    }

    pub(crate) const fn stop_polling(&mut self) {
        self.poll_at = None;
    }

    /// Dismisses this node if the map says that it was removed. Returns whether that is news.
    pub(crate) fn check_dismissal(&mut self, cx: &mut Context) -> bool {
        let is_newly_dismissed = !self.is_dismissed && self.is_removed(cx);
        if is_newly_dismissed {
            self.is_dismissed = true;
            cx.emit_event(Event::Dismissed);
        }
        is_newly_dismissed
    }

    pub(crate) fn get(&self) -> Option<&ClusterMap> {
        self.map.as_deref()
    }

    /// The members of the cluster; without a map, its initial nodes.
    pub(crate) fn nodes(&self) -> &[NodeId] {
        &self.nodes
    }

    /// The members that have neither sent a revision nor been accepted by `bootstrap`.
    pub(crate) fn unconnected(&self, cx: &Context, bootstrap: &Bootstrap) -> Vec<NodeId> {
        let others = self
            .nodes
            .iter()
            .copied()
            .filter(|node| *node != cx.config.id);
        others
            .filter(|node| !self.known.contains_key(node) && !bootstrap.accepts(*node))
            .collect()
    }

    /// The cluster version, which every member supports; 0 without a map.
    pub(crate) fn version(&self) -> u16 {
        self.get().map_or(0, |map| map.version)
    }

    /// The nodes that should hold a group. The first of them should lead it.
    pub(crate) fn plan_of<'a>(&'a self, cx: &'a Context, group: GroupId) -> &'a [NodeId] {
        match self.get() {
            Some(map) => map.replicas(group),
            None => cx.router.replicas(group),
        }
    }

    /// The clients' access rules.
    pub(crate) fn access(&self, cx: &Context, bootstrap: &Bootstrap) -> KnownAccess {
        match (self.get(), &cx.config.access) {
            (Some(map), _) => KnownAccess::Map(map.access.clone()),
            (None, Some(initial)) if bootstrap.precedes_map(&cx.config.directory) => {
                KnownAccess::Founding(initial.clone())
            }
            // A map may exist, and may have revoked the initial rules.
            (None, _) => KnownAccess::Unknown,
        }
    }

    pub(crate) const fn is_dismissed(&self) -> bool {
        self.is_dismissed
    }

    pub(crate) const fn poll_timeout(&self) -> Option<Mono> {
        self.poll_at
    }

    fn revision(&self) -> Option<u64> {
        self.get().map(|map| map.revision)
    }

    /// Sends the revision of the local copy to a newly connected peer.
    pub(crate) fn peer_up(&mut self, cx: &mut Context, peer: NodeId) {
        self.known.insert(peer, None);
        if self.get().is_some() {
            self.send_revision(cx, peer);
        }
    }

    pub(crate) fn peer_down(&mut self, peer: NodeId) {
        self.known.remove(&peer);
    }

    pub(crate) fn send_revision(&self, cx: &mut Context, to: NodeId) {
        let revision = self.revision();
        let item = Item::MapRevision { revision };
        cx.frames.push(to, TrafficClass::Control, &item);
    }

    /// Sends the map to a peer with an older revision, or asks a peer with a newer one for its map.
    pub(crate) fn handle_revision(
        &mut self,
        cx: &mut Context,
        from: NodeId,
        revision: Option<u64>,
    ) {
        self.known.insert(from, revision);
        let local = self.revision();
        if local > revision {
            self.send(cx, from);
        } else if local < revision {
            self.send_revision(cx, from);
        }
    }

    /// Sends the map to every peer that is behind.
    pub(crate) fn broadcast(&self, cx: &mut Context) {
        for (peer, revision) in &self.known {
            if *revision < self.revision() {
                self.send(cx, *peer);
            }
        }
    }

    fn send(&self, cx: &mut Context, to: NodeId) {
        if let Some(map) = self.get() {
            let bytes = map.encode().into();
            cx.frames
                .push(to, TrafficClass::Control, &Item::Map { bytes });
        }
    }

    /// Answers a request for the map.
    pub(crate) fn respond(&self, cx: &Context, bootstrap: &Bootstrap) -> Result<Response, Failure> {
        match self.get() {
            Some(map) => Ok(Response::Map(Box::new(map.clone()))),
            None => Err(no_map(cx, bootstrap)),
        }
    }
}

/// Why there is no map.
pub(crate) fn no_map(cx: &Context, bootstrap: &Bootstrap) -> Failure {
    let own = cx.config.id;
    let message = if !can_have_map(cx) {
        String::from("the cluster has no map, since its router does not place the map's group")
    } else if cx.config.directory.has_map() {
        format!("{own} has not received the cluster map yet; try again shortly")
    } else {
        match gate::remedy(cx, bootstrap, &cx.config.nodes, cluster_version::MIN) {
            Some(remedy) => format!("the cluster has no map yet; {remedy}"),
            None => String::from("the cluster map is being created; try again shortly"),
        }
    };
    Failure::rejected(ErrorKind::NoLeader, message)
}

/// Decodes a peer's map, and checks that this cluster can have it. An adopted map is stored, and only a higher
/// revision replaces it.
fn decode(cx: &Context, bytes: &[u8]) -> Result<ClusterMap, String> {
    let map = ClusterMap::try_decode(bytes).map_err(|error| format!("{error}"))?;
    // The last plan is that of the map's own group.
    let (groups, expected) = (map.groups.len().saturating_sub(1), cx.config.groups);
    if u32::try_from(groups) != Ok(expected) {
        return Err(format!("the map has {groups} groups instead of {expected}"));
    }
    if map.index_floor() > INDEX_FLOOR_MAX {
        return Err(format!(
            "the map's revision {} is out of range",
            map.revision
        ));
    }
    Ok(map)
}

fn nodes_of(map: &ClusterMap) -> Vec<NodeId> {
    map.members.iter().map(|member| member.node).collect()
}

/// How often a node checks for work on the map.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Recovered groups continue above the floor, which the revision determines. Raft accepts no higher index.
const INDEX_FLOOR_MAX: LogIndex = LogIndex(u64::MAX >> 1);
