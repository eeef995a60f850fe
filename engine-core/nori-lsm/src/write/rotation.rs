//! Rotation: the active memtable starts to wait for its flush, and a new one begins.
//!
//! **Invariant: a rotation happens between two batches.** Rotating and adding a batch both take the
//! lock of the active memtable.

use alloc::sync::Arc;

use nori_env::sync::MutexGuard;
use nori_sstable::SeqNo;

use crate::Error;
use crate::base::event::Event;
use crate::write::Writer;

/// A place in the order of writes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Place {
    pub(crate) seqno: SeqNo,
    /// The newest memtable with writes before this place; later memtables have none.
    pub(crate) newest: u64,
}

impl Writer {
    /// Rotates the active memtable unless it is empty; returns its id.
    pub(crate) fn rotate_unless_empty(&self) -> u64 {
        // With a log there is no trailer, and this lock may be held during a sync.
        let mut staging = self.wal.is_none().then(|| self.staging.lock());
        let filling = self.filling.lock();
        let active = Arc::clone(&self.current.view().active);
        if !active.is_empty() {
            if let Some(staging) = &mut staging {
                self.add_trailer(staging, &filling);
            }
            self.rotate(&filling);
        }
        active.id
    }

    /// Reserves a place after everything written so far, and rotates the memtable for its flush.
    pub(crate) fn reserve_place(&self) -> Result<Place, Error> {
        self.context.check_writable()?;
        let mut newest = 0;
        let seqno = self.reserve_seqno_with(|filling| {
            let active = &self.current.view().active;
            if active.is_empty() {
                newest = active.id - 1;
            } else {
                newest = active.id;
                self.rotate(filling);
            }
        })?;
        Ok(Place { seqno, newest })
    }

    /// Makes the active memtable wait for its flush and begins a new one.
    pub(super) fn rotate(&self, _filling: &MutexGuard<'_, ()>) {
        let before = self.current.update(|view| {
            let next = Arc::new(view.active.successor(self.seed));
            let full = core::mem::replace(&mut view.active, next);
            view.waiting.insert(0, full);
        });
        let bytes = before.active.bytes();
        drop(before);
        self.context.emit(Event::Rotated { bytes });
        self.context.work.wake();
    }
}
