//! Pending requests: one for each piece of work for one group.
//!
//! **Invariant: a request ends exactly once, with an answer or a failure, at its deadline at the
//! latest.** Ids are never reused, so a late answer matches no request.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{Applied, GroupId, LogIndex, Mono, NodeId, Version, WallMs};

use super::NewRequest;
use super::by_number::ByNumber;
use crate::base::context::Context;
use crate::base::context::metrics::CallKind;
use crate::base::ids::{MapTaskId, PendingId, RoundId, ScanId, TransactionId, WatchId};
use crate::disk::space::Growth;
use crate::replicas::LocalReplica;
use crate::wire::Work;
use crate::{ReadToken, RequestId};

/// One piece of work for one group.
#[derive(Debug)]
pub(crate) struct PendingRequest {
    pub(crate) group: GroupId,
    pub(crate) work: Work,
    pub(crate) client: Client,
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
    pub(crate) attempts: u32,
    /// It is a write, and an earlier attempt may yet be applied.
    pub(crate) uncertain: bool,
    /// It is a read that has already waited for a tick.
    pub(crate) ticked: bool,
    /// It is a read that has met damage here, so the leader serves it.
    pub(super) avoids_storage: bool,
    /// It is a write that was just measured. The next dispatch takes the result.
    pub(super) growth: Option<Growth>,
    /// What the write stores by its last measurement; 0 without one.
    pub(super) written_bytes: u64,
    pub(super) waits: Waits,
    pub(crate) stage: Stage,
}

/// The locks that a request has met.
#[derive(Debug, Default)]
pub(super) struct Waits {
    /// The group that decides the last of them.
    pub(super) home: Option<GroupId>,
    /// It is a read: the position at which each group with locks was first looked up, ascending.
    pub(super) first_lookup: Vec<(GroupId, LogIndex)>,
    /// Its deadline was moved forward, so that its failure arrives in time.
    ends_early: bool,
}

