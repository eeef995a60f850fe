//! A replica that takes little memory while it sleeps.
//!
//! **Invariant: a replica that was put away and taken out again behaves as if it had stayed.** The
//! whole log of a sleeping replica is committed, applied and, if it leads, held by every peer. So
//! besides its settings it needs only the bounds of its log and of the terms in it, its term, vote
//! and leader, the members, the lease that it supports, and the numbers of its next round and
//! write. When it wakes, it starts at the end of its log like a restarted replica, but remembers
//! its leader and the lease.

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

use norikv_types::{LogIndex, Mono, NodeId, Term, Version};

use crate::election::{ElectionTimer, VoteGuard};
use crate::log::{Durability, Log};
use crate::protocol::{
    Config, Configuration, Error, HardState, Input, Output, Restored, Role, SnapshotMeta, Status,
};
use crate::raft::{LeaderState, Raft, RoleState};
use crate::reads::LeaderReads;
use crate::replication::{FollowerState, Replication};

/// What the replicas of one host have in common. Made once, shared by all.
#[derive(Debug)]
pub struct Common {
    /// The settings; founders, priority and seed are each replica's own.
    settings: Config,
    /// The configuration that most groups have.
    configuration: Configuration,
}

/// A [`Raft`] that is put away while it sleeps. Its contract is that of [`Raft`].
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

/// A sleeping replica, without what can be derived from the rest.
#[derive(Debug)]
struct Dormant {
    now: Mono,
    term: Term,
    /// Node 0: no vote.
    voted_for: NodeId,
    leader: NodeId,
    /// The log begins after it.
    start: Version,
    /// The end of the log, of what is committed and of what is applied.
    last: Version,
    /// The first entry of each term between them; `None`: all entries have the same term.
    #[expect(
        clippy::box_collection,
        reason = "most have none, which takes one word this way"
    )]
    terms: Option<Box<Vec<Version>>>,
    /// The newest round, its own if it leads, else its leader's.
    round: u64,
    /// Number of the next write.
    next_write: u64,
    guard: VoteGuard,
    /// `None`: that of [`Common`].
    configuration: Option<Box<Configuration>>,
    priority: u8,
}

impl Common {
    /// What replicas share. Groups with another configuration than `configuration` only take more
    /// memory.
    #[must_use]
    pub fn new(settings: Config, configuration: Configuration) -> Arc<Self> {
        let founders = Default::default();
        Arc::new(Self {
            settings: Config {
                founders,
                ..settings
            },
            configuration,
        })
    }
}

