//! Background work, handed out in pieces.
//!
//! **Invariant: a job has exclusive use of its reservation from when it is handed out until it is
//! installed, fails or is dropped.** Its state is kept in a task that the store can access too. A
//! stalled writer steps any job that its holder is not stepping, so holding a job blocks no other
//! thread.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::RangeInclusive;
use core::time::Duration;

use bytes::Bytes;
use nori_env::IoErrorKind;
use nori_env::sync::{Mutex, Ordering};
use norikv_types::{Mono, WallMs};

use crate::Error;
use crate::base::event::{Event, JobKind};
use crate::base::layout::JobProgress;
use crate::base::options::Compaction as Style;
use crate::jobs::Scheduler;
use crate::jobs::collect::Collect;
use crate::jobs::compaction::Compaction;
use crate::jobs::fifo;
use crate::jobs::flush::Flush;
use crate::jobs::manual::CompactionProgress;
use crate::jobs::picker::Picker;
use crate::jobs::reclaim::{self, Haste, Reclaimer};
use crate::jobs::spill::Spill;
use crate::jobs::survey::Survey;
use crate::read::view::View;
use crate::tree::guards::KeyRange;

/// A unit of background work, such as a flush, a compaction or the deletion of obsolete files.
///
/// Get a job from [`Lsm::next_job`](crate::Lsm::next_job), and call [`step`](Self::step) until it
/// returns [`JobState::Done`]. Dropping an unfinished job abandons it, and the store schedules the
/// work again.
#[derive(Debug)]
pub struct Job {
    scheduler: Arc<Scheduler>,
    task: Arc<Task>,
}

/// The state of a [`Job`] after a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobState {
    /// The job needs more steps.
    More,
    /// The job has finished, and its result has been installed.
    Done,
}

/// Jobs under way and what they have reserved.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    running: BTreeMap<u64, Arc<Task>>,
    next_id: u64,
    flushing: bool,
    spilling: bool,
    /// A memtable was flushed since the last spill failed or none was due.
    may_spill: bool,
    collecting: bool,
    syncing: bool,
    scrubbing: bool,
    /// The kind of the last job, if it failed. It lets other jobs go first, which may free space.
    failed: Option<JobKind>,
    /// A job ran out of space, or a write has reached the reserve. Space is short until this time.
    short_until: Mono,
    /// While space is short, flushes of all waiting memtables and of the oldest take turns. Either may
    /// be the smaller one.
    flushes_all: bool,
    /// Purges and other compactions take turns, so that neither starves the other.
    was_purge: bool,
    picker: Picker,
    reclaimer: Reclaimer,
    /// Jobs that failed in a row.
    failures: u32,
    /// No job is handed out before this time.
    retry_at: Mono,
}

/// The state of one job.
#[derive(Debug)]
pub(crate) struct Task {
    id: u64,
    kind: JobKind,
    state: Mutex<TaskState>,
}

#[derive(Debug)]
enum TaskState {
    Working(Box<Work>),
    Ended(Result<(), Error>),
}

#[derive(Debug)]
enum Work {
    Flush(Box<Flush>),
    Spill(Box<Spill>),
    Compaction(Compaction),
    Collect(Collect),
    Survey(Survey),
    Sync,
    Scrub,
}

/// The result of looking for work.
pub(crate) enum Reserved {
    /// The most urgent task.
    Work(Arc<Task>),
    /// Other threads hold all jobs that can run now.
    ByOthers,
    /// There is nothing to do, and no job is running.
    Nothing,
}

/// The result of stepping a job of another thread.
pub(crate) enum StepOutcome {
    /// One was stepped.
    Stepped(Result<(), Error>),
    /// All are being stepped right now, or have ended.
    Busy,
    /// There is none.
    Nothing,
}

impl Job {
    /// Returns the kind of work that the job does.
    #[must_use]
    pub fn kind(&self) -> JobKind {
        self.task.kind
    }

