//! The write path: from a batch to the log and the memtable.
//!
//! **Invariant: batches become visible whole, in the order of their seqnos, and with a log of the
//! store's own only once they are committed there.** The sync policy defines what a commit waits
//! for. A batch is numbered and staged under one lock, so the log has the order of the seqnos. The
//! commit runs outside this lock, so waiting writers share a sync. After its commit a writer moves
//! all committed batches into the memtable, in order.

use alloc::sync::{Arc, Weak};
use alloc::vec::Vec;

use bytes::Bytes;
use nori_env::sync::{MutexGuard, Ordering};
use nori_sstable::SeqNo;
use nori_wal::{Lsn, Wal};

use crate::Error;
use crate::base::options::Compaction;
use crate::jobs::picker::Wanted;
use crate::jobs::queue::{self, Helped, JobState, Reserved};
use crate::memory::batch::Batch;
use crate::read::view::{OWN_SEQNO_MIN, View};
use crate::store::engine::Engine;
use crate::tree::guards::KeyRange;
use crate::write::conflict::Watch;
use crate::write::read_set::ReadSet;

/// Numbers batches.
#[derive(Debug)]
pub(crate) struct Staging {
    /// The last number that was given.
    pub(crate) last: SeqNo,
    /// The last commit failed, so staged batches may still become durable.
    pub(crate) behind: bool,
    /// The last seqno of a batch that was checked against what its writer had read.
    pub(crate) last_checked: SeqNo,
    /// Ranges that directly installed tables are about to change.
    pub(crate) announced: Vec<Arc<ReadSet>>,
    /// Reads of batches that are being checked.
    pub(crate) watches: Vec<Weak<Watch>>,
}

/// A batch on its way from the log to the memtable.
#[derive(Debug)]
pub(crate) struct Staged {
    /// Where it ends in the log.
    pub(crate) end: Lsn,
    pub(crate) sealed: Bytes,
}

impl Engine {
    /// Writes `batch`; returns the seqno of its last write.
    pub(crate) fn write(&self, batch: Batch) -> Result<SeqNo, Error> {
        self.write_checked(batch, None)
    }

    /// As [`write`](Self::write), but fails with `Conflict` if `watch` was hit.
    pub(crate) fn write_checked(
        &self,
        mut batch: Batch,
        watch: Option<&Watch>,
    ) -> Result<SeqNo, Error> {
        self.check_writable()?;
        if self.has_ttl.load(Ordering::Acquire) {
            batch = batch.with_ttl(&self.view().rules, self.now());
        }
        batch.check(self.options.batch_bytes_max)?;
        if batch.is_empty() {
            return Ok(self.visible());
        }
        let bytes = batch.bytes();
        let last = match &self.wal {
            Some(wal) => self.write_logged(wal, batch, watch)?,
            None => {
                let mut staging = self.staging.lock();
                batch.check_keyspaces(|| Arc::clone(&self.view().rules))?;
                if watch.is_some_and(Watch::is_hit) {
                    return Err(Error::Conflict);
                }
                let (first, last) = staging.numbers(&batch);
                let sealed = batch.seal(first);
                staging.admit(&sealed, last, watch.is_some());
                self.add(&sealed, Lsn(0));
                last
            }
        };
        self.counters.user_bytes.fetch_add(bytes, Ordering::Relaxed);
        Ok(last)
    }

    fn write_logged(&self, wal: &Wal, batch: Batch, watch: Option<&Watch>) -> Result<SeqNo, Error> {
        let (end, last) = {
            let mut staging = self.staging.lock();
            if staging.behind {
                // Commit the staged batches before anything new.
                self.add_committed(wal.commit()?);
                staging.behind = false;
            }
            batch.check_keyspaces(|| Arc::clone(&self.view().rules))?;
            if watch.is_some_and(Watch::is_hit) {
                drop(staging);
                // Make the conflicting write visible, so that a retry reads it.
                self.add_committed(wal.commit()?);
                return Err(Error::Conflict);
            }
            let (first, last) = staging.numbers(&batch);
            let sealed = batch.seal(first);
            let end = wal.stage(&[&sealed])?;
            staging.admit(&sealed, last, watch.is_some());
            self.staged.lock().push_back(Staged { end, sealed });
            (end, last)
        };
        match wal.commit() {
            Ok(committed) => {
                assert!(
                    committed >= end,
                    "a commit covers what was staged before it"
                );
                self.add_committed(committed);
                self.arm_timer(committed);
                Ok(last)
            }
            Err(error) => {
                self.staging.lock().behind = true;
                Err(error.into())
            }
        }
    }

    /// Moves every staged batch that is committed into the memtable.
    pub(crate) fn add_committed(&self, committed: Lsn) {
        let writer = self.writer.lock();
        loop {
            let next = match self.staged.lock().front() {
                Some(next) if next.end <= committed => (next.sealed.clone(), next.end),
                _ => break,
            };
            self.add_as(&writer, &next.0, next.1);
            // Only now: a conflict check searches the staged batches first, then the memtable.
            self.staged.lock().pop_front();
        }
    }

    fn add(&self, sealed: &Bytes, end: Lsn) {
        let writer = self.writer.lock();
        self.add_as(&writer, sealed, end);
    }

