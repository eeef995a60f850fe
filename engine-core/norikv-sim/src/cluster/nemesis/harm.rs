//! Damage that no restart repairs, and the nodes that find it.
//!
//! **Invariant: enough good copies of everything acknowledged are left**, votes and ends of logs
//! included: a fault that would leave too few is held back. Peers bring back what a log or
//! a table has lost. A node whose storage no longer opens stays down.

use alloc::collections::BTreeSet;
use alloc::string::ToString;

use nori_env::ObjectKind;
use norikv_node::{FoundingRole, PortError, PortErrorKind};
use norikv_testkit::{Lie, Scope};
use norikv_types::NodeId;

use crate::cluster::host::Host;
use crate::cluster::plan::{Action, Disk};
use crate::cluster::{Simulation, Violation};

impl Simulation {
    /// Whether enough good copies of everything are left if `node` loses its own.
    pub(crate) fn may_damage(&mut self, node: NodeId) -> bool {
        self.forget_repaired_logs();
        self.count_rejoined();
        let mut degraded_nodes = self.degraded_nodes();
        degraded_nodes.insert(node);
        degraded_nodes.len() <= self.config.spare_replicas()
    }

    /// The nodes whose copies do not count: their disks lost something that is not known to be
    /// back, or they are learners of a group that has too few voters.
    pub(super) fn degraded_nodes(&self) -> BTreeSet<NodeId> {
        let mut degraded_nodes: BTreeSet<NodeId> = self.nemesis.damaged_disks.clone();
        degraded_nodes.extend(&self.nemesis.damaged_logs);
        degraded_nodes.extend(&self.operator.incomplete);
        degraded_nodes.extend(self.invariants.demoted(self.config.replication as usize));
        let undecided = |host: &&Host| host.directory.standing == FoundingRole::Undecided;
        degraded_nodes.extend(self.hosts.iter().filter(undecided).map(|host| host.id));
        degraded_nodes
    }

    /// Damages what a disk holds. A node that reads the damage has to report it.
    pub(super) fn damage(&mut self, host: usize, action: &Action) -> bool {
        let prng = &mut self.nemesis.prng;
        let machine = &self.hosts[host];
        let tables = Scope::Kind(ObjectKind::Table);
        let hit = match action {
            Action::BitRot {
                disk: Disk::Log, ..
            }
            | Action::LatentSector {
                disk: Disk::Log, ..
            } => return self.damage_log(host, action),
            Action::BitRot { .. } => machine.data_disk.rot(prng, tables).is_some(),
            Action::LatentSector { .. } => machine
                .data_disk
                .break_random_sector(prng, tables)
                .is_some(),
            Action::Misdirect { writes, .. } => {
                let lie = Lie::misdirected_write(prng.next_u64())
                    .on(Scope::Kind(ObjectKind::Table))
                    .after(u64::from(*writes));
                machine.data_disk.lie(lie);
                true
            }
            _ => false,
        };
        if hit {
            self.nemesis.damaged_disks.insert(self.hosts[host].id);
        }
        hit
    }

    /// Replaces the disks of a node; `false` when it is down for good already.
    pub(super) fn wipe(&mut self, host: usize) -> bool {
        if self.hosts[host].retired {
            return false;
        }
        self.stop(host, true);
        let machine = &mut self.hosts[host];
        machine.retired = true;
        machine.log_disk.wipe();
        machine.data_disk.wipe();
        let id = machine.id;
        self.nemesis.damaged_disks.insert(id);
        true
    }

    /// A node stopped because its disk failed. That is right if its disk was made to fail.
    pub(crate) fn halted(&mut self, host: usize, error: &PortError) {
        let found_damage = error.kind == PortErrorKind::Corrupt && self.has_disk_damage(host);
        let machine = &mut self.hosts[host];
        let found_disk_full =
            error.kind == PortErrorKind::NoSpace && self.now <= machine.full_until;
        let id = machine.id;
        let in_log_only = machine.data_disk.damage().is_empty();
        machine.halted = true;
        if found_damage {
            self.nemesis.detected += 1;
            machine.retired = !in_log_only;
            if in_log_only {
                let after_ms = 20 + self.nemesis.prng.below(1_000);
                self.restart_after(host, after_ms);
            }
        } else if !machine.disk_failing && !found_disk_full {
            self.record_violation(Violation::Halted {
                node: id,
                error: error.to_string(),
            });
        }
    }

    /// Whether the disks of a node hold something else than what was written there.
    pub(crate) fn has_disk_damage(&self, host: usize) -> bool {
        let machine = &self.hosts[host];
        !machine.log_disk.damage().is_empty() || !machine.data_disk.damage().is_empty()
    }

    /// Whether some node may rightly report that its disks are damaged: to a client, or to a node
    /// that forwards a client's call.
    pub(crate) fn any_damage(&self) -> bool {
        (0..self.hosts.len()).any(|host| self.has_disk_damage(host) || self.hosts[host].had_damage)
    }
}