    /// Returns the progress of a flush to level 0 or of a compaction. Returns `None` for other
    /// jobs, and after the job has ended.
    ///
    /// Blocks while another thread is running a step of this job.
    #[must_use]
    pub fn progress(&self) -> Option<JobProgress> {
        let TaskState::Working(work) = &*self.task.state.lock() else {
            return None;
        };
        match &**work {
            Work::Flush(flush) => Some(flush.progress()),
            Work::Compaction(compaction) => Some(compaction.progress()),
            Work::Spill(_) | Work::Collect(_) | Work::Survey(_) | Work::Sync | Work::Scrub => None,
        }
    }

    /// Returns the time at which the next step is due, if
    /// [`compaction_bytes_per_second`](crate::Options::compaction_bytes_per_second) delays it.
    /// `None` means that it is due now.
    ///
    /// A step that is called early still runs, and delays the following one.
    #[must_use]
    pub fn due(&self) -> Option<Mono> {
        let is_rate_limited = self.task.kind == JobKind::Compaction;
        let due = || self.scheduler.rate.due(self.scheduler.context.clock.now());
        is_rate_limited.then(due).flatten()
    }

    /// Processes about `budget_bytes` of data, and at least one entry. The final step syncs the new
    /// tables and installs them.
    ///
    /// # Errors
    /// Any error of the job. The job then ends without changing any data, and the store schedules
    /// the same work again after a backoff.
    pub fn step(&mut self, budget_bytes: u64) -> Result<JobState, Error> {
        self.task.step(&self.scheduler, budget_bytes)
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        let mut state = self.task.state.lock();
        if let TaskState::Working(work) = &*state {
            work.abandon(&self.scheduler);
            self.task.end(&self.scheduler, work, None);
            *state = TaskState::Ended(Ok(()));
        }
        drop(state);
        self.scheduler.park.wake();
    }
}

impl Task {
    pub(crate) fn step(&self, scheduler: &Scheduler, budget: u64) -> Result<JobState, Error> {
        let stepped = self.step_locked(scheduler, &mut self.state.lock(), budget);
        if scheduler.waiting.load(Ordering::SeqCst) > 0 {
            scheduler.park.wake();
        }
        stepped
    }

    fn step_locked(
        &self,
        scheduler: &Scheduler,
        state: &mut TaskState,
        budget: u64,
    ) -> Result<JobState, Error> {
        let work = match state {
            TaskState::Working(work) => work,
            TaskState::Ended(result) => return result.clone().map(|()| JobState::Done),
        };
        // Process at least one entry, so that a budget of 0 still makes progress.
        let budget = budget.max(1);
        let stepped = match &mut **work {
            Work::Flush(flush) => flush.step(scheduler, budget),
            Work::Spill(spill) => spill.step(scheduler, budget),
            Work::Compaction(compaction) => compaction.step(scheduler, budget),
            Work::Collect(collect) => collect.step(scheduler),
            Work::Survey(survey) => Ok(scheduler.step_survey(survey, budget)),
            Work::Sync => scheduler.writer.do_log_work().map(|()| true),
            Work::Scrub => scheduler.scrub_piece().map(|()| true),
        };
        match stepped {
            Ok(false) => Ok(JobState::More),
            Ok(true) => {
                self.end(scheduler, work, None);
                *state = TaskState::Ended(Ok(()));
                Ok(JobState::Done)
            }
            Err(error) => {
                work.abandon(scheduler);
                scheduler.context.emit(Event::Failed {
                    kind: self.kind,
                    error: error.clone(),
                });
                self.end(scheduler, work, Some(&error));
                *state = TaskState::Ended(Err(error.clone()));
                Err(error)
            }
        }
    }

