//! Generates a random configuration and plan from a seed (swarm testing).
//!
//! **Invariant: each seed enables only a subset of the fault kinds**, because faults mask each
//! other when all are enabled. The seed also selects their intensity.

mod age;
mod reads;

use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::Consistency;
use norikv_testkit::{Delay, LinkFaults};
use norikv_types::{Prng, Thresholds};

use crate::cluster::host::forgets_idempotency_keys_early;
use crate::cluster::plan::{Action, Deal, Disk, Entry, FaultKind, Incident, Task, Wanted};
use crate::cluster::workload::{SPREAD, TAGS};
use crate::cluster::{Clients, SimConfig, Sizes};

impl SimConfig {
    /// Generates the standard run for a seed. It has three to five nodes, or rarely nine, usually eight
    /// groups, 100 to 200 client operations per second, and a random set of faults. In a quarter of the
    /// seeds the cluster is old: it has a past, small tables, and workloads that accumulate.
    #[must_use]
    pub fn standard(seed: u64) -> Self {
        let mut size = Prng::new(seed ^ SIZE);
        let nodes = match size.below(8) {
            0 | 1 => 4,
            2 if size.below(3) == 0 => 9,
            2 => 5,
            _ => 3,
        };
        let age = &mut Prng::new(seed ^ AGE);
        let mut config = if age.below(4) == 0 {
            age::draw_old_cluster(age, seed, nodes)
        } else {
            Self::drawn(seed, nodes, UNTIL_MS)
        };
        draw_verification(&mut Prng::new(seed ^ VERIFICATION), &mut config);
        draw_namespaces(&mut Prng::new(seed ^ NAMESPACES), &mut config);
        draw_slow_catch_up(&mut Prng::new(seed ^ CATCH_UP), &mut config);
        reads::draw_busy_range(&mut Prng::new(seed ^ BUSY_RANGE), &mut config);
        config
    }

    /// Adds the small thresholds that the seed draws, in a build with the feature `mutants`.
    ///
    /// They are not a part of [`standard`](Self::standard), since that is the same run in every build.
    #[must_use]
    pub fn with_small_thresholds(mut self) -> Self {
        let mut thresholds = Thresholds::draw(self.seed);
        // The model of a walk has no limit of bytes.
        thresholds.reset("node_walk_bytes");
        if !forgets_idempotency_keys_early(&self) {
            // These runs also cover retries that come long after their first attempt.
            thresholds.reset("node_sessions");
            thresholds.reset("node_session_bytes");
        }
        let entries = thresholds.iter().map(|(name, value)| Entry {
            at_ms: 0,
            action: Action::Threshold {
                name: name.into(),
                value,
            },
        });
        self.plan.splice(..0, entries);
        self
    }

    /// Like [`standard`](Self::standard) for a new cluster, but with `nodes` nodes and with faults for
    /// `until_ms` virtual milliseconds.
    #[must_use]
    pub fn drawn(seed: u64, nodes: u32, until_ms: u64) -> Self {
        Self::draw_run(seed, nodes, nodes, until_ms)
    }

