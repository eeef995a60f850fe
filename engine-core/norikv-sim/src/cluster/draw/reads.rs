//! Generates the reads of snapshots, and the writes that they race with.

use alloc::vec::Vec;

use norikv_types::Prng;

use super::{draw, is_between_bursts};
use crate::cluster::{Action, Entry, Incident, SimConfig, Task};

/// Adds bursts to some transactions across groups, which also precede faults, and amid some faults.
pub(super) fn draw_snapshot_reads(prng: &mut Prng, config: &mut SimConfig, idle: bool) {
    let mut bursts = Vec::new();
    for Entry { at_ms, action } in &config.plan {
        match action {
            Action::Task {
                task: Task::Transact | Task::Lease | Task::Transfer,
                ..
            } if prng.below(10) == 0 => bursts.push(at_ms.saturating_sub(prng.below(50))),
            _ if action.fault().is_some() && prng.below(4) == 0 => {
                bursts.push(at_ms + prng.below(action.for_ms() + 1));
            }
            _ => {}
        }
    }
    bursts.retain(|at_ms| *at_ms < config.until_ms && !(idle && is_between_bursts(*at_ms)));
    for at_ms in bursts {
        draw_burst(prng, config, at_ms);
    }
}

/// Adds a few writers, and readers that begin while they write.
pub(super) fn draw_burst(prng: &mut Prng, config: &mut SimConfig, at_ms: u64) {
    let writer_count = 1 + draw(prng, 2);
    for nth in 0..writer_count + 3 + draw(prng, 4) {
        let (task, delay_ms) = match draw(prng, 12) {
            _ if nth < writer_count => (Task::Churn, 0),
            0 => (Task::Transfer, prng.below(50)),
            1 => (Task::Cut, prng.below(100)),
            2 | 3 => (Task::SnapshotGet, prng.below(100)),
            4 => (Task::Export, prng.below(100)),
            _ => (Task::SnapshotScan, prng.below(100)),
        };
        let seed = draw(prng, 1_000_000);
        config.plan.push(Entry {
            at_ms: at_ms + delay_ms,
            action: Action::Task { task, seed },
        });
    }
}

/// Gives a quarter of the runs the incident [`Incident::BusyRange`], before their other one.
pub(super) fn draw_busy_range(prng: &mut Prng, config: &mut SimConfig) {
    if prng.below(4) == 0 {
        let at_ms = config.until_ms;
        let action = Action::Incident {
            incident: Incident::BusyRange,
            node: 1 + draw(prng, config.nodes),
        };
        let index = config.plan.partition_point(|entry| entry.at_ms < at_ms);
        config.plan.insert(index, Entry { at_ms, action });
    }
}
