//! Planted bugs of `protocol`. Each function has no effect unless its mutant is planted.

use norikv_types::{Mutant, breaks};

/// A majority of the incoming voters decides in a joint configuration.
pub(super) fn ignores_outgoing_voters() -> bool {
    breaks(Mutant::JointByOneHalf)
}