    /// The faults and the incident aim at the first `targets` nodes, which may include some that join.
    fn draw_run(seed: u64, nodes: u32, targets: u32, until_ms: u64) -> Self {
        let prng = &mut Prng::new(seed ^ SWARM);
        let mut config = Self {
            watched: false,
            until_ms,
            ..Self::calm(seed, nodes)
        };
        let shape = &mut Prng::new(seed ^ SHAPE);
        config.groups = draw_groups(shape);
        if config.groups > 16 || shape.below(2) == 0 {
            config.quiesce_after_ms = 100 + u64::from(draw(shape, 2_000));
        }
        let idle = shape.below(3) == 0;
        config.clients = draw_clients(prng);
        config.links = draw_links(prng);
        config.storage = draw_sizes(prng, config.clients.value_bytes_max);
        config.drift_ppm_max = rare(prng, 4_500);
        config.heal_majority_first = draw(prng, 2) == 0;
        config.upgraded = Prng::new(seed ^ UPGRADE).below(4) == 0;
        config.plan = Deck::draw(prng, targets, config.clients).deal(prng, until_ms);
        let operator = &mut Prng::new(seed ^ OPERATOR);
        if operator.below(2) == 0 {
            let deck = Deck::operators(operator, &config, targets);
            config.plan.extend(deck.deal(operator, until_ms));
        }
        draw_operations(prng, &mut config, idle);
        let members = &mut Prng::new(seed ^ MEMBERS);
        if members.below(4) == 0 {
            config.zones = [0, 2, 3][draw(members, 3) as usize];
            let deck = Deck::members(members, &config, targets);
            config.plan.extend(deck.deal(members, until_ms));
        }
        draw_incident(&mut Prng::new(seed ^ INCIDENT), &mut config, targets);
        draw_tasks(&mut Prng::new(seed ^ TASKS), &mut config, idle);
        draw_transactions(&mut Prng::new(seed ^ TRANSACTIONS), &mut config, idle);
        reads::draw_snapshot_reads(&mut Prng::new(seed ^ READS), &mut config, idle);
        config.plan.sort_by_key(|entry| entry.at_ms);
        config
    }
}

/// Lets half of the runs compare their replicas throughout. In a few, the incident makes them differ.
fn draw_verification(prng: &mut Prng, config: &mut SimConfig) {
    if prng.below(2) == 0 {
        let piece_bytes = 4_096 << draw(prng, 4);
        let (at_ms, action) = (0, Action::Verify { piece_bytes });
        config.plan.insert(0, Entry { at_ms, action });
    }
    if prng.below(20) == 0 {
        for entry in &mut config.plan {
            if let Action::Incident { incident, .. } = &mut entry.action {
                *incident = Incident::Divergence;
            }
        }
    }
}

/// Gives a quarter of the runs namespaces, and half of those whose incident may lose data.
fn draw_namespaces(prng: &mut Prng, config: &mut SimConfig) {
    let may_lose_data = config.plan.iter().any(|entry| {
        matches!(
            entry.action,
            Action::Incident {
                incident: Incident::Recovery | Incident::MixedFaults,
                ..
            }
        )
    });
    if prng.below(if may_lose_data { 2 } else { 4 }) == 0 {
        let seed = draw(prng, 1_000_000);
        let (at_ms, action) = (0, Action::Namespaces { seed });
        config.plan.insert(0, Entry { at_ms, action });
    }
}

/// In half of the runs, replicas that are replaced or repaired apply their entries slowly.
fn draw_slow_catch_up(prng: &mut Prng, config: &mut SimConfig) {
    if prng.below(2) == 0 {
        let apply_ms = 10 << draw(prng, 5);
        let (at_ms, action) = (0, Action::SlowCatchUp { apply_ms });
        config.plan.insert(0, Entry { at_ms, action });
    }
}

/// Adds an incident to nearly every run.
fn draw_incident(prng: &mut Prng, config: &mut SimConfig, targets: u32) {
    let node = 1 + draw(prng, targets);
    let incident = match prng.below(40) {
        0..=6 => Incident::Commands,
        7..=12 => Incident::Recovery,
        13 | 14 => Incident::OldCopy,
        15 => Incident::Clone,
        16 => Incident::RollingStop,
        17 => Incident::NewAddresses,
        18 => Incident::WrongClock,
        19 | 24 | 25 => Incident::CutOffWatch,
        20 | 21 if config.nodes == 3 && !config.upgraded => {
            let action = Action::NeverStarts { node };
            return config.plan.push(Entry { at_ms: 0, action });
        }
        22 | 23 => Incident::DelayedWrite,
        26..=28 => Incident::LowSpace,
        29..=31 => Incident::HungDisk,
        32..=34 => Incident::RottenTables,
        35 | 36 => Incident::SmallVolume,
        37 | 38 => Incident::CutLink,
        39 => Incident::NarrowLanes,
        _ => return,
    };
    let incident = match prng.below(20) {
        0 => Incident::LastLogSector,
        1 => Incident::MissingLog,
        2 | 3 => Incident::MixedFaults,
        _ => incident,
    };
    let (at_ms, action) = (config.until_ms, Action::Incident { incident, node });
    config.plan.push(Entry { at_ms, action });
}

