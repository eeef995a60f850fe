//! What a host needs to run many groups under load. A host with one group can ignore all of it.

use core::time::Duration;

use norikv_types::{Mono, NodeId};

use super::Raft;
use super::role::RoleState;
use crate::protocol::{Append, Output};
use crate::replication::SendWindow;

impl Raft {
    /// Like [`poll_output`](Self::poll_output), but streams entries only as far as `window` allows.
    #[inline]
    pub fn poll_output_within(&mut self, window: &mut dyn SendWindow) -> Option<Output> {
        if self.outbox.is_empty() && (self.dirty || self.is_quiescent()) {
            self.refill(window);
        }
        self.outbox.pop()
    }

    /// Makes the next drain ask its window again.
    pub const fn resume_sending(&mut self) {
        self.dirty = true;
    }

    /// Reports that the host did not run for `delay` before `now`. That time does not count as silence
    /// of the peers. It only postpones campaigns and check-quorum, on which no lease depends.
    pub fn excuse_delay(&mut self, now: Mono, delay: Duration) {
        self.timer.excuse(delay);
        if let RoleState::Leader(leader) = &mut self.role {
            leader.replication.excuse(delay, now);
        }
    }

    /// Reports that the heartbeats of `peer` may merely be delayed `until` then. Before that time, its
    /// silence causes neither a campaign nor a leader to step down.
    pub fn tolerate_silence(&mut self, peer: NodeId, until: Mono) {
        if let RoleState::Leader(leader) = &mut self.role {
            leader
                .replication
                .assume_contact(peer, until - self.config.election_timeout_max);
        } else if self.leader == Some(peer) {
            self.timer.hold_until(&self.config, until);
        }
    }

    /// The bytes that this replica uses of the [`SendWindow`] to `peer`; 0 unless it leads.
    #[must_use]
    pub fn inflight_bytes(&self, peer: NodeId) -> u64 {
        match &self.role {
            RoleState::Leader(leader) => leader.replication.inflight_bytes(peer, &self.config),
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => 0,
        }
    }

    /// Whether an `append` that was just polled asks `peer` if earlier entries have arrived. It looks
    /// like a heartbeat. But if it overtakes those entries, they are needlessly sent again.
    #[must_use]
    pub fn is_loss_probe(&self, peer: NodeId, append: &Append) -> bool {
        let RoleState::Leader(leader) = &self.role else {
            return false;
        };
        append.entries.is_empty() && leader.replication.is_in_flight(peer, append.prev.index)
    }
}
