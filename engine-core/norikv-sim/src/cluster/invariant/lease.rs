//! While a lease is valid, no other node leads the group, provided that clock drift stays within
//! its bound (Raft dissertation §6.4.1).

use core::time::Duration;

use norikv_types::{GroupId, NodeId, Term};

use crate::cluster::Violation;

/// A leader's lease, measured by the leader's own clock.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Lease {
    pub(crate) holder: NodeId,
    /// The term in which the lease was acquired.
    pub(crate) term: Term,
    /// The remaining time of the lease.
    pub(crate) left: Duration,
}

/// Checks that all leases from terms before that of the group's newest leader have expired.
pub(crate) fn check(
    group: GroupId,
    mut older: impl Iterator<Item = Lease>,
) -> Result<(), Violation> {
    match older.find(|lease| !lease.left.is_zero()) {
        Some(lease) => Err(Violation::LeaseOverlaps {
            group,
            holder: lease.holder,
            older: lease.term,
        }),
        None => Ok(()),
    }
}