/// Picks the number of groups. It is usually 8, as in a small cluster. Some runs have a single
/// group, and some have many groups that are mostly idle. Every choice gives all groups the same
/// number of shards.
fn draw_groups(prng: &mut Prng) -> u32 {
    match prng.below(64) {
        0..=3 => 1,
        4..=6 => 2,
        7..=9 => 4,
        10..=13 => 16,
        14 | 15 => 32,
        16 => 64,
        _ => 8,
    }
}

fn draw_clients(prng: &mut Prng) -> Clients {
    Clients {
        count: 4 + draw(prng, 5),
        keys: 3 + draw(prng, 30),
        value_bytes_max: [16, 200, 3_000, 20_000][draw(prng, 4) as usize],
        patience_ms: 300 + u64::from(draw(prng, 2_000)),
        read_patience_ms: 300 + u64::from(draw(prng, 2_000)),
        answer_loss_ppm: rare(prng, 50_000),
        watchers: draw(prng, 3),
        judged: true,
        ..Clients::default()
    }
}

fn draw_links(prng: &mut Prng) -> LinkFaults {
    LinkFaults {
        delay: Delay {
            min: Duration::from_micros(100),
            max: Duration::from_micros(500 + u64::from(draw(prng, 4_000))),
            tail_ppm: rare(prng, 20_000),
            tail_max: draw_tail(prng),
        },
        loss_ppm: rare(prng, 20_000),
        duplicate_ppm: rare(prng, 20_000),
        reorder_ppm: rare(prng, 50_000),
        replay_ppm: rare(prng, 20_000),
        truncate_ppm: rare(prng, 500),
        flip_ppm: rare(prng, 500),
    }
}

fn draw_sizes(prng: &mut Prng, value_bytes_max: u32) -> Sizes {
    let bits = |prng: &mut Prng, low: u32, span: u32| 1_u64 << (low + draw(prng, span));
    Sizes {
        // A segment must hold the largest batch, and a batch must hold at least one value.
        segment_bytes: bits(prng, 14, 6).max(u64::from(value_bytes_max.next_power_of_two()) * 8),
        memtable_bytes: bits(prng, 15, 5),
        table_bytes: bits(prng, 15, 4),
        keep_log_bytes: bits(prng, 12, 8),
        keep_log_entries: bits(prng, 4, 8),
        unflushed_bytes_max: bits(prng, 15, 6),
        append_bytes_max: [1, 4 << 10, 512 << 10][draw(prng, 3) as usize],
    }
}

/// Generates the client operations. With `idle` they come in bursts, otherwise continuously.
fn draw_operations(prng: &mut Prng, config: &mut SimConfig, idle: bool) {
    let per_second = 100 + u64::from(draw(prng, 100));
    let end = config.until_ms + 1_000;
    let clients = &config.clients;
    for _ in 0..end * per_second / 1_000 {
        let at_ms = 100 + prng.below(end);
        let client = draw(prng, clients.count);
        let action = draw_operation(prng, client, clients.keys);
        if idle && is_between_bursts(at_ms) {
            continue;
        }
        config.plan.push(Entry { at_ms, action });
    }
}

/// Generates the tasks. With `idle` they come in the bursts of the other operations.
fn draw_tasks(prng: &mut Prng, config: &mut SimConfig, idle: bool) {
    let mut tasks = Task::ALL.to_vec();
    tasks.retain(|task| task.is_simple());
    // Watches check the events of all other tasks.
    tasks.push(Task::WatchExpiries);
    for _ in 0..config.until_ms * TASKS_PER_SECOND / 1_000 {
        let at_ms = prng.below(config.until_ms);
        prng.shuffle(&mut tasks);
        let (task, seed) = (tasks[0], draw(prng, 1_000_000));
        if !(idle && is_between_bursts(at_ms)) {
            let action = Action::Task { task, seed };
            config.plan.push(Entry { at_ms, action });
        }
    }
}

