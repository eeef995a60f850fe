//! A pending request: one piece of work for one group. [The parent module](super) draws its stages.
//!
//! **Invariant: a request ends exactly once, with a response or a failure, at its deadline at the
//! latest.** So the modules that start requests can count their results.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::Source;
use norikv_types::{Applied, GroupId, LogIndex, Mono, NodeId, Version, WallMs};

use super::corruption::Detour;
use super::visits::Arrival;
use crate::RequestId;
use crate::base::context::Context;
use crate::base::context::metrics::CallKind;
use crate::base::ids::{
    MapTaskId, NamespaceTask, PendingId, ReadId, RoundId, ScanId, TaskId, WatchId,
};
use crate::command::Command;
use crate::disk::space::Growth;
use crate::replicas::LocalReplica;
use crate::reservation::{Pool, Reservation};
use crate::serving::admission::{Applicant, LongWork, Origin};
use crate::wire::Work;

/// One piece of work for one group. A module builds it, and [`Requests`](super::Requests) starts it.
#[derive(Debug)]
#[must_use]
pub(crate) struct PendingRequest {
    pub(crate) group: GroupId,
    pub(crate) work: Work,
    /// Telling takes a decoding of the command, so it is done once.
    pub(super) is_wide_write: bool,
    pub(crate) client: Client,
    /// When it was inserted into the table.
    pub(crate) started: Mono,
    /// The age of the write's idempotency key at `started`, in milliseconds, if the client supplied
    /// it.
    pub(crate) key_age_ms: Option<u64>,
    /// `key_age_ms` includes a pause of this node, so it may be too high.
    pub(crate) is_age_estimated: bool,
    pub(crate) deadline: Mono,
    /// How many more times it may be forwarded.
    pub(crate) hops: u8,
    /// How many times it was retried.
    pub(crate) retries: u32,
    /// The last peer whose silence caused a retry.
    pub(super) silent_peer: Option<NodeId>,
    /// It is a write, and an earlier attempt may yet be applied.
    pub(crate) may_be_applied: bool,
    /// It is a read that has already waited for a tick.
    pub(crate) ticked: bool,
    pub(super) detour: Detour,
    /// It is a write that was just measured. The next dispatch takes the result.
    pub(super) growth: Option<Growth>,
    /// What the write stores by its last measurement; 0 without one.
    pub(super) written_bytes: u64,
    pub(super) waits: Waits,
    /// The client that sent it, or its scan. Only such a request passes a gate of admission control.
    pub(super) source: Option<Source>,
    /// What it must reserve for its response before it runs.
    pub(super) memory: Option<Reservation>,
    /// Its client wants to know if it is blocked, and has not been told.
    pub(super) reports_block: bool,
    pub(crate) stage: Stage,
}

/// What a request has waited for.
#[derive(Debug, Default)]
pub(super) struct Waits {
    /// The coordinator group of the last lock that it has met, for the message of a timeout.
    pub(super) coordinator_group: Option<GroupId>,
    /// It is a read: the position at which each group with locks was first looked up, ascending.
    pub(super) first_lookup: Vec<(GroupId, LogIndex)>,
    /// Its deadline was moved earlier, so that its failure arrives in time.
    pub(super) ends_early: bool,
    /// It is a step of a round at this node.
    pub(super) arrival: Option<Box<Arrival>>,
}

impl PendingRequest {
    pub(crate) fn new(group: GroupId, work: Work, client: Client, deadline: Mono) -> Self {
        Self {
            group,
            is_wide_write: (work.command()).is_some_and(|command| Command::is_wide(command)),
            work,
            client,
            started: Mono::ZERO,
            key_age_ms: None,
            is_age_estimated: false,
            deadline,
            hops: HOPS,
            retries: 0,
            silent_peer: None,
            may_be_applied: false,
            ticked: false,
            detour: Detour::None,
            growth: None,
            written_bytes: 0,
            waits: Waits::default(),
            source: None,
            memory: None,
            reports_block: false,
            stage: Stage::New,
        }
    }

    pub(crate) const fn sent_by(mut self, source: Option<Source>) -> Self {
        self.source = source;
        self
    }

