//! Conflict checks: verify that the reads that a write depends on are unchanged.
//!
//! **Invariant: each write between a snapshot and the batch that depends on it is compared with the
//! read set, and nothing is read from the tree while writers wait.** A [`Watch`] divides the work.
//! Once it is registered, writers compare their own batches with it. Its owner checks the earlier
//! writes without a lock. Only a flag and the clock remain to be tested under the staging lock.
//!
//! Tables that are installed directly are not batches. Their ranges are announced under that lock,
//! and until they are installed, a check of reads in these ranges fails. A write that was checked
//! before the announcement counts as older than the tables.

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::sync::{AtomicBool, Ordering};
use nori_sstable::SeqNo;

use crate::Error;
use crate::base::rules::State;
use crate::memory::batch::Batch;
use crate::read::Current;
use crate::read::snapshot::Snapshot;
use crate::write::Writer;
use crate::write::commit::Staging;
use crate::write::read_set::ReadSet;
use crate::write::reservation::Reservation;

/// Reads that a batch depends on, while that batch is being checked.
#[derive(Debug)]
pub(crate) struct Watch {
    reads: ReadSet,
    /// Set when a key that was read has changed. The staging lock orders all accesses that affect
    /// the outcome.
    is_hit: AtomicBool,
}

impl Watch {
    /// Whether a key that was read has changed or expired. Expiry is not a write, so only the clock
    /// shows it.
    pub(crate) fn is_outdated(&self, current: &Current) -> bool {
        #[cfg(feature = "mutants")]
        if super::mutants::ignores_expiry() {
            return self.is_hit();
        }
        self.is_hit() || self.reads.expires_at.is_some_and(|at| at <= current.now())
    }

    fn is_hit(&self) -> bool {
        self.is_hit.load(Ordering::Relaxed)
    }

    fn hit_if(&self, changes: impl FnOnce(&ReadSet) -> bool) {
        if !self.is_hit() && changes(&self.reads) {
            self.is_hit.store(true, Ordering::Relaxed);
        }
    }
}

impl Staging {
    /// Compares a change with all watches at the moment when it is ordered among the writes.
    pub(crate) fn notify_watches(&mut self, changes: impl Fn(&ReadSet) -> bool) {
        self.watches.retain(|watch| {
            let watch = watch.upgrade();
            watch.inspect(|watch| watch.hit_if(&changes)).is_some()
        });
    }
}

impl Writer {
    /// Writes `batch` if nothing of `reads` has changed since `snapshot`.
    pub(crate) fn write_if(
        &self,
        batch: Batch,
        snapshot: &Snapshot,
        reads: ReadSet,
        reservation: Option<&Reservation<'_>>,
    ) -> Result<SeqNo, Error> {
        self.reservations
            .wait(reservation, |keys| keys.would_be_written_by(&batch));
        let watch = self.watch(reads);
        let now = Snapshot {
            now: snapshot.now,
            ..self.current.snapshot()
        };
        if watch.reads.differs(snapshot, &now)? {
            return Err(Error::Conflict);
        }
        self.write_checked(batch, Some(&watch))
    }

    /// Watches `reads` for all changes that a snapshot taken after this call may lack.
    fn watch(&self, reads: ReadSet) -> Arc<Watch> {
        let is_hit = AtomicBool::new(false);
        let watch = Arc::new(Watch { reads, is_hit });
        let mut staging = self.staging.lock();
        for ranges in &staging.announced {
            watch.hit_if(|reads| reads.overlaps_any(ranges));
        }
        // A batch becomes visible before it is removed from `staged`.
        for staged in self.staged.lock().iter() {
            watch.hit_if(|reads| reads.is_written_by(&staged.sealed));
        }
        staging.watches.retain(|watch| watch.strong_count() > 0);
        staging.watches.push(Arc::downgrade(&watch));
        watch
    }

    /// Announces that directly installed tables with the seqno `seqno` are about to change
    /// `ranges`. Drop the result once they are installed. Returns `None` if the caller must take a
    /// later seqno. That happens when a write was checked after `seqno` without seeing the tables,
    /// and the ranges were written after `seqno`.
    ///
    /// # Errors
    /// `KeyspaceDropped`
    pub(crate) fn announce(
        &self,
        keyspace: u16,
        ranges: ReadSet,
        seqno: SeqNo,
    ) -> Result<Option<Announced<'_>>, Error> {
        self.reservations
            .wait(None, |keys| keys.overlaps_any(&ranges));
        let ranges = Arc::new(ranges);
        let mut staging = self.staging.lock();
        // Tables with a later seqno would not be covered by the range tombstone of the dropped
        // keyspace.
        if self.current.view().rules.state(keyspace) != State::Open {
            return Err(Error::KeyspaceDropped { keyspace });
        }
        if staging.last_checked > seqno {
            let mut staged = Vec::new();
            staged.extend(self.staged.lock().iter().map(|it| it.sealed.clone()));
            let is_written = staged.iter().any(|sealed| ranges.is_written_by(sealed))
                || ranges.is_written_in(&self.current.view(), seqno);
            if is_written {
                return Ok(None);
            }
        }
        staging.notify_watches(|reads| reads.overlaps_any(&ranges));
        staging.announced.push(Arc::clone(&ranges));
        drop(staging);
        Ok(Some(Announced {
            writer: self,
            ranges,
        }))
    }
}

/// A change that is announced.
pub(crate) struct Announced<'a> {
    writer: &'a Writer,
    ranges: Arc<ReadSet>,
}

impl Drop for Announced<'_> {
    fn drop(&mut self) {
        let mut staging = self.writer.staging.lock();
        let announced = &mut staging.announced;
        announced.retain(|ranges| !Arc::ptr_eq(ranges, &self.ranges));
    }
}
