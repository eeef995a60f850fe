//! The compact form of a quiesced replica.
//!
//! **Invariant: packing and unpacking a replica does not change its behaviour.** The whole log of a
//! quiesced replica is committed, applied and, if it leads, held by every peer. So besides its
//! settings it needs only the bounds of its log and of the terms in it, its term, vote and leader,
//! the members, the lease that it supports, and the numbers of its next round and write. When it
//! wakes, it starts at the end of its log like a restarted replica, but remembers its leader and
//! the lease.

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

use norikv_types::{LogIndex, Mono, NodeId, Term, Version};

use super::Raft;
use super::leader::LeaderState;
use super::role::RoleState;
use crate::election::{ElectionTimer, VoteGuard};
use crate::log::{Durability, Log};
use crate::protocol::{Config, Configuration, HardState, Restored, SnapshotMeta};
use crate::reads::LeaderReads;
use crate::replication::{FollowerState, Replication};

/// The settings and the most common configuration, shared by all [`Replica`](crate::Replica)s of a
/// host.
#[derive(Debug)]
pub struct Common {
    /// The settings; founders, priority and seed are each replica's own.
    pub(crate) settings: Config,
    /// The configuration that most groups have.
    configuration: Configuration,
}

impl Common {
    /// Creates the shared state. A group may have a configuration other than `configuration`; its
    /// replica then only uses more memory.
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

/// A quiesced replica, without what can be derived from the rest.
#[derive(Debug)]
pub(crate) struct Dormant {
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

impl Dormant {
    /// The compact form of `raft`; `None` unless it is quiesced and has nothing under way.
    pub(crate) fn pack(raft: &Raft, common: &Common) -> Option<Self> {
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

    pub(crate) const fn term(&self) -> Term {
        self.term
    }

    pub(crate) const fn leader(&self) -> NodeId {
        self.leader
    }

    pub(crate) const fn commit_index(&self) -> LogIndex {
        self.last.index
    }

    pub(crate) fn leads(&self, common: &Common) -> bool {
        self.leader == common.settings.id
    }

    pub(crate) fn configuration<'a>(&'a self, common: &'a Common) -> &'a Configuration {
        (self.configuration.as_deref()).unwrap_or(&common.configuration)
    }

    /// Rebuilds the replica, still quiesced.
    pub(crate) fn unpack(&self, common: &Common) -> Raft {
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
            Err(error) => unreachable!("a packed replica restores without error: {error}"),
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