    /// Releases what the job reserved.
    fn end(&self, scheduler: &Scheduler, work: &Work, error: Option<&Error>) {
        let succeeded = error.is_none();
        let mut jobs = scheduler.jobs.lock();
        jobs.running.remove(&self.id);
        // The end of a job may make more work necessary, or possible.
        scheduler.context.work.wake();
        match work {
            Work::Flush(_) => (jobs.flushing, jobs.may_spill) = (false, true),
            // A failure leaves the memtable in memory and holds back no other job.
            Work::Spill(_) => {
                (jobs.spilling, jobs.may_spill) = (false, succeeded);
                return;
            }
            Work::Compaction(compaction) => jobs.picker.release(compaction),
            Work::Collect(_) => jobs.collecting = false,
            Work::Survey(_) => {
                jobs.reclaimer.is_surveying = false;
                return;
            }
            // The log handles a failed sync itself.
            Work::Sync => {
                jobs.syncing = false;
                return;
            }
            // Even after an error, the next scrub continues with the next piece.
            Work::Scrub => {
                jobs.scrubbing = false;
                return;
            }
        }
        if succeeded {
            // A successful deletion says nothing about another job that failed.
            if self.kind != JobKind::Collect || jobs.failed == Some(JobKind::Collect) {
                jobs.failed = None;
                jobs.failures = 0;
                jobs.retry_at = Mono::ZERO;
            }
        } else {
            jobs.failed = Some(self.kind);
            if error.and_then(Error::kind) == Some(IoErrorKind::NoSpace) {
                jobs.short_until = scheduler.context.clock.now() + SHORTAGE;
            }
            scheduler.counters.failures.fetch_add(1, Ordering::Relaxed);
            let pause = scheduler.context.options.retry * (1 << jobs.failures.min(6));
            jobs.failures = jobs.failures.saturating_add(1);
            jobs.retry_at = scheduler.context.clock.now() + pause;
        }
    }
}

impl Queue {
    pub(super) fn new(now: Mono) -> Self {
        Self {
            reclaimer: Reclaimer::new(now),
            ..Self::default()
        }
    }

    /// The most urgent work on tables and memtables. `urgent`: a caller waits for it.
    fn next(&mut self, scheduler: &Scheduler, urgent: bool) -> Option<(JobKind, Work)> {
        let view = scheduler.current.view();
        let is_short = scheduler.context.clock.now() < self.short_until;
        let room = is_short.then(|| scheduler.room_for_compaction().unwrap_or(0));
        self.picker.set_room(room.filter(|room| *room < u64::MAX));
        let flush = |jobs: &mut Self| jobs.flush(scheduler, &view, urgent);
        let collect = |jobs: &mut Self| jobs.collect(scheduler);
        let compact = |jobs: &mut Self| {
            let may_compact = scheduler.may_compact(urgent);
            may_compact.then(|| jobs.compact(scheduler, &view, is_short))?
        };
        // On a full disk purges go first: a flush would use the space that they need.
        let make_room = |jobs: &mut Self| {
            let has_failed = jobs.was_purge && jobs.failed == Some(JobKind::Compaction);
            (is_short && !has_failed).then(|| jobs.reclaim(scheduler, &view, Haste::NoSpace))?
        };
        // Files are deleted before a compaction writes more, and what a failed job has left is
        // deleted before the next attempt.
        let order: &[&dyn Fn(&mut Self) -> _] = match self.failed {
            None if !is_short => &[&flush, &collect, &compact],
            Some(JobKind::Collect) => &[&flush, &compact, &collect],
            Some(JobKind::Flush) if is_short => &[&collect, &make_room, &compact, &flush],
            _ => &[&collect, &make_room, &flush, &compact],
        };
        // A purge may have asked for a flush.
        let next = order.iter().find_map(|take| take(self));
        next.or_else(|| self.flush(scheduler, &scheduler.current.view(), urgent))
    }

