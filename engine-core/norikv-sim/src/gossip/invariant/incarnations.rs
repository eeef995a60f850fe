//! **Incarnations never decrease** (SWIM §4.2).
//!
//! Between its restarts, a member never lowers its own incarnation. Likewise, the (incarnation,
//! state) pair that it reports for another member never decreases. The pair may repeat if that
//! other member announced different states at the same incarnation before and after a restart.

use nori_swim::{Incarnation, MemberState};
use norikv_types::NodeId;

use crate::gossip::GossipViolation;

/// Checks that the new report of `observer` about `subject` is not older than `before`.
pub(in crate::gossip) fn reported(
    observer: NodeId,
    subject: NodeId,
    before: Option<(Incarnation, MemberState)>,
    after: (Incarnation, MemberState),
) -> Result<(), GossipViolation> {
    match before {
        Some(before) if after < before => Err(GossipViolation::WentBack {
            observer,
            subject,
            before,
            after,
        }),
        _ => Ok(()),
    }
}

/// Checks a member's own incarnation after an input.
pub(in crate::gossip) fn own(
    node: NodeId,
    before: Incarnation,
    after: Incarnation,
) -> Result<(), GossipViolation> {
    if after >= before {
        Ok(())
    } else {
        Err(GossipViolation::IncarnationFell {
            node,
            before,
            after,
        })
    }
}
