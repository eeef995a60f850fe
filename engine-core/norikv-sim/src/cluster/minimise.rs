//! Shrinks a failing run to a smaller run with the same kind of violation.
//!
//! **Invariant: the best candidate so far reproduces the original kind of violation** when it is
//! executed as an ordinary run.
//!
//! The search cuts off the end and the beginning of the run. It removes plan entries in ever
//! smaller chunks (Zeller, Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002).
//! It also reduces the numbers of nodes and groups, the fault rates and the times.

use alloc::vec;
use alloc::vec::Vec;

use norikv_testkit::LinkFaults;

use crate::cluster::plan::Entry;
use crate::cluster::{SimConfig, Simulation};

/// The kind of violation that a smaller run must reproduce.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Goal {
    violation: &'static str,
}

/// The result of a minimisation.
#[derive(Debug, Clone)]
pub struct Minimised {
    /// The smallest run found.
    pub config: SimConfig,
    /// The number of candidates that were tried.
    pub tried: u64,
}

impl Goal {
    /// Runs `config` and returns its violation as the goal, or `None` if the run passes.
    #[must_use]
    pub fn of(config: &SimConfig) -> Option<Self> {
        broken_by(config).map(|violation| Self { violation })
    }

    /// Runs `config` and returns whether it ends in the same kind of violation.
    #[must_use]
    pub fn is_met_by(&self, config: &SimConfig) -> bool {
        broken_by(config) == Some(self.violation)
    }
}

fn broken_by(config: &SimConfig) -> Option<&'static str> {
    let mut world = Simulation::new(config.clone());
    world.run_to_the_end();
    world.violation().map(crate::Violation::name)
}

/// Makes the failing `config` as small as possible.
///
/// `first_met` receives a list of candidates and returns the index of the first one that still
/// meets the goal. It may run them in parallel. It returns `None` if no candidate meets the goal or
/// if its time is up.
pub fn minimise(
    config: &SimConfig,
    first_met: &mut dyn FnMut(&[SimConfig]) -> Option<usize>,
) -> Minimised {
    let mut search = Search {
        best: config.clone(),
        tried: 0,
        first_met,
    };
    loop {
        let before = search.best.clone();
        search.cut_off();
        search.drop_whole_kinds();
        search.drop_entries();
        search.disable_background_faults();
        search.shrink();
        search.shorten_waits();
        if search.best == before {
            return Minimised {
                config: search.best,
                tried: search.tried,
            };
        }
    }
}

struct Search<'a> {
    best: SimConfig,
    tried: u64,
    first_met: &'a mut dyn FnMut(&[SimConfig]) -> Option<usize>,
}

