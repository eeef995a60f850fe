//! The thread pool that does the background work of a store that starts its own threads.
//!
//! **Invariant: an idle thread starts any available job. Once the pool has shut down, no thread
//! works on the store and its log is closed.** A thread sleeps only if it found no job since the
//! last wake-up, and only until the store's next deadline or for [`SLEEP_MAX`].

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;
use std::thread::{self, JoinHandle};

use nori_env::sync::{AtomicBool, Ordering};
use nori_env::{IoError, IoErrorKind, IoOp};

use crate::Error;
use crate::base::event::JobKind;
use crate::jobs::Scheduler;
use crate::jobs::queue::{Job, JobState};

/// A few threads that step the jobs of one store.
pub(crate) struct Pool {
    scheduler: Arc<Scheduler>,
    shutdown: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Pool {
    /// # Errors
    /// `Io` when a thread cannot be started; none is left running.
    pub(crate) fn start(scheduler: &Arc<Scheduler>, threads: u32) -> Result<Self, Error> {
        let mut pool = Self {
            scheduler: Arc::clone(scheduler),
            shutdown: Arc::default(),
            threads: Vec::new(),
        };
        for _ in 0..threads {
            let (scheduler, shutdown) = (Arc::clone(&pool.scheduler), Arc::clone(&pool.shutdown));
            let thread = thread::Builder::new().name("nori-jobs".into());
            let started = thread.spawn(move || run(&scheduler, &shutdown));
            let failed = |_why| IoError::store(IoErrorKind::Other, IoOp::Open);
            pool.threads.push(started.map_err(failed)?);
        }
        Ok(pool)
    }
}

fn run(scheduler: &Arc<Scheduler>, shutdown: &AtomicBool) {
    // A postponed compaction: its next step is not due yet, or a flush or a sync is waiting.
    let mut postponed: Option<Job> = None;
    while !shutdown.load(Ordering::Acquire) {
        let ticket = scheduler.context.work.ticket();
        let take_postponed =
            |postponed: &mut Option<Job>| postponed.take_if(|job| job.due().is_none());
        let next = if scheduler.is_urgent_job_waiting() {
            scheduler
                .next_job()
                .or_else(|| take_postponed(&mut postponed))
        } else {
            take_postponed(&mut postponed).or_else(|| scheduler.next_job())
        };
        if let Some(mut job) = next {
            // A failed job is counted, and its work is handed out again after a pause.
            while !shutdown.load(Ordering::Acquire)
                && matches!(job.step(STEP_BYTES), Ok(JobState::More))
            {
                let should_postpone = job.due().is_some()
                    || job.kind() == JobKind::Compaction && scheduler.is_urgent_job_waiting();
                if should_postpone && postponed.is_none() {
                    postponed = Some(job);
                    break;
                }
            }
        } else if !shutdown.load(Ordering::Acquire) {
            let pause = scheduler
                .next_due()
                .map(|due| due.since(scheduler.context.clock.now()));
            let pause = pause.map_or(SLEEP_MAX, |pause| pause.min(SLEEP_MAX));
            scheduler
                .context
                .work
                .wait(ticket, Some(pause), &mut || false);
        }
    }
}

impl Drop for Pool {
    /// Abandons running jobs, which loses no data, and closes the log.
    fn drop(&mut self) {
        self.shutdown.store(true, Ordering::Release);
        self.scheduler.context.work.wake();
        for thread in self.threads.drain(..) {
            // A panic was reported when it happened.
            drop(thread.join());
        }
        // Without the mark of a clean end the next open reads the log more carefully.
        drop(self.scheduler.writer.close_log());
    }
}

impl fmt::Debug for Pool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pool")
            .field("threads", &self.threads.len())
            .finish_non_exhaustive()
    }
}

/// Bytes per step. Between steps a thread checks whether the pool is shutting down.
const STEP_BYTES: u64 = 1 << 20;
/// A write or a new expiry time may leave dead data. Neither wakes a thread, to keep them cheap.
const SLEEP_MAX: Duration = Duration::from_secs(5);
