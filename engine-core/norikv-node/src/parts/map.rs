//! The cluster's map, as this node knows it.
//!
//! **Invariant: a node's copy only gets newer, and is always a map that the map's group has
//! committed.** The map is the value of one key, which a group of its own replicates. Nodes
//! exchange the revisions of their copies, and the node with the newer copy sends it. So every node
//! knows the members and the places of the replicas without asking a quorum. Its copy may be a
//! moment behind.
//!
//! | file | concern |
//! |---|---|
//! | `changes` | changes the map by compare-and-set |
//! | `planner` | the leader of the map's group replaces missing nodes and rebalances |
//! | `survey` | collects the current members of all groups |
//! | `placing` | leaders of groups move replicas to the nodes in the map |

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_placement::{ClusterMap, NodeEntry};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono, NodeId};

use super::changes::placing::Placing;
use super::map_tasks::{MapGoal, MapTasks, Requester};
use super::planner::{PlanCache, Planner};
use crate::mismatch::Ids;
use crate::node::Node;
use crate::wire::Item;
use crate::{Answer, Event, Failure, KnownAccess, Lane, MapStatus, NodeConfig, Output};

/// This node's copy of the map, and its work on the map.
#[derive(Debug)]
pub(crate) struct MapCopy {
    pub(crate) map: Option<Box<ClusterMap>>,
    /// The members of the cluster; without a map, its initial nodes.
    pub(crate) nodes: Vec<NodeId>,
    /// The revisions that connected peers have.
    known: BTreeMap<NodeId, Option<u64>>,
    /// When to run [`Node::poll_map`] next; `None` while the cluster has no map.
    poll_at: Option<Mono>,
    /// The applied index of the map's group when the map was last looked up here.
    pub(crate) seen: LogIndex,
    /// This node was removed from the cluster: it refuses all calls.
    pub(crate) dismissed: bool,
    /// A survey has shown that only groups whose plan has this node list it as a member.
    pub(crate) is_only_where_planned: bool,
    pub(crate) tasks: MapTasks,
    pub(crate) planner: Planner,
    pub(crate) placing: Placing,
}

impl MapCopy {
    pub(crate) fn new(config: &NodeConfig, now: Mono) -> Self {
        let mut copy = Self {
            map: None,
            nodes: config.nodes.clone(),
            known: BTreeMap::new(),
            poll_at: config.directory.has_map().then_some(now),
            seen: LogIndex(0),
            dismissed: false,
            is_only_where_planned: false,
            tasks: MapTasks::default(),
            planner: Planner::default(),
            placing: Placing::default(),
        };
        copy.put(config.map.clone().map(Box::new));
        copy
    }

    pub(crate) const fn poll_timeout(&self) -> Option<Mono> {
        self.poll_at
    }

    fn put(&mut self, map: Option<Box<ClusterMap>>) {
        if let Some(map) = &map {
            self.nodes = map.members.iter().map(|member| member.node).collect();
        }
        self.map = map;
        self.is_only_where_planned = false;
        self.planner.cache = PlanCache::default();
    }

    fn revision(&self) -> Option<u64> {
        self.map.as_ref().map(|map| map.revision)
    }
}

impl Node {
    /// The newest map of the cluster that this node knows.
    #[must_use]
    pub fn map(&self) -> Option<&ClusterMap> {
        self.map.map.as_deref()
    }

    /// The clients' access rules. Once the node has a map, they change only with [`Output::Map`].
    #[must_use]
    pub fn access(&self) -> KnownAccess {
        match (self.map(), &self.cx.config.access) {
            (Some(map), _) => KnownAccess::Map(map.access.clone()),
            (None, Some(initial)) if self.founding.precedes_map(&self.cx.config.directory) => {
                KnownAccess::Founding(initial.clone())
            }
            // A map may exist, and may have revoked the initial rules.
            (None, _) => KnownAccess::Unknown,
        }
    }

