//! Planted bugs of the state machine. [`Mutant`] describes each.

use norikv_types::{Mutant, breaks};

use crate::{Incarnation, Member};

/// Whether this node never contacts a faulty member again.
pub(super) fn skips_recovery() -> bool {
    breaks(Mutant::FaultyNeverTriedAgain)
}

/// Whether this node applies records about itself instead of refuting them.
pub(super) fn skips_refutation() -> bool {
    breaks(Mutant::BelievesOthersOfItself)
}

/// An incarnation for a refutation that does not override `claim`.
pub(super) fn unraised_incarnation(claim: &Member) -> Option<Incarnation> {
    breaks(Mutant::RefutationNotRaised).then_some(claim.incarnation)
}

/// Whether this node drops the ack of a probe that it sent for another member.
pub(super) fn drops_indirect_ack() -> bool {
    breaks(Mutant::IndirectAckDropped)
}
