//! Releases the oldest segments.
//!
//! **Invariant: segments are released from the oldest on, each durably before the next**, so the
//! remaining ones have no gap. The predecessor of the active segment is released only after the
//! active segment has a frame of its own, which proves that it was linked.

use alloc::sync::Arc;

use nori_env::{BlockObject, BlockStore, IoError, IoErrorKind, ObjectId};

use crate::event::Event;
use crate::prepare::Spare;
use crate::segment::Segment;
use crate::{Error, LogId, Lsn, Wal};

impl Wal {
    /// Frees the segments that are entirely below `lsn`, oldest first.
    ///
    /// Freed segments are kept for reuse or deleted. The active segment is never freed. The release
    /// is durable when this returns.
    ///
    /// # Errors
    /// The same as [`commit`](Self::commit). Segments that were freed before the failure stay
    /// freed.
    pub fn release_before(&self, lsn: Lsn) -> Result<(), Error> {
        self.release(|oldest| oldest.end() <= lsn.0)
    }

    /// Releases the records of the logical log `log` below `lsn`.
    ///
    /// Segments are freed oldest first, each once all logical logs have released their records in
    /// it. The released positions are not persisted, so call this again for each log after
    /// reopening.
    ///
    /// # Errors
    /// The same as [`release_before`](Self::release_before).
    pub fn release_log(&self, log: LogId, lsn: Lsn) -> Result<(), Error> {
        let released = {
            let mut released = self.released.lock();
            let known = released.entry(log).or_default();
            *known = lsn.0.max(*known);
            released.clone()
        };
        self.release(|oldest| {
            let done = |log, end| released.get(&log).is_some_and(|below| end <= *below);
            let log_ends = oldest.log_ends();
            (log_ends.into_iter()).all(|(log, end)| end == 0 || done(log, end))
        })
    }

    /// Frees segments as long as `is_free` holds, oldest first.
    fn release(&self, is_free: impl Fn(&Segment) -> bool) -> Result<(), Error> {
        let oldest = self.first_lsn();
        let released = self.free_and_resume(&is_free);
        // Callers may release after every write, and most of those calls free nothing.
        if self.first_lsn() != oldest {
            self.measure_size();
        }
        released
    }

    fn free_and_resume(&self, is_free: &dyn Fn(&Segment) -> bool) -> Result<(), Error> {
        if self.state.lock().pending.is_some() {
            // Freeing the oldest segments makes space for the bridge. The newest segments can be
            // freed only after the bridge is written.
            self.free_oldest(is_free)?;
            self.resume()?;
        }
        self.free_oldest(is_free)
    }

    fn free_oldest(&self, is_free: &dyn Fn(&Segment) -> bool) -> Result<(), Error> {
        let _one = self.releasing.lock();
        loop {
            let mut state = self.state.lock();
            state.check()?;
            let oldest = match state.segments.front() {
                Some(oldest) if state.segments.len() > 1 && is_free(oldest) => Arc::clone(oldest),
                _ => return Ok(()),
            };
            if let Some(bridge) = &state.pending {
                if !bridge.allows_release(&state.segments) {
                    return Ok(());
                }
            } else if !state.rooted {
                // Without its predecessor, only a frame in the active segment proves that it was
                // linked.
                drop(state);
                self.write_durability_proof()?;
                continue;
            }
            // If commits do not wait for syncs, a spare saves nothing. It would also be too short,
            // and a rotation would have to delete it while a writer waits.
            let keep = self.store.geometry().recycle
                && self.options.sync.is_durable()
                && !state.shrunk
                && state.pending.is_none()
                && oldest.capacity >= self.options.segment_bytes
                && state.spares.len() < self.options.spares_max as usize;
            let spare = keep.then(|| state.allocate_number());
            drop(state);
            let spare = free(self.store.as_ref(), oldest.number, spare)?;
            // Record the spare before anything can fail. A forgotten spare would have a lower
            // number than segments that are released later, and recovery would report those as
            // lost.
            let from = ObjectId::log(oldest.number);
            let mut state = self.state.lock();
            state.events.push(match &spare {
                Some(object) => Event::Recycled {
                    from,
                    to: object.id(),
                },
                None => Event::Deleted(from),
            });
            let stale = true;
            let spare = spare.map(|object| Spare { object, stale });
            state.spares.extend(spare);
            drop(state);
            #[cfg(feature = "mutants")]
            if crate::mutants::releases_without_barrier(self) {
                continue;
            }
            // Make each release durable before the next: a gap in the middle would look like loss.
            self.store.barrier()?;
            self.state.lock().segments.pop_front();
        }
    }
}

/// Keeps the object as `spare`, or deletes it.
pub(crate) fn free(
    store: &dyn BlockStore,
    number: u64,
    spare: Option<u64>,
) -> Result<Option<Arc<dyn BlockObject>>, IoError> {
    let old = ObjectId::log(number);
    if let Some(spare) = spare {
        match store.recycle(old, ObjectId::log(spare)) {
            Ok(object) => return Ok(Some(object)),
            Err(error) if error.kind == IoErrorKind::Unsupported => {}
            Err(error) if error.kind == IoErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        }
    }
    match store.delete(old) {
        Err(error) if error.kind != IoErrorKind::NotFound => Err(error),
        _ => Ok(None),
    }
}