impl PendingRequest {
    /// A request that this node has just read, and that may be forwarded `hops` times.
    pub(crate) fn new(cx: &Context, request: NewRequest, hops: u8) -> Self {
        let NewRequest {
            group,
            work,
            client,
            deadline,
        } = request;
        let unread_ms = cx.pauses.unread_ms(cx.now);
        let delay_ms = match client {
            Client::Peer { node, .. } => cx.transit.delay_ms(node).max(unread_ms),
            _ => unread_ms,
        };
        Self {
            group,
            key_age_ms: work.key_age_ms().map(|age| age.saturating_add(delay_ms)),
            is_age_estimated: unread_ms > 0,
            work,
            client,
            started: cx.now,
            deadline,
            hops,
            attempts: 0,
            uncertain: false,
            ticked: false,
            avoids_storage: false,
            growth: None,
            written_bytes: 0,
            waits: Waits::default(),
            stage: Stage::New,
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
        self.started + timeout.saturating_sub((timeout / 8).min(ANSWER_TIME_MAX))
    }

    /// A lower bound on the replicated time at which the write's idempotency key was created.
    pub(super) fn key_since(&self, cx: &Context, replica: &LocalReplica) -> Option<WallMs> {
        let (age_ms, drift_ppm) = (self.key_age_ms(cx.now)?, cx.config.raft.clock_drift_ppm);
        Some(replica.time_history.before(cx.now, age_ms, drift_ppm))
    }

    /// Whether the request's write was applied, as far as this node knows.
    pub(crate) const fn applied_so_far(&self) -> Applied {
        if !self.work.is_write() {
            return Applied::No;
        }
        match self.stage {
            Stage::Proposed
            | Stage::Appended(_)
            | Stage::Forwarded { .. }
            | Stage::Committing(_) => Applied::Unknown,
            _ if self.uncertain => Applied::Unknown,
            _ => Applied::No,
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
    /// An attempt at a transaction across groups, or the work on one of its locks or its decision.
    Transaction(TransactionId),
    /// The leader that forgets settled decisions, and so learns what its group keeps.
    Forget,
    /// A round of a cut.
    Cut(RoundId),
    /// Reads of the group that wait for a tick.
    Tick,
    /// A watch of a group that has no replica here.
    Watch(WatchId),
    /// The leader's sweep of the group's timers.
    Sweep,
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
    /// Waits until this index is applied.
    AwaitsApply(LogIndex),
    /// Being looked up in the storage, or waiting as a watch.
    Reading,
    /// A scan of several groups waits for their pages, or for a round of terms.
    Gathering,
    /// Waits for a tick, which advances the replicated time.
    AwaitsTick,
    /// A change of the replicas or the leader waits for its next step.
    Changing,
    /// A write waits for a lock to end, or for its turn after that.
    Queued,
    /// A write waits for the end of a cut.
    Paused,
    /// A transaction across groups waits for this attempt, which has not proposed its commit.
    Locking(TransactionId),
    /// The attempt has proposed its commit.
    Committing(TransactionId),
    /// A cut waits for its rounds.
    Cutting,
    /// Waits for the reply of another node, which will carry this token.
    Forwarded { to: NodeId, token: u64 },
}

/// All requests, by id, deadline, and token.
#[derive(Debug, Default)]
pub(crate) struct PendingRequests {
    next: u64,
    by_id: ByNumber<PendingRequest>,
    deadlines: BTreeSet<(Mono, PendingId)>,
    /// When to check a request again.
    timers: BTreeSet<(Mono, PendingId)>,
    tokens: ByNumber<PendingId>,
    next_token: u64,
    parked: BTreeSet<(GroupId, PendingId)>,
    forwarded: BTreeSet<(GroupId, PendingId)>,
    changing: BTreeSet<(GroupId, PendingId)>,
    /// The progress of changes and cuts, for the message of a timeout.
    progress: BTreeMap<PendingId, String>,
}

impl PendingRequests {
    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(crate) fn insert(&mut self, pending: PendingRequest) -> PendingId {
        self.next += 1;
        let id = PendingId(self.next);
        self.deadlines.insert((pending.deadline, id));
        self.by_id.insert(id.0, pending);
        id
    }

    pub(crate) fn get(&self, id: PendingId) -> Option<&PendingRequest> {
        self.by_id.get(id.0)
    }

    pub(crate) fn get_mut(&mut self, id: PendingId) -> Option<&mut PendingRequest> {
        self.by_id.get_mut(id.0)
    }

    /// Sets the stage of a request and updates the indexes by stage.
    pub(super) fn set_stage(&mut self, id: PendingId, stage: Stage) {
        let Some(pending) = self.by_id.get_mut(id.0) else {
            return;
        };
        let group = pending.group;
        let before = core::mem::replace(&mut pending.stage, stage);
        match before {
            Stage::Parked => {
                self.parked.remove(&(group, id));
            }
            Stage::Forwarded { token, .. } => {
                self.tokens.remove(token);
                self.forwarded.remove(&(group, id));
            }
            Stage::New
            | Stage::Backoff
            | Stage::Proposed
            | Stage::Appended(_)
            | Stage::AwaitsReadIndex
            | Stage::AwaitsApply(_)
            | Stage::Reading
            | Stage::Gathering
            | Stage::AwaitsTick
            | Stage::Queued
            | Stage::Paused
            | Stage::Locking(_)
            | Stage::Committing(_)
            | Stage::Cutting => {}
            Stage::Changing => {
                self.changing.remove(&(group, id));
            }
        }
        match stage {
            Stage::Parked => {
                self.parked.insert((group, id));
            }
            Stage::Forwarded { .. } => {
                self.forwarded.insert((group, id));
            }
            Stage::Changing => {
                self.changing.insert((group, id));
            }
            _ => {}
        }
    }

    /// Marks a request as forwarded to `to`, and returns its new token.
    pub(crate) fn forward(&mut self, id: PendingId, to: NodeId) -> u64 {
        self.next_token += 1;
        let token = self.next_token;
        self.set_stage(id, Stage::Forwarded { to, token });
        self.tokens.insert(token, id);
        token
    }

    pub(super) fn by_token(&self, token: u64) -> Option<PendingId> {
        self.tokens.get(token).copied()
    }

    pub(crate) fn remove(&mut self, id: PendingId) -> Option<PendingRequest> {
        self.set_stage(id, Stage::New);
        self.progress.remove(&id);
        let pending = self.by_id.remove(id.0)?;
        self.deadlines.remove(&(pending.deadline, id));
        Some(pending)
    }

    pub(super) fn trim(&mut self) {
        self.by_id.trim();
        self.tokens.trim();
    }

    /// Moves the deadline of a request that waits to its [early](PendingRequest::early_deadline) one,
    /// unless the host's caller gets its failure directly.
    pub(super) fn end_early(&mut self, id: PendingId) {
        if let Some(pending) = self.by_id.get_mut(id.0)
            && !matches!(pending.client, Client::Host(..))
            && !core::mem::replace(&mut pending.waits.ends_early, true)
        {
            self.deadlines.remove(&(pending.deadline, id));
            pending.deadline = pending.early_deadline();
            self.deadlines.insert((pending.deadline, id));
        }
    }

    /// Schedules a check of the request at `at`.
    pub(super) fn set_timer(&mut self, at: Mono, id: PendingId) {
        self.timers.insert((at, id));
    }

    /// A request whose deadline has come.
    pub(crate) fn expired(&self, now: Mono) -> Option<PendingId> {
        self.deadlines
            .first()
            .filter(|(deadline, _)| *deadline <= now)
            .map(|(_, id)| *id)
    }

    /// Removes a timer that is due, and returns its request.
    pub(crate) fn pop_due_timer(&mut self, now: Mono) -> Option<PendingId> {
        let (at, id) = *self.timers.first()?;
        (at <= now).then(|| {
            self.timers.remove(&(at, id));
            id
        })
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        let deadline = self.deadlines.first().map(|(at, _)| *at);
        let timer = self.timers.first().map(|(at, _)| *at);
        [deadline, timer].into_iter().flatten().min()
    }

    pub(crate) fn parked(&self, group: GroupId) -> Vec<PendingId> {
        of_group(&self.parked, group)
    }

    /// Changes of a group under way here.
    pub(crate) fn changing(&self, group: GroupId) -> Vec<PendingId> {
        of_group(&self.changing, group)
    }

    /// Sets the text that describes a change's progress.
    pub(super) fn set_progress(&mut self, id: PendingId, progress: String) {
        self.progress.insert(id, progress);
    }

    /// The text that describes a change's progress.
    pub(crate) fn progress(&self, id: PendingId) -> Option<&String> {
        self.progress.get(&id)
    }

    /// Whether an internal request with the same work is pending.
    pub(crate) fn has_internal(&self, group: GroupId, work: &Work) -> bool {
        let is_same = |pending: &PendingRequest| {
            pending.client == Client::Internal && pending.group == group && pending.work == *work
        };
        self.by_id.any(is_same)
    }

    /// Whether a client's change that is under way here adds one of the nodes.
    pub(crate) fn is_added_by_client(&self, group: GroupId, nodes: &[NodeId]) -> bool {
        let adds = |pending: &PendingRequest| match &pending.work {
            Work::Change { add, .. } => add.iter().any(|node| nodes.contains(node)),
            _ => false,
        };
        let changing = self.changing(group);
        let mut changing = changing.iter().filter_map(|id| self.get(*id));
        changing.any(|pending| pending.client != Client::Internal && adds(pending))
    }

    /// A group's requests that wait for the local replica, except those with a lookup in flight.
    pub(crate) fn of_group_here(&self, group: GroupId) -> Vec<PendingId> {
        let here = |pending: &PendingRequest| {
            pending.group == group
                && !matches!(pending.stage, Stage::Forwarded { .. } | Stage::Reading)
        };
        self.ids_where(here).collect()
    }

    /// The tokens of the lookups under way in a group.
    pub(crate) fn reading(&self, group: GroupId) -> BTreeSet<ReadToken> {
        let is_lookup = |pending: &PendingRequest| {
            let watches = pending.work.is_watch();
            pending.group == group && pending.stage == Stage::Reading && !watches
        };
        self.ids_where(is_lookup)
            .map(|id| ReadToken(id.0))
            .collect()
    }

    /// Requests of a group that were forwarded to a node other than `leader`, and may be sent to
    /// `leader` instead. That node may be dead, and its connection times out much later.
    pub(crate) fn forwarded_elsewhere(&self, group: GroupId, leader: NodeId) -> Vec<PendingId> {
        let is_elsewhere = |pending: &PendingRequest| {
            // Any replica can serve a watch.
            let needs_leader = !pending.work.is_watch();
            let is_elsewhere = matches!(pending.stage, Stage::Forwarded { to, .. } if to != leader);
            is_elsewhere && needs_leader && pending.is_repeatable()
        };
        let mut ids = of_group(&self.forwarded, group);
        ids.retain(|id| self.get(*id).is_some_and(is_elsewhere));
        ids
    }

    /// Requests that were forwarded to `node`.
    pub(crate) fn forwarded_to(&self, node: NodeId) -> Vec<PendingId> {
        let is_there = |id: &PendingId| {
            let stage = self.get(*id).map(|pending| pending.stage);
            matches!(stage, Some(Stage::Forwarded { to, .. }) if to == node)
        };
        self.tokens.select(is_there).map(|(_, id)| *id).collect()
    }

    pub(crate) fn ids(&self) -> Vec<PendingId> {
        self.ids_where(|_| true).collect()
    }

    /// Ascending.
    fn ids_where(
        &self,
        is_wanted: impl Fn(&PendingRequest) -> bool,
    ) -> impl Iterator<Item = PendingId> {
        self.by_id.select(is_wanted).map(|(id, _)| PendingId(*id))
    }

    /// Requests that were forwarded to `node`, and are safe to repeat.
    pub(crate) fn repeatable_at(&self, node: NodeId) -> Vec<PendingId> {
        let mut ids = self.forwarded_to(node);
        ids.retain(|id| self.get(*id).is_some_and(PendingRequest::is_repeatable));
        ids
    }
}

fn of_group(index: &BTreeSet<(GroupId, PendingId)>, group: GroupId) -> Vec<PendingId> {
    let range = index.range((group, PendingId(0))..=(group, PendingId(u64::MAX)));
    range.map(|(_, id)| *id).collect()
}

/// The time that is left for a failure to reach another node.
const ANSWER_TIME_MAX: Duration = Duration::from_millis(500);
