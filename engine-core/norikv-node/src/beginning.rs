//! The first position and time of a cluster's groups.

use alloc::vec::Vec;

use nori_raft as raft;
use norikv_types::{Version, WallMs};
use serde::{Deserialize, Serialize};

/// The log position and time at which every group starts when a cluster replaces an earlier one,
/// for instance after a restore from a backup.
///
/// **Invariant: no version, position or time of the earlier cluster is used again**, so a client's
/// old version or cursor is recognised as out of date. The beginning is higher than anything that
/// the earlier cluster can have reached. The group of the cluster's map begins at 0 in every
/// cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Beginning {
    /// The first entry of each group has the next index, and at least this term. Neither number is
    /// 0.
    pub at: Version,
    /// The replicated time at which each group begins.
    pub time: WallMs,
}

impl Beginning {
    /// The state of an empty replica that starts at this beginning and has not voted.
    pub(crate) fn replica(self) -> raft::Restored {
        let Version { term, index } = self.at;
        raft::Restored {
            hard_state: self.hard_state(),
            snapshot: raft::SnapshotMeta { index, term },
            applied: index,
            configuration: None,
            entries: Vec::new(),
            damaged: Vec::new(),
            amnesia: false,
            fresh: false,
        }
    }

    pub(crate) fn hard_state(self) -> raft::HardState {
        raft::HardState {
            term: self.at.term,
            voted_for: None,
            commit_index: self.at.index,
        }
    }
}