    pub(crate) const fn reserving(mut self, memory: Option<Reservation>) -> Self {
        self.memory = memory;
        self
    }

    pub(super) const fn with_hops(mut self, hops: u8) -> Self {
        self.hops = hops;
        self
    }

    /// Starts the clocks of a request that this node has just read, or made.
    pub(super) fn begin(&mut self, cx: &Context) {
        // The key has aged in transit, and in the socket while this process was paused. Too low an
        // age could let a group apply a retry whose key it has forgotten.
        let unread_ms = cx.pauses.unread_ms(cx.now);
        let delay_ms = if let Client::Peer { node, .. } = self.client {
            cx.transit.delay_ms(node).max(unread_ms)
        } else {
            unread_ms
        };
        self.started = cx.now;
        self.key_age_ms = self
            .work
            .key_age_ms()
            .map(|age| age.saturating_add(delay_ms));
        self.is_age_estimated = unread_ms > 0;
        self.reports_block = self.source.is_some() || !matches!(self.client, Client::Host(..));
    }

    /// Describes the request, whose id is `id`, to admission control.
    pub(super) const fn applicant(&self, id: PendingId) -> Applicant<'_> {
        let origin = if let Client::Peer { node, .. } = self.client {
            Origin::Peer(node)
        } else if matches!(self.client, Client::Host(..)) {
            Origin::Host
        } else {
            Origin::Node
        };
        Applicant {
            id,
            group: self.group,
            work: &self.work,
            is_wide_write: self.is_wide_write,
            origin,
            source: self.source,
            started: self.started,
            deadline: self.deadline,
        }
    }

    /// The present age of the write's idempotency key, in milliseconds, if the client supplied it.
    pub(crate) fn key_age_ms(&self, now: Mono) -> Option<u64> {
        let waited = now.since(self.started).as_nanos().div_ceil(1_000_000);
        let waited = u64::try_from(waited).unwrap_or(u64::MAX);
        Some(self.key_age_ms?.saturating_add(waited))
    }

    /// When to give up a wait, so that the failure reaches a client that has the same deadline. That
    /// client would not know whether its write was applied, nor why it waited.
    pub(crate) fn early_deadline(&self) -> Mono {
        let timeout = self.deadline.since(self.started);
        self.started + timeout.saturating_sub((timeout / 8).min(RESPONSE_TIME_MAX))
    }

    /// The deadline for a peer. Once a client's write without an idempotency key is being retried, the peer's
    /// last rejection must arrive in time, or the outcome would be unknown although nothing was proposed.
    pub(super) fn forwarding_deadline(&self) -> Mono {
        if self.retries > 0 && !self.is_repeatable() && matches!(self.client, Client::Host(..)) {
            self.early_deadline()
        } else {
            self.deadline
        }
    }

    /// A lower bound on the replicated time at which the write's idempotency key was created.
    pub(super) fn key_since(&self, cx: &Context, replica: &LocalReplica) -> Option<WallMs> {
        let age_ms = self.key_age_ms(cx.now)?;
        let drift_ppm = cx.config.raft.clock_drift_ppm;
        Some(replica.time_history.before(cx.now, age_ms, drift_ppm))
    }

    /// Whether the request's write was applied, as far as this node knows.
    pub(crate) const fn applied_so_far(&self) -> Applied {
        if !self.work.is_write() {
            return Applied::No;
        }
        match self.stage {
            _ if self.may_be_applied => Applied::Unknown,
            Stage::Proposed
            | Stage::Appended(_)
            | Stage::Forwarded { .. }
            | Stage::Batched
            | Stage::Committing(_) => Applied::Unknown,
            Stage::New
            | Stage::AwaitsAdmission
            | Stage::AwaitsMemory(_)
            | Stage::AwaitsPermit(_)
            | Stage::Parked
            | Stage::Backoff
            | Stage::AwaitsReadIndex
            | Stage::Confirming(_)
            | Stage::AwaitsApply(_)
            | Stage::Reading
            | Stage::Gathering
            | Stage::Polling
            | Stage::AwaitsTick
            | Stage::Changing
            | Stage::Queued
            | Stage::AwaitsTurn
            | Stage::Paused
            | Stage::Preparing(_)
            | Stage::Cutting => Applied::No,
        }
    }

    /// Whether a second attempt has no further effect.
    pub(super) const fn is_repeatable(&self) -> bool {
        !matches!(
            self.work,
            Work::Write {
                repeatable: false,
                ..
            } | Work::Coordinate {
                repeatable: false,
                ..
            }
        )
    }

    pub(crate) const fn is_watch_of_peer(&self) -> bool {
        self.work.is_watch() && matches!(self.client, Client::Peer { .. })
    }
}

