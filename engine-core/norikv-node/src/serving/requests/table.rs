//! All pending requests, with the indexes that find them when an event occurs.
//!
//! **Invariant: each request has one deadline, and is in the index of its stage and in no other.**
//! Ids and tokens are never reused, so a late result matches no request.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::{Index, IndexMut};

use norikv_types::{GroupId, Mono, NodeId};

use super::pending::{Client, PendingRequest, Stage};
use crate::ReadToken;
use crate::base::ids::{ByNumber, PendingId};
use crate::wire::Work;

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

    pub(super) const fn next_id(&mut self) -> PendingId {
        self.next += 1;
        PendingId(self.next)
    }

    pub(super) fn insert(&mut self, id: PendingId, pending: PendingRequest) {
        self.deadlines.insert((pending.deadline, id));
        self.by_id.insert(id.0, pending);
    }

    pub(crate) fn get(&self, id: PendingId) -> Option<&PendingRequest> {
        self.by_id.get(id.0)
    }

    pub(crate) fn contains(&self, id: PendingId) -> bool {
        self.get(id).is_some()
    }

    /// Sets the stage of a request and updates the indexes by stage.
    pub(super) fn set_stage(&mut self, id: PendingId, stage: Stage) {
        let Some(pending) = self.by_id.get_mut(id.0) else {
            return;
        };
        let key = (pending.group, id);
        let previous = core::mem::replace(&mut pending.stage, stage);
        if let Stage::Forwarded { token, .. } = previous {
            // From now on, a reply to that attempt is ignored.
            let owner = self.tokens.remove(token);
            assert_eq!(owner, Some(id), "a forwarded request has its token");
        }
        if let Some(index) = self.index_of(previous) {
            let was_listed = index.remove(&key);
            debug_assert!(was_listed, "{key:?} is in the index of {previous:?}");
        }
        if let Some(index) = self.index_of(stage) {
            index.insert(key);
        }
    }

    /// The stages from which an event of a whole group wakes requests have an index.
    const fn index_of(&mut self, stage: Stage) -> Option<&mut BTreeSet<(GroupId, PendingId)>> {
        match stage {
            // Each leader has its own gate and its own permits, so a new leader concerns all these stages.
            // A term round may wait for the old leader.
            Stage::Parked
            | Stage::AwaitsAdmission
            | Stage::AwaitsPermit(_)
            | Stage::Confirming(_) => Some(&mut self.parked),
            Stage::Forwarded { .. } => Some(&mut self.forwarded),
            Stage::Changing => Some(&mut self.changing),
            Stage::New
            | Stage::AwaitsMemory(_)
            | Stage::Backoff
            | Stage::Proposed
            | Stage::Appended(_)
            | Stage::AwaitsReadIndex
            | Stage::AwaitsApply(_)
            | Stage::Reading
            | Stage::Gathering
            | Stage::Polling
            | Stage::Batched
            | Stage::AwaitsTick
            | Stage::Queued
            | Stage::AwaitsTurn
            | Stage::Paused
            | Stage::Preparing(_)
            | Stage::Committing(_)
            | Stage::Cutting => None,
        }
    }

    /// Marks a request as forwarded to `to`, and returns its new token.
    pub(super) fn forward(&mut self, id: PendingId, to: NodeId) -> u64 {
        self.next_token += 1;
        let token = self.next_token;
        self.set_stage(id, Stage::Forwarded { to, token });
        self.tokens.insert(token, id);
        token
    }

    pub(super) fn by_token(&self, token: u64) -> Option<PendingId> {
        self.tokens.get(token).copied()
    }

    pub(super) fn remove(&mut self, id: PendingId) -> Option<PendingRequest> {
        self.set_stage(id, Stage::New);
        self.progress.remove(&id);
        let pending = self.by_id.remove(id.0)?;
        let had_deadline = self.deadlines.remove(&(pending.deadline, id));
        assert!(had_deadline, "only `end_early` moves a deadline");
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

    /// The request that is checked again first, and when.
    pub(super) fn next_timer(&self) -> Option<(Mono, PendingId)> {
        self.timers.first().copied()
    }

    pub(super) fn pop_timer(&mut self) {
        self.timers.pop_first();
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        let deadline = self.deadlines.first().map(|(at, _)| *at);
        let timer = self.timers.first().map(|(at, _)| *at);
        [deadline, timer].into_iter().flatten().min()
    }

    pub(crate) fn parked(&self, group: GroupId) -> Vec<PendingId> {
        of_group(&self.parked, group)
    }

    pub(super) fn awaiting_admission(&self) -> impl Iterator<Item = PendingId> {
        let ids = self.parked.iter().map(|(_, id)| *id);
        ids.filter(|id| !matches!(self[*id].stage, Stage::Parked | Stage::Confirming(_)))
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
        let adds = |pending: &PendingRequest| matches!(&pending.work, Work::Change { add, .. } if add.iter().any(|node| nodes.contains(node)));
        let changing = self.changing(group);
        let mut changing = changing.iter().filter_map(|id| self.get(*id));
        changing.any(|pending| pending.client != Client::Internal && adds(pending))
    }

    /// A group's requests that are neither forwarded nor being looked up.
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
            // Any replica can serve a watch, and a visit has its own node.
            let needs_leader = !pending.work.is_watch() && !matches!(pending.work, Work::Visit(_));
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
}

/// For actions, which run only for pending requests. Handlers of events use [`PendingRequests::get`].
impl Index<PendingId> for PendingRequests {
    type Output = PendingRequest;

    fn index(&self, id: PendingId) -> &PendingRequest {
        self.by_id.get(id.0).expect("the request is pending")
    }
}

impl IndexMut<PendingId> for PendingRequests {
    fn index_mut(&mut self, id: PendingId) -> &mut PendingRequest {
        self.by_id.get_mut(id.0).expect("the request is pending")
    }
}

fn of_group(index: &BTreeSet<(GroupId, PendingId)>, group: GroupId) -> Vec<PendingId> {
    let range = index.range((group, PendingId(0))..=(group, PendingId(u64::MAX)));
    range.map(|(_, id)| *id).collect()
}