    fn flush(
        &mut self,
        scheduler: &Scheduler,
        view: &View,
        urgent: bool,
    ) -> Option<(JobKind, Work)> {
        let work = match view.waiting.last() {
            Some(oldest) if !self.flushing => {
                self.flushing = true;
                let is_short = scheduler.context.clock.now() < self.short_until;
                self.flushes_all = is_short && !self.flushes_all;
                let context = &scheduler.context;
                let flush = if self.flushes_all {
                    // The deletes that would make this flush fit may be in the active memtable.
                    if self.failures > 0 && !urgent && scheduler.writer.log().is_some() {
                        scheduler.writer.rotate_unless_empty();
                    }
                    let view = scheduler.current.view();
                    Flush::new(&view.waiting, &view.levels, context, is_short)
                } else {
                    Flush::new(
                        core::slice::from_ref(oldest),
                        &view.levels,
                        context,
                        is_short,
                    )
                };
                Work::Flush(Box::new(flush))
            }
            // A waiting caller needs only flushes and compactions, and must not get the error of a
            // spill.
            _ if urgent => return None,
            _ => Work::Spill(Box::new(self.spill(scheduler)?)),
        };
        Some((JobKind::Flush, work))
    }

    fn compact(
        &mut self,
        scheduler: &Scheduler,
        view: &View,
        is_short: bool,
    ) -> Option<(JobKind, Work)> {
        let haste = if is_short {
            Haste::NoSpace
        } else {
            Haste::None
        };
        if !self.was_purge
            && let Some(work) = self.reclaim(scheduler, view, haste)
        {
            return Some(work);
        }
        self.was_purge = false;
        let (options, now) = (&scheduler.context.options, scheduler.context.clock.wall());
        if let Some(compaction) = self.picker.pick(view, options, now, is_short) {
            return Some((JobKind::Compaction, Work::Compaction(compaction)));
        }
        // `settle` purges only what the other jobs leave.
        let is_last = self.picker.is_settling() && self.running.is_empty();
        self.reclaim(
            scheduler,
            view,
            if is_last { Haste::Settling } else { haste },
        )
    }

    fn reclaim(
        &mut self,
        scheduler: &Scheduler,
        view: &View,
        haste: Haste,
    ) -> Option<(JobKind, Work)> {
        let purges = &mut self.reclaimer.purges;
        while purges
            .pop_if(|purge| purge.inputs(&view.levels).is_none())
            .is_some()
        {}
        if let Some(survey) = self.reclaimer.poll(scheduler, haste) {
            return Some((JobKind::Collect, Work::Survey(survey)));
        }
        let (options, purges) = (&scheduler.context.options, &mut self.reclaimer.purges);
        let purge = self.picker.pick_purge(&view.levels, options, purges)?;
        self.was_purge = true;
        Some((JobKind::Compaction, Work::Compaction(purge)))
    }

    fn start(&mut self, kind: JobKind, work: Work) -> Arc<Task> {
        let id = self.next_id;
        self.next_id += 1;
        let task = Arc::new(Task {
            id,
            kind,
            state: Mutex::new(TaskState::Working(Box::new(work))),
        });
        self.running.insert(id, Arc::clone(&task));
        task
    }

    fn spill(&mut self, scheduler: &Scheduler) -> Option<Spill> {
        if self.spilling || !self.may_spill {
            return None;
        }
        let spill = Spill::due(scheduler);
        (self.spilling, self.may_spill) = (spill.is_some(), false);
        spill
    }

    fn collect(&mut self, scheduler: &Scheduler) -> Option<(JobKind, Work)> {
        if self.collecting || scheduler.tree.garbage.is_empty() && !scheduler.writer.has_orphans() {
            return None;
        }
        self.collecting = true;
        let objects = scheduler.tree.garbage.take();
        Some((JobKind::Collect, Work::Collect(Collect::new(objects))))
    }
}

impl Work {
    /// Hands the objects written so far to the garbage. After a failed sync of the manifest they
    /// may be live; then the next open decides.
    fn abandon(&self, scheduler: &Scheduler) {
        let objects = match self {
            Self::Flush(flush) => flush.outputs(),
            Self::Spill(spill) => spill.outputs(),
            Self::Compaction(compaction) => compaction.outputs(),
            Self::Collect(collect) => collect.rest(),
            Self::Survey(_) | Self::Sync | Self::Scrub => return,
        };
        if !scheduler.tree.is_failed() {
            scheduler.tree.garbage.add(&objects);
        }
    }
}

