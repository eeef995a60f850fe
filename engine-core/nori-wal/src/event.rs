//! Events of a log, for observers.
//!
//! **Invariant: events take bounded memory.** The log keeps the most recent events until they are
//! drained, and counts the events that it had to drop.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use nori_env::{IoError, IoErrorKind, ObjectId};

use crate::{CorruptRange, Lsn, LsnRange};

/// An event of a log, as [`Wal::drain_events`](crate::Wal::drain_events) returns it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// Opening cut a torn tail.
    Torn(LsnRange),
    /// Recovery found bytes that were once synced and now fail verification. Only in salvage mode.
    Corrupt(CorruptRange),
    /// Everything below a position became durable.
    Synced {
        /// The position.
        end: Lsn,
        /// The number of syncs since the previous event.
        syncs: u64,
    },
    /// A segment was ended and the next one begun.
    Rotated {
        /// The one that ended.
        from: ObjectId,
        /// The one that is written to now.
        to: ObjectId,
        /// Its first position.
        base: Lsn,
        /// Whether the new segment uses recycled or preallocated space.
        ready: bool,
    },
    /// Space for the next segment was preallocated.
    Prepared(ObjectId),
    /// No space could be preallocated for the next segment; the rotation will try again.
    Unprepared(IoError),
    /// A released segment was kept for reuse.
    Recycled {
        /// The segment.
        from: ObjectId,
        /// Its name until it is used.
        to: ObjectId,
    },
    /// A released segment or a spare was deleted.
    Deleted(ObjectId),
    /// There was no space; the log continues once there is some.
    NoSpace(IoError),
    /// An append or a sync failed; nothing is accepted any more.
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
