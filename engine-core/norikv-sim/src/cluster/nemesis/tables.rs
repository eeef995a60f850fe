//! Corrupts the tables of a node. Peers restore what a table has lost, and a node whose storage no
//! longer opens stays down.

use nori_env::ObjectKind;
use norikv_testkit::{Lie, Scope};

use crate::cluster::plan::{Action, Disk};
use crate::cluster::system::Cluster;

/// Damages what a disk holds. A node that reads the damage has to report it.
pub(super) fn damage(cluster: &mut Cluster, host: usize, action: &Action) -> bool {
    let (machine, prng) = cluster.fault_target(host);

    let tables = Scope::Kind(ObjectKind::Table);
    let hit = match action {
        Action::BitRot {
            disk: Disk::Log, ..
        }
        | Action::LatentSector {
            disk: Disk::Log, ..
        } => return super::logs::damage_log(cluster, host, action),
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
        let node = machine.id;
        cluster.damage_mut().damaged_disks.insert(node);
    }
    hit
}
