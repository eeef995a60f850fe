//! One replica: passes inputs to the sub-protocols, changes roles, and holds the logic that spans
//! several sub-protocols.
//!
//! Owns [`Raft`]: the term, the role, the leader, the commit index, and the state of every
//! sub-protocol. Uses every module except `replica`. No other module has an `impl Raft`.
//!
//! **Invariant: the term and the commit index never decrease, and no entry is handed out for
//! application twice.**

mod dormant;
mod election;
mod fetch;
mod follower;
mod leader;
mod load;
mod membership;
#[cfg(feature = "mutants")]
mod mutants;
mod output;
mod quiescence;
mod reads;
mod receive;
mod recovery;
mod repair;
mod role;
mod snapshot;
mod transfer;
mod validation;

use alloc::vec::Vec;

use norikv_types::{LogIndex, Mono, NodeId, Term};

use self::role::RoleState;
use crate::election::{Ballot, ElectionTimer};
use crate::log::{Applier, Durability, Log};
use crate::membership::Membership;
use crate::protocol::{
    Config, Configuration, Error, Event, HardState, IndexRange, Input, Outbox, Output, Payload,
    Restored, Role, Status,
};
use crate::quiescence::Quiescence;
use crate::reads::{FollowerReads, clock_jumped};
use crate::repair::Repair;
use crate::replication::{FollowerState, Unlimited};

pub use self::dormant::Common;
pub(crate) use self::dormant::Dormant;

/// One replica of a Raft group, as a state machine that performs no I/O.
///
/// The host passes inputs to [`handle_input`](Self::handle_input), executes the outputs of
/// [`poll_output`](Self::poll_output), and sets a timer for [`poll_timeout`](Self::poll_timeout).
/// See [Host responsibilities](crate#host-responsibilities) for the full contract.
#[derive(Debug)]
pub struct Raft {
    config: Config,
    /// The latest time of any input.
    now: Mono,
    /// Latest term seen; never decreases (Raft §5.1).
    term: Term,
    ballot: Ballot,
    /// The leader of `term`, where known.
    leader: Option<NodeId>,
    role: RoleState,
    timer: ElectionTimer,
    follower: FollowerState,
    membership: Membership,
    /// The log has entries whose commands were left out because this replica is or was a witness.
    lacks_commands: bool,
    quiescence: Quiescence,
    follower_reads: FollowerReads,
    log: Log,
    durability: Durability,
    /// Never decreases; at or below the log's end.
    commit_index: LogIndex,
    applier: Applier,
    outbox: Outbox,
    /// Whether an input came since the last flush.
    dirty: bool,
    repair: Repair,
}

impl Raft {
    /// Creates a replica from its stored state. Pass [`Restored::fresh()`] on the first start.
    ///
    /// # Errors
    /// Returns [`Error::Config`] if `config` is invalid, and [`Error::Restored`] if `restored` is
    /// inconsistent.
    pub fn new(config: Config, restored: Restored, now: Mono) -> Result<Self, Error> {
        config.check()?;
        restored.check()?;
        let HardState {
            mut term,
            mut voted_for,
            ..
        } = restored.hard_state;
        let mut durability = Durability::new(restored.last_index());
        if restored.snapshot.term > term {
            // The snapshot became durable before its term was stored. No message was sent in that
            // term.
            (term, voted_for) = (restored.snapshot.term, None);
            durability.stage_hard_state();
        }
        let commit_index = restored.hard_state.commit_index.max(restored.applied);
        let repair = Repair::new(&restored, now);
        let mut outbox = Outbox::default();
        for &IndexRange { from, up_to } in &restored.damaged {
            outbox.event(Event::EntriesDamaged { from, up_to });
        }
        // The commit index may lie in the lost end of the log.
        let commit_index = commit_index.min(restored.last_index());
        let founding = Configuration::new(config.founders.iter().copied());
        let mut membership = Membership::new(
            founding.unwrap_or_else(|_| Configuration::unknown()),
            restored.configuration,
            restored.applied,
            &restored.entries,
        );
        membership.commit(commit_index);
        let mut payloads = restored.entries.iter().map(|entry| &entry.payload);
        let lacks_commands = payloads.any(|payload| *payload == Payload::Elided);
        let log = Log::new(restored.snapshot, restored.entries);
        Ok(Self {
            now,
            term,
            ballot: Ballot::new(voted_for),
            leader: None,
            role: RoleState::Follower,
            timer: ElectionTimer::new(&config, restored.fresh, now),
            follower: FollowerState::new(commit_index),
            quiescence: Quiescence::new(now),
            follower_reads: FollowerReads::new(&config, now),
            durability,
            membership,
            lacks_commands,
            log,
            commit_index,
            applier: Applier::new(restored.applied),
            repair,
            outbox,
            dirty: true,
            config,
        })
    }

