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

/// Something that happened to a store; returned by [`Lsm::drain_events`](crate::Lsm::drain_events).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// A memtable was full and waits for its flush from now on.
    Rotated {
        /// Its size in bytes: keys, values and a fixed overhead per entry.
        bytes: u64,
    },
    /// The oldest waiting memtable was flushed to tables of level 0.
    Flushed {
        /// Bytes of the tables.
        bytes: u64,
        /// Number of tables.
        tables: u32,
    },
    /// A compaction merged tables of two levels, or the lanes of one, into the lower level.
    Compacted {
        /// The level above.
        from: u8,
        /// The level that was written.
        to: u8,
        /// Bytes of the removed tables; 0 where tables only changed their level.
        read_bytes: u64,
        /// Bytes of the new tables; 0 where tables only changed their level.
        written_bytes: u64,
    },
    /// A table or value file that was no longer needed was deleted.
    Deleted(ObjectId),
    /// A job failed; the same work is handed out again after a pause.
    Failed {
        /// The kind of job.
        kind: JobKind,
        /// The cause of the failure.
        error: Error,
    },
    /// A writer stalls: background work has to be done before its write.
    Stalled,
    /// The stalled writer resumed.
    Resumed,
    /// This many events before the next one were dropped, because they were not drained in time.
    Forgotten(u64),
}

/// What a job does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobKind {
    /// Writes a memtable to level 0, or to a table for the snapshots that hold it.
    Flush,
    /// Merges tables into the level below, or rewrites them in place without their dead data.
    Compaction,
    /// Deletes tables and value files that are no longer needed, or samples tables for dead data.
    Collect,
    /// Syncs the log, as the timer of [`SyncPolicy::Interval`](crate::SyncPolicy::Interval), seals
    /// it when it is idle, or prepares its next segment.
    Sync,
    /// Reads a piece of a table or value file to find damage.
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
