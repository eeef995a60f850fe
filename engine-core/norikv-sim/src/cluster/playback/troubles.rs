//! What is wrong with a machine, apart from its being down, paused or cut off.

use alloc::vec::Vec;

use norikv_node::io::Input;
use norikv_types::GroupId;

use super::scene::Viewer;

impl Viewer<'_> {
    /// The lasting faults of `host` and of its replica of `group`, the gravest first.
    pub(super) fn troubles(&self, host: usize, group: GroupId) -> Vec<&'static str> {
        let machine = self.cluster.host(host);
        if machine.gone || machine.retired {
            return alloc::vec![if machine.gone {
                "permanently lost"
            } else {
                "disks unusable"
            }];
        }
        let node = machine.process.as_ref().map(|process| &process.node);
        let replica = node.and_then(|node| node.replica(group));
        let is_in_doubt = replica.is_some_and(|own| own.is_in_doubt());
        let is_damaged = replica.is_some_and(|own| own.is_damaged());
        let is_full = self.cluster.now() < machine.full_until;
        let is_low = matches!(
            machine.space(self.cluster.now()),
            Some(Input::Space { free_bytes, reserve_bytes }) if free_bytes < reserve_bytes
        );
        let all = [
            (is_full, "disk full"),
            (machine.hung.is_some(), "disk stalled"),
            (node.is_some() && machine.disk_failing, "disk failing"),
            (self.cluster.has_disk_damage(host), "disk corrupt"),
            (machine.misconfigured, "misconfigured"),
            (is_in_doubt, "recovering"),
            (is_damaged && !is_in_doubt, "log corrupt"),
            (is_low && !is_full, "low on space"),
            (machine.disk_slowness > 1, "slow disk"),
            (!machine.input_cost.is_zero(), "slow CPU"),
            (
                self.cluster.now() < machine.receiver_slow_until,
                "slow to receive",
            ),
            (machine.wall_offset_ms() != 0, "clock skew"),
        ];
        let present = all.into_iter().filter(|(holds, _)| *holds);
        present.map(|(_, words)| words).collect()
    }
}