    /// Processes one input at time `now`. If `now` is before the time of an earlier input, the
    /// replica uses that input's time instead.
    ///
    /// # Errors
    /// - [`Error::PeerMisuse`] if a message or snapshot violates the protocol.
    /// - [`Error::UnknownWrite`] if [`Input::Durable`] reports a write that was never issued.
    /// - [`Error::NotRecovered`] if [`Input::Recover`] is rejected.
    ///
    /// In each case the input is ignored, and the replica remains usable.
    ///
    /// # Panics
    /// Panics if the host reports entries as applied that it was never asked to apply, compacts the
    /// log or exports a snapshot beyond the applied index, or reports a snapshot as installed that
    /// it was not asked to install.
    pub fn handle_input(&mut self, now: Mono, input: Input) -> Result<(), Error> {
        if clock_jumped(self.now, now, &self.config) {
            self.end_lease();
        }
        self.now = self.now.max(now);
        match input {
            Input::Receive { from, message } => {
                self.check_message(from, &message)
                    .map_err(|misuse| Self::misuse(from, message.term, misuse))?;
                if self
                    .quiescence
                    .is_woken_by(&message, self.term, self.follower.round())
                {
                    self.wake(self.now);
                }
                self.receive(from, message);
            }
            Input::Propose { proposal, command } => {
                self.note_request();
                self.propose(proposal, command);
            }
            Input::Read { read, mode } => {
                self.note_request();
                self.read(read, mode);
            }
            Input::ChangeMembership { proposal, change } => {
                self.note_request();
                self.change_membership(proposal, &change);
            }
            Input::Transfer { proposal, to } => {
                self.note_request();
                self.transfer(proposal, to);
            }
            Input::Durable(write) => {
                if !self.durability.was_issued(write) {
                    return Err(Error::UnknownWrite { write });
                }
                if self.durability.complete(write) {
                    self.release_held();
                    self.own_vote_durable();
                    self.advance_commit();
                }
            }
            Input::Applied(index) => {
                self.applier.applied(index);
                if self.applier.handed_out_index() == self.commit_index {
                    // No committed entry waits to be handed out, so there is nothing to flush.
                    return Ok(());
                }
            }
            Input::EntriesFetched {
                reader,
                from,
                entries,
            } => self.entries_fetched(reader, from, entries),
            Input::Damaged(stretch) => self.damaged(stretch),
            Input::Compact(index) => self.compact(index),
            Input::SnapshotExported { to, snapshot } => self.snapshot_exported(to, snapshot),
            Input::SnapshotSent { to, ok } => self.snapshot_sent(to, ok),
            Input::SnapshotReceived {
                from,
                term,
                snapshot,
            } => {
                self.check_peer(from, term)
                    .and_then(|()| {
                        if term < self.term {
                            Ok(())
                        } else {
                            self.check_snapshot(from, term, snapshot)
                        }
                    })
                    .map_err(|misuse| Self::misuse(from, term, misuse))?;
                self.snapshot_received(from, term, snapshot);
            }
            Input::SnapshotInstalled {
                snapshot,
                configuration,
            } => self.snapshot_installed(snapshot, configuration),
            Input::Unreachable(peer) => self.peer_unreachable(peer),
            Input::PeerForgot(peer) => self.peer_forgot(peer),
            Input::Wake { heard } => self.wake(heard),
            Input::ClockJumped => self.end_lease(),
            Input::Timeout => self.time_out(),
            Input::Recover(recovery) => self
                .recover(&recovery)
                .map_err(|fault| Error::NotRecovered { fault })?,
        }
        self.dirty = true;
        Ok(())
    }

    /// Returns the next output. Call this until it returns `None` after every input, or after
    /// several inputs to batch their writes and messages.
    #[inline]
    pub fn poll_output(&mut self) -> Option<Output> {
        self.poll_output_within(&mut Unlimited)
    }

