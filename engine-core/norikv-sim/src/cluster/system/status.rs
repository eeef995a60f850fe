//! The actual state of the cluster, and what its nodes report.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_node::health::{Condition, GroupHealth};
use norikv_placement::ClusterMap;
use norikv_protocol::NodeStatus;
use norikv_types::{GroupId, NodeId};

use super::Cluster;
use crate::cluster::host::Host;
use crate::cluster::invariant::{is_quorum, placed, zones};

impl Cluster {
    /// The newest map that a running node knows.
    pub(crate) fn newest_map(&self) -> Option<&ClusterMap> {
        let processes = self.hosts.iter().filter_map(|host| host.process.as_ref());
        let maps = processes.filter_map(|process| process.node.map());
        maps.max_by_key(|map| map.revision)
    }

    /// The status of every node that an operator can reach.
    pub(crate) fn views(&self) -> Vec<NodeStatus> {
        let hosts = self.hosts.iter().filter(|host| self.answers(host));
        hosts
            .filter_map(|host| Some(host.process.as_ref()?.node.status()))
            .collect()
    }

    pub(crate) fn health(&self) -> Vec<GroupHealth> {
        GroupHealth::of_all(&self.views())
    }

    /// Describes a group that does not serve according to the health model.
    pub(crate) fn health_problem(&self) -> Option<String> {
        let mut groups = self.health().into_iter();
        let health = groups.find(|own| own.condition() != Condition::Serves)?;
        Some(format!(
            "the health model reports {:?}: {health:?}",
            health.condition()
        ))
    }

    /// Whether some node is connected to a majority of the group.
    pub(crate) fn can_serve(&self, group: GroupId) -> bool {
        let is_cut =
            |one, other| self.network.is_cut(one, other) || self.network.is_cut(other, one);
        let mut hosts = self.hosts.iter().filter(|host| self.answers(host));
        hosts.any(|host| self.has_majority(group, |voter| !is_cut(host.id, voter)))
    }

    /// Whether the group has a majority with `node`, and none without it.
    pub(crate) fn needs(&self, group: GroupId, node: NodeId) -> bool {
        !self.has_majority(group, |voter| voter != node) && self.has_majority(group, |_| true)
    }

    /// Whether the running voters that hold their data and `count` are a majority.
    fn has_majority(&self, group: GroupId, count: impl Fn(NodeId) -> bool) -> bool {
        let votes = |node| {
            let host = self.host_of(node).map(|host| &self.hosts[host]);
            count(node)
                && host.is_some_and(|host| self.answers(host) && !host.halted)
                && self.checkers.invariants.is_present(node, group)
                && !self.checkers.invariants.is_doubtful(node, group)
        };
        self.checkers
            .invariants
            .configuration(group)
            .is_some_and(|members| is_quorum(members, votes))
    }

    fn answers(&self, host: &Host) -> bool {
        host.process.is_some()
            && host.paused_until <= self.now + PAUSE_NOTICED
            && !self.damage.left_broken.contains(&host.id)
    }

    /// Returns the reason why a group is not fully replicated, or `None` if it is.
    pub(crate) fn under_replicated(&self, group: GroupId) -> Option<String> {
        let (at, own) = self.checkers.invariants.committed_config(group)?;
        let few = own.voters().len() < self.config.replication as usize;
        if own.is_joint() || !own.learners().is_empty() || few {
            return Some(format!("{group} is left with {own:?}"));
        }
        if let Some(node) = own.voters().iter().find(|node| self.is_gone(**node)) {
            return Some(format!(
                "{node} is gone, but its replica of {group} has not been replaced"
            ));
        }
        let lacks = |node: &&NodeId| {
            !self.is_retired(**node) && !self.checkers.invariants.holds_up_to(**node, group, at)
        };
        let lacking = own.voters().iter().find(lacks);
        lacking.map(|node| format!("{node} has no replica of {group}"))
    }

    /// Describes a node that still has a replica of `group` but is no longer a member, if any.
    pub(crate) fn stray_replica(&self, group: GroupId) -> Option<String> {
        let own = self.checkers.invariants.configuration(group)?;
        let ids = self.hosts.iter().map(|host| host.id);
        let mut up = ids.filter(|id| !self.is_retired(*id));
        let stray_replica =
            |id: &NodeId| !own.contains(*id) && self.checkers.invariants.is_present(*id, group);
        let node = up.find(stray_replica)?;
        Some(format!("{node} still has a replica of {group}"))
    }

    /// Describes a misplaced replica, or a node whose address or zone is outdated in the cluster
    /// map.
    pub(crate) fn misplaced(&self) -> Option<String> {
        let map = self.newest_map()?;
        let is_there = |node| !self.is_retired(node);
        let knows = |host: &Host| {
            map.member(host.id).is_some_and(|known| {
                let entry = host.entry(&self.config);
                (&known.peer_address, &known.zone) == (&entry.peer_address, &entry.zone)
            })
        };
        let mut hosts = self.hosts.iter().filter(|host| !host.retired);
        if let Some(host) = hosts.find(|host| !knows(host)) {
            return Some(format!(
                "the cluster map lacks the current address or zone of {}",
                host.id
            ));
        }
        // A group stays where it is from when its replicas are found to differ until they are found equal.
        let is_pinned = |group: &GroupId| {
            self.checkers.divergent_group == Some(*group)
                && (self.views().iter()).any(|view| !view.divergences.is_empty())
        };
        let mut groups = map.group_ids().filter(|group| !is_pinned(group));
        groups.find_map(|group| {
            let own = self.checkers.invariants.configuration(group)?;
            placed::misplaced(map, group, own, is_there)
                .or_else(|| zones::shared(map, group, is_there))
        })
    }

    /// The data groups, followed by the group that stores the cluster map.
    pub(crate) fn all_groups(&self) -> impl Iterator<Item = GroupId> + use<> {
        (0..self.config.groups).map(GroupId).chain([GroupId::MAP])
    }

    /// A key in each group that no client or watcher uses.
    pub(crate) fn key_of_each_group(&self) -> BTreeMap<GroupId, Bytes> {
        let mut keys = BTreeMap::new();
        let mut number = 0;
        while keys.len() < self.config.groups as usize {
            let key = Bytes::from(format!("probe/{number}"));
            keys.entry(self.group_of(&key)).or_insert(key);
            number += 1;
        }
        keys
    }

    pub(crate) fn others(&self, node: NodeId) -> Vec<NodeId> {
        let ids = self.hosts.iter().map(|host| host.id);
        ids.filter(|id| *id != node).collect()
    }

    /// The machines that are not gone.
    pub(crate) fn members(&self) -> Vec<usize> {
        (0..self.hosts.len())
            .filter(|host| !self.hosts[*host].gone)
            .collect()
    }

    pub(super) fn is_gone(&self, node: NodeId) -> bool {
        self.host_of(node).is_some_and(|host| self.hosts[host].gone)
    }

    pub(crate) fn is_retired(&self, node: NodeId) -> bool {
        let host = self.host_of(node);
        host.is_none_or(|host| self.hosts[host].retired)
    }
}

/// A node that is paused for longer counts as unreachable.
const PAUSE_NOTICED: Duration = Duration::from_millis(250);