    fn add_as(&self, writer: &MutexGuard<'_, ()>, sealed: &Bytes, end: Lsn) {
        let view = self.view();
        let last = view.active.add(sealed, end);
        self.visible.store(last.0, Ordering::Release);
        if view.active.is_full(self.options.memtable_bytes) {
            self.rotate(writer);
        }
    }

    /// Reserves a seqno for a change that is neither logged nor in a memtable, once all writes
    /// before it are visible.
    pub(crate) fn reserve_seqno(&self) -> Result<SeqNo, Error> {
        self.reserve_seqno_with(|_, _| ())
    }

    /// As [`reserve_seqno`](Self::reserve_seqno), and calls `then` before any later write.
    pub(crate) fn reserve_seqno_with(
        &self,
        then: impl FnOnce(&Self, &MutexGuard<'_, ()>),
    ) -> Result<SeqNo, Error> {
        let mut staging = self.staging.lock();
        if let Some(wal) = &self.wal {
            self.add_committed(wal.commit()?);
            staging.behind = false;
        }
        let writer = self.writer.lock();
        assert_eq!(
            self.visible(),
            staging.last,
            "all that was numbered is visible"
        );
        staging.last = SeqNo(staging.last.0 + 1);
        self.visible.store(staging.last.0, Ordering::Release);
        then(self, &writer);
        Ok(staging.last)
    }

    /// Does background work, or waits for the threads that do, until none is left.
    pub(crate) fn settle(self: &Arc<Self>) -> Result<(), Error> {
        queue::settle(self, true);
        let worked = self.work_until(|_| false);
        queue::settle(self, false);
        match worked {
            // `done` never holds here, so this says that no job is left.
            Err(Error::Stalled) => Ok(()),
            done => done,
        }
    }

    /// Compacts everything in `range` that was written before the call into the last level. This
    /// applies compaction filters and drops deleted entries.
    pub(crate) fn compact(self: &Arc<Self>, range: KeyRange) -> Result<(), Error> {
        // Before the flush: later writes may stay in memtables.
        let at = self.visible();
        self.flush_all()?;
        if matches!(self.options.compaction, Compaction::Fifo { .. }) {
            // FIFO drops the lowest level first: new entries there would go before older ones.
            return self.settle();
        }
        let wanted = Arc::new(Wanted::new(range, at));
        queue::want(self, Arc::clone(&wanted));
        self.work_until(|view| wanted.is_done(&view.levels))
    }

    /// Does background work, or waits for the threads that do, until `done` holds.
    ///
    /// Free jobs are taken first. Then jobs of other threads are stepped, if they are not being
    /// stepped. This waits only while every job is being stepped.
    ///
    /// # Errors
    /// That of a job that was stepped here. `Failed` when jobs cannot be installed any more.
    pub(crate) fn work_until(self: &Arc<Self>, done: impl Fn(&View) -> bool) -> Result<(), Error> {
        self.check_writable()?;
        let _waiting = Waiting::new(self);
        loop {
            let ticket = self.park.ticket();
            if done(&self.view()) {
                return Ok(());
            }
            if self.is_failed() {
                return Err(Error::Failed);
            }
            match queue::reserve(self, true) {
                Reserved::Work(slot) => {
                    while slot.step(self, STEP_BYTES)? == JobState::More {}
                    continue;
                }
                // The last job may have ended after the check above, so that `done` holds now.
                Reserved::Nothing if done(&self.view()) => return Ok(()),
                Reserved::Nothing if self.is_failed() => return Err(Error::Failed),
                Reserved::Nothing => return Err(Error::Stalled),
                Reserved::ByOthers => {}
            }
            let help = || queue::step_any(self, STEP_BYTES);
            match help() {
                Helped::Stepped(stepped) => stepped?,
                // On hosts without threads, `wait` calls `step` instead of sleeping.
                Helped::Busy | Helped::Nothing => {
                    let step = &mut || matches!(help(), Helped::Stepped(Ok(())));
                    self.park.wait(ticket, None, step);
                }
            }
        }
    }
}

impl Staging {
    /// The first and the last number of `batch`.
    ///
    /// # Panics
    /// After 2⁵⁵ writes.
    fn numbers(&self, batch: &Batch) -> (SeqNo, SeqNo) {
        let last = SeqNo(self.last.0 + u64::from(batch.len()));
        assert!(last < OWN_SEQNO_MIN, "seqnos are used up");
        (SeqNo(self.last.0 + 1), last)
    }

    /// Gives a batch that ends with `last` its place among the writes.
    fn admit(&mut self, sealed: &Bytes, last: SeqNo, was_checked: bool) {
        self.last = last;
        if was_checked {
            self.last_checked = last;
        }
        self.tell_watches(|reads| reads.is_written_by(sealed));
    }
}

/// Counts a thread that waits for jobs, until this is dropped.
pub(crate) struct Waiting<'a>(&'a Engine);

impl<'a> Waiting<'a> {
    pub(crate) fn new(engine: &'a Engine) -> Self {
        engine.waiting.fetch_add(1, Ordering::SeqCst);
        Self(engine)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Ordering::SeqCst);
    }
}

/// Bytes that a stalled writer asks of a job in one step.
const STEP_BYTES: u64 = 1 << 20;
