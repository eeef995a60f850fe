//! Heals the cluster when the fault phase of a run ends.
//!
//! **Invariant: every fault that a restart can heal is healed.** With `heal_majority_first`, a
//! majority is healed first and must serve requests while the other nodes stay broken.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{GroupId, Mono, NodeId};

use crate::cluster::Simulation;

impl Simulation {
    /// Ends the fault phase. With `heal_majority_first`, a minority of the nodes stays broken.
    pub(super) fn end_faults(&mut self) {
        if self.config.heal_majority_first {
            let mut ids: Vec<NodeId> = self.hosts.iter().map(|host| host.id).collect();
            self.nemesis.prng.shuffle(&mut ids);
            self.forget_repaired_logs();
            let lost = self.degraded_nodes();
            ids.sort_by_key(|id| !lost.contains(id));
            ids.retain(|id| self.can_spare(*id));
            ids.truncate(self.config.spare_replicas());
            self.nemesis.left_broken = ids.into_iter().collect();
        }
        self.heal_all();
        let broken: Vec<NodeId> = self.nemesis.left_broken.iter().copied().collect();
        for node in broken {
            if self.nemesis.prng.below(2) == 0 {
                self.kill(node);
            } else {
                let others = self.others(node);
                let cuts = others
                    .into_iter()
                    .flat_map(|other| [(node, other), (other, node)]);
                self.cut_until(Mono::MAX, cuts);
            }
        }
        self.expect_leaders();
    }

    /// Whether each group has a majority without the node, counting only replicas that can vote.
    fn can_spare(&self, node: NodeId) -> bool {
        let mut groups = self
            .all_groups()
            .filter_map(|id| Some((id, self.invariants.configuration(id)?)));
        groups.all(|(group, own)| {
            let votes = |voter: &&NodeId| {
                let holds = self.invariants.is_present(**voter, group);
                // A damaged disk may turn out to be unusable at the next start.
                let is_sound = !self.nemesis.damaged_disks.contains(voter)
                    && !self.nemesis.damaged_logs.contains(voter);
                **voter != node && holds && is_sound && !self.is_lacking(**voter, group)
            };
            let majority =
                |voters: &[NodeId]| voters.iter().filter(votes).count() * 2 > voters.len();
            majority(own.voters()) && (!own.is_joint() || majority(own.outgoing()))
        })
    }

    /// Heals the nodes that `end_faults` left broken.
    pub(crate) fn heal_rest(&mut self) {
        self.nemesis.left_broken.clear();
        self.heal_all();
        self.expect_leaders();
    }

    /// Starts the convergence check. From now on every group must be able to elect a leader.
    fn expect_leaders(&mut self) {
        let groups = (0..self.config.groups).map(GroupId);
        self.convergence.begin(self.now, groups);
    }

    /// Heals everything except the nodes in `left_broken`.
    fn heal_all(&mut self) {
        self.heal_links();
        for host in 0..self.hosts.len() {
            let machine = &mut self.hosts[host];
            machine.paused_until = Mono::ZERO;
            machine.receiver_slow_until = Mono::ZERO;
            machine.disk_slowness = 1;
            machine.input_cost = Duration::ZERO;
            machine.full_until = machine.full_until.min(self.now);
            machine.log_disk.set_capacity(None);
            machine.data_disk.set_capacity(None);
            self.network.slow_receiver(machine.id, Duration::ZERO);
            self.correct(host);
            self.restart_host(host);
        }
    }

    /// Restarts a node. If its process is still running on a failed disk, it is stopped first.
    pub(super) fn restart_host(&mut self, host: usize) {
        let machine = &self.hosts[host];
        if self.nemesis.left_broken.contains(&machine.id)
            || (machine.process.is_some()
                && !machine.disk_failing
                && !machine.halted
                && !machine.retired)
        {
            return;
        }
        let lost_power = machine.log_disk.is_off() || machine.data_disk.is_off();
        let power_cut = lost_power || self.nemesis.prng.below(2) == 0;
        self.stop(host, power_cut);
        self.start(host);
    }
}
