//! Keeps reads away from a replica that is new, has rejoined, or has installed an older snapshot.
//!
//! Its state is a committed one, but may be empty or far older than what the node has served before.

use norikv_types::{GroupId, LogIndex};

use super::LocalReplicas;

impl LocalReplicas {
    /// Has the replica of `group` serve no reads until it has applied `index`.
    pub(super) fn serve_from(&mut self, group: GroupId, index: LogIndex) {
        if self
            .get(group)
            .is_some_and(|replica| replica.applied.index < index)
        {
            let known = self.catching_up.entry(group).or_default();
            *known = index.max(*known);
        }
    }

    pub(crate) fn is_catching_up(&self, group: GroupId) -> bool {
        self.catching_up.get(&group).is_some_and(|index| {
            self.get(group).is_some_and(|replica| {
                // An established leader is current even if a recovery has shortened the log.
                replica.applied.index < *index && !(replica.leads() && replica.ready())
            })
        })
    }
}
