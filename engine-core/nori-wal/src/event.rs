//! Events of a log, for observers.
//!
//! **Invariant: events take bounded memory.** The log keeps the most recent events until they are
//! drained, and counts the events that it had to drop.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use nori_env::{IoError, IoErrorKind, ObjectId};

use crate::{CorruptRange, Lsn, LsnRange};

/// An event in the life of a log, returned by [`Wal::drain_events`](crate::Wal::drain_events).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// Recovery truncated a torn tail with this range.
    Torn(LsnRange),
    /// Recovery found bytes that had been synced and now fail verification. Reported only in
    /// salvage mode.
    Corrupt(CorruptRange),
    /// The log was synced. Consecutive syncs are merged into one event.
    Synced {
        /// The position below which all records are now durable.
        end: Lsn,
        /// The number of syncs since the previous event.
        syncs: u64,
    },
    /// The log rotated to a new segment.
    Rotated {
        /// The previous active segment.
        from: ObjectId,
        /// The new active segment.
        to: ObjectId,
        /// The first position of the new segment.
        base: Lsn,
        /// Whether a recycled or preallocated spare was available for the new segment.
        ready: bool,
    },
    /// Space for the next segment was preallocated.
    Prepared(ObjectId),
    /// Preallocating the next segment failed. The rotation will try to create it again.
    Unprepared(IoError),
    /// A released segment was kept for reuse.
    Recycled {
        /// The released segment.
        from: ObjectId,
        /// The object's name while it is a spare.
        to: ObjectId,
    },
    /// A released segment or a spare was deleted.
    Deleted(ObjectId),
    /// The store ran out of space. The log can continue once there is free space.
    NoSpace(IoError),
    /// An append or a sync failed, and the log accepts no more writes.
    Poisoned(IoError),
    /// The log was closed.
    Closed,
    /// This many events before the next one were dropped, because they were not drained in time.
    Forgotten(u64),
}

/// The last events.
#[derive(Debug, Default)]
pub(crate) struct Events {
    kept: VecDeque<Event>,
    forgotten: u64,
}

impl Events {
    pub(crate) fn push(&mut self, event: Event) {
        if self.kept.len() == EVENTS_MAX {
            self.kept.pop_front();
            self.forgotten += 1;
        }
        self.kept.push_back(event);
    }

    /// Records a sync. Consecutive syncs are merged into one event.
    pub(crate) fn synced(&mut self, upto: u64) {
        if let Some(Event::Synced { end, syncs }) = self.kept.back_mut() {
            *end = (*end).max(Lsn(upto));
            *syncs += 1;
        } else {
            let (end, syncs) = (Lsn(upto), 1);
            self.push(Event::Synced { end, syncs });
        }
    }

    pub(crate) fn failed(&mut self, error: &IoError) {
        self.push(if error.kind == IoErrorKind::NoSpace {
            Event::NoSpace(error.clone())
        } else {
            Event::Poisoned(error.clone())
        });
    }

    pub(crate) fn drain(&mut self) -> Vec<Event> {
        let forgotten = core::mem::take(&mut self.forgotten);
        let first = (forgotten > 0).then_some(Event::Forgotten(forgotten));
        first.into_iter().chain(self.kept.drain(..)).collect()
    }
}

const EVENTS_MAX: usize = 256;
