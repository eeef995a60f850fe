//! Events that a store reports.
//!
//! **Invariant: events are kept in the order in which they happened, and never block the store.**
//! The last 256 are kept until the caller drains them. Older events are only counted. Reads produce
//! no events. A write produces one only when it fills a memtable or stalls.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use nori_env::ObjectId;
use nori_env::sync::Mutex;

use crate::Error;

/// An event in a store, as returned by [`Lsm::drain_events`](crate::Lsm::drain_events).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// The active memtable was rotated and is now waiting to be flushed.
    Rotated {
        /// The size of the memtable in bytes: keys, values and a fixed overhead per entry.
        bytes: u64,
    },
    /// The oldest waiting memtable was flushed to level 0.
    Flushed {
        /// The total size of the new tables in bytes.
        bytes: u64,
        /// The number of new tables.
        tables: u32,
    },
    /// A compaction merged tables into a lower level, or merged sorted runs within one level.
    Compacted {
        /// The source level.
        from: u8,
        /// The target level.
        to: u8,
        /// The total size of the removed tables in bytes, or 0 if tables were only moved.
        read_bytes: u64,
        /// The total size of the new tables in bytes, or 0 if tables were only moved.
        written_bytes: u64,
    },
    /// A table or value file that was no longer needed was deleted.
    Deleted(ObjectId),
    /// A job failed. The store schedules the same work again after a backoff.
    Failed {
        /// The kind of job.
        kind: JobKind,
        /// The cause of the failure.
        error: Error,
    },
    /// A writer stalled: its write cannot proceed until background work catches up.
    Stalled,
    /// The stalled writer resumed.
    Resumed,
    /// This many events were dropped before the next one, because they were not drained in time.
    /// The store buffers the latest 256 events.
    Forgotten(u64),
}

/// The kind of work that a [`Job`](crate::Job) does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobKind {
    /// Flushes a memtable to level 0, or spills a flushed memtable that snapshots still pin to a
    /// table on disk.
    Flush,
    /// Merges tables into a lower level, or rewrites them in place to drop obsolete data.
    Compaction,
    /// Deletes tables and value files that are no longer needed, or samples tables to estimate
    /// their obsolete data.
    Collect,
    /// Maintains the write-ahead log: performs the periodic sync of
    /// [`SyncPolicy::Interval`](crate::SyncPolicy::Interval), seals the log when it is idle, or
    /// prepares the next segment.
    Sync,
    /// Reads part of a table or value file to check it for corruption.
    Scrub,
}

/// The last events.
#[derive(Debug, Default)]
pub(crate) struct Events {
    buffer: Mutex<EventBuffer>,
}

#[derive(Debug, Default)]
struct EventBuffer {
    events: VecDeque<Event>,
    forgotten: u64,
}

impl Events {
    pub(crate) fn push(&self, event: Event) {
        let mut buffer = self.buffer.lock();
        if buffer.events.len() == EVENTS_MAX {
            buffer.events.pop_front();
            buffer.forgotten += 1;
        }
        buffer.events.push_back(event);
    }

    pub(crate) fn drain(&self) -> Vec<Event> {
        let mut buffer = self.buffer.lock();
        let forgotten = core::mem::take(&mut buffer.forgotten);
        let first = (forgotten > 0).then_some(Event::Forgotten(forgotten));
        first.into_iter().chain(buffer.events.drain(..)).collect()
    }
}

const EVENTS_MAX: usize = 256;
