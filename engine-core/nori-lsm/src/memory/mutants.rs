//! The planted bugs of batches. [`Mutant`] describes each.

use norikv_types::{Mutant, breaks};

pub(super) fn rejects_hole_end() -> bool {
    breaks(Mutant::HoleEndRejected)
}
