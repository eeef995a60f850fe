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
    /// Starts a [`compact_range`](Self::compact_range) of all keyspaces, with the present
    /// memtables, and returns at once. Ordinary jobs do the work, and retry after a failure.
    /// Closing the store ends the request.
    ///
    /// # Errors
    /// `ReadOnly`, or `Failed` when jobs cannot be installed any more; nothing happened.
    pub fn request_compaction(&self) -> Result<CompactionProgress, Error> {
        let (from, to) = (Bytes::new(), None);
        self.engine
            .scheduler
            .request_compaction(KeyRange { from, to })
    }

    /// The key ranges of the default keyspace in which tables would become due if the
    /// [time of its filter](crate::CompactionFilter::expired_until) were `now`, each with the time
    /// from which that is so. A host for which advancing that time is costly needs to do so only
    /// there. Ranges may overlap. There are none until a 64th of `memtable_bytes` can be dropped.
    ///
    /// Reads nothing from the disk. A new table counts once a job has sampled it, after about a
    /// second.
    #[must_use]
    pub fn expiring_ranges(&self, now: WallMs) -> Vec<(RangeInclusive<Bytes>, WallMs)> {
        self.engine.scheduler.expiring_ranges(now)
    }
}
