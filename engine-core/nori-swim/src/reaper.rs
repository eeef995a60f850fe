//! Tracks when members left or died, so that they can be forgotten later.
//!
//! **Invariant: a tracked member is neither alive nor suspect in the table.** Forgetting such
//! members keeps the table from growing for ever as members come and go.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{Mono, NodeId};

/// When this node learnt that a member was gone.
#[derive(Debug, Clone, Default)]
pub(crate) struct Reaper(BTreeMap<NodeId, Mono>);

impl Reaper {
    /// Notes that `node` left or died. If that was known, the earlier time stays.
    pub(crate) fn gone(&mut self, node: NodeId, now: Mono) {
        self.0.entry(node).or_insert(now);
    }

    /// Stops tracking `node`, which has returned or was forgotten.
    pub(crate) fn untrack(&mut self, node: NodeId) {
        self.0.remove(&node);
    }

    /// The members that left or died at least `time` ago.
    pub(crate) fn due(&self, now: Mono, time: Duration) -> Vec<NodeId> {
        let due = self
            .0
            .iter()
            .filter(|(_, since)| now.since(**since) >= time);
        due.map(|(node, _)| *node).collect()
    }
}

#[cfg(test)]
mod tests;
