//! Replaces a corrupt group by a snapshot that no leader has offered.
//!
//! **Invariant: such a snapshot changes only the storage, and is at or above the applied index.** Raft is not
//! told. The replica holds its applies during the transfer, and installs the snapshot once its own log has
//! committed that far. The storage then skips the entries that the snapshot covers. Nothing is erased first,
//! so a crash at any step leaves the old state or the new.

use norikv_protocol::RepairState;
use norikv_types::GroupId;

use super::Snapshots;
use super::inbound::Phase;
use crate::base::context::Context;
use crate::replicas::{LocalReplica, LocalReplicas};

impl Snapshots {
    pub(crate) fn is_receiving(&self, group: GroupId) -> bool {
        self.inbound.contains_key(&group)
    }

    pub(crate) fn is_receiving_any(&self) -> bool {
        !self.inbound.is_empty()
    }

    /// Why the last transfer for a repair of `group` has failed, if it has.
    pub(crate) fn take_repair_failure(&mut self, group: GroupId) -> Option<RepairState> {
        self.failed_repairs.remove(&group)
    }

    /// Installs the complete snapshots that the log has caught up with.
    pub(crate) fn install_repairs(&mut self, cx: &mut Context, replicas: &LocalReplicas) {
        while let Some((&group, inbound)) = self.inbound.iter_mut().find(|(group, inbound)| {
            let is_in_log = |replica: &LocalReplica| {
                let log = replica.raft.status();
                let reached = log.commit_index.min(log.durable_index);
                reached >= inbound.at().index && !replica.raft.is_damaged()
            };
            inbound.is_repair
                && inbound.phase == Phase::Complete
                // A suspended replica fits its log to the storage when it starts.
                && (replicas.is_suspended(**group) || replicas.get(**group).is_some_and(is_in_log))
        }) {
            inbound.phase = Phase::Accepted;
            self.install_if_drained(cx, replicas, group);
        }
    }
}