/// Generates the transactions across groups. They last milliseconds, so they come in bursts: at
/// random, and just before faults.
fn draw_transactions(prng: &mut Prng, config: &mut SimConfig, idle: bool) {
    let faults = config
        .plan
        .iter()
        .filter(|entry| entry.action.fault().is_some());
    let mut bursts = Vec::from_iter(faults.map(|entry| entry.at_ms));
    bursts.retain(|_| prng.below(2) == 0);
    bursts.extend((0..config.until_ms / BURST_EVERY_MS).map(|_| prng.below(config.until_ms)));
    bursts.retain(|at_ms| !(idle && is_between_bursts(*at_ms)));
    for burst_ms in bursts {
        for _ in 0..2 + draw(prng, 8) {
            let seed = draw(prng, 1_000_000);
            let task = |task| Action::Task { task, seed };
            let action = match draw(prng, 20) {
                0..=4 => task(Task::Transact),
                5 | 6 => task(Task::Lease),
                7 | 8 => task(Task::Transfer),
                9 => task(Task::Audit),
                10 => task(Task::Cut),
                11 => task([Task::ListKeys, Task::Count, Task::DeleteRange][seed as usize % 3]),
                _ => Action::Transact {
                    client: draw(prng, config.clients.count),
                    tag: SPREAD,
                    deal: [Deal::Fill, Deal::Move, Deal::Exchange, Deal::Read][seed as usize % 4],
                },
            };
            let at_ms = burst_ms.saturating_sub(prng.below(25));
            config.plan.push(Entry { at_ms, action });
        }
    }
}

const fn is_between_bursts(at_ms: u64) -> bool {
    at_ms % 4_000 > 1_000
}

/// A random operation of a client.
pub(crate) fn draw_operation(prng: &mut Prng, client: u32, keys: u32) -> Action {
    let key = draw(prng, keys);
    let consistency = match prng.below(20) {
        0 => Consistency::StaleOk,
        1..=9 => Consistency::Lease,
        10..=14 => Consistency::Follower,
        _ => Consistency::Linearizable,
    };
    let expect = match prng.below(6) {
        0 => Wanted::Absent,
        1 => Wanted::Seen,
        _ => Wanted::Any,
    };
    match prng.below(100) {
        0..=36 => Action::Put {
            client,
            key,
            once: prng.below(4) == 0,
            expect,
        },
        37..=43 => Action::Delete {
            client,
            key,
            expect,
        },
        44..=73 => Action::Get {
            client,
            key,
            consistency,
        },
        74..=77 => Action::Scan {
            client,
            consistency,
        },
        78..=81 => Action::Lend {
            client,
            key: key % 4,
            ttl_ms: 1 + u64::from([draw(prng, 50), draw(prng, 3_000)][draw(prng, 2) as usize]),
            expect: match expect {
                Wanted::Absent => Wanted::Absent,
                Wanted::Any | Wanted::Seen => Wanted::Any,
            },
        },
        82 => Action::TakeBack {
            client,
            key: key % 4,
        },
        83..=86 => Action::Look {
            client,
            key: key % 4,
            consistency,
        },
        87..=91 => Action::Add {
            client,
            key: key % 3,
            by: i64::from(draw(prng, 200)) - 100,
        },
        92..=93 => Action::Count {
            client,
            key: key % 3,
            consistency,
        },
        _ => Action::Transact {
            client,
            tag: key % TAGS,
            deal: [Deal::Fill, Deal::Move, Deal::Exchange, Deal::Read][draw(prng, 4) as usize],
        },
    }
}

/// The fault distribution of one run: the weight of each kind, and limits on the gaps and
/// durations.
struct Deck {
    nodes: u32,
    groups: u32,
    clients: Clients,
    weights: Vec<(FaultKind, u32)>,
    pause_max_ms: u32,
    for_max_ms: u32,
}

impl Deck {
    fn draw(prng: &mut Prng, nodes: u32, clients: Clients) -> Self {
        let weights = FaultKind::ALL
            .into_iter()
            .filter(|kind| !kind.is_operators() && !kind.is_of_members())
            .map(|kind| match kind {
                // A monotonic clock jump disables leases for the whole run, so it is rare.
                FaultKind::JumpClock if draw(prng, 4) > 0 => (kind, 0),
                _ => (kind, rare(prng, weight_max(kind))),
            })
            .collect();
        Self {
            nodes,
            groups: 1,
            clients,
            weights,
            pause_max_ms: 200 + draw(prng, 2_500),
            for_max_ms: 200 + draw(prng, 3_500),
        }
    }

