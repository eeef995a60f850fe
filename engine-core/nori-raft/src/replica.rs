//! A replica that takes little memory while it is quiesced.
//!
//! Owns either a [`Raft`] or its compact form, [`Dormant`], and switches between them. Uses
//! `protocol` and `raft`.

use alloc::boxed::Box;
use alloc::sync::Arc;
use core::time::Duration;

use norikv_types::{LogIndex, Mono, NodeId, Term, Version};

use crate::protocol::{
    Append, Config, Configuration, ElectionStatus, Error, Input, Output, Restored, Role, Status,
};
use crate::raft::{Common, Dormant, Raft};
use crate::replication::{SendWindow, Unlimited};

/// A [`Raft`] that switches to a compact representation while it is quiesced.
///
/// Use it in a host that runs many groups. The host's responsibilities are the same as for
/// [`Raft`].
#[derive(Debug)]
pub struct Replica {
    common: Arc<Common>,
    state: State,
}

#[derive(Debug)]
enum State {
    Active(Box<Raft>),
    Dormant(Box<Dormant>),
}

impl Replica {
    /// Creates a replica from its stored state. `settings` may differ from the settings in `common`
    /// only in `founders`, `priority` and `seed`.
    ///
    /// # Errors
    /// Fails in the same cases as [`Raft::new`].
    ///
    /// # Panics
    /// Panics if any other setting differs.
    pub fn new(
        common: &Arc<Common>,
        settings: Config,
        restored: Restored,
        now: Mono,
    ) -> Result<Self, Error> {
        let same = Config {
            founders: Default::default(),
            priority: common.settings.priority,
            seed: common.settings.seed,
            ..settings
        };
        assert!(
            same == common.settings,
            "settings may differ from `common` only in founders, priority and seed"
        );
        Ok(Self {
            common: Arc::clone(common),
            state: State::Active(Raft::new(settings, restored, now)?.into()),
        })
    }

    /// See [`Raft::handle_input`].
    ///
    /// # Errors
    /// Fails in the same cases as [`Raft::handle_input`], and ignores the input.
    pub fn handle_input(&mut self, now: Mono, input: Input) -> Result<(), Error> {
        self.activate().handle_input(now, input)
    }

    /// See [`Raft::check_rollback`].
    pub fn check_rollback(&mut self, term: Term, acknowledged: Version) -> bool {
        self.activate().check_rollback(term, acknowledged)
    }

    /// See [`Raft::learn_commit`].
    pub fn learn_commit(&mut self, term: Term, commit_index: LogIndex) -> bool {
        match &mut self.state {
            State::Active(raft) => raft.learn_commit(term, commit_index),
            // Its whole log is committed.
            State::Dormant(_) => false,
        }
    }

    /// See [`Raft::can_skip`].
    #[must_use]
    pub fn can_skip(&self) -> bool {
        match &self.state {
            State::Active(raft) => raft.can_skip(),
            State::Dormant(dormant) => dormant.unpack(&self.common).can_skip(),
        }
    }

    /// See [`Raft::skip_to`].
    pub fn skip_to(&mut self, index: LogIndex) {
        self.activate().skip_to(index);
    }

    /// See [`Raft::abandon_install`].
    pub fn abandon_install(&mut self) {
        self.activate().abandon_install();
    }

    /// See [`Raft::poll_output`].
    pub fn poll_output(&mut self) -> Option<Output> {
        self.poll_output_within(&mut Unlimited)
    }

    /// See [`Raft::poll_output_within`].
    pub fn poll_output_within(&mut self, window: &mut dyn SendWindow) -> Option<Output> {
        let State::Active(raft) = &mut self.state else {
            return None;
        };
        let output = raft.poll_output_within(window);
        if output.is_none()
            && let Some(dormant) = Dormant::pack(raft, &self.common)
        {
            self.state = State::Dormant(dormant.into());
        }
        output
    }

    /// See [`Raft::resume_sending`].
    pub fn resume_sending(&mut self) {
        if let State::Active(raft) = &mut self.state {
            raft.resume_sending();
        }
    }

    /// See [`Raft::excuse_delay`].
    pub fn excuse_delay(&mut self, now: Mono, delay: Duration) {
        if let State::Active(raft) = &mut self.state {
            raft.excuse_delay(now, delay);
        }
    }

