//! The state of a running log.
//!
//! **Invariant: `durable` ≤ `written` ≤ the position of `open`**, and everything between `durable`
//! and `written` is in the active segment.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use norikv_types::{Mono, Threshold};

use crate::event::Events;
use crate::format::{FrameBuf, Kind};
use crate::metrics::Metrics;
use crate::prepare::Spare;
use crate::recovery::{Bridge, Bridged};
use crate::segment::Segment;
use crate::sizing::Sizing;
use crate::{Error, SyncPolicy, Wal};

/// The mutable state of a log. Recovery builds it.
#[derive(Debug)]
pub(crate) struct State {
    /// Oldest first; the last one is written to.
    pub segments: VecDeque<Arc<Segment>>,
    /// The bridge for which opening found no space. No segment is written to meanwhile.
    pub pending: Option<Arc<Bridge>>,
    /// The group that is being staged.
    pub open: FrameBuf,
    /// A finished frame for which there was no space; it is written before `open`.
    pub refused: Option<FrameBuf>,
    /// The buffer of the last frame, kept for reuse.
    pub idle: Vec<u8>,
    /// All frames below this position were written to the store.
    pub written: u64,
    /// All frames below this position were synced.
    pub durable: u64,
    /// When [`Wal::sync_due`] last synced.
    pub synced_at: Mono,
    /// A mark follows the active segment's table and records, or the segment has neither.
    pub sealed: bool,
    /// The active segment holds a durable frame that was written after its predecessor linked to
    /// it.
    pub rooted: bool,
    /// As `rooted`, but that frame may not be synced yet.
    pub grown: bool,
    /// A leader is writing.
    pub busy: bool,
    /// A sync is running concurrently with the leaders' writes.
    pub syncing: bool,
    /// The active segment is about to change; staging waits.
    pub rolling: bool,
    pub health: Health,
    pub next_number: u64,
    /// Object numbers to use first. They are lower than the number of the segment that is being
    /// preallocated.
    pub reserved: Range<u64>,
    pub spares: VecDeque<Spare>,
    /// The next segment is being preallocated.
    pub preparing: bool,
    /// Preallocation has failed or was undone since the last rotation.
    pub unprepared: bool,
    /// The log was shrunk and has not needed a new segment since, so it keeps no spares.
    pub shrunk: bool,
    pub sizing: Sizing,
    pub events: Events,
    pub metrics: Option<Box<Metrics>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Health {
    Live,
    Poisoned,
    Closed,
}

impl State {
    /// A log whose `segments` were replayed up to `end`, and which has no bridge yet.
    pub(crate) fn new(segments: VecDeque<Arc<Segment>>, end: u64, sizing: Sizing) -> Self {
        Self {
            segments,
            pending: None,
            open: FrameBuf::new(Kind::Group, end, Vec::new()),
            refused: None,
            idle: Vec::new(),
            written: end,
            durable: end,
            synced_at: Mono::ZERO,
            sealed: false,
            rooted: false,
            grown: false,
            busy: false,
            syncing: false,
            rolling: false,
            health: Health::Live,
            next_number: 0,
            reserved: 0..0,
            spares: VecDeque::new(),
            preparing: false,
            unprepared: false,
            shrunk: false,
            sizing,
            events: Events::default(),
            metrics: None,
        }
    }

    /// Switches to the chain that ends in the bridge and the new segment.
    pub(crate) fn continue_in(&mut self, bridged: Bridged) {
        self.pending = None;
        self.segments = bridged.segments;
        for (segment, next) in self.segments.iter().zip(self.segments.iter().skip(1)) {
            segment.cut(next.base);
        }
        self.spares = bridged.spares;
        self.next_number = bridged.next_number;
        self.sealed = bridged.sealed;
        self.rooted = bridged.rooted;
        self.grown = bridged.rooted;
        self.durable = self.active().end();
        self.written = self.durable;
        self.open.lsn = self.durable;
        self.sizing.restart(self.durable, &[]);
    }

    /// The segment that is written to.
    pub(crate) fn active(&self) -> &Arc<Segment> {
        self.segments
            .back()
            .expect("there is always an active segment")
    }

    /// Allocates an object number. Spares must have higher numbers than all segments that were ever
    /// part of the log, because recovery treats any segment that is missing above the lowest number
    /// as lost.
    pub(crate) fn allocate_number(&mut self) -> u64 {
        self.reserved.next().unwrap_or_else(|| {
            self.next_number += 1;
            self.next_number - 1
        })
    }

    /// Whether a segment for the next rotation is ready or being prepared, or preparing one has
    /// failed.
    pub(crate) fn is_ready(&self) -> bool {
        !self.spares.is_empty() || self.preparing || self.unprepared || self.pending.is_some()
    }

    /// The end of the last staged batch.
    pub(crate) fn staged_end(&self) -> u64 {
        let staged_len = if self.open.is_empty() {
            0
        } else {
            self.open.len()
        };
        self.open.lsn + staged_len
    }

    pub(crate) fn next_sync(&self, policy: SyncPolicy) -> Option<Mono> {
        let waiting = self.written - self.durable;
        match policy {
            _ if waiting == 0 || self.syncing || self.check_not_poisoned().is_err() => None,
            _ if waiting >= self.unsynced_bytes_max(self.durable) => Some(Mono::ZERO),
            SyncPolicy::Interval(interval) => Some(self.synced_at + interval),
            SyncPolicy::Always | SyncPolicy::Group | SyncPolicy::Never => None,
        }
    }

    /// The unsynced bytes at which a sync is due, if the last one reached `synced`. The limit halves
    /// towards the end of the segment, because the rotation makes a writer wait for the rest.
    pub(crate) fn unsynced_bytes_max(&self, synced: u64) -> u64 {
        let end = self.segments.back().map_or(0, |it| it.base + it.capacity);
        (end.saturating_sub(synced) / 2).clamp(EARLY_SYNC_BYTES_MIN.get(), Wal::UNSYNCED_BYTES_MAX)
    }

    /// Whether no append and no sync has failed.
    pub(crate) const fn check_not_poisoned(&self) -> Result<(), Error> {
        match self.health {
            Health::Live | Health::Closed => Ok(()),
            Health::Poisoned => Err(Error::Poisoned),
        }
    }

    /// Whether anything may still be written.
    pub(crate) const fn check(&self) -> Result<(), Error> {
        match self.health {
            Health::Live => Ok(()),
            Health::Poisoned => Err(Error::Poisoned),
            Health::Closed => Err(Error::Closed),
        }
    }
}

/// A sync of fewer bytes would take hardly less time.
const EARLY_SYNC_BYTES_MIN: Threshold<u64> = Threshold::new("wal_early_sync_bytes", 1 << 20);
