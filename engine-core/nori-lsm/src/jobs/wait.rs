//! Calls that wait for background work.
//!
//! **Invariant: a caller never waits for work that no thread does.** It steps jobs itself, and
//! sleeps only while other threads step all of them.

use nori_env::sync::Ordering;
use norikv_types::Threshold;

use crate::Error;
use crate::base::options::Compaction;
use crate::jobs::Scheduler;
use crate::jobs::queue::{JobState, Reserved, StepOutcome};
use crate::read::view::View;
use crate::tree::guards::KeyRange;

impl Scheduler {
    /// Flushes everything that was written before the call.
    pub(crate) fn flush_all(&self) -> Result<(), Error> {
        self.context.check_writable()?;
        let newest = self.writer.rotate_unless_empty();
        self.wait_for_flush(newest)
    }

    /// Flushes the waiting memtables up to the one with the id `newest`.
    pub(crate) fn wait_for_flush(&self, newest: u64) -> Result<(), Error> {
        self.work_until(|view| view.waiting.iter().all(|memtable| memtable.id > newest))
    }

    /// Does background work, or waits for the threads that do, until none is left.
    pub(crate) fn settle(&self) -> Result<(), Error> {
        self.set_settling(true);
        let worked = self.work_until(|_| false);
        self.set_settling(false);
        match worked {
            // `done` never holds here, so `Stalled` means that no job is left.
            Err(Error::Stalled) => Ok(()),
            done => done,
        }
    }

    /// Compacts everything in `range` that was written before the call into the last level. This
    /// applies compaction filters and drops deleted and expired entries.
    pub(crate) fn compact(&self, range: KeyRange) -> Result<(), Error> {
        if matches!(self.context.options.compaction, Compaction::Fifo { .. }) {
            self.flush_all()?;
            return self.settle();
        }
        let progress = self.request_compaction(range)?;
        self.work_on_full_disk(|_| progress.is_done())
    }

    /// Does background work, or waits for the threads that do, until `done` holds.
    ///
    /// Free jobs are taken first. Then jobs of other threads are stepped, if they are not being
    /// stepped. This waits only while every job is being stepped.
    ///
    /// # Errors
    /// The error of a job that this call stepped. `Failed` when jobs cannot be installed any more.
    pub(super) fn work_until(&self, done: impl Fn(&View) -> bool) -> Result<(), Error> {
        self.context.check_writable()?;
        let _waiting = Waiting::new(self);
        loop {
            let ticket = self.park.ticket();
            if done(&self.current.view()) {
                return Ok(());
            }
            if self.tree.is_failed() {
                return Err(Error::Failed);
            }
            match self.reserve(true) {
                Reserved::Work(task) => {
                    while task.step(self, STEP_BYTES.get())? == JobState::More {}
                    continue;
                }
                // The last job may have ended after the check above, so that `done` holds now.
                Reserved::Nothing if done(&self.current.view()) => return Ok(()),
                Reserved::Nothing if self.tree.is_failed() => return Err(Error::Failed),
                Reserved::Nothing => return Err(Error::Stalled),
                Reserved::ByOthers => {}
            }
            let help = || self.step_any(STEP_BYTES.get());
            match help() {
                StepOutcome::Stepped(stepped) => stepped?,
                // On hosts without threads, `wait` calls `step` instead of sleeping.
                StepOutcome::Busy | StepOutcome::Nothing => {
                    let step = &mut || matches!(help(), StepOutcome::Stepped(Ok(())));
                    self.park.wait(ticket, None, step);
                }
            }
        }
    }
}

/// Counts a thread that waits for jobs, until this is dropped.
pub(super) struct Waiting<'a>(&'a Scheduler);

impl<'a> Waiting<'a> {
    pub(super) fn new(scheduler: &'a Scheduler) -> Self {
        scheduler.waiting.fetch_add(1, Ordering::SeqCst);
        Self(scheduler)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Ordering::SeqCst);
    }
}

/// Bytes that a stalled writer asks of a job in one step.
const STEP_BYTES: Threshold<u64> = Threshold::new("lsm_stalled_step_bytes", 1 << 20);