impl Replica {
    /// Starts a replica from what storage holds. Of `settings` only the founders, the priority and
    /// the seed may differ from those in `common`.
    ///
    /// # Errors
    /// Those of [`Raft::new`].
    ///
    /// # Panics
    /// When other settings differ.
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
        assert!(same == common.settings, "what is shared is the same");
        Ok(Self {
            common: Arc::clone(common),
            state: State::Active(Raft::new(settings, restored, now)?.into()),
        })
    }

    /// See [`Raft::handle_input`].
    ///
    /// # Errors
    /// Those of [`Raft::handle_input`]; the state is unchanged.
    pub fn handle_input(&mut self, now: Mono, input: Input) -> Result<(), Error> {
        self.activate().handle_input(now, input)
    }

    /// See [`Raft::poll_output`].
    pub fn poll_output(&mut self) -> Option<Output> {
        let State::Active(raft) = &mut self.state else {
            return None;
        };
        let output = raft.poll_output();
        if output.is_none()
            && let Some(dormant) = Dormant::of(raft, &self.common)
        {
            self.state = State::Dormant(dormant.into());
        }
        output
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
            State::Dormant(dormant) => dormant.wake(&self.common).status(),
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
            State::Dormant(dormant) => dormant.term,
        }
    }

    /// See [`Raft::leader`].
    #[must_use]
    pub const fn leader(&self) -> Option<NodeId> {
        match &self.state {
            State::Active(raft) => raft.leader(),
            State::Dormant(dormant) => Some(dormant.leader),
        }
    }

    /// See [`Raft::commit_index`].
    #[must_use]
    pub const fn commit_index(&self) -> LogIndex {
        match &self.state {
            State::Active(raft) => raft.commit_index(),
            State::Dormant(dormant) => dormant.last.index,
        }
    }

    /// See [`Raft::is_damaged`].
    #[must_use]
    pub const fn is_damaged(&self) -> bool {
        match &self.state {
            State::Active(raft) => raft.is_damaged(),
            // A damaged replica does not sleep.
            State::Dormant(_) => false,
        }
    }

    /// See [`Raft::is_amnesic`].
    #[must_use]
    pub fn is_amnesic(&self) -> bool {
        match &self.state {
            State::Active(raft) => raft.is_amnesic(),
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

    /// Whether it sleeps and is put away.
    #[must_use]
    pub const fn is_away(&self) -> bool {
        matches!(self.state, State::Dormant(_))
    }

    fn activate(&mut self) -> &mut Raft {
        if let State::Dormant(dormant) = &self.state {
            self.state = State::Active(dormant.wake(&self.common).into());
        }
        match &mut self.state {
            State::Active(raft) => raft,
            State::Dormant(_) => unreachable!("it was just taken out"),
        }
    }
}

impl Dormant {
    /// What is kept of a replica; `None` while it cannot be put away.
    fn of(raft: &Raft, common: &Common) -> Option<Self> {
        if !raft.is_quiescent() || !raft.outbox.is_empty() || raft.applier.installing().is_some() {
            return None;
        }
        let last = raft.log.last();
        let (leader, configuration) = (raft.leader?, raft.configuration()?);
        let settled = raft.commit_index == last.index
            && raft.applier.applied_index() == last.index
            && raft.durability.durable_index() == last.index
            && raft.durability.is_idle()
            && raft.follower_reads.is_idle()
            && !raft.is_damaged()
            && !raft.applier.is_fetching()
            && !raft.membership.is_uncommitted();
        let round = match &raft.role {
            RoleState::Leader(leader) => {
                // A recently removed member must still learn of it.
                let mut peers = leader.replication.peer_ids();
                let members = configuration.members();
                let others = members.into_iter().filter(|id| *id != raft.config.id);
                let all = others.eq(peers.by_ref());
                (all && leader.is_quiet(last.index)).then(|| leader.reads.round())?
            }
            RoleState::Follower => raft.follower.round(),
            RoleState::PreCandidate(_) | RoleState::Candidate(_) => return None,
        };
        settled.then(|| Self {
            now: raft.now,
            term: raft.term,
            voted_for: raft.ballot.voted_for().unwrap_or(NodeId(0)),
            leader,
            start: raft.log.start(),
            last,
            terms: raft.log.terms().map(Box::new),
            round,
            next_write: raft.durability.newest_write() + 1,
            guard: raft.timer.guard(),
            configuration: (*configuration != common.configuration)
                .then(|| configuration.clone().into()),
            priority: raft.config.priority,
        })
    }

    fn leads(&self, common: &Common) -> bool {
        self.leader == common.settings.id
    }

    fn configuration<'a>(&'a self, common: &'a Common) -> &'a Configuration {
        (self.configuration.as_deref()).unwrap_or(&common.configuration)
    }

    /// The replica, asleep as it was.
    fn wake(&self, common: &Common) -> Raft {
        let settings = Config {
            priority: self.priority,
            ..common.settings.clone()
        };
        let restored = Restored {
            hard_state: HardState {
                term: self.term,
                voted_for: Some(self.voted_for).filter(|id| *id != NodeId(0)),
                commit_index: self.last.index,
            },
            snapshot: SnapshotMeta {
                index: self.last.index,
                term: self.last.term,
            },
            applied: self.last.index,
            configuration: Some(self.configuration(common).clone()),
            entries: Vec::new(),
            damaged: Vec::new(),
            amnesia: false,
            fresh: false,
        };
        let mut raft = match Raft::new(settings, restored, self.now) {
            Ok(raft) => raft,
            Err(error) => unreachable!("what was sound stays sound: {error}"),
        };
        let terms = self.terms.as_deref().map(Vec::as_slice);
        raft.log = Log::resumed(self.start, terms, self.last);
        raft.leader = Some(self.leader);
        raft.timer = ElectionTimer::resumed(&self.guard);
        raft.durability = Durability::resumed(self.next_write, self.last.index);
        if self.leads(common) {
            let members = raft.membership.current().members();
            let peers = members.into_iter().filter(|id| *id != raft.config.id);
            let replication =
                Replication::resumed(&raft.config, peers, self.last.index, self.round, self.now);
            let leader = LeaderState::new(replication, LeaderReads::new(&raft.config, self.round));
            raft.role = RoleState::Leader(leader.into());
            raft.update_peers();
        } else {
            raft.follower = FollowerState::resumed(self.last.index, self.round);
        }
        raft.quiescence.fall_asleep();
        raft
    }
}

#[cfg(test)]
mod tests;