    /// The cluster version, which every member supports, as far as this node knows.
    pub(crate) fn version(&self) -> u16 {
        self.map().map_or(1, |map| map.version)
    }

    /// The nodes that should hold a group. The first of them should lead it.
    pub(crate) fn plan_of(&self, group: GroupId) -> &[NodeId] {
        match self.map() {
            Some(map) => map.replicas(group),
            None => self.cx.router.replicas(group),
        }
    }

    pub(crate) const fn poll_map_soon(&mut self) {
        self.map.poll_at = Some(self.cx.now);
    }

    /// Does the regular work on the map.
    pub(crate) fn poll_map(&mut self) {
        if self.map.poll_at.is_none_or(|at| self.cx.now < at) {
            return;
        }
        if !self.cx.config.directory.has_map() {
            self.map.poll_at = None;
            return;
        }
        self.map.poll_at = Some(self.cx.now + POLL_INTERVAL);
        if self.map().is_none() {
            // A connected member answers with its map.
            let peers: Vec<NodeId> = self.map.known.keys().copied().collect();
            peers.into_iter().for_each(|peer| self.send_revision(peer));
        }
        self.look_up_map();
        self.note_gone();
        self.update_own_entry();
        if self.map.dismissed {
            self.map.poll_at = None;
            return;
        }
        if self.leads_map() {
            self.broadcast_map();
            self.plan_map();
        }
        if self.map().is_some() && self.may_be_leaving_groups() && self.is_regaining_votes() {
            self.start_survey();
        }
        self.place_all();
    }

    pub(crate) fn leads_map(&self) -> bool {
        self.replicas.led(GroupId::MAP).is_some()
    }

    /// Reads the map from the local replica if that has applied new entries.
    fn look_up_map(&mut self) {
        let Some(own) = self.replicas.get(GroupId::MAP) else {
            return;
        };
        if own.applied.index != self.map.seen {
            self.map.seen = own.applied.index;
            self.start_map_task(
                MapGoal::Look,
                Requester::Internal,
                self.cx.now + MAP_TIMEOUT,
            );
        }
    }

    /// Updates this node's map entry: the node may be new, or have another directory or address.
    fn update_own_entry(&mut self) {
        let Some(map) = self.map() else { return };
        let own = self.cx.config.id;
        let Some(known) = map.member(own) else {
            // A map from before this node's invitation has no entry for it either, so check whether
            // the node was removed.
            if map.was_removed(own) && !core::mem::replace(&mut self.map.dismissed, true) {
                self.cx.emit_event(Event::Dismissed);
                self.fail_all();
            }
            return;
        };
        // The new id ends the wait of a node that lost its disk: see `readiness`.
        let directory = if self.is_regaining_votes() {
            known.directory
        } else {
            self.cx.config.directory.id.0
        };
        let entry = NodeEntry {
            node: own,
            role: known.role,
            directory,
            ..self.cx.config.entry.clone()
        };
        let invited = matches!(known.role, norikv_placement::NodeRole::Invited { .. });
        if invited || entry != *known {
            let change = norikv_placement::MapChange::Introduce(entry);
            self.start_map_task_once(MapGoal::Change(change));
        }
    }

    /// Replaces the copy here if `map` is newer.
    pub(crate) fn learn_map(&mut self, map: ClusterMap) {
        if self.map.revision() >= Some(map.revision) {
            return;
        }
        let revision = map.revision;
        self.cx.outbox.push_back(Output::Map(Box::new(map.clone())));
        self.map.put(Some(Box::new(map)));
        let nodes = self.map.nodes.clone();
        let own = self.cx.config.id;
        for node in nodes.iter().filter(|node| **node != own) {
            if !self.map.known.contains_key(node) && !self.accepts_peer(*node) {
                self.down.insert(*node);
            }
        }
        self.membership.meet(self.cx.now, &nodes);
        self.drain_membership();
        self.cx.emit_event(Event::MapLearnt { revision });
        self.poll_map_soon();
        self.resume_all_parked();
    }

