//! Membership faults: new nodes join, and existing nodes are lost permanently.
//!
//! **Invariant: the operator only invites and starts new nodes, and removes lost nodes from the
//! cluster map.** The nodes themselves then decide where to place the replicas.

use alloc::vec::Vec;

use norikv_placement::{ClusterMap, MapChange, NodeRole};
use norikv_types::{Mono, NodeId, WallMs};

use super::{CALL_TIMEOUT_MS, GRACE_MS, Operator, OperatorEvent};
use crate::cluster::system::{Cluster, Upcall};

impl Operator {
    /// Invites a node. Returns `false` if there is no cluster map yet, since the map assigns node
    /// ids.
    pub(crate) fn invite(&self, cluster: &mut Cluster) -> bool {
        if cluster.newest_map().is_none() {
            return false;
        }
        let until = WallMs(u64::MAX);
        self.change_map(cluster, MapChange::Invite { until });
        let count = cluster.hosts().len() + 1;
        cluster.set_timer_after(
            CALL_TIMEOUT_MS + GRACE_MS,
            Upcall::Operator(OperatorEvent::Invited { count }),
        );
        true
    }

    /// Invites again if the invitation had no effect.
    pub(super) fn invite_again(&self, cluster: &mut Cluster, count: usize) {
        if cluster.hosts().len() < count && !self.invite(cluster) {
            cluster.set_timer_after(
                CALL_TIMEOUT_MS,
                Upcall::Operator(OperatorEvent::Invited { count }),
            );
        }
    }

    /// Starts a machine for each newly assigned node id. The new machine is partitioned from the
    /// nodes that are deliberately left broken.
    pub(crate) fn start_invited(&mut self, cluster: &mut Cluster) {
        let next = cluster.newest_map().map_or(NodeId(0), |map| map.next_node);
        loop {
            let id = NodeId(cluster.hosts().len() as u64 + 1);
            if id >= next {
                return;
            }
            let host = cluster.add_host();
            cluster.host_mut(host).volume_bytes = self.next_volume_bytes.take();
            cluster.counters_mut().operator.joined += 1;
            let broken = cluster.damage().left_broken.iter();
            let cuts: Vec<(NodeId, NodeId)> = broken
                .flat_map(|broken| [(*broken, id), (id, *broken)])
                .collect();
            cluster.cut_until(Mono::MAX, cuts);
            cluster.start(host);
        }
    }

    /// Shuts a node down permanently. Returns `false` and does nothing if too few other nodes would
    /// be left to take over its replicas.
    pub(crate) fn lose(&self, cluster: &mut Cluster, host: usize, removed: bool) -> bool {
        let node = cluster.host(host).id;
        let takes_part = |map: &ClusterMap, id| {
            let member = map.member(id);
            member.is_some_and(|member| member.role == NodeRole::Active)
        };
        let others = cluster.newest_map().map_or(0, |map| {
            let hosts = cluster.hosts().iter().filter(|other| !other.retired);
            let others = hosts.filter(|other| other.id != node && takes_part(map, other.id));
            others.count()
        });
        if others < cluster.config().replication as usize {
            return false;
        }
        // The planner replaces only one missing node by itself, and waits for the operator if there are two.
        let is_second = cluster.hosts().iter().any(|other| other.gone);
        cluster.scrap(host);
        if removed || is_second {
            cluster.set_timer_after(
                CALL_TIMEOUT_MS,
                Upcall::Operator(OperatorEvent::Remove { host }),
            );
        }
        true
    }

    /// Keeps the founder that never starts switched off, and has the operator replace it.
    pub(crate) fn leave_out_absent_founder(&self, cluster: &mut Cluster) {
        let Some(host) = cluster
            .config()
            .absent_founder()
            .and_then(|node| cluster.host_of(node))
        else {
            return;
        };
        cluster.scrap(host);
        let count = cluster.hosts().len() + 1;
        cluster.set_timer_after(GRACE_MS, Upcall::Operator(OperatorEvent::Invited { count }));
        cluster.set_timer_after(
            CALL_TIMEOUT_MS,
            Upcall::Operator(OperatorEvent::Remove { host }),
        );
    }

    /// Requests the removal of a lost node from the cluster, and retries until the request takes
    /// effect.
    pub(crate) fn remove(&self, cluster: &mut Cluster, host: usize) {
        let node = cluster.host(host).id;
        let leaves = cluster.newest_map().is_some_and(|map| {
            let member = map.member(node);
            member.is_none_or(|member| member.role == NodeRole::Leaving)
        });
        if !leaves {
            self.change_map(cluster, MapChange::Remove(node));
            cluster.set_timer_after(
                CALL_TIMEOUT_MS + GRACE_MS,
                Upcall::Operator(OperatorEvent::Remove { host }),
            );
        }
    }
}
