//! Generates the runs of old clusters: small storage, a past, and workloads that accumulate.
//!
//! ```text
//! 0 s            7 s                          18 s
//! ├── the past ──┼── faults and operations ──┼── an incident
//! ├───────── workloads that accumulate ──────┤
//! ```
//!
//! The past consists of ordinary plan entries, so the minimiser can remove any of them.

use alloc::vec;
use alloc::vec::Vec;

use norikv_types::Prng;

use super::{PAST_READS, draw, reads};
use crate::cluster::{Action, Entry, Incident, SimConfig, Task, Tuning};

/// The run of an old cluster that began with `nodes` nodes.
pub(super) fn draw_old_cluster(prng: &mut Prng, seed: u64, nodes: u32) -> SimConfig {
    let joins = u32::from(draw(prng, 3) == 0);
    let mut config = SimConfig::draw_run(seed, nodes, nodes + joins, FAULTS_MS);
    config.until_ms += PAST_MS;
    // A member that never starts leaves no past to live through.
    config
        .plan
        .retain(|entry| !matches!(entry.action, Action::NeverStarts { .. }));
    for entry in &mut config.plan {
        entry.at_ms += PAST_MS;
    }
    shrink_storage(prng, &mut config);
    draw_past(prng, &mut config, joins);
    draw_workloads(prng, &mut config);
    // These meet the rolling upgrade, and the first moves.
    let past_reads = &mut Prng::new(seed ^ PAST_READS);
    for _ in 0..4 {
        let at_ms = 1_000 + past_reads.below(4_000);
        reads::draw_burst(past_reads, &mut config, at_ms);
    }
    let incident = match draw(prng, 8) {
        0..=3 => Some(Incident::Outages),
        4 => Some(Incident::SteadyState),
        _ => None,
    };
    if let Some(incident) = incident {
        config
            .plan
            .retain(|entry| !matches!(entry.action, Action::Incident { .. }));
        let (at_ms, node) = (config.until_ms, 1 + draw(prng, nodes + joins));
        config.plan.push(Entry {
            at_ms,
            action: Action::Incident { incident, node },
        });
    }
    config.plan.sort_by_key(|entry| entry.at_ms);
    config
}

/// A few hundred keys then fill several tables and levels, and do not fit into the cache.
fn shrink_storage(prng: &mut Prng, config: &mut SimConfig) {
    // With larger values, nearly every write would cost a flush.
    config.clients.value_bytes_max = config.clients.value_bytes_max.min(200);
    config.storage.memtable_bytes = 8 << (10 + draw(prng, 3));
    config.storage.table_bytes = 4 << (10 + draw(prng, 3));
    let tuning = Tuning {
        block_bytes: 256 << draw(prng, 4),
        filter_bits_per_key: 1 + draw(prng, 6),
        cache_bytes: [0, 16 << 10, 64 << 10][draw(prng, 3) as usize],
        prefetch: draw(prng, 2) == 0,
        absence_log_bytes_max: [0, 256 << 10, 16 << 20][draw(prng, 3) as usize],
        response_bytes_max: None,
    };
    config.plan.push(Entry {
        at_ms: 0,
        action: Action::Tune { tuning },
    });
}

/// Upgrades the nodes one by one if they begin on an older release. Then an operator does routine
/// work, with pauses in which it usually completes.
fn draw_past(prng: &mut Prng, config: &mut SimConfig, joins: u32) {
    let mut past = Vec::new();
    let mut at_ms = 1_000;
    if config.upgraded {
        at_ms += 500;
        let mut nodes = Vec::from_iter(1..=config.nodes);
        prng.shuffle(&mut nodes);
        for node in nodes {
            past.push((at_ms, Action::Kill { node, for_ms: 20 }));
            at_ms += 1_200 / u64::from(config.nodes);
        }
        at_ms += 1_000;
    }
    if joins > 0 {
        past.push((at_ms, Action::Join));
        at_ms += 1_000;
    }
    let nodes = config.nodes + joins;
    while at_ms < PAST_MS {
        let (node, other) = (1 + draw(prng, nodes), 1 + draw(prng, nodes));
        let for_ms = 20 + prng.below(400);
        let action = match draw(prng, 8) {
            0..=2 => Action::Replace { node, for_ms },
            3 | 4 => Action::Compact { node },
            5 => Action::Kill { node, for_ms },
            _ => Action::ChangeReplicas {
                group: draw(prng, config.groups),
                add: vec![node],
                remove: vec![other],
            },
        };
        past.push((at_ms, action));
        at_ms += 300 + prng.below(1_000);
    }
    config.plan.extend(
        past.into_iter()
            .map(|(at_ms, action)| Entry { at_ms, action }),
    );
}

/// Each run has two of the accumulating workloads, and a few bursts of clients that queue for a lock.
fn draw_workloads(prng: &mut Prng, config: &mut SimConfig) {
    let mut tasks = Task::ACCUMULATING;
    prng.shuffle(&mut tasks);
    let mut add = |prng: &mut Prng, at_ms, task| {
        let action = Action::Task {
            task,
            seed: draw(prng, 1_000_000),
        };
        config.plan.push(Entry { at_ms, action });
    };
    for at_ms in (500..PAST_MS + FAULTS_MS).step_by(TASK_EVERY_MS) {
        let task = tasks[draw(prng, 2) as usize];
        add(prng, at_ms, task);
    }
    for _ in 0..3 {
        let at_ms = PAST_MS + prng.below(FAULTS_MS);
        for _ in 0..2 + draw(prng, 6) {
            add(prng, at_ms, Task::Lock);
        }
    }
}

const PAST_MS: u64 = 7_000;
const FAULTS_MS: u64 = 11_000;
const TASK_EVERY_MS: usize = 3_000;