    /// The faults that an operator causes or has to repair.
    fn operators(prng: &mut Prng, config: &SimConfig, nodes: u32) -> Self {
        Self::of(prng, config, nodes, |kind| {
            kind.is_operators() && !kind.is_of_members()
        })
    }

    /// The faults that change cluster membership. They are rare because each one causes replicas to
    /// move for a while.
    fn members(prng: &mut Prng, config: &SimConfig, nodes: u32) -> Self {
        Self {
            pause_max_ms: 3_000 + draw(prng, 8_000),
            ..Self::of(prng, config, nodes, FaultKind::is_of_members)
        }
    }

    fn of(
        prng: &mut Prng,
        config: &SimConfig,
        nodes: u32,
        own: impl Fn(FaultKind) -> bool,
    ) -> Self {
        let kinds = FaultKind::ALL.into_iter().filter(|kind| own(*kind));
        Self {
            nodes,
            groups: config.groups,
            clients: config.clients,
            weights: kinds
                .map(|kind| (kind, rare(prng, weight_max(kind))))
                .collect(),
            pause_max_ms: 200 + draw(prng, 2_500),
            for_max_ms: 200 + draw(prng, 3_500),
        }
    }

    fn deal(&self, prng: &mut Prng, until_ms: u64) -> Vec<Entry> {
        let mut plan = Vec::new();
        let total = self.weights.iter().map(|(_, weight)| weight).sum();
        if total == 0 {
            return plan;
        }
        let mut at_ms = 500 + u64::from(draw(prng, 1_500));
        while at_ms < until_ms {
            let mut pick = draw(prng, total);
            for (kind, weight) in &self.weights {
                match pick.checked_sub(*weight) {
                    Some(rest) => pick = rest,
                    None => {
                        let action = self.fault(prng, *kind, until_ms - at_ms);
                        if let Action::Pause { for_ms, .. } = action {
                            self.add_operations_around_pause(prng, at_ms, for_ms, &mut plan);
                        }
                        plan.push(Entry { at_ms, action });
                        break;
                    }
                }
            }
            at_ms += 20 + u64::from(draw(prng, self.pause_max_ms));
        }
        plan
    }

    /// Adds writes during the pause of a process, and lease reads just before the process resumes.
    fn add_operations_around_pause(
        &self,
        prng: &mut Prng,
        at_ms: u64,
        for_ms: u64,
        plan: &mut Vec<Entry>,
    ) {
        for key in 0..draw(prng, 4).min(self.clients.keys) {
            let mut add_entry = |at_ms, action| plan.push(Entry { at_ms, action });
            let action = Action::Put {
                client: draw(prng, self.clients.count),
                key,
                once: false,
                expect: Wanted::Any,
            };
            add_entry(at_ms + for_ms * 3 / 4, action);
            let action = Action::Get {
                client: draw(prng, self.clients.count),
                key,
                consistency: Consistency::Lease,
            };
            add_entry(at_ms + for_ms - 1 - prng.below(20), action);
        }
    }

