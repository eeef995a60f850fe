//! Frees the space that an idle log has reserved for future writes.

use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::event::Event;
use crate::release::free;
use crate::rotate::Cause;
use crate::{Error, Wal};

impl Wal {
    /// Frees the space that is reserved for new records. Call this when the log has become idle.
    ///
    /// It deletes the spares. If the active segment occupies more than 1 MiB, the log also rotates
    /// to a small segment, so that [`release_before`](Self::release_before) can delete the large
    /// one. Later segments double in size, as they do after opening. Nothing is written if no space
    /// would be saved.
    ///
    /// # Errors
    /// The same as [`rotate`](Self::rotate).
    pub fn shrink(&self) -> Result<(), Error> {
        self.shrink_with(&[]).map(drop)
    }

    /// Like [`shrink`](Self::shrink), but for a log whose segments start with a table. Returns
    /// whether it started a new segment with `table`.
    ///
    /// Unlike [`rotate`](Self::rotate), this does not guarantee that a large batch fits into the
    /// new segment: see [`segment_remaining`](Self::segment_remaining).
    ///
    /// # Errors
    /// The same as [`rotate`](Self::rotate).
    pub fn shrink_with(&self, table: &[u8]) -> Result<bool, Error> {
        self.check_table(table)?;
        self.resume()?;
        self.delete_spares()?;
        let state = self.state.lock();
        let (active, small) = (Arc::clone(state.active()), state.sizing.small_bytes(table));
        drop(state);
        let is_large = active.object.len()? > small;
        if is_large {
            self.roll(table, Cause::Shrink)?;
        }
        Ok(is_large)
    }

    /// Returns the number of bytes that the log occupies in its store, including preallocated space
    /// and spares.
    pub fn stored_bytes(&self) -> u64 {
        let state = self.state.lock();
        let segments = state.segments.iter().map(|segment| &segment.object);
        let spares = state.spares.iter().map(|spare| &spare.object);
        let objects: Vec<_> = segments.chain(spares).cloned().collect();
        drop(state);
        // An object may have been released meanwhile.
        objects.iter().filter_map(|object| object.len().ok()).sum()
    }

    /// Deletes the spares. Unlike [`shrink`](Self::shrink), this needs no free space.
    ///
    /// # Errors
    /// The same as [`release_before`](Self::release_before).
    pub fn delete_spares(&self) -> Result<(), Error> {
        // No release may overtake these deletes. Otherwise a crash could bring back a spare below
        // the oldest segment, and the released segments between the two would look lost.
        let _one = self.releasing.lock();
        loop {
            let mut state = self.state.lock();
            state.check()?;
            state.shrunk = true;
            let Some(spare) = state.spares.pop_front() else {
                return Ok(());
            };
            // Otherwise `prepare` would replace the spare at once.
            state.unprepared = true;
            drop(state);
            let id = spare.object.id();
            if let Err(error) = free(self.store.as_ref(), id.number, None) {
                self.state.lock().spares.push_front(spare);
                return Err(error.into());
            }
            self.state.lock().events.push(Event::Deleted(id));
            self.measure_size();
            self.store.barrier()?;
        }
    }
}