impl Search<'_> {
    /// Adopts the first candidate that still fails. Each candidate is tried with its own seed and
    /// with a few others, because removing an entry shifts all later random choices.
    fn take_first(&mut self, candidates: Vec<SimConfig>) -> Option<usize> {
        // A smaller run is faster and more sensitive to each random choice, so try more seeds.
        let seeds = match self.best.plan.len() {
            0..100 => 8,
            100..400 => 4,
            _ => 2,
        };
        let mut tries = Vec::new();
        for candidate in candidates {
            for other in 0..seeds {
                let mut config = candidate.clone();
                config.seed = config.seed.wrapping_add(other as u64 * SEED_STEP);
                tries.push(config);
            }
        }
        self.tried += tries.len() as u64;
        let nth = (self.first_met)(&tries)?;
        self.best = tries.swap_remove(nth);
        Some(nth / seeds)
    }

    fn take(&mut self, change: fn(&mut SimConfig)) {
        let mut candidate = self.best.clone();
        change(&mut candidate);
        if candidate != self.best {
            self.take_first(vec![candidate]);
        }
    }

    fn with_plan(&self, plan: Vec<Entry>) -> SimConfig {
        SimConfig {
            plan,
            ..self.best.clone()
        }
    }

    /// Cuts off the end and the beginning of the plan, and moves the remaining entries earlier.
    /// This shortens every later candidate.
    fn cut_off(&mut self) {
        loop {
            let before = self.best.plan.len();
            let Some(last) = self.best.plan.iter().map(|entry| entry.at_ms).max() else {
                return;
            };
            let parts = |nth: u64| last * nth / PARTS;
            let ends = (1..PARTS).map(parts);
            self.take_first(ends.map(|end| self.between(0, end)).collect());
            let begins = (1..PARTS).rev().map(parts);
            self.take_first(begins.map(|begin| self.between(begin, last)).collect());
            if self.best.plan.len() == before {
                return;
            }
        }
    }

    /// A run with only the plan entries from `begin` to `end`, moved to just after cluster startup.
    fn between(&self, begin: u64, end: u64) -> SimConfig {
        let earlier = begin.saturating_sub(BEGIN_MS);
        let plan = self.best.plan.iter();
        let kept = plan.filter(|entry| (begin..=end).contains(&entry.at_ms));
        let moved = kept.map(|entry| Entry {
            at_ms: entry.at_ms - earlier,
            action: entry.action.clone(),
        });
        SimConfig {
            plan: moved.collect(),
            until_ms: 0,
            ..self.best.clone()
        }
    }

    /// Tries dropping all entries of one fault kind, of one client or of one key, or all tasks.
    fn drop_whole_kinds(&mut self) {
        type Same = fn(&Entry, &Entry) -> bool;
        let same: [Same; 4] = [
            |one, other| one.action.fault().is_some() && one.action.fault() == other.action.fault(),
            |one, other| {
                one.action.client().is_some() && one.action.client() == other.action.client()
            },
            |one, other| one.action.key().is_some() && one.action.key() == other.action.key(),
            |one, other| {
                [one, other]
                    .iter()
                    .all(|entry| matches!(entry.action, crate::Action::Task { .. }))
            },
        ];
        for same in same {
            let mut representatives: Vec<Entry> = Vec::new();
            for entry in &self.best.plan {
                let known = representatives.iter().any(|own| same(own, entry));
                if !known && same(entry, entry) {
                    representatives.push(entry.clone());
                }
            }
            for own in representatives {
                let plan = self.best.plan.iter().filter(|entry| !same(&own, entry));
                let candidate = self.with_plan(plan.cloned().collect());
                self.take_first(vec![candidate]);
            }
        }
    }

    /// Removes chunks of the plan, starting with halves and ending with single entries.
    fn drop_entries(&mut self) {
        let mut size = self.best.plan.len().div_ceil(2);
        while size > 0 {
            let mut at = 0;
            while at < self.best.plan.len() {
                // Submit several candidates at once so that `first_met` can run them in parallel.
                let starts = (at..self.best.plan.len()).step_by(size).take(BATCH_SIZE);
                let candidates: Vec<SimConfig> = starts
                    .map(|start| {
                        let end = (start + size).min(self.best.plan.len());
                        let mut plan = self.best.plan.clone();
                        plan.drain(start..end);
                        self.with_plan(plan)
                    })
                    .collect();
                let count = candidates.len();
                // Skip the chunks before the removed one. They have just been shown to be
                // necessary.
                at += self.take_first(candidates).unwrap_or(count) * size;
            }
            size /= 2;
        }
    }

    /// Tries disabling message loss, clock drift and other background faults.
    fn disable_background_faults(&mut self) {
        type Calm = fn(&mut SimConfig);
        let calm: [Calm; 11] = [
            |config| config.links = LinkFaults::none(config.links.delay),
            |config| config.links.loss_ppm = 0,
            |config| config.links.duplicate_ppm = 0,
            |config| config.links.reorder_ppm = 0,
            |config| config.links.replay_ppm = 0,
            |config| config.links.truncate_ppm = 0,
            |config| config.links.flip_ppm = 0,
            |config| config.links.delay.tail_ppm = 0,
            |config| config.drift_ppm_max = 0,
            |config| config.clients.answer_loss_ppm = 0,
            |config| config.heal_majority_first = false,
        ];
        for calm in calm {
            self.take(calm);
        }
    }

    /// Tries fewer nodes, groups, keys and clients, and smaller values.
    fn shrink(&mut self) {
        type Shrink = fn(&mut SimConfig);
        let shrink: [Shrink; 8] = [
            |config| config.clients.free = false,
            |config| {
                if config.clients.free {
                    config.clients.count = config.clients.count.div_ceil(2);
                }
            },
            |config| config.nodes = config.replication.max(config.nodes.saturating_sub(2)),
            |config| config.groups = 1,
            |config| config.groups = config.groups.div_ceil(2),
            |config| config.clients.value_bytes_max = 8,
            |config| {
                let used = config.plan.iter().filter_map(|entry| entry.action.client());
                config.clients.count = used.max().map_or(0, |last| last + 1);
            },
            |config| {
                let used = config.plan.iter().filter_map(|entry| entry.action.key());
                config.clients.keys = used.max().map_or(1, |last| last + 1);
            },
        ];
        for shrink in shrink {
            self.take(shrink);
        }
    }

    /// Tries shorter waits.
    fn shorten_waits(&mut self) {
        self.take(|config| config.until_ms = 0);
        for (from, to) in [(2, 1), (4, 3), (8, 7)] {
            let mut candidate = self.best.clone();
            for entry in &mut candidate.plan {
                entry.at_ms = entry.at_ms * to / from;
            }
            self.take_first(vec![candidate]);
        }
    }
}

/// The number of parts into which `cut_off` divides a run.
const PARTS: u64 = 16;
/// The time allowed for the first elections after startup.
const BEGIN_MS: u64 = 1_500;
/// The distance between the seeds with which a candidate is tried.
const SEED_STEP: u64 = 1_000_003;
/// The number of candidates that `drop_entries` submits at once.
const BATCH_SIZE: usize = 8;