    /// Generates a fault of the given kind that lasts at most `left_ms`.
    fn fault(&self, prng: &mut Prng, kind: FaultKind, left_ms: u64) -> Action {
        let node = 1 + draw(prng, self.nodes);
        let other = 1 + (node + draw(prng, self.nodes.max(2) - 1)) % self.nodes;
        // Some faults are over before any node notices.
        let longest = [300.min(self.for_max_ms), self.for_max_ms][usize::from(draw(prng, 3) > 0)];
        let for_ms = (20 + u64::from(draw(prng, longest))).min(left_ms);
        let disk = match draw(prng, 2) {
            0 => Disk::Log,
            _ => Disk::Data,
        };
        match kind {
            FaultKind::Kill => Action::Kill { node, for_ms },
            FaultKind::PowerCut => Action::PowerCut { node, for_ms },
            FaultKind::CrashAtWrite => Action::CrashAtWrite {
                node,
                disk,
                writes: draw(prng, 30),
                for_ms,
            },
            FaultKind::Blackout => Action::Blackout { for_ms },
            FaultKind::Pause => Action::Pause { node, for_ms },
            FaultKind::SlowCpu => Action::SlowCpu {
                node,
                input_us: 50 + draw(prng, 2_000),
                for_ms,
            },
            // Stay below the ten minutes for which a group remembers idempotency keys. A larger
            // jump would make the keys expire.
            FaultKind::JumpWall => Action::JumpWall {
                node,
                by_ms: i64::from(draw(prng, 200_000)) - 100_000,
            },
            FaultKind::JumpClock => Action::JumpClock {
                node,
                by_ms: 1 + u64::from(draw(prng, 2_000)),
            },
            FaultKind::Partition => {
                let mut nodes: Vec<u32> = (1..=self.nodes).collect();
                prng.shuffle(&mut nodes);
                nodes.truncate(1 + draw(prng, self.nodes.max(2) - 1) as usize);
                nodes.sort_unstable();
                Action::Partition { nodes, for_ms }
            }
            FaultKind::Cut => Action::Cut {
                from: node,
                to: other,
                for_ms,
            },
            FaultKind::Bridge => Action::Bridge { node, for_ms },
            FaultKind::Mesh => Action::Mesh {
                links: self.mesh(prng),
                for_ms,
            },
            FaultKind::Clog => Action::Clog {
                from: node,
                to: other,
                for_ms,
            },
            FaultKind::Flap => Action::Flap {
                from: node,
                to: other,
                period_ms: 10 + u64::from(draw(prng, 400)),
                for_ms,
            },
            FaultKind::SlowReceiver => Action::SlowReceiver {
                node,
                message_us: 100 + draw(prng, 5_000),
                for_ms,
            },
            FaultKind::Storm => Action::Storm {
                links: draw_storm(prng),
                for_ms,
            },
            FaultKind::SlowDisk => Action::SlowDisk {
                node,
                times: [5, 20, 100, 300, 1_000, 3_000][draw(prng, 6) as usize],
                for_ms,
            },
            FaultKind::SyncFailure => Action::SyncFailure {
                node,
                disk,
                syncs: draw(prng, 8),
                for_ms,
            },
            FaultKind::DiskFull => Action::DiskFull { node, disk, for_ms },
            FaultKind::BitRot => Action::BitRot { node, disk },
            FaultKind::LatentSector => Action::LatentSector { node, disk },
            FaultKind::Misdirect => Action::Misdirect {
                node,
                writes: draw(prng, 10),
            },
            FaultKind::Wipe => Action::Wipe { node },
            FaultKind::Replace => Action::Replace { node, for_ms },
            FaultKind::Misconfigure => Action::Misconfigure { node, for_ms },
            FaultKind::Transfer => Action::Transfer {
                group: draw(prng, self.groups),
                to: node,
            },
            FaultKind::ChangeReplicas => {
                let (add, remove) = match draw(prng, 8) {
                    0 => (alloc::vec![node], Vec::new()),
                    1 => (Vec::new(), alloc::vec![other]),
                    _ => (alloc::vec![node], alloc::vec![other]),
                };
                Action::ChangeReplicas {
                    group: draw(prng, self.groups),
                    add,
                    remove,
                }
            }
            FaultKind::Drain => Action::Drain { node, for_ms },
            FaultKind::Join => Action::Join,
            FaultKind::Gone => Action::Gone {
                node,
                removed: draw(prng, 2) == 0,
            },
            FaultKind::Rename => Action::Rename { node, for_ms },
        }
    }

    /// Picks links to cut while keeping all nodes connected. The nodes are shuffled, and each node
    /// keeps at least one link to an earlier node.
    fn mesh(&self, prng: &mut Prng) -> Vec<(u32, u32)> {
        let mut order: Vec<u32> = (1..=self.nodes).collect();
        prng.shuffle(&mut order);
        let mut links = Vec::new();
        for (nth, node) in (0..).zip(&order) {
            let stays = draw(prng, nth);
            for (mth, other) in (0..nth).zip(&order) {
                if mth != stays && draw(prng, 4) > 0 {
                    links.push((*other.min(node), *other.max(node)));
                }
            }
        }
        links
    }
}

