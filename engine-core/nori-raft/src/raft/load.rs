//! What a host needs to run many groups under load. A host with one group can ignore all of it.

use core::time::Duration;

use norikv_types::{Mono, NodeId};

use super::Raft;
use super::role::RoleState;
use crate::protocol::{Append, Output};
use crate::replication::SendWindow;

impl Raft {
    /// Like [`poll_output`](Self::poll_output), but sends entries to peers only while `window`
    /// admits them.
    #[inline]
    pub fn poll_output_within(&mut self, window: &mut dyn SendWindow) -> Option<Output> {
        if self.outbox.is_empty() && (self.dirty || self.is_quiescent()) {
            self.refill(window);
        }
        self.outbox.pop()
    }

    /// Makes the next drain of [`poll_output_within`](Self::poll_output_within) consult the
    /// [`SendWindow`] again. Call it when a window that denied an append has capacity again.
    pub const fn resume_sending(&mut self) {
        self.dirty = true;
    }

    /// Reports that the host was paused for `delay` before `now`, so that this time does not count
    /// against its peers' timeouts. This only postpones elections and check-quorum. Leases do not
    /// depend on either.
    pub fn excuse_delay(&mut self, now: Mono, delay: Duration) {
        self.timer.excuse(delay);
        if let RoleState::Leader(leader) = &mut self.role {
            leader.replication.excuse(delay, now);
        }
    }

    /// Reports that heartbeats from `peer` may be delayed up to the time `until`. Before then, not
    /// hearing from `peer` neither starts an election nor makes a leader step down.
    pub fn tolerate_silence(&mut self, peer: NodeId, until: Mono) {
        if let RoleState::Leader(leader) = &mut self.role {
            leader
                .replication
                .assume_contact(peer, until - self.config.election_timeout_max);
        } else if self.leader == Some(peer) {
            self.timer.hold_until(&self.config, until);
        }
    }

    /// The number of bytes that this replica occupies in the [`SendWindow`] for `peer`, or 0 if it
    /// is not the leader.
    #[must_use]
    pub fn inflight_bytes(&self, peer: NodeId) -> u64 {
        match &self.role {
            RoleState::Leader(leader) => leader.replication.inflight_bytes(peer, &self.config),
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => 0,
        }
    }

    /// Whether `append`, which was just polled, is a probe that checks whether `peer` has received
    /// earlier entries.
    ///
    /// Such a probe looks like a heartbeat, but the transport should keep it in order with the
    /// entries. If it overtakes them, the leader resends them unnecessarily.
    #[must_use]
    pub fn is_loss_probe(&self, peer: NodeId, append: &Append) -> bool {
        let RoleState::Leader(leader) = &self.role else {
            return false;
        };
        append.entries.is_empty() && leader.replication.is_in_flight(peer, append.prev.index)
    }
}
