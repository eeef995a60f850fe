//! Membership faults: new nodes join, and existing nodes are lost permanently.
//!
//! **Invariant: the operator only invites and starts new nodes, and removes lost nodes from the
//! cluster map.** The nodes themselves then decide where to place the replicas.

use alloc::vec::Vec;

use norikv_placement::{ClusterMap, MapChange, NodeRole};
use norikv_types::{Mono, NodeId, WallMs};

use crate::cluster::Simulation;
use crate::cluster::host::Host;
use crate::cluster::nemesis::NemesisEvent;
use crate::cluster::operator::{CALL_TIMEOUT_MS, GRACE_MS};

impl Simulation {
    /// The newest map that a running node knows.
    pub(crate) fn newest_map(&self) -> Option<&ClusterMap> {
        let processes = self.hosts.iter().filter_map(|host| host.process.as_ref());
        let maps = processes.filter_map(|process| process.node.map());
        maps.max_by_key(|map| map.revision)
    }

    /// Invites a node. Returns `false` if there is no cluster map yet, since the map assigns node
    /// ids.
    pub(super) fn invite(&mut self) -> bool {
        if self.newest_map().is_none() {
            return false;
        }
        let until = WallMs(u64::MAX);
        self.change_map(MapChange::Invite { until });
        let count = self.hosts.len() + 1;
        self.nemesis_after(CALL_TIMEOUT_MS + GRACE_MS, NemesisEvent::Invited { count });
        true
    }

    /// Invites again if the invitation had no effect.
    pub(super) fn invite_again(&mut self, count: usize) {
        if self.hosts.len() < count && !self.invite() {
            self.nemesis_after(CALL_TIMEOUT_MS, NemesisEvent::Invited { count });
        }
    }

    /// Starts a machine for each newly assigned node id. The new machine is partitioned from the
    /// nodes that are deliberately left broken.
    pub(super) fn start_invited(&mut self) {
        let next = self.newest_map().map_or(NodeId(0), |map| map.next_node);
        loop {
            let id = NodeId(self.hosts.len() as u64 + 1);
            if id >= next {
                return;
            }
            let mut host = Host::new(id, &self.config, &mut self.prng);
            host.volume_bytes = self.operator.next_volume_bytes.take();
            self.hosts.push(host);
            self.operator.counters.joined += 1;
            let broken = self.nemesis.left_broken.iter();
            let cuts: Vec<(NodeId, NodeId)> = broken
                .flat_map(|broken| [(*broken, id), (id, *broken)])
                .collect();
            self.cut_until(Mono::MAX, cuts);
            self.start(self.hosts.len() - 1);
        }
    }

    /// Shuts a node down permanently. Returns `false` and does nothing if too few other nodes would
    /// be left to take over its replicas.
    pub(super) fn lose(&mut self, host: usize, removed: bool) -> bool {
        let node = self.hosts[host].id;
        let takes_part = |map: &ClusterMap, id| {
            let member = map.member(id);
            member.is_some_and(|member| member.role == NodeRole::Active)
        };
        let others = self.newest_map().map_or(0, |map| {
            let hosts = self.hosts.iter().filter(|other| !other.retired);
            let others = hosts.filter(|other| other.id != node && takes_part(map, other.id));
            others.count()
        });
        if others < self.config.replication as usize {
            self.nemesis.held_back += 1;
            return false;
        }
        // The planner replaces only one missing node by itself, and waits for the operator if there are two.
        let is_second = self.hosts.iter().any(|other| other.gone);
        self.scrap(host);
        if removed || is_second {
            self.nemesis_after(CALL_TIMEOUT_MS, NemesisEvent::Remove { host });
        }
        true
    }

    /// Keeps the founder that never starts switched off, and has the operator replace it.
    pub(super) fn leave_out_absent_founder(&mut self) {
        let Some(host) = self
            .config
            .absent_founder()
            .and_then(|node| self.host_of(node))
        else {
            return;
        };
        self.scrap(host);
        let count = self.hosts.len() + 1;
        self.nemesis_after(GRACE_MS, NemesisEvent::Invited { count });
        self.nemesis_after(CALL_TIMEOUT_MS, NemesisEvent::Remove { host });
    }

    /// Switches a machine off for good.
    pub(super) fn scrap(&mut self, host: usize) {
        self.lose_disks(host);
        self.hosts[host].retired = true;
        self.hosts[host].gone = true;
    }

    /// Requests the removal of a lost node from the cluster, and retries until the request takes
    /// effect.
    pub(super) fn remove(&mut self, host: usize) {
        let node = self.hosts[host].id;
        let leaves = self.newest_map().is_some_and(|map| {
            let member = map.member(node);
            member.is_none_or(|member| member.role == NodeRole::Leaving)
        });
        if !leaves {
            self.change_map(MapChange::Remove(node));
            self.nemesis_after(CALL_TIMEOUT_MS + GRACE_MS, NemesisEvent::Remove { host });
        }
    }
}
