//! Planted bugs of gossip, suspicion and the order of records. [`Mutant`] describes each.

use core::time::Duration;

use norikv_types::{Mutant, breaks};

use crate::{Member, MemberState};

/// A retransmission bound that sends each rumour once.
pub(crate) fn single_transmission() -> Option<u32> {
    breaks(Mutant::RumourSentOnce).then_some(1)
}

/// A suspicion timeout that outlasts every simulated run.
pub(crate) fn endless_timeout(min: Duration) -> Option<Duration> {
    breaks(Mutant::SuspicionNeverExpires).then(|| min * 1_000)
}

/// Lets an alive record override a suspicion or a verdict of the same incarnation.
pub(crate) fn old_alive_overrides(claim: &Member, known: &Member) -> Option<bool> {
    let is_old_alive = claim.state == MemberState::Alive && claim.incarnation == known.incarnation;
    (breaks(Mutant::OldAliveRevives) && is_old_alive).then_some(known.state != MemberState::Alive)
}
