//! Heals the cluster when the fault phase of a run ends.
//!
//! **Invariant: every fault that a restart can heal is healed.** With `heal_majority_first`, a
//! majority is healed first and must serve requests while the other nodes stay broken.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{GroupId, Mono, NodeId};

use crate::cluster::system::Cluster;

/// Ends the fault phase. With `heal_majority_first`, a minority of the nodes stays broken.
pub(super) fn end_faults(cluster: &mut Cluster) {
    if cluster.config().heal_majority_first {
        let mut ids: Vec<NodeId> = cluster.hosts().iter().map(|host| host.id).collect();
        cluster.fault_prng().shuffle(&mut ids);
        cluster.forget_repaired_logs();
        let lost = cluster.degraded_nodes();
        ids.sort_by_key(|id| !lost.contains(id));
        ids.retain(|id| can_spare(cluster, *id));
        ids.truncate(cluster.config().spare_replicas());
        cluster.damage_mut().left_broken = ids.into_iter().collect();
    }
    heal_all(cluster);
    let broken: Vec<NodeId> = cluster.damage().left_broken.iter().copied().collect();
    for node in broken {
        if cluster.fault_prng().below(2) == 0 {
            cluster.kill(node);
        } else {
            let others = cluster.others(node);
            let cuts = others
                .into_iter()
                .flat_map(|other| [(node, other), (other, node)]);
            cluster.cut_until(Mono::MAX, cuts);
        }
    }
    expect_leaders(cluster);
}

/// Heals the nodes that `end_faults` left broken.
pub(crate) fn heal_rest(cluster: &mut Cluster) {
    cluster.damage_mut().left_broken.clear();
    heal_all(cluster);
    expect_leaders(cluster);
}

/// Whether each group has a majority without the node, counting only replicas that can vote.
fn can_spare(cluster: &Cluster, node: NodeId) -> bool {
    let mut configurations = cluster.invariants().configurations_in_use();
    configurations.all(|(group, own)| {
        let votes = |voter: &&NodeId| {
            let holds = cluster.invariants().is_present(**voter, group);
            // A damaged disk may turn out to be unusable at the next start.
            let is_sound = !cluster.damage().damaged_disks.contains(voter)
                && !cluster.damage().damaged_logs.contains(voter);
            **voter != node && holds && is_sound && !cluster.is_lacking(**voter, group)
        };
        let majority = |voters: &[NodeId]| voters.iter().filter(votes).count() * 2 > voters.len();
        majority(own.voters()) && (!own.is_joint() || majority(own.outgoing()))
    })
}

/// Starts the convergence check. From now on every group must be able to elect a leader.
fn expect_leaders(cluster: &mut Cluster) {
    let (now, groups) = (cluster.now(), (0..cluster.config().groups).map(GroupId));
    cluster.checkers_mut().convergence.begin(now, groups);
}

/// Heals everything except the nodes in `left_broken`.
fn heal_all(cluster: &mut Cluster) {
    cluster.heal();
    for host in 0..cluster.hosts().len() {
        let (now, node) = (cluster.now(), cluster.host(host).id);
        let machine = cluster.host_mut(host);
        machine.paused_until = Mono::ZERO;
        machine.receiver_slow_until = Mono::ZERO;
        machine.disk_slowness = 1;
        machine.input_cost = Duration::ZERO;
        machine.full_until = machine.full_until.min(now);
        machine.log_disk.set_capacity(None);
        machine.data_disk.set_capacity(None);
        cluster.network_mut().slow_receiver(node, Duration::ZERO);
        super::correct(cluster, host);
        cluster.restart_host(host);
    }
}
