//! The free space of each node, and how much of it this node may fill.
//!
//! **Invariant: between two reports of a node, all leaders together send it about a quarter of the
//! room above its reserve at most.** A write takes space twice, in the log and in a table. Each leader
//! has a *credit* for its share. So fast writers slow down before the reserve, and do not run through it.

use alloc::collections::BTreeMap;

use norikv_types::{Mono, NodeId};

use crate::wire::SpaceReport;

/// The volumes of the nodes that have reported one, including this node.
#[derive(Debug, Default)]
pub(crate) struct Volumes {
    pub(crate) by_node: BTreeMap<NodeId, Volume>,
    /// When the peers get the next report at the latest.
    pub(crate) report_at: Mono,
}

/// A node's volume.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Volume {
    pub(crate) report: SpaceReport,
    /// The writes that this node has proposed, and that `report` may not include.
    pub(crate) spent_bytes: u64,
}

impl Volume {
    pub(crate) const fn is_full(self) -> bool {
        self.report.free_bytes < self.report.reserve_bytes
    }

    /// Whether half of the reserve is gone too.
    pub(crate) const fn is_exhausted(self) -> bool {
        self.report.free_bytes < self.report.reserve_bytes / 2
    }

    /// Whether one of `leaders` may send another write. The last write may exceed the credit.
    pub(crate) fn has_credit(self, leaders: u64) -> bool {
        let SpaceReport {
            free_bytes,
            reserve_bytes,
            unflushed_bytes,
        } = self.report;
        let room = free_bytes.saturating_sub(reserve_bytes);
        // A backlog becomes one large compaction, and the log needs space meanwhile.
        let can_flush = unflushed_bytes <= room / 8 + reserve_bytes / 3;
        let share = room.saturating_sub(unflushed_bytes) / (4 * leaders);
        can_flush && self.spent_bytes < share.max(CREDIT_BYTES_MIN)
    }
}

/// Without a minimum, writes would slow down for ever and never be refused.
const CREDIT_BYTES_MIN: u64 = 256 << 10;