/// The receiver of a request's result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Client {
    /// The host's caller.
    Host(RequestId, CallKind),
    /// Another node that forwarded it.
    Peer { node: NodeId, boot: u64, token: u64 },
    /// A scan, which gets a page or a confirmation of some of its groups.
    Scan(ScanId),
    /// A task of two-phase commit.
    Coordinator(TaskId),
    /// A `Forget` of the coordinator. If it fails, the leader lists the group's commit records again.
    Forget,
    /// The coordinator, which checks that a group in which attempts wait is still available.
    Probe,
    /// A round of a cut.
    Cut(RoundId),
    /// A round of consistent reads.
    Round(RoundId),
    /// A consistent read, which waits for a pause or for a group's leader.
    Read(ReadId),
    /// Reads of the group that wait for a tick.
    Tick,
    /// A watch of a group that has no replica here.
    Watch(WatchId),
    /// The leader's sweep of the group's timers.
    Sweep,
    /// A task of the namespaces.
    Namespace(NamespaceTask),
    /// A task of the cluster's map.
    Map(MapTaskId),
    /// The leader of the map's group, which collects the members of all groups.
    Survey,
    /// The placement, which moves the group's replicas to the nodes in the map.
    Placing,
    /// The node started it and does not need the result.
    Internal,
}

/// What a request waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    /// Not dispatched yet.
    New,
    /// Waits for its turn at a gate of admission control.
    AwaitsAdmission,
    /// Waits for its turn at this pool of memory.
    AwaitsMemory(Pool),
    /// Waits until its tenant has less such work in progress.
    AwaitsPermit(LongWork),
    /// Waits for a reachable leader.
    Parked,
    /// Waits briefly after a failed attempt.
    Backoff,
    /// Handed to the local Raft.
    Proposed,
    /// In the local log at this (term, index).
    Appended(Version),
    /// Waits for the local Raft to confirm a read index.
    AwaitsReadIndex,
    /// Waits for the term round with this number, and then for its read indexes to be applied.
    Confirming(u64),
    /// Waits until this index is applied.
    AwaitsApply(LogIndex),
    /// Being looked up in the storage, or waiting as a watch.
    Reading,
    /// A scan of several groups waits for their pages.
    Gathering,
    /// A poll waits for its lookup, or for a change of its namespace.
    Polling,
    /// A renewal of leases waits for the batch that carries it.
    Batched,
    /// Waits for a tick, which advances the replicated time.
    AwaitsTick,
    /// A change of the replicas or the leader waits for its next step.
    Changing,
    /// A write waits for a lock to end, or for its turn after that.
    Queued,
    /// A client waits to be first in the queue of a key.
    AwaitsTurn,
    /// A write waits for the end of a pause.
    Paused,
    /// A transaction across groups waits for this attempt, which has not proposed its commit.
    Preparing(TaskId),
    /// The attempt has proposed its commit.
    Committing(TaskId),
    /// A cut or a paused attempt waits for its rounds.
    Cutting,
    /// Waits for the reply of another node, which will carry this token.
    Forwarded { to: NodeId, token: u64 },
}

/// How many times a request may be forwarded: from a node without a replica to a replica, from
/// there to the leader, and once more when leadership moved meanwhile.
const HOPS: u8 = 3;
/// The time that is left for a failure to reach another node.
const RESPONSE_TIME_MAX: Duration = Duration::from_millis(500);
