//! Back-pressure: slows down writes when background work falls behind.
//!
//! **Invariant: writes see many short delays instead of one long stall, and never wait for work
//! that no thread is doing.** From half of the limit on, every byte written incurs a delay, which
//! grows towards the limit. At the limit a writer does the work itself. A delayed writer spends its
//! delay stepping jobs that their holders are not stepping. It sleeps only if all jobs are being
//! stepped.

use core::time::Duration;

use nori_env::sync::Ordering;
use nori_sstable::SeqNo;

use crate::Error;
use crate::base::event::Event;
use crate::base::observer::Observation;
use crate::base::stats::count;
use crate::jobs::Scheduler;
use crate::jobs::queue::StepOutcome;
use crate::jobs::reserve::{Admitted, Mode};
use crate::jobs::wait::Waiting;
use crate::memory::batch::Batch;
use crate::read::view::View;

/// The back-pressure on writes, which shows how far background work has fallen behind. Returned by
/// [`Lsm::pressure`](crate::Lsm::pressure).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pressure {
    /// The effect on writes.
    pub level: PressureLevel,
    /// The number of bytes that are waiting to be flushed or to be compacted out of level 0.
    pub debt_bytes: u64,
    /// The delay per KiB written.
    pub delay: Duration,
    /// The number of rotated memtables that are waiting to be flushed.
    pub memtables_waiting: u32,
    /// The maximum number of sorted runs in level 0 that overlap any one slot (key range) of the
    /// last level.
    pub fresh_runs: u32,
}

/// How the backlog of background work affects writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PressureLevel {
    /// Writes are not delayed.
    Free,
    /// Writes are slowed down.
    High,
    /// Writes stall.
    Stalled,
}

impl Scheduler {
    /// How far `view` is behind.
    pub(crate) fn pressure_of(&self, view: &View) -> Pressure {
        let options = &self.context.options;
        let waiting = count(view.waiting.len());
        // No delay helps a compaction that waits for a corrupt table.
        let is_blocked = self.has_blocking_table(&view.levels);
        let runs = if is_blocked {
            0
        } else {
            view.levels.level0_depth
        };
        let stalled = waiting >= options.memtables_waiting_max || runs >= options.fresh_runs_max;
        // The filled part of the active memtable counts too, so that the delay grows smoothly.
        let full = view.active.bytes() * THOUSAND / options.memtable_bytes.max(1);
        let part = |all: u64, free: u64, limit: u64| {
            let beyond = (all * THOUSAND + full.min(THOUSAND)).saturating_sub(free * THOUSAND);
            beyond / (limit - free).max(1)
        };
        let limit = u64::from(options.memtables_waiting_max);
        let flushing = match waiting {
            0 => 0,
            waiting => part(u64::from(waiting), limit / 2, limit),
        };
        let free = options.fresh_runs_min.midpoint(options.fresh_runs_max);
        let limit = u64::from(options.fresh_runs_max);
        let compacting = if runs > free {
            part(u64::from(runs), u64::from(free), limit)
        } else {
            0
        };
        let lag = flushing.max(compacting).min(THOUSAND - 1);
        let nanos = DELAY_NANOS * lag / (THOUSAND - lag);
        let memtables = view.waiting.iter().map(|memtable| memtable.bytes());
        let level0 = if runs > options.fresh_runs_min {
            view.levels.bytes(0)
        } else {
            0
        };
        Pressure {
            level: match lag {
                _ if stalled => PressureLevel::Stalled,
                0 => PressureLevel::Free,
                _ => PressureLevel::High,
            },
            debt_bytes: memtables.sum::<u64>() + level0,
            delay: Duration::from_nanos(nanos * 1024),
            memtables_waiting: waiting,
            fresh_runs: view.levels.level0_depth,
        }
    }

    /// Writes `batch` after the delay or the work that the current pressure demands.
    pub(crate) fn write_throttled(&self, batch: Batch) -> Result<SeqNo, Error> {
        self.admit(&batch)?;
        self.writer.write(batch)
    }

