//! One segment of the running log.
//!
//! **Invariant: `end` never exceeds the synced position**, so records below it survive a crash.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::sync::{AtomicU64, Mutex, Ordering};
use nori_env::{BlockObject, IoError};
use norikv_types::Threshold;

use crate::walker::Walker;
use crate::{LogId, Lsn};

/// One segment of the running log.
#[derive(Debug)]
pub(crate) struct Segment {
    pub number: u64,
    pub uid: u64,
    pub base: u64,
    pub data_start: u32,
    pub object: Arc<dyn BlockObject>,
    /// The offset that its frames must not exceed.
    pub capacity: u64,
    end: AtomicU64,
    /// Which logs have records in it, and where the last record of each ends.
    log_ends: Mutex<BTreeMap<LogId, u64>>,
    /// The log that wrote last, and where its record ends; not in `log_ends` yet.
    last: Mutex<(LogId, u64)>,
    /// Positions of some frames, at least [`MARK_DISTANCE`] apart: a read starts at one of them.
    marks: Mutex<Vec<u64>>,
}

/// A description of a segment, returned by [`Wal::segments`](crate::Wal::segments).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SegmentInfo {
    /// The number in the name of the segment's object.
    pub number: u64,
    /// The first position in the segment.
    pub base: Lsn,
    /// The exclusive end of the segment's durable frames.
    pub end: Lsn,
}

impl Segment {
    pub(crate) fn new(
        number: u64,
        uid: u64,
        base: u64,
        data_start: u32,
        object: Arc<dyn BlockObject>,
        capacity: u64,
    ) -> Self {
        Self {
            number,
            uid,
            base,
            data_start,
            object,
            capacity,
            end: AtomicU64::new(base),
            log_ends: Mutex::default(),
            last: Mutex::default(),
            marks: Mutex::new(Vec::new()),
        }
    }

    /// Where its durable records end.
    pub(crate) fn end(&self) -> u64 {
        self.end.load(Ordering::Acquire)
    }

    /// Records that the frames up to `end` are durable. The last of them starts at `frame`.
    pub(crate) fn advance(&self, frame: u64, end: u64) {
        self.mark(frame);
        self.extend(end);
    }

    /// Everything up to `end` is durable.
    pub(crate) fn extend(&self, end: u64) {
        self.end.fetch_max(end, Ordering::AcqRel);
    }

    /// A frame was written at `frame`.
    pub(crate) fn mark(&self, frame: u64) {
        let mut marks = self.marks.lock();
        if marks
            .last()
            .is_none_or(|last| frame - last >= MARK_DISTANCE.get())
        {
            marks.push(frame);
        }
    }

    /// Records that a staged record of `log` ends at `end`.
    pub(crate) fn note(&self, log: LogId, end: u64) {
        let mut last = self.last.lock();
        if last.0 != log {
            self.log_ends.lock().insert(last.0, last.1);
        }
        *last = (log, end);
    }

    /// Where the last record of each log in it ends; the list may also contain earlier ends, and
    /// zero.
    pub(crate) fn log_ends(&self) -> Vec<(LogId, u64)> {
        let last = *self.last.lock();
        let log_ends = self.log_ends.lock();
        let others = log_ends.iter().map(|(log, end)| (*log, *end));
        others.chain([last]).collect()
    }

    /// Cuts the frames at or above `end`.
    pub(crate) fn cut(&self, end: u64) {
        self.end.fetch_min(end, Ordering::AcqRel);
    }

    /// Where the frame at `lsn` starts.
    pub(crate) fn offset(&self, lsn: u64) -> u64 {
        u64::from(self.data_start) + (lsn - self.base)
    }

    /// A walker that starts at or shortly before `lsn`. It stops at the present durable end,
    /// because later frames may be incomplete.
    pub(crate) fn walk_near(&self, lsn: u64, unit: u32) -> Result<Walker, IoError> {
        let end = self.offset(self.end());
        let start = {
            let marks = self.marks.lock();
            let after = marks.partition_point(|mark| *mark <= lsn);
            after.checked_sub(1).and_then(|at| marks.get(at).copied())
        };
        let at = self.offset(start.unwrap_or(self.base));
        let base = Some((self.base, self.data_start));
        let mut walker = Walker::new(&self.object, self.uid, base, at, unit)?;
        walker.stop_at(end);
        Ok(walker)
    }

    pub(crate) fn info(&self) -> SegmentInfo {
        SegmentInfo {
            number: self.number,
            base: Lsn(self.base),
            end: Lsn(self.end()),
        }
    }
}

const MARK_DISTANCE: Threshold<u64> = Threshold::new("wal_mark_distance_bytes", 256 << 10);
