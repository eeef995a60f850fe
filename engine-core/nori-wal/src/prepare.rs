//! Preallocates the next segment before a rotation needs it.
//!
//! **Invariant: a preallocated segment holds no records, and no segment links to it**, so a crash
//! may keep or lose it.

use alloc::sync::Arc;

use nori_env::{BlockObject, ObjectId};

use crate::event::Event;
use crate::sizing::preallocates;
use crate::state::State;
use crate::{Error, Lsn, Wal};

/// A recycled or preallocated object that will become a segment.
#[derive(Debug)]
pub(crate) struct Spare {
    pub object: Arc<dyn BlockObject>,
    /// It holds old bytes of an earlier segment.
    pub stale: bool,
}

impl Wal {
    /// Returns the written position at which to call [`wants_segment`](Self::wants_segment) again,
    /// or `None` if segments are not preallocated.
    pub fn wants_segment_at(&self) -> Option<Lsn> {
        let state = self.state.lock();
        self.should_preallocate().then(|| {
            let active = state.active();
            let half_way = active.base + active.capacity / 2;
            let next_half = active.capacity / 2 + state.next_size() / 2;
            Lsn(half_way + if state.is_ready() { next_half } else { 0 })
        })
    }

    /// Returns whether the next segment should be preallocated now, because the active segment is
    /// half full and no spare is ready.
    ///
    /// If so, call [`prepare`](Self::prepare), so that the next rotation does not have to wait for
    /// a new segment.
    pub fn wants_segment(&self) -> bool {
        let state = self.state.lock();
        let active = state.active();
        let is_half_full = state.written >= active.base + active.capacity / 2;
        self.should_preallocate() && is_half_full && !state.is_ready() && state.check().is_ok()
    }

    /// Returns the number of bytes that the log will soon allocate from its store in one step.
    ///
    /// This is the size of the next segment, once the active segment is a quarter full. It is 0
    /// before that, if segments are not preallocated, or if a spare exists.
    pub fn upcoming_bytes(&self) -> u64 {
        let state = self.state.lock();
        let active = state.active();
        let is_near = state.written >= active.base + active.capacity / 4;
        if self.should_preallocate() && is_near && state.spares.is_empty() {
            state.next_size()
        } else {
            0
        }
    }

    /// Preallocates and zero-fills the next segment if [`wants_segment`](Self::wants_segment) is
    /// true, and returns whether it did.
    ///
    /// This is slow, but appends can continue in the meantime.
    ///
    /// # Errors
    /// Returns [`Error::Io`] if the store fails. The log is unchanged, and does not ask for a
    /// segment again until after the next rotation.
    pub fn prepare(&self) -> Result<bool, Error> {
        if !self.wants_segment() {
            return Ok(false);
        }
        let (number, bytes) = {
            let mut state = self.state.lock();
            if state.check().is_err() || core::mem::replace(&mut state.preparing, true) {
                return Ok(false);
            }
            // Rotations and releases that happen meanwhile use lower numbers.
            let number = state.next_number + RESERVED;
            state.reserved = state.next_number..number;
            state.next_number = number + 1;
            (number, state.next_size())
        };
        let prepared = self.create_spare(number, bytes);
        self.state.lock().preparing = false;
        self.park.wake();
        self.measure_size();
        prepared
    }

    fn create_spare(&self, number: u64, bytes: u64) -> Result<bool, Error> {
        let created = self.store.create(ObjectId::log(number), Some(bytes));
        let mut state = self.state.lock();
        state.reserved = 0..0;
        if let Err(error) = &created {
            state.unprepared = true;
            state.events.push(Event::Unprepared(error.clone()));
        }
        let (object, stale) = (created?, false);
        if number < state.active().number {
            // There were more rotations meanwhile than reserved numbers.
            drop(state);
            self.store.delete(ObjectId::log(number))?;
            self.store.barrier()?;
            return Ok(false);
        }
        state.spares.push_back(Spare { object, stale });
        state.events.push(Event::Prepared(ObjectId::log(number)));
        Ok(true)
    }

    /// Whether commits are faster in a preallocated segment.
    fn should_preallocate(&self) -> bool {
        preallocates(self.store.as_ref(), &self.options)
    }
}

impl State {
    /// Bytes to preallocate for the segment after the active one.
    fn next_size(&self) -> u64 {
        let active = self.active();
        self.sizing.prepared(active.base + active.capacity)
    }
}

/// Object numbers kept for the rotations and releases that happen during a preallocation. A few
/// suffice: preallocating a segment is faster than filling one.
const RESERVED: u64 = 16;
