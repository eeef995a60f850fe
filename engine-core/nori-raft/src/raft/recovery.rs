//! How one replica continues after a majority of the voters is lost for good.
//!
//! **Invariant: an operator's command replaces the votes of the lost nodes, and nothing else.** The
//! replica moves to a term above those of all survivors, votes for itself, and leads once that vote
//! is durable. The first entry of its term is a configuration in which it alone votes. So its own
//! durable log is a majority, and its earlier entries are committed with that entry (Raft §5.4.2).
//! The other survivors become learners.
//!
//! Entries that only the lost nodes held are lost, even if they were acknowledged. The survivors'
//! logs do not show such a loss, so a host does this only when an operator asks for it.

use alloc::boxed::Box;

use norikv_types::LogIndex;

use super::Raft;
use super::role::RoleState;
use crate::election::Survivor;
use crate::protocol::{Outbox, Recovery, RecoveryFault, SnapshotMeta};

impl Raft {
    /// Whether [`skip_to`](Self::skip_to) may be called: this replica is the leader and the only
    /// voter, and has applied its whole log.
    #[must_use]
    pub fn can_skip(&self) -> bool {
        let members = self.membership.current();
        matches!(self.role, RoleState::Leader(_))
            && members.voters() == [self.config.id]
            && !members.is_joint()
            && self.applier.applied_index() == self.log.last_index()
    }

    /// Advances the log so that it continues after `index`. This keeps a recovered group from
    /// reusing the indexes of its lost entries.
    ///
    /// The host must first durably record the current term and `index` as the applied position of
    /// its state machine. The replica then elects itself again, and its learners need a snapshot.
    ///
    /// # Panics
    /// Panics if [`can_skip`](Self::can_skip) is `false`, or if `index` is not above the last index
    /// of the log.
    pub fn skip_to(&mut self, index: LogIndex) {
        assert!(
            self.can_skip(),
            "skip_to requires a leader that is the only voter and has applied its whole log"
        );
        let snapshot = SnapshotMeta {
            index,
            term: self.term,
        };
        self.wake(self.now);
        self.become_follower(self.term, None);
        // The host has installed it unasked.
        self.applier.install(snapshot, &mut Outbox::default());
        self.snapshot_installed(snapshot, self.configuration().cloned());
        self.start_pre_vote();
        self.dirty = true;
    }

    /// Begins to lead alone.
    ///
    /// # Errors
    /// See [`RecoveryFault`]; the state is unchanged.
    pub(super) fn recover(&mut self, recovery: &Recovery) -> Result<(), RecoveryFault> {
        if matches!(&self.role, RoleState::Candidate(tally) if tally.is_alone()) {
            // It waits for its own vote already.
            return Ok(());
        }
        if self.is_damaged() {
            return Err(RecoveryFault::Damaged);
        }
        if self.leader.is_some() || self.ignores_candidates() {
            return Err(RecoveryFault::HasLeader);
        }
        if self.applier.installing().is_some() {
            return Err(RecoveryFault::Installing);
        }
        let survivor = Survivor {
            id: self.config.id,
            term: self.term,
            log: &self.log,
            configuration: self.membership.current(),
            lacks_commands: self.lacks_commands,
        };
        let configuration = survivor.sole_voter_configuration(recovery)?;
        self.move_to_term(self.term.max(recovery.term).next());
        self.campaign_alone(Box::new(configuration));
        Ok(())
    }
}
