//! Calls with which a host helps the store to give space back.

use alloc::vec::Vec;
use core::ops::RangeInclusive;

use bytes::Bytes;
use norikv_types::WallMs;

use crate::Error;
use crate::jobs::manual::CompactionProgress;
use crate::store::lsm::Lsm;
use crate::tree::guards::KeyRange;

impl Lsm {
    /// Starts a [`compact_range`](Self::compact_range) of all keyspaces, including the current
    /// memtables, and returns immediately.
    ///
    /// Regular background jobs do the work, and are retried if they fail. Closing the store cancels
    /// the request.
    ///
    /// # Errors
    /// [`Error::ReadOnly`], [`Error::Log`] if the store is closed, or [`Error::Failed`] if the
    /// results of jobs can no longer be installed. The call had no effect.
    pub fn request_compaction(&self) -> Result<CompactionProgress, Error> {
        let (from, to) = (Bytes::new(), None);
        self.engine
            .scheduler
            .request_compaction(KeyRange { from, to })
    }

    /// Returns the key ranges of the default keyspace whose tables would become due for compaction
    /// if the compaction filter's [expiry cutoff](crate::CompactionFilter::expired_until) were
    /// `now`.
    ///
    /// Each range comes with the earliest cutoff at which it becomes due. If advancing the cutoff
    /// is expensive for the host, it only needs to do so for these ranges. Ranges may overlap. The
    /// result is empty until at least 1/64 of `memtable_bytes` can be dropped.
    ///
    /// This method does no disk I/O. A new table is included once a job has sampled it, which
    /// happens after about a second.
    #[must_use]
    pub fn expiring_ranges(&self, now: WallMs) -> Vec<(RangeInclusive<Bytes>, WallMs)> {
        self.engine.scheduler.expiring_ranges(now)
    }
}
