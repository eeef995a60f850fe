//! The series that every host of Raft records.

use nori_observe::{Counter, Error, Gauge, Meter};

use crate::Event;

/// Handles of the series that `nori-raft-tokio` and the NoriKV server both export, so that one
/// dashboard fits every host. [`Raft`](crate::Raft) records nothing by itself: the host passes each
/// event to [`count`](Self::count), and updates the public fields. One value serves all groups.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Metrics {
    /// `norikv_proposals`: commands that were passed to a replica.
    pub proposals: Counter,
    /// `norikv_commits`: entries by which a replica's commit index has advanced.
    pub commits: Counter,
    /// `norikv_applied`: entries that the state machine has applied.
    pub applied: Counter,
    /// `norikv_groups_led`: replicas that are leaders.
    pub groups_led: Gauge,
    /// `norikv_snapshots_sent`: completed transfers.
    pub snapshots_sent: Counter,
    /// `norikv_snapshots_failed`: failed transfers.
    pub snapshots_failed: Counter,
    /// `norikv_snapshots_installed`: snapshots that replaced a state.
    pub snapshots_installed: Counter,
    leader_changes: Counter,
    log_damaged: Counter,
    log_repaired: Counter,
}

impl Metrics {
    /// Registers the series in `meter`.
    ///
    /// # Errors
    /// If one of them conflicts with a registered series.
    pub fn register(meter: &Meter) -> Result<Self, Error> {
        let counter = |name, help| meter.counter(name, help, &[]);
        Ok(Self {
            proposals: counter("norikv_proposals", "Writes proposed to Raft on this node.")?,
            applied: counter("norikv_applied", "Log entries applied.")?,
            groups_led: meter.gauge("norikv_groups_led", "Groups that this node leads.", &[])?,
            snapshots_sent: counter(
                "norikv_snapshots_sent",
                "Snapshot transfers that were completed.",
            )?,
            snapshots_failed: counter(
                "norikv_snapshots_failed",
                "Snapshot transfers that failed.",
            )?,
            snapshots_installed: counter("norikv_snapshots_installed", "Snapshots installed.")?,
            commits: counter("norikv_commits", "Log entries committed.")?,
            leader_changes: counter("norikv_leader_changes", "Leader changes seen.")?,
            log_damaged: counter("norikv_log_damaged", "Log entries found unreadable.")?,
            log_repaired: counter(
                "norikv_log_repaired",
                "Replicas whose corrupt log was repaired.",
            )?,
        })
    }

    /// Counts leader changes, and corruption of the log and its repair.
    pub fn count(&self, event: &Event) {
        match event {
            Event::LeaderChanged {
                leader: Some(_), ..
            } => self.leader_changes.add(1),
            Event::EntriesDamaged { from, up_to } => {
                self.log_damaged.add((up_to.0 + 1).saturating_sub(from.0));
            }
            Event::Repaired => self.log_repaired.add(1),
            _ => {}
        }
    }
}