    /// The time at which to pass in [`Input::Timeout`], or `None` if no timer is running.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Mono> {
        let due = match &self.role {
            _ if self.is_quiescent() => None,
            RoleState::Leader(leader) => leader.deadline(),
            // A replica that may not campaign has a timeout only to notice that its leader is
            // silent.
            RoleState::Follower if self.leader.is_none() && !self.may_campaign() => None,
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => {
                let (own, asks) = (
                    self.timer.deadline(),
                    self.follower_reads.deadline(&self.config),
                );
                Some(asks.map_or(own, |at| at.min(own)))
            }
        };
        match self.repair.deadline(self.log.last_index()) {
            Some(at) => Some(due.map_or(at, |due| due.min(at))),
            None => due,
        }
    }

    /// The replica's role, term, indexes and peers.
    #[must_use]
    pub fn status(&self) -> Status {
        let (lease_until, peers) = match &self.role {
            RoleState::Leader(leader) => (
                leader.reads.lease_until(),
                leader.replication.peer_statuses(),
            ),
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => {
                (None, Vec::new())
            }
        };
        Status {
            id: self.config.id,
            role: self.role(),
            term: self.term,
            voted_for: self.ballot.voted_for(),
            leader: self.leader,
            configuration: self.configuration().cloned(),
            log_start: self.log.start(),
            last: self.log.last(),
            durable_index: self.durability.durable_index(),
            commit_index: self.commit_index,
            commit_term: self.commit_term(),
            handed_out_index: self.applier.handed_out_index(),
            applied_index: self.applier.applied_index(),
            lease_until,
            peers,
        }
    }

    /// This replica's role.
    #[must_use]
    pub const fn role(&self) -> Role {
        match &self.role {
            RoleState::Follower => Role::Follower,
            RoleState::PreCandidate(_) => Role::PreCandidate,
            RoleState::Candidate(_) => Role::Candidate,
            RoleState::Leader(_) => Role::Leader,
        }
    }

    /// The latest term this replica has seen.
    #[must_use]
    pub const fn term(&self) -> Term {
        self.term
    }

    /// The leader of the current term, if known.
    #[must_use]
    pub const fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// The group's active configuration, which is the latest one in the log, whether or not it is
    /// committed. On a replica that joins an existing group, this is `None` until a leader has sent
    /// one.
    #[must_use]
    pub fn configuration(&self) -> Option<&Configuration> {
        Some(self.membership.current()).filter(|current| !current.voters().is_empty())
    }

    /// The index of the last entry that is known to be committed.
    #[must_use]
    pub const fn commit_index(&self) -> LogIndex {
        self.commit_index
    }

    #[cfg(test)]
    pub(crate) const fn log(&self) -> &Log {
        &self.log
    }

    fn commit_term(&self) -> Term {
        let index = self.commit_index;
        let known = !self.repair.is_unknown(index);
        self.log.term(index).filter(|_| known).unwrap_or_default()
    }

    fn time_out(&mut self) {
        self.request_repair();
        match &self.role {
            _ if self.is_quiescent() => {}
            RoleState::Leader(_) => {
                self.expire_transfer();
                self.heartbeat();
            }
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => {
                if self.now >= self.timer.deadline() {
                    self.start_pre_vote();
                }
            }
        }
    }

    fn commit(&mut self, index: LogIndex) {
        assert!(
            index > self.commit_index && index <= self.log.last_index(),
            "only what is in the log is committed, once"
        );
        let old = core::mem::replace(&mut self.commit_index, index);
        #[cfg(feature = "mutants")]
        let switches = crate::membership::mutants::switches_at_commit(&self.membership, index);
        self.membership.commit(index);
        if let RoleState::Leader(leader) = &mut self.role
            && leader.replication.committed(old, index, &self.log)
        {
            leader.reads.term_committed(index);
        }
        self.outbox.event(Event::CommitAdvanced {
            commit_index: index,
        });
        #[cfg(feature = "mutants")]
        if switches {
            self.configuration_changed();
        }
        self.configuration_committed();
    }

    /// The active configuration may have changed.
    fn configuration_changed(&mut self) {
        let index = self.membership.index();
        self.outbox.event(Event::ConfigurationChanged { index });
        if self.timer.deadline() <= self.now {
            // The election timer is not restarted while a replica may not campaign.
            self.timer.restart(&self.config, self.now);
        }
        self.update_peers();
    }
}

#[cfg(test)]
mod tests;