    /// See [`Raft::tolerate_silence`].
    pub fn tolerate_silence(&mut self, peer: NodeId, until: Mono) {
        if let State::Active(raft) = &mut self.state {
            raft.tolerate_silence(peer, until);
        }
    }

    /// See [`Raft::inflight_bytes`].
    #[must_use]
    pub fn inflight_bytes(&self, peer: NodeId) -> u64 {
        match &self.state {
            State::Active(raft) => raft.inflight_bytes(peer),
            State::Dormant(_) => 0,
        }
    }

    /// See [`Raft::is_loss_probe`].
    #[must_use]
    pub fn is_loss_probe(&self, peer: NodeId, append: &Append) -> bool {
        matches!(&self.state, State::Active(raft) if raft.is_loss_probe(peer, append))
    }

    /// See [`Raft::poll_timeout`].
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Mono> {
        match &self.state {
            State::Active(raft) => raft.poll_timeout(),
            State::Dormant(_) => None,
        }
    }

    /// See [`Raft::status`].
    #[must_use]
    pub fn status(&self) -> Status {
        match &self.state {
            State::Active(raft) => raft.status(),
            State::Dormant(dormant) => dormant.unpack(&self.common).status(),
        }
    }

    /// See [`Raft::election_status`].
    #[must_use]
    pub fn election_status(&self) -> ElectionStatus {
        match &self.state {
            State::Active(raft) => raft.election_status(),
            State::Dormant(_) => ElectionStatus::default(),
        }
    }

    /// See [`Raft::configuration`].
    #[must_use]
    pub fn configuration(&self) -> Option<&Configuration> {
        match &self.state {
            State::Active(raft) => raft.configuration(),
            State::Dormant(dormant) => Some(dormant.configuration(&self.common)),
        }
    }

    /// See [`Raft::role`].
    #[must_use]
    pub fn role(&self) -> Role {
        match &self.state {
            State::Active(raft) => raft.role(),
            State::Dormant(dormant) if dormant.leads(&self.common) => Role::Leader,
            State::Dormant(_) => Role::Follower,
        }
    }

    /// See [`Raft::term`].
    #[must_use]
    pub const fn term(&self) -> Term {
        match &self.state {
            State::Active(raft) => raft.term(),
            State::Dormant(dormant) => dormant.term(),
        }
    }

    /// See [`Raft::leader`].
    #[must_use]
    pub const fn leader(&self) -> Option<NodeId> {
        match &self.state {
            State::Active(raft) => raft.leader(),
            State::Dormant(dormant) => Some(dormant.leader()),
        }
    }

    /// See [`Raft::commit_index`].
    #[must_use]
    pub const fn commit_index(&self) -> LogIndex {
        match &self.state {
            State::Active(raft) => raft.commit_index(),
            State::Dormant(dormant) => dormant.commit_index(),
        }
    }

    /// See [`Raft::is_damaged`].
    #[must_use]
    pub const fn is_damaged(&self) -> bool {
        match &self.state {
            State::Active(raft) => raft.is_damaged(),
            // A replica with a corrupt log does not quiesce.
            State::Dormant(_) => false,
        }
    }

    /// See [`Raft::is_in_doubt`].
    #[must_use]
    pub fn is_in_doubt(&self) -> bool {
        match &self.state {
            State::Active(raft) => raft.is_in_doubt(),
            State::Dormant(_) => false,
        }
    }

    /// See [`Raft::is_quiescent`].
    #[must_use]
    pub const fn is_quiescent(&self) -> bool {
        match &self.state {
            State::Active(raft) => raft.is_quiescent(),
            State::Dormant(_) => true,
        }
    }

    /// Whether the replica is quiesced and currently in its compact representation.
    #[must_use]
    pub const fn is_away(&self) -> bool {
        matches!(self.state, State::Dormant(_))
    }

    fn activate(&mut self) -> &mut Raft {
        if let State::Dormant(dormant) = &self.state {
            self.state = State::Active(dormant.unpack(&self.common).into());
        }
        match &mut self.state {
            State::Active(raft) => raft,
            State::Dormant(_) => unreachable!("it was just unpacked"),
        }
    }
}

#[cfg(test)]
mod tests;
