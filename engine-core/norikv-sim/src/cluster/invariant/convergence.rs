//! After the faults are healed, each group soon has a leader that commits. With election timeouts
//! of 300 to 600 ms, this takes at most 1.2 s in 99% of the runs and at most 6 s in every run.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use norikv_types::{GroupId, Mono};

use crate::cluster::Violation;

/// Tracks the groups that have had no leader since the faults were last healed.
#[derive(Debug, Default)]
pub(crate) struct Convergence {
    since: Mono,
    leaderless: BTreeSet<GroupId>,
    /// For each time that faults were healed, the milliseconds until every group had a leader.
    pub(crate) after_ms: Vec<u64>,
}

impl Convergence {
    /// Starts the timer. Call this once enough is healed for every group to elect a leader.
    pub(crate) fn begin(&mut self, now: Mono, groups: impl Iterator<Item = GroupId>) {
        self.since = now;
        self.leaderless = groups.collect();
    }

    /// Whether some group still has no leader.
    pub(crate) fn waits(&self) -> bool {
        !self.leaderless.is_empty()
    }

    /// Checks which groups have a leader now.
    pub(crate) fn poll(
        &mut self,
        now: Mono,
        is_led: impl Fn(GroupId) -> bool,
    ) -> Result<(), Violation> {
        self.leaderless.retain(|group| !is_led(*group));
        let after = now.since(self.since).as_millis();
        let after_ms = u64::try_from(after).unwrap_or(u64::MAX);
        match self.leaderless.first() {
            None => self.after_ms.push(after_ms),
            Some(group) if after_ms > LEADER_WITHIN_MS => {
                return Err(Violation::NoLeader {
                    group: *group,
                    after_ms,
                });
            }
            Some(_) => {}
        }
        Ok(())
    }
}

const LEADER_WITHIN_MS: u64 = 6_000;