fn draw_storm(prng: &mut Prng) -> LinkFaults {
    LinkFaults {
        delay: Delay {
            min: Duration::from_micros(100),
            max: Duration::from_millis(1 + u64::from(draw(prng, 60))),
            tail_ppm: draw(prng, 100_000),
            tail_max: draw_tail(prng),
        },
        loss_ppm: draw(prng, 300_000),
        duplicate_ppm: draw(prng, 200_000),
        reorder_ppm: draw(prng, 300_000),
        replay_ppm: draw(prng, 200_000),
        truncate_ppm: rare(prng, 5_000),
        flip_ppm: rare(prng, 5_000),
    }
}

/// Picks the maximum tail delay, which is either shorter or longer than an election timeout.
fn draw_tail(prng: &mut Prng) -> Duration {
    Duration::from_millis([200, 800][draw(prng, 2) as usize])
}

/// The maximum weight of a fault kind. Permanent disk damage and misconfiguration are the rarest.
const fn weight_max(kind: FaultKind) -> u32 {
    match kind {
        FaultKind::Kill
        | FaultKind::PowerCut
        | FaultKind::CrashAtWrite
        | FaultKind::Partition
        | FaultKind::ChangeReplicas
        | FaultKind::Gone => 10,
        FaultKind::Cut
        | FaultKind::Pause
        | FaultKind::SlowCpu
        | FaultKind::SlowDisk
        | FaultKind::Storm
        | FaultKind::Bridge
        | FaultKind::Mesh
        | FaultKind::Clog
        | FaultKind::Flap
        | FaultKind::SlowReceiver => 6,
        FaultKind::Blackout
        | FaultKind::SyncFailure
        | FaultKind::DiskFull
        | FaultKind::JumpWall
        | FaultKind::JumpClock
        | FaultKind::Transfer
        | FaultKind::Replace
        | FaultKind::Drain
        | FaultKind::Join
        | FaultKind::Rename => 4,
        FaultKind::BitRot
        | FaultKind::LatentSector
        | FaultKind::Misdirect
        | FaultKind::Wipe
        | FaultKind::Misconfigure => 2,
    }
}

/// Returns 0 half of the time, and otherwise a random number below `max`.
fn rare(prng: &mut Prng, max: u32) -> u32 {
    if prng.below(2) == 0 {
        draw(prng, max)
    } else {
        0
    }
}

fn draw(prng: &mut Prng, bound: u32) -> u32 {
    u32::try_from(prng.below(u64::from(bound.max(1)))).unwrap_or(0)
}

const UNTIL_MS: u64 = 16_000;
const TASKS_PER_SECOND: u64 = 4;
const BURST_EVERY_MS: u64 = 1_000;
const SWARM: u64 = 0x5157_4152_4d00_0001;
const SHAPE: u64 = 0x5157_4152_4d00_0002;
const SIZE: u64 = 0x5157_4152_4d00_0003;
const OPERATOR: u64 = 0x5157_4152_4d00_0004;
const UPGRADE: u64 = 0x5157_4152_4d00_0005;
const MEMBERS: u64 = 0x5157_4152_4d00_0006;
const INCIDENT: u64 = 0x5157_4152_4d00_0007;
const TASKS: u64 = 0x5157_4152_4d00_0008;
const TRANSACTIONS: u64 = 0x5157_4152_4d00_0009;
const VERIFICATION: u64 = 0x5157_4152_4d00_000b;
const NAMESPACES: u64 = 0x5157_4152_4d00_000c;
const CATCH_UP: u64 = 0x5157_4152_4d00_000d;
const READS: u64 = 0x5157_4152_4d00_000e;
const PAST_READS: u64 = 0x5157_4152_4d00_000f;
const BUSY_RANGE: u64 = 0x5157_4152_4d00_0010;
const AGE: u64 = 0x5157_4152_0692_960a;