    /// Waits or does work before `batch`, as the free space and the pressure demand.
    ///
    /// # Errors
    /// `Reserve`, or the error of a job that this call stepped. Nothing was written.
    pub(crate) fn admit(&self, batch: &Batch) -> Result<(), Error> {
        self.context.check_writable()?;
        if self.keep_reserve(batch, Mode::Wait)? == Admitted::FromReserve {
            return Ok(());
        }
        // Deletes are the way out of a full disk. They do not wait for compactions that lack space.
        if batch.only_deletes() && self.waits_only_for_compactions() && self.is_short() {
            return Ok(());
        }
        match self.make_room(batch.bytes()) {
            Err(error) if error.is_no_space() && batch.only_deletes() => {
                self.delete_failed_output();
                Ok(())
            }
            // The deletes that would make the job fit may be in the active memtable.
            Err(error) if error.is_no_space() && self.writer.log().is_some() => {
                self.writer.rotate_unless_empty();
                if self.current.view().waiting.is_empty() {
                    return Err(error);
                }
                self.work_on_full_disk(|view| self.pressure_of(view).level < PressureLevel::Stalled)
            }
            other => other,
        }
    }

    fn waits_only_for_compactions(&self) -> bool {
        let view = self.current.view();
        view.waiting.is_empty() && view.levels.level0_depth > self.context.options.fresh_runs_min
    }

    /// Waits or does work before a batch of `bytes`, as the current pressure demands.
    ///
    /// # Errors
    /// The error of a job that this call stepped. Nothing was written.
    pub(crate) fn make_room(&self, bytes: u64) -> Result<(), Error> {
        self.context.check_writable()?;
        let pressure = self.pressure_of(&self.current.view());
        match pressure.level {
            PressureLevel::Free => Ok(()),
            PressureLevel::High => {
                let nanos = u64::try_from(pressure.delay.as_nanos()).unwrap_or(u64::MAX) / 1024;
                let owed = nanos.saturating_mul(bytes);
                let all = self.owed_nanos.fetch_add(owed, Ordering::Relaxed) + owed;
                if all >= SERVED_DELAY_NANOS_MIN {
                    // The writer that crosses the threshold pays for the writers before it.
                    let all = self.owed_nanos.swap(0, Ordering::Relaxed);
                    let delay = Duration::from_nanos(all.min(SERVED_DELAY_NANOS_MAX));
                    self.context
                        .timed(Observation::Delayed, || self.serve_delay(delay))?;
                }
                Ok(())
            }
            PressureLevel::Stalled => {
                self.counters.stalls.fetch_add(1, Ordering::Relaxed);
                self.context.emit(Event::Stalled);
                let worked = self.context.timed(Observation::Stalled, || {
                    self.work_until(|view| self.pressure_of(view).level < PressureLevel::Stalled)
                });
                self.context.emit(Event::Resumed);
                worked
            }
        }
    }

    /// Steps jobs of other threads, or waits, for `owed`.
    fn serve_delay(&self, owed: Duration) -> Result<(), Error> {
        let _waiting = Waiting::new(self);
        let until = self.context.clock.now() + owed;
        // Bounded, so that a clock that stands still does not hold a writer for ever.
        let pieces = owed.as_nanos() / u128::from(DELAY_NANOS * STEP_BYTES) + 1;
        for _ in 0..pieces {
            let ticket = self.park.ticket();
            match self.step_any(STEP_BYTES) {
                // The write does not need this job.
                StepOutcome::Stepped(Err(error)) if error.is_no_space() => break,
                StepOutcome::Stepped(stepped) => stepped?,
                StepOutcome::Busy => {
                    let left = until.since(self.context.clock.now());
                    self.park.wait(ticket, Some(left), &mut || false);
                }
                StepOutcome::Nothing => break,
            }
            if self.context.clock.now() >= until {
                break;
            }
        }
        self.counters.delays.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }
}

const THOUSAND: u64 = 1_000;
/// The delay per byte halfway between the onset of delays and the limit. It equals 50 MB/s.
const DELAY_NANOS: u64 = 20;
/// Shorter delays are added up first, since falling asleep takes time too.
const SERVED_DELAY_NANOS_MIN: u64 = 1_000_000;
const SERVED_DELAY_NANOS_MAX: u64 = 20_000_000;
const STEP_BYTES: u64 = 64 << 10;
