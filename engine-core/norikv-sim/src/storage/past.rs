//! The life of a store before the faults of a run begin.
//!
//! Some bugs need a history: thousands of deletes, a compaction that has dropped tombstones, tables
//! that were written under other options. A past has several eras. In each, a few [workloads](workload)
//! run for some rounds, and then something happens to the store: it is reopened, compacted, left idle,
//! crashes, fills its disk, or is corrupted and repaired. Finally the workloads continue until their
//! [cost](super::invariant::cost) has stopped growing.
//!
//! **Invariant: the past loses no acknowledged write.** Each corrupt file is repaired from the model.
//! So every read is compared exactly.

mod content;
mod options;
mod repair;
mod store;
mod workload;

use alloc::boxed::Box;
use alloc::string::ToString;
use alloc::vec::Vec;
use core::time::Duration;

use nori_lsm::Error;
use norikv_types::Prng;

pub(super) use self::content::Content;
use self::store::CheckedStore;
pub(super) use self::store::Host;
use self::workload::Workload;
use super::StorageViolation;
use super::config::{draw, pick};
use super::invariant::cost::{Costs, Trend};
use crate::Tally;

/// A store that is ageing.
pub(super) struct Past {
    store: CheckedStore,
    workloads: Vec<Box<dyn Workload>>,
    /// The virtual time between two rounds.
    tick: Duration,
    /// The most steps that jobs get in a round. With few, the writers stall and do the work.
    job_steps: u32,
    fault: Fault,
    prng: Prng,
}

/// What a past leaves on the disk, all of it in tables.
#[derive(Debug)]
pub(super) struct Legacy {
    pub(super) content: Content,
    pub(super) seqno: u64,
    /// What has happened, by name.
    pub(super) events: Tally<&'static str>,
}

/// The fault under which the workloads are running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    None,
    /// The power fails at some write to the disk.
    PowerCut,
    FullDisk,
    Corruption,
}

/// Why a request did not complete.
#[derive(Debug)]
enum Failure {
    Violation(StorageViolation),
    /// The store returned an error, which the current fault must explain.
    Error(&'static str, Error),
}

type Checked<T = ()> = Result<T, Failure>;

impl Past {
    /// Ages a new store on the empty disk of `host`, and stops it.
    pub(super) fn live(host: Host, prng: Prng) -> Result<Legacy, StorageViolation> {
        let legacy = Self::new(host, prng).and_then(Self::run);
        legacy.map_err(|failure| match failure {
            Failure::Violation(violation) => violation,
            Failure::Error(what, error) => StorageViolation::FailedForNothing {
                what,
                error: error.to_string(),
            },
        })
    }

    fn new(host: Host, mut prng: Prng) -> Checked<Self> {
        let tick = Duration::from_millis(pick(&mut prng, [5, 50, 400]));
        Ok(Self {
            store: CheckedStore::create(host, options::draw(&mut prng))?,
            workloads: workload::draw_some(&mut prng, tick),
            tick,
            job_steps: pick(&mut prng, [1, 4, 32]),
            fault: Fault::None,
            prng,
        })
    }

    fn run(mut self) -> Checked<Legacy> {
        for _ in 0..2 + draw(&mut self.prng, 8) {
            self.run_under(Fault::None)?;
            self.end_era()?;
            self.store.check_all()?;
        }
        self.check_cost()?;
        self.store.close(&mut self.prng)
    }

    fn end_era(&mut self) -> Checked {
        let (store, prng) = (&mut self.store, &mut self.prng);
        match draw(prng, 12) {
            0 => store.compact_all(),
            1 => store.idle(Duration::from_secs(30)),
            // Without a log of its own, a store may lose unflushed writes in these two.
            2 | 3 if store.has_own_log() => {
                store.host.disk.power_off_after(prng.below(300));
                self.run_under(Fault::PowerCut)?;
                self.store.recover(&mut self.prng)
            }
            4 | 5 if store.has_own_log() => {
                let disk = store.host.disk.clone();
                disk.set_capacity(Some(disk.used() + (pick(prng, [4, 32, 128, 256]) << 10)));
                self.run_under(Fault::FullDisk)?;
                disk.set_capacity(None);
                Ok(())
            }
            2..=7 => store.reopen(options::draw(prng), prng),
            8 | 9 => {
                store.stop(prng)?;
                repair::corrupt_files(store, prng);
                store.open_for_repair()?;
                repair::repair(store, prng)
            }
            _ => {
                repair::corrupt_files(store, prng);
                self.run_under(Fault::Corruption)?;
                repair::repair(&mut self.store, &mut self.prng)
            }
        }
    }

    /// Runs some rounds.
    fn run_under(&mut self, fault: Fault) -> Checked {
        self.fault = fault;
        for _ in 0..10 + draw(&mut self.prng, 100) {
            self.round()?;
        }
        self.fault = Fault::None;
        Ok(())
    }

    fn round(&mut self) -> Checked {
        for nth in 0..self.workloads.len() {
            let result = self.workloads[nth].round(&mut self.store, &mut self.prng);
            self.handle_fault(result)?;
        }
        self.store.pause(self.tick);
        for _ in 0..draw(&mut self.prng, self.job_steps + 1) {
            let result = self.store.step_job(pick(&mut self.prng, [256, 4_096]));
            self.handle_fault(result)?;
        }
        Ok(())
    }

    /// Reacts as an application would, if the current fault explains the error in `result`.
    fn handle_fault(&mut self, result: Checked) -> Checked {
        let store = &mut self.store;
        let Err(Failure::Error(_, error)) = &result else {
            return result;
        };
        match self.fault {
            Fault::PowerCut if store.host.disk.is_off() => {
                store.events.count("power cut in a request or job");
                store.recover(&mut self.prng)
            }
            // The log may have taken the write, and only an opening shows whether it has.
            Fault::FullDisk if error.is_no_space() && matches!(error, Error::Log(_)) => {
                store.host.disk.set_capacity(None);
                store.recover(&mut self.prng)
            }
            Fault::FullDisk if error.is_no_space() => {
                store.events.count("full disk");
                store.resolve_unfinished()
            }
            Fault::Corruption if error.damaged_object().is_some() => {
                store.events.count("corruption met in a request or job");
                store.lsm().set_aside(error);
                store.resolve_unfinished()
            }
            _ => result,
        }
    }

    /// Runs the workloads, whose live data is constant, until no cost grows any more.
    fn check_cost(&mut self) -> Checked {
        let mut trend = Trend::default();
        while let Some(rounds) = trend.next_window()? {
            let visited_before = self.store.entries_visited();
            let mut costs = Costs::default();
            for _ in 0..rounds {
                self.round()?;
                costs.note_sizes(self.store.sizes());
            }
            costs.entries_visited = (self.store.entries_visited() - visited_before) / rounds;
            trend.add(costs);
        }
        Ok(())
    }
}

impl From<StorageViolation> for Failure {
    fn from(violation: StorageViolation) -> Self {
        Self::Violation(violation)
    }
}

/// Wraps an error of the store in the request `what`.
fn failed(what: &'static str) -> impl Fn(Error) -> Failure {
    move |error| Failure::Error(what, error)
}
