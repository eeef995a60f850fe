//! Sinks for typed events.
//!
//! **Invariant: a sink never blocks for long, fails or grows without bound**; it counts the events
//! that it cannot keep.

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use norikv_types::Mono;
use spin::Mutex;

/// A receiver of events of type `E`.
pub trait EventSink<E>: Send + Sync {
    /// Receives `event`, which occurred at time `at`.
    fn emit(&self, at: Mono, event: E);
}

/// An [`EventSink`] that keeps a fixed number of the most recent events, and counts the events that
/// it drops. Clones share the same buffer.
#[derive(Debug)]
pub struct Ring<E>(Arc<Mutex<Kept<E>>>);

#[derive(Debug)]
struct Kept<E> {
    events: VecDeque<(Mono, E)>,
    capacity: usize,
    dropped: u64,
}

/// The result of [`Ring::drain`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drained<E> {
    /// The events and their timestamps, oldest first.
    pub events: Vec<(Mono, E)>,
    /// The number of older events that were dropped since the ring was last drained.
    pub dropped: u64,
}

impl<E> Ring<E> {
    /// Creates a ring for `capacity` events, and allocates its buffer up front.
    ///
    /// # Panics
    /// Panics if `capacity` is 0.
    #[must_use]
    pub fn new(capacity: usize) -> Self {
        assert!(capacity > 0, "a ring holds at least one event");
        let events = VecDeque::with_capacity(capacity);
        Self(Arc::new(Mutex::new(Kept {
            events,
            capacity,
            dropped: 0,
        })))
    }

    /// Removes and returns all events.
    #[must_use]
    pub fn drain(&self) -> Drained<E> {
        let mut kept = self.0.lock();
        let dropped = core::mem::take(&mut kept.dropped);
        Drained {
            events: kept.events.drain(..).collect(),
            dropped,
        }
    }
}

impl<E> Clone for Ring<E> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<E: Send> EventSink<E> for Ring<E> {
    fn emit(&self, at: Mono, event: E) {
        let mut kept = self.0.lock();
        if kept.events.len() == kept.capacity {
            kept.events.pop_front();
            kept.dropped += 1;
        }
        kept.events.push_back((at, event));
    }
}

/// Discards every event.
impl<E> EventSink<E> for () {
    fn emit(&self, _at: Mono, _event: E) {}
}

impl<E, S: EventSink<E> + ?Sized> EventSink<E> for Arc<S> {
    fn emit(&self, at: Mono, event: E) {
        (**self).emit(at, event);
    }
}

#[cfg(test)]
mod tests;
