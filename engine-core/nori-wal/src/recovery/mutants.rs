//! Planted bugs of recovery. [`Mutant`] describes each.

use norikv_types::{Mutant, breaks};

/// Whether opening leaves the bridge unsynced.
pub(super) fn skips_bridge_sync() -> bool {
    breaks(Mutant::BridgeUnsynced)
}

/// Whether replay stops early, after `replayed_count` segments.
pub(super) fn stops_replay(replayed_count: usize) -> bool {
    breaks(Mutant::OneSegmentReplayed) && replayed_count > 0
}

/// Whether strict mode skips corruption, as salvage mode does.
pub(super) fn skips_bad_records() -> bool {
    breaks(Mutant::BadRecordSkipped)
}
