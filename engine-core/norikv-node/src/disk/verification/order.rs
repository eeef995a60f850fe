//! Keeps late verdicts out of the ledgers.
//!
//! A former leader may wait seconds for a lost report, while its successor compares again. Its verdict is true
//! for its index, but would raise an alert after a rebuild, or end one that a later comparison has raised.
//!
//! **Invariant: a ledger takes the verdicts of its group in the order of their indexes.** Dropping one skips no
//! keys, since the pass does not advance then.

use alloc::collections::BTreeMap;
use core::time::Duration;

use norikv_protocol::ReplicaComparison;
use norikv_types::{GroupId, LogIndex, Mono};

/// The index of each group's last verdict, and when it arrived.
#[derive(Debug, Default)]
pub(super) struct VerdictOrder(BTreeMap<GroupId, (LogIndex, Mono)>);

impl VerdictOrder {
    /// Returns `false` if a verdict at a later index has arrived first.
    pub(super) fn accept(
        &mut self,
        now: Mono,
        group: GroupId,
        comparison: &ReplicaComparison,
    ) -> bool {
        let is_late = self.0.get(&group).is_some_and(|(index, arrived)| {
            comparison.index < *index && now.since(*arrived) < LATENESS_MAX
        });
        // An index that no replica has applied may never be committed.
        if !is_late && !comparison.copies.is_empty() {
            self.0.insert(group, (comparison.index, now));
        }
        !is_late
    }
}

/// Much longer than a comparison. It is not forever, because a recovery may begin a new log.
const LATENESS_MAX: Duration = Duration::from_secs(60);

#[cfg(test)]
mod tests;
