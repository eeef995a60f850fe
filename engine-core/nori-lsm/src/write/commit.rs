//! Commits a batch to the log and adds it to the memtable.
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
use crate::memory::batch::Batch;
use crate::read::view::OWN_SEQNO_MIN;
use crate::write::Writer;
use crate::write::conflict::Watch;
use crate::write::read_set::ReadSet;
use crate::write::trailer::Trailer;

/// Numbers batches.
#[derive(Debug)]
pub(crate) struct Staging {
    /// The last number that was given.
    last: SeqNo,
    /// The last commit failed, so staged batches may still become durable.
    commit_failed: bool,
    /// The last seqno of a batch that was checked against what its writer had read.
    pub(crate) last_checked: SeqNo,
    /// Ranges that directly installed tables are about to change.
    pub(crate) announced: Vec<Arc<ReadSet>>,
    /// Reads of batches that are being checked.
    pub(crate) watches: Vec<Weak<Watch>>,
    pub(super) trailer: Option<Trailer>,
}

/// A batch on its way from the log to the memtable.
#[derive(Debug)]
pub(crate) struct Staged {
    /// Where it ends in the log.
    pub(crate) end: Lsn,
    pub(crate) sealed: Bytes,
}

impl Writer {
    /// Writes `batch`; returns the seqno of its last write.
    pub(crate) fn write(&self, batch: Batch) -> Result<SeqNo, Error> {
        self.write_noting(batch, &|_| ())
    }

    /// See [`Lsm::write_noting`](crate::Lsm::write_noting).
    pub(crate) fn write_noting(&self, batch: Batch, note: &dyn Fn(SeqNo)) -> Result<SeqNo, Error> {
        self.reservations
            .wait(None, |keys| keys.would_be_written_by(&batch));
        self.commit(batch, None, note)
    }

    /// As [`write`](Self::write), but fails with `Stalled` instead of waiting for a reservation.
    pub(crate) fn try_write(&self, batch: Batch) -> Result<SeqNo, Error> {
        if self
            .reservations
            .would_wait(|keys| keys.would_be_written_by(&batch))
        {
            return Err(Error::Stalled);
        }
        self.write_checked(batch, None)
    }

    /// Writes `batch` regardless of reservations. Fails with `Conflict` if `watch` is outdated.
    pub(crate) fn write_checked(
        &self,
        batch: Batch,
        watch: Option<&Watch>,
    ) -> Result<SeqNo, Error> {
        self.commit(batch, watch, &|_| ())
    }

    fn commit(
        &self,
        mut batch: Batch,
        watch: Option<&Watch>,
        note: &dyn Fn(SeqNo),
    ) -> Result<SeqNo, Error> {
        self.context.check_writable()?;
        batch.bind(self.context.id);
        batch.start_ttls(|| self.current.now());
        if self.has_ttl.load(Ordering::Acquire) {
            batch = batch.with_ttl(&self.current.view().rules, self.current.now());
        }
        batch.check(self.context.options.batch_bytes_max)?;
        if batch.is_empty() {
            return Ok(self.current.visible());
        }
        let bytes = batch.bytes();
        let last = match &self.wal {
            Some(wal) => self.write_logged(wal, batch, watch)?,
            None => {
                let mut staging = self.staging.lock();
                batch.check_keyspaces(|| Arc::clone(&self.current.view().rules))?;
                if watch.is_some_and(|watch| watch.is_outdated(&self.current)) {
                    return Err(Error::Conflict);
                }
                let (first, last) = staging.numbers(&batch);
                let sealed = batch.seal(first);
                staging.admit(&sealed, last, watch.is_some());
                note(last);
                let filling = self.filling.lock();
                if self.add(&filling, &sealed, Lsn(0)) {
                    self.add_trailer(&mut staging, &filling);
                    self.rotate(&filling);
                }
                last
            }
        };
        self.user_bytes.fetch_add(bytes, Ordering::Relaxed);
        Ok(last)
    }

