//! Planted bugs of progress notices.

use norikv_types::{Mutant, breaks};

use super::Phase;

/// Reports the feed's progress to a watcher that is still behind it.
pub(super) fn reports_early(phase: Phase) -> bool {
    phase == Phase::Behind && breaks(Mutant::ProgressPassesEvents)
}
