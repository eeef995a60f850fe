//! Flow control across the groups of one host.

use norikv_types::NodeId;

/// A limit on the entries in flight to each peer, which the leaders of several groups share.
///
/// The host passes it to [`Raft::poll_output_within`](crate::Raft::poll_output_within). After each
/// drain, [`Raft::inflight_bytes`](crate::Raft::inflight_bytes) says how much the group still uses.
pub trait SendWindow {
    /// Whether the group may send `peer` one more append. After a denial, the host calls
    /// [`Raft::resume_sending`](crate::Raft::resume_sending) once the window has capacity.
    fn admits(&mut self, peer: NodeId) -> bool;

    /// Counts the append that was just admitted.
    fn charge(&mut self, peer: NodeId, bytes: u64);
}

/// Leaves only the group's own limits.
pub(crate) struct Unlimited;

impl SendWindow for Unlimited {
    fn admits(&mut self, _peer: NodeId) -> bool {
        true
    }

    fn charge(&mut self, _peer: NodeId, _bytes: u64) {}
}