    fn write_logged(&self, wal: &Wal, batch: Batch, watch: Option<&Watch>) -> Result<SeqNo, Error> {
        self.prove_manifest()?;
        let (end, last) = {
            let mut staging = self.staging.lock();
            self.repeat_failed_commit(wal, &mut staging)?;
            batch.check_keyspaces(|| Arc::clone(&self.current.view().rules))?;
            if watch.is_some_and(|watch| watch.is_outdated(&self.current)) {
                drop(staging);
                // Make the conflicting write visible, so that a retry reads it.
                self.add_committed(wal.commit()?);
                return Err(Error::Conflict);
            }
            let (first, last) = staging.numbers(&batch);
            let sealed = batch.seal(first);
            let end = wal.stage(&[&sealed])?;
            staging.admit(&sealed, last, watch.is_some());
            let sealed = Bytes::from(sealed);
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
                self.staging.lock().commit_failed = true;
                Err(error.into())
            }
        }
    }

    /// Commits the batches that could not be logged for lack of space, and makes them visible.
    pub(super) fn repeat_failed_commit(
        &self,
        wal: &Wal,
        staging: &mut Staging,
    ) -> Result<(), Error> {
        if staging.commit_failed {
            self.add_committed(wal.commit()?);
            staging.commit_failed = false;
        }
        Ok(())
    }

    /// See [`Lsm::staged_seqno`](crate::Lsm::staged_seqno).
    pub(crate) fn staged_seqno(&self) -> SeqNo {
        self.staging.lock().last
    }

    /// Moves every staged batch that is committed into the memtable.
    fn add_committed(&self, committed: Lsn) {
        let filling = self.filling.lock();
        let mut staged = self.staged.lock();
        while let Some(next) = staged.front().filter(|next| next.end <= committed) {
            let (sealed, end) = (next.sealed.clone(), next.end);
            drop(staged);
            if self.add(&filling, &sealed, end) {
                self.rotate(&filling);
            }
            // Remove it only now, since a conflict check searches the staged batches first, then
            // the memtable.
            staged = self.staged.lock();
            staged.pop_front();
        }
    }

    /// Makes a batch visible. Returns whether the memtable is full now.
    pub(super) fn add(&self, _filling: &MutexGuard<'_, ()>, sealed: &[u8], end: Lsn) -> bool {
        let view = self.current.view();
        let last = view.active.add(sealed, end);
        self.current.publish(last);
        view.active.is_full(self.context.options.memtable_bytes)
    }

    /// Reserves a seqno for a change that is neither logged nor in a memtable, once all writes
    /// before it are visible.
    pub(crate) fn reserve_seqno(&self) -> Result<SeqNo, Error> {
        self.reserve_seqno_with(|_| ())
    }

    /// As [`reserve_seqno`](Self::reserve_seqno), and calls `then` before any later write.
    pub(super) fn reserve_seqno_with(
        &self,
        then: impl FnOnce(&MutexGuard<'_, ()>),
    ) -> Result<SeqNo, Error> {
        let mut staging = self.staging.lock();
        if let Some(wal) = &self.wal {
            self.add_committed(wal.commit()?);
            staging.commit_failed = false;
        }
        let filling = self.filling.lock();
        // `then` may rotate, and the memtable must have nothing above the reserved seqno.
        self.add_trailer(&mut staging, &filling);
        assert_eq!(
            self.current.visible(),
            staging.last,
            "all that was numbered is visible"
        );
        staging.last = SeqNo(staging.last.0 + 1);
        self.current.publish(staging.last);
        then(&filling);
        Ok(staging.last)
    }
}

impl Staging {
    /// Numbers writes starting after `last`.
    pub(super) const fn new(last: SeqNo) -> Self {
        Self {
            last,
            commit_failed: false,
            last_checked: SeqNo(0),
            announced: Vec::new(),
            watches: Vec::new(),
            trailer: None,
        }
    }

    /// The first and the last number of `batch`.
    ///
    /// # Panics
    /// After 2⁵⁵ writes.
    pub(super) fn numbers(&self, batch: &Batch) -> (SeqNo, SeqNo) {
        let last = SeqNo(self.last.0 + u64::from(batch.len()));
        assert!(last < OWN_SEQNO_MIN, "sequence numbers are exhausted");
        (SeqNo(self.last.0 + 1), last)
    }

    /// Takes the seqnos up to `last` for a batch, and compares the batch with the watches.
    pub(super) fn admit(&mut self, sealed: &[u8], last: SeqNo, was_checked: bool) {
        self.last = last;
        if was_checked {
            self.last_checked = last;
        }
        self.notify_watches(|reads| reads.is_written_by(sealed));
    }
}