impl Scheduler {
    /// Frees the space that the last process had no time for. Call it once, when the store is opened.
    ///
    /// A host with a log of its own runs for long, and should first catch up with that log.
    pub(crate) fn inherit(&self) {
        let view = self.current.view();
        if self.writer.log().is_some() && reclaim::is_reclaimable(self, &view) {
            self.jobs.lock().reclaimer = Reclaimer::inheriting(self.context.clock.now());
        }
    }

    /// See [`Lsm::next_due`](crate::Lsm::next_due).
    pub(crate) fn next_due(&self) -> Option<Mono> {
        let jobs = self.jobs.lock();
        let retry = (jobs.retry_at > Mono::ZERO && !self.tree.is_failed()).then_some(jobs.retry_at);
        let scrub = self.next_scrub().filter(|_| !jobs.scrubbing);
        let log = self.writer.next_log_work().filter(|_| !jobs.syncing);
        let due = retry.into_iter().chain(log);
        let rate = self.rate.due(self.context.clock.now());
        let due = due.chain(fifo::next_due(self));
        // No survey is handed out during a pause.
        let pause = retry.max(rate).unwrap_or(Mono::ZERO);
        let reclaim = jobs.reclaimer.next_due(self).map(|at| at.max(pause));
        due.chain(reclaim).chain(scrub).chain(rate).min()
    }

    /// The next job, as a handle for the caller.
    pub(crate) fn next_job(self: &Arc<Self>) -> Option<Job> {
        let Reserved::Work(task) = self.reserve(false) else {
            return None;
        };
        Some(Job {
            scheduler: Arc::clone(self),
            task,
        })
    }

    /// Reserves the most urgent work that no thread has taken. During the pause after a failure,
    /// only log work, and on a full disk the deletion of files, is reserved unless `urgent` is set.
    pub(super) fn reserve(&self, urgent: bool) -> Reserved {
        let mut jobs = self.jobs.lock();
        if !jobs.syncing && self.writer.is_log_work_due() {
            jobs.syncing = true;
            return Reserved::Work(jobs.start(JobKind::Sync, Work::Sync));
        }
        if self.tree.is_failed() {
            return Reserved::Nothing;
        }
        if !urgent && jobs.failures > 0 && self.context.clock.now() < jobs.retry_at {
            // Writers need the space that the failed job has used.
            let frees_room = jobs.picker.has_little_room() && jobs.failed != Some(JobKind::Collect);
            return match frees_room.then(|| jobs.collect(self)).flatten() {
                Some((kind, work)) => Reserved::Work(jobs.start(kind, work)),
                None => Reserved::Nothing,
            };
        }
        let (kind, work) = match jobs.next(self, urgent) {
            Some(next) => next,
            None if !urgent && !jobs.scrubbing && self.is_due(self.next_scrub()) => {
                jobs.scrubbing = true;
                (JobKind::Scrub, Work::Scrub)
            }
            None if jobs.running.is_empty() => {
                // What failed is not due any more, so there is no retry to wake up for.
                if self.may_compact(urgent) {
                    jobs.retry_at = Mono::ZERO;
                }
                return Reserved::Nothing;
            }
            None => return Reserved::ByOthers,
        };
        Reserved::Work(jobs.start(kind, work))
    }

    /// Whether a flush or a sync of the log is due and not under way. Writers wait for both sooner
    /// than for a compaction.
    #[cfg(any(unix, windows))]
    pub(super) fn is_urgent_job_waiting(&self) -> bool {
        (!self.current.view().waiting.is_empty() && !self.jobs.lock().flushing)
            || (self.writer.is_log_work_due() && !self.jobs.lock().syncing)
    }

    /// The rate does not hold back a compaction that a caller waits for.
    fn may_compact(&self, urgent: bool) -> bool {
        urgent || self.rate.due(self.context.clock.now()).is_none()
    }

