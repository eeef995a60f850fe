//! A replica reports that it is an old copy only if it is one. From then on its vote is in doubt.

use alloc::format;
use alloc::vec::Vec;

use norikv_types::{GroupId, NodeId};

use super::Invariants;
use super::recovered::Replica;
use crate::cluster::Violation;

impl Invariants {
    /// What a copy of the node's disks holds now.
    pub(crate) fn copy(&self, node: NodeId) -> Vec<(GroupId, Replica)> {
        let own = self.replicas.iter().filter(|((own, _), _)| *own == node);
        own.map(|((_, group), replica)| (*group, replica.clone()))
            .collect()
    }

    /// The node's disks are put back to a [`copy`](Self::copy).
    pub(crate) fn put_back(&mut self, node: NodeId, copy: Vec<(GroupId, Replica)>) {
        self.lost(node);
        for (group, mut replica) in copy {
            replica.is_old_copy = true;
            self.replicas.insert((node, group), replica);
        }
    }

    /// Checks and records a replica's report that it is an old copy.
    pub(crate) fn rolled_back(&mut self, node: NodeId, group: GroupId) -> Result<(), Violation> {
        let replica = self.replicas.entry((node, group)).or_default();
        replica.doubtful = true;
        if replica.is_old_copy {
            return Ok(());
        }
        let what = format!("{node} mistakes its intact replica of {group} for an outdated copy");
        Err(Violation::Mishandled { what })
    }
}
