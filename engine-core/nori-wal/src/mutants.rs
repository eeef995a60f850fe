//! Planted bugs of the running log. [`Mutant`] describes each.

use norikv_types::{Mutant, breaks};

use crate::Wal;
use crate::segment::Segment;

/// A watermark that proves nothing in `segment` durable.
pub(crate) fn stale_watermark(segment: &Segment) -> Option<u64> {
    breaks(Mutant::WatermarkNotCarried).then_some(segment.base)
}

/// Whether a group counts as synced although its sync was skipped or may have failed.
pub(crate) fn fakes_sync(segment: &Segment) -> bool {
    if breaks(Mutant::SyncErrorSwallowed) {
        drop(segment.object.sync());
        return true;
    }
    breaks(Mutant::CommitUnsynced)
}

/// Whether a rotation leaves the link to the next segment unsynced.
pub(crate) fn skips_link_sync() -> bool {
    breaks(Mutant::RotationUnsynced)
}

/// Forgets the oldest segment before its release is durable; returns whether it did.
pub(crate) fn releases_without_barrier(wal: &Wal) -> bool {
    let is_planted = breaks(Mutant::ReleaseWithoutBarrier);
    if is_planted {
        wal.state.lock().segments.pop_front();
    }
    is_planted
}

/// Whether a seal or a close directly follows the records, in the same unit.
pub(crate) fn skips_padding() -> bool {
    breaks(Mutant::SealSharesSector)
}
