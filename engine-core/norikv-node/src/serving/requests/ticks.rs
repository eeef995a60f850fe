//! Reads that find a value which should have expired.
//!
//! A value may have expired by this node's estimate of the group's time, but not yet by the
//! replicated time. The read then proposes one *tick*, a command that only advances the replicated
//! time, and reads again. It cannot just hide the value: a later read at a node with a slower clock
//! would then bring it back.

use alloc::vec::Vec;

use norikv_protocol::{Consistency, Failure, Response};
use norikv_types::{GroupId, WallMs};

use super::pending::{Client, Stage};
use super::{Action, PendingRequest, Requests};
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::command::{Command, Operation};
use crate::replicas::LocalReplicas;
use crate::response::WorkResult;
use crate::wire::Work;

impl Requests {
    /// Whether a read must wait for a tick, because `response` has a value that should have expired.
    pub(super) fn needs_tick(
        &self,
        cx: &Context,
        replicas: &LocalReplicas,
        id: PendingId,
        response: &Response,
    ) -> bool {
        let expires_at = match response {
            Response::Value { expires_at, .. } | Response::RangeCounted { expires_at, .. } => {
                *expires_at
            }
            Response::Page(page) => page.items.iter().filter_map(|item| item.expires_at).min(),
            // These show no value that could expire. In a namespace, only an entry ends a lease.
            Response::Written { .. }
            | Response::Absent
            | Response::Counted { .. }
            | Response::Transacted { .. }
            | Response::Edited { .. }
            | Response::RangeDeleted { .. }
            | Response::Watched(_)
            | Response::Compacted { .. }
            | Response::Replicas(_)
            | Response::Map(_)
            | Response::Growth { .. }
            | Response::Timers { .. }
            | Response::Executed(_)
            | Response::Cut(_)
            | Response::Internal(_)
            | Response::Leaders(_)
            | Response::Corruption(_)
            | Response::Salvaged(_)
            | Response::Turn { .. }
            | Response::Compared(_)
            | Response::Rebuilding { .. }
            | Response::SnapshotPage(_)
            | Response::Namespace(_)
            | Response::Branches(_) => None,
        };
        expires_at.is_some_and(|expires_at| {
            self.table.get(id).is_some_and(|pending| {
                let may_wait =
                    !pending.ticked && pending.work.consistency() != Some(Consistency::StaleOk);
                may_wait && expires_at <= replicas.time_of(cx, pending.group)
            })
        })
    }

    /// Makes a read wait for a tick. Starts one, unless the group has one in progress.
    pub(crate) fn await_tick(&mut self, cx: &Context, id: PendingId) -> Action {
        let pending = &mut self.table[id];
        // Only once, or a range in which values keep expiring would never be returned.
        pending.ticked = true;
        let group = pending.group;
        let deadline = pending.deadline;
        self.table.set_stage(id, Stage::AwaitsTick);
        let waiting = self.ticks.entry(group).or_default();
        waiting.push(id);
        if waiting.len() == 1 {
            self.start_later(
                cx,
                PendingRequest::new(group, tick(), Client::Tick, deadline),
            );
        }
        Action::Wait
    }

    /// Returns the reads that still wait for the group's tick, which has ended.
    pub(crate) fn finish_tick(&mut self, group: GroupId) -> Vec<PendingId> {
        let mut waiting = self.ticks.remove(&group).unwrap_or_default();
        waiting.retain(|id| {
            self.table
                .get(*id)
                .is_some_and(|pending| pending.stage == Stage::AwaitsTick)
        });
        waiting
    }
}

impl PendingRequest {
    /// A tick for a follower that has just caught up, if the group's time is ahead. The follower may
    /// have restarted, and no clock tells it how long the group has been idle.
    pub(crate) fn tick_if_ahead(
        cx: &Context,
        replicas: &LocalReplicas,
        group: GroupId,
    ) -> Option<Self> {
        let is_ahead = !replicas.offset_of(cx, group).duration().is_zero();
        is_ahead.then(|| Self::internal_tick(cx, group))
    }

    /// A tick that lets the storage drop the values that expire at `at`, if that time has come. Any
    /// replica may ask the leader for it, since each has tables of its own.
    pub(crate) fn tick_if_due(
        cx: &Context,
        replicas: &LocalReplicas,
        group: GroupId,
        at: WallMs,
    ) -> Option<Self> {
        replicas.get(group)?.leader()?;
        (at <= replicas.time_of(cx, group)).then(|| Self::internal_tick(cx, group))
    }

    pub(crate) fn internal_tick(cx: &Context, group: GroupId) -> Self {
        let deadline = cx.now + cx.config.raft.election_timeout_max;
        Self::new(group, tick(), Client::Internal, deadline)
    }
}

fn tick() -> Work {
    Work::Write {
        command: Command::new(Operation::Tick, None).encode(),
        repeatable: true,
    }
}

impl Action {
    /// The action for the reads that waited for a tick with this `result`.
    pub(crate) fn after_tick(result: Result<WorkResult, Failure>) -> Self {
        match result {
            Ok(_) => Self::Retry,
            failed => Self::Finish(failed),
        }
    }
}
