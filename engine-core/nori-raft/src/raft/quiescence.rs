//! Decides when a replica may quiesce, and stops and restarts its timers and lease.

use norikv_types::{Mono, NodeId, Term, Version};

use super::Raft;
#[cfg(feature = "mutants")]
use super::mutants;
use super::role::RoleState;
use crate::protocol::{Body, Event, Quiesce};

impl Raft {
    /// Whether the replica is quiesced. A quiesced replica runs no timers, and does nothing until
    /// an input wakes it.
    #[must_use]
    pub const fn is_quiescent(&self) -> bool {
        self.quiescence.is_asleep()
    }

    /// A request came.
    pub(super) fn note_request(&mut self) {
        if self.quiescence.is_asleep() {
            self.wake(self.now);
        }
        self.quiescence.note_activity(self.now);
    }

    /// The role or the term changed: wakes the replica, without an event of its own.
    pub(super) fn wake_silently(&mut self) {
        if self.quiescence.is_asleep() {
            self.timer.resume(&self.config, self.now);
        }
        self.quiescence.note_activity(self.now);
    }

    /// Wakes a replica whose leader was last heard of at `heard`.
    pub(super) fn wake(&mut self, heard: Mono) {
        if !self.quiescence.is_asleep() {
            return;
        }
        self.quiescence.note_activity(self.now);
        self.outbox.event(Event::Woke { term: self.term });
        if let RoleState::Leader(leader) = &mut self.role {
            leader.replication.wake(&self.config, self.now);
            #[cfg(feature = "mutants")]
            crate::reads::mutants::renew_on_wake(&mut leader.reads, self.now);
            self.begin_round();
        } else {
            self.timer.resume(&self.config, heard.min(self.now));
        }
    }

    /// The heartbeat is due: if the group is idle, asks the peers to quiesce instead. Returns
    /// whether it did.
    pub(super) fn ask_to_quiesce(&mut self) -> bool {
        if !self.quiescence.is_idle(&self.config, self.now) || !self.leader_may_sleep() {
            return false;
        }
        let (term, at) = (self.term, self.log.last());
        let RoleState::Leader(leader) = &mut self.role else {
            return false;
        };
        let round = leader.reads.begin_round(self.now);
        for to in leader.replication.peer_ids() {
            self.outbox
                .send(to, term, Body::Quiesce(Quiesce { at, round }));
        }
        self.quiescence.request(round);
        // A sole voter is its own quorum. Without this, no response would ever confirm the round,
        // and later reads would wait for it.
        self.confirm_rounds();
        true
    }

    /// Handles the leader's request to quiesce, which was validated as an append.
    pub(super) fn receive_quiesce(&mut self, from: NodeId, term: Term, quiesce: Quiesce) {
        let Quiesce { at, round } = quiesce;
        // The request is out of date if the leader has begun a later round.
        let newest = term > self.term || round >= self.follower.round();
        if newest {
            self.wake(self.now);
        }
        self.receive_append(from, term, quiesce.as_append());
        if newest && self.follower_may_sleep(at) {
            self.send(from, Body::QuiesceReply { round });
            self.fall_asleep();
        }
    }

    /// A follower of this term stopped its timer in `round`.
    pub(super) fn receive_quiesce_reply(&mut self, from: NodeId, round: u64) {
        let RoleState::Leader(leader) = &self.role else {
            return;
        };
        let peers = leader.replication.peer_ids();
        if self.quiescence.agree(from, round, peers) && self.leader_may_sleep() {
            self.fall_asleep();
        }
    }

    /// Frees the memory that an awake replica reuses; it holds nothing that is needed.
    pub(super) fn trim(&mut self) {
        self.outbox.trim();
        self.durability.trim();
        self.follower_reads.trim();
        self.applier.trim();
        let settled = self.commit_index.min(self.durability.stored_index());
        self.log.trim(settled);
        if let RoleState::Leader(leader) = &mut self.role {
            leader.reads.trim();
            leader.replication.trim();
        }
    }

    fn fall_asleep(&mut self) {
        self.quiescence.fall_asleep();
        if let RoleState::Leader(leader) = &mut self.role {
            // No heartbeat round renews the lease during quiescence.
            leader.reads.end_lease();
        }
        self.outbox.event(Event::Quiesced { term: self.term });
    }

    /// Whether the group is idle and every peer is up to date.
    fn leader_may_sleep(&self) -> bool {
        let RoleState::Leader(leader) = &self.role else {
            return false;
        };
        let last = self.log.last_index();
        let caught_up = leader.replication.is_in_sync(last);
        #[cfg(feature = "mutants")]
        let caught_up = caught_up || mutants::sleeps_while_lagging();
        self.commit_index == last
            && leader.replication.is_term_committed(last)
            && self.is_settled()
            && !self.membership.current().is_joint()
            && leader.reads.is_idle()
            && leader.transfer.is_none()
            && caught_up
    }

    /// Whether this follower has applied the leader's whole log, which ends at `at`, and is idle.
    fn follower_may_sleep(&self, at: Version) -> bool {
        let caught_up = self.log.last() == at && self.commit_index == at.index && self.is_settled();
        #[cfg(feature = "mutants")]
        let caught_up = caught_up || mutants::sleeps_while_lagging();
        matches!(self.role, RoleState::Follower)
            && self.config.quiesce_after.is_some()
            && self.follower_reads.is_idle()
            && caught_up
    }

    /// Everything here is durable and applied.
    fn is_settled(&self) -> bool {
        self.durability.is_idle()
            && self.applier.installing().is_none()
            && !self.is_damaged()
            && self.applier.applied_index() == self.commit_index
    }
}