    /// Sends the revision of the local copy to a newly connected peer that supports maps.
    pub(crate) fn map_peer_up(&mut self, peer: NodeId) {
        if self.cx.config.version_max > 1 && self.founding.understands_maps(peer) {
            self.map.known.insert(peer, None);
            if self.map().is_some() {
                self.send_revision(peer);
            }
        }
    }

    pub(crate) fn map_peer_down(&mut self, peer: NodeId) {
        self.map.known.remove(&peer);
    }

    fn send_revision(&mut self, to: NodeId) {
        let revision = self.map.revision();
        let item = Item::MapRevision { revision };
        self.cx.frames.push(to, Lane::Control, &item);
    }

    /// Sends the map to a peer with an older revision, or asks a peer with a newer one for its map.
    pub(crate) fn handle_map_revision(&mut self, from: NodeId, revision: Option<u64>) {
        self.map.known.insert(from, revision);
        let own = self.map.revision();
        if own > revision {
            self.send_map(from);
        } else if own < revision {
            self.send_revision(from);
        }
    }

    /// A peer sends its map.
    pub(crate) fn handle_map(&mut self, from: NodeId, bytes: &Bytes) {
        match ClusterMap::try_decode(bytes) {
            Ok(map) => {
                self.map.known.insert(from, Some(map.revision));
                self.learn_map(map);
                self.send_revision(from);
            }
            Err(error) => self.cx.emit_event(Event::Misuse {
                group: GroupId::MAP,
                from,
                detail: format!("{error}"),
            }),
        }
    }

    /// Sends the map to every peer that is behind.
    pub(crate) fn broadcast_map(&mut self) {
        let own = self.map.revision();
        let known = self.map.known.iter();
        let behind = known.filter(|(_, revision)| **revision < own);
        let behind: Vec<NodeId> = behind.map(|(peer, _)| *peer).collect();
        for peer in behind {
            self.send_map(peer);
        }
    }

    fn send_map(&mut self, to: NodeId) {
        if let Some(map) = self.map() {
            let bytes = map.encode().into();
            self.cx.frames.push(to, Lane::Control, &Item::Map { bytes });
        }
    }

    /// Answers a request for the map.
    pub(crate) fn map_answer(&self) -> Result<Answer, Failure> {
        match self.map() {
            Some(map) => Ok(Answer::Map(Box::new(map.clone()))),
            None => Err(self.no_map()),
        }
    }

    /// Why there is no map.
    pub(crate) fn no_map(&self) -> Failure {
        let lacking =
            self.cx.config.nodes.iter().filter(|node| {
                **node != self.cx.config.id && !self.founding.understands_maps(**node)
            });
        let lacking: Vec<NodeId> = lacking.copied().collect();
        let message = match lacking.as_slice() {
            _ if self.cx.config.directory.has_map() => {
                format!(
                    "{} has not learnt the cluster's map yet; ask again in a moment",
                    self.cx.config.id
                )
            }
            [] => String::from("the cluster's map is being made; ask again in a moment"),
            nodes => {
                let nodes = Ids(nodes);
                format!(
                    "the cluster has no map: it is made once nodes {nodes} run this release, too; start or upgrade them"
                )
            }
        };
        Failure::refused(ErrorKind::NoLeader, message)
    }

    pub(crate) fn map_status(&self) -> Option<MapStatus> {
        let map = self.map()?;
        Some(MapStatus {
            revision: map.revision,
            version: map.version,
            awaited: self.awaited_by_planner(map),
            removed: self.map.dismissed,
            group: self.group_status(GroupId::MAP),
        })
    }
}

/// How often a node checks for work on the map.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout of the node's own reads and changes of the map.
pub(crate) const MAP_TIMEOUT: Duration = Duration::from_secs(5);
/// The key that holds the map, in the map's group.
pub(crate) const MAP_KEY: &[u8] = b"map";