    fn is_due(&self, at: Option<Mono>) -> bool {
        at.is_some_and(|at| at <= self.context.clock.now())
    }

    /// Makes jobs that free space go first, from a new survey on.
    pub(super) fn begin_shortage(&self) {
        let (mut jobs, now) = (self.jobs.lock(), self.context.clock.now());
        jobs.short_until = now + SHORTAGE;
        jobs.reclaimer.end_rest(now);
        self.context.work.wake();
    }

    /// Ends the pause after a failed job.
    pub(super) fn end_pause(&self) {
        self.jobs.lock().retry_at = Mono::ZERO;
    }

    /// Has the next compactions remove the discarded tables.
    pub(super) fn note_discarded(&self) {
        self.jobs.lock().picker.note_discarded();
        self.context.work.wake();
    }

    /// Whether a job or a write has lacked space lately.
    pub(super) fn is_short(&self) -> bool {
        let until = self.jobs.lock().short_until;
        until > Mono::ZERO && self.context.clock.now() < until
    }

    /// Whether a flush waits or a job runs, and the last job has not failed.
    pub(super) fn is_making_progress(&self) -> bool {
        let jobs = self.jobs.lock();
        jobs.failures == 0 && !(jobs.running.is_empty() && self.current.view().waiting.is_empty())
    }

    /// Starts or stops picking compactions that save space.
    pub(super) fn set_settling(&self, settling: bool) {
        self.jobs.lock().picker.settle(settling);
        self.context.work.wake();
    }

    /// Asks for everything in `range` that was written before the call to be compacted.
    pub(crate) fn request_compaction(&self, range: KeyRange) -> Result<CompactionProgress, Error> {
        self.context.check_writable()?;
        if self.tree.is_failed() {
            return Err(Error::Failed);
        }
        // Read the seqno before the rotation, since later writes may stay in memtables.
        let at = self.current.visible();
        self.writer.rotate_unless_empty();
        // FIFO drops the lowest level first, so new entries moved there would be dropped before
        // older ones.
        let is_fifo = matches!(self.context.options.compaction, Style::Fifo { .. });
        let mut jobs = self.jobs.lock();
        let manual = jobs.picker.request_manual((!is_fifo).then_some(range), at);
        self.context.work.wake();
        Ok(CompactionProgress::new(manual, &self.current))
    }

    /// See [`Lsm::expiring_ranges`](crate::Lsm::expiring_ranges).
    pub(crate) fn expiring_ranges(&self, now: WallMs) -> Vec<(RangeInclusive<Bytes>, WallMs)> {
        let findings = self.jobs.lock().reclaimer.findings();
        reclaim::expiring_ranges(
            &self.current.view(),
            &findings,
            self.current.now(),
            now,
            self.context.options.memtable_bytes,
        )
    }

    /// Returns true when `survey` is done.
    fn step_survey(&self, survey: &mut Survey, budget: u64) -> bool {
        let Some(findings) = survey.step(self, budget) else {
            return false;
        };
        let now = self.context.clock.now();
        self.jobs.lock().reclaimer.surveyed(findings, now);
        true
    }

    /// Steps the oldest job that its holder is not stepping.
    pub(super) fn step_any(&self, budget: u64) -> StepOutcome {
        let tasks: Vec<_> = self.jobs.lock().running.values().cloned().collect();
        let is_empty = tasks.is_empty();
        for task in tasks {
            if let Some(mut state) = task.state.try_lock() {
                let stepped = task.step_locked(self, &mut state, budget);
                drop(state);
                self.park.wake();
                return StepOutcome::Stepped(stepped.map(|_| ()));
            }
        }
        if is_empty {
            StepOutcome::Nothing
        } else {
            StepOutcome::Busy
        }
    }
}

/// How long space counts as short after a job or a write has lacked it.
const SHORTAGE: Duration = Duration::from_secs(60);
