//! Serves reads from the storage once their read index is applied.
//!
//! ```text
//! AwaitsReadIndex ──► AwaitsApply ──► Reading ─┬─► Finish
//!                          ▲                   ├─ unfinished ──► the next step, or AwaitsPermit and the first again
//!                          │                   ├─ an expired value ──► AwaitsTick ──► Retry
//!                          └───── a lock ──────┴─ corruption ──► another replica
//! ```
//!
//! **Invariant: a read that must be fresh is looked up only after everything up to its confirmed
//! index is applied here.** A later lookup is also correct: applied entries are committed, and the
//! read is still pending.

use alloc::boxed::Box;
use alloc::format;
use core::ops::ControlFlow::Break;

use bytes::Bytes;
use norikv_placement::Tenant;
use norikv_protocol::{Failure, Response};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono};

use super::corruption::Detour;
use super::pending::{Client, Stage};
use super::{Action, Requests};
use crate::base::context::Context;
use crate::base::ids::{NamespaceTask, PendingId};
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::disk::space::Growth;
use crate::error::AWAITS_REBUILD;
use crate::io::{Output, ReadKind, ReadTask, ReadTerms};
use crate::membership::liveness::Liveness;
use crate::ports::namespace::Continuation;
use crate::ports::{NamespaceQuery, Query, QueryResult};
use crate::replicas::LocalReplicas;
use crate::response::WorkResult;
use crate::serving::admission::{LongWork, load};
use crate::serving::limits::share_bytes;
use crate::wire::{NamespaceRead, PauseOrder, ReadRole, Work};
use crate::{PortError, ReadToken};

impl Requests {
    /// Handles a read whose index Raft has confirmed.
    pub(crate) fn read_ready(
        &mut self,
        replicas: &mut LocalReplicas,
        id: PendingId,
        index: LogIndex,
    ) -> Option<Action> {
        let pending = self.table.get(id)?;
        let replica = replicas.get_mut(pending.group)?;
        // These wait for the whole log, committed or not. A measurement must see an earlier attempt
        // of its write, and a paused group stops moving only once its proposals are applied.
        let awaits_log = matches!(
            pending.work,
            Work::Write { .. }
                | Work::Position {
                    pause: PauseOrder::Begin { .. },
                    ..
                }
        );
        let index = if awaits_log {
            index.max(replica.raft.status().last.index)
        } else {
            index
        };
        let is_applied = replica.applied.index >= index;
        #[cfg(feature = "mutants")]
        let is_applied = is_applied || mutants::reads_before_applied();
        if is_applied {
            return Some(Action::Read);
        }
        replica.reads.insert((index, id));
        self.table.set_stage(id, Stage::AwaitsApply(index));
        Some(Action::Wait)
    }

    pub(crate) fn read(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        id: PendingId,
    ) -> Action {
        // A read that has waited for memory may find the link full by now.
        if self.admission.has_lookup_memory(id)
            && load::is_read_for_full_link(liveness, self.table[id].applicant(id))
        {
            self.end_lookup(cx, id, true);
            return self.wait_for_link(cx, id);
        }
        let pending = &self.table[id];
        let group = pending.group;
        let limits = &cx.config.limits;
        let list = |prefix: &Bytes, listing, after: &Option<Bytes>, limit: u32| Query::List {
            group,
            prefix: prefix.clone(),
            listing,
            after: after.clone(),
            limit: limit.clamp(1, limits.scan_items_max),
            bytes_max: share_bytes(limits.scan_bytes_max, 1, cx.router.groups()),
        };
        let query = match &pending.work {
            Work::Get { key, .. } => Query::Get {
                group,
                key: key.clone(),
            },
            Work::GetGroup {
                keys, keys_only, ..
            } => Query::GetGroup {
                group,
                keys: keys.clone(),
                keys_only: *keys_only,
            },
            Work::Scan {
                prefix,
                after,
                limit,
                ..
            } => list(prefix, Box::default(), after, *limit),
            Work::List {
                prefix,
                listing,
                after,
                limit,
                ..
            } => list(prefix, listing.clone(), after, *limit),
            Work::ScanGroups(_) => {
                self.table.set_stage(id, Stage::Gathering);
                return Action::Scatter;
            }
            Work::ConfirmGroups(_) => return Action::JoinRound,
            Work::Confirm(_) => return Action::Finish(Ok(WorkResult::Confirmed)),
            Work::Visit(_) => return self.read_visit(cx, replicas, id),
            Work::ListUnlocked(scan) => {
                let listing = Box::new(scan.listing.clone());
                list(&scan.prefix, listing, &scan.after, scan.limit)
            }
            Work::ReadGroups(scan) => Query::ScanGroups {
                groups: scan.groups.clone(),
                prefix: scan.prefix.clone(),
                listing: Box::new(scan.listing.clone()),
                after: scan.after.clone(),
                limit: scan.limit.clamp(1, limits.scan_items_max),
                bytes_max: share_bytes(
                    limits.scan_bytes_max,
                    scan.groups.len(),
                    cx.router.groups(),
                ),
            },
            Work::Count { walk, .. } => Query::Count {
                group,
                walk: walk.clone(),
            },
            Work::ScanShards {
                shard,
                prefix,
                after,
                limit,
                ..
            } => Query::ScanShards {
                group,
                shard: *shard,
                prefix: prefix.clone(),
                after: after.clone(),
                limit: (*limit).clamp(1, limits.scan_items_max),
                bytes_max: limits.scan_bytes_max,
            },
            Work::Timers { from, until, limit } => Query::Timers {
                group,
                from: from.clone(),
                until: *until,
                limit: *limit,
            },
            Work::Namespace(read) if read.role == ReadRole::Poll => {
                self.table.set_stage(id, Stage::Polling);
                return Action::Poll;
            }
            Work::Namespace(read) => namespace_query(cx, replicas, group, read, None),
            Work::Watch { .. } | Work::WatchWithExpiries { .. } | Work::CatchUp(_) => {
                self.table.set_stage(id, Stage::Reading);
                return Action::Watch;
            }
            Work::Write { command, .. } => {
                // The removal of a replica retries the requests that waited for it.
                let Some(replica) = replicas.get(group) else {
                    return Action::Wait;
                };
                let (command, since) = (command.clone(), pending.key_since(cx, replica));
                match pending.detour {
                    Detour::DryRun => Query::DryRun {
                        group,
                        command,
                        since,
                    },
                    Detour::None | Detour::DryRunPassed | Detour::Fallback(_) => Query::Growth {
                        group,
                        command,
                        since,
                    },
                }
            }
            Work::Branches => Query::Branches { group },
            Work::Position { prefix, .. } => Query::Position {
                group,
                prefix: prefix.clone(),
            },
            Work::Change { .. }
            | Work::Transfer { .. }
            | Work::Coordinate { .. }
            | Work::Resolve(_)
            | Work::Turn(_)
            | Work::Reserve
            | Work::PausedAttempt(_)
            | Work::Cut(_) => unreachable!("another module runs this work"),
        };
        self.reserve_and_look_up(cx, id, query)
    }

    pub(super) fn reserve_and_look_up(
        &mut self,
        cx: &mut Context,
        id: PendingId,
        query: Query,
    ) -> Action {
        if let Break(decision) =
            self.admission
                .reserve_lookup(cx, self.table[id].applicant(id), &query)
        {
            return self.hold_back(id, decision);
        }
        self.look_up(cx, id, query)
    }

    fn look_up(&mut self, cx: &mut Context, id: PendingId, query: Query) -> Action {
        self.table.set_stage(id, Stage::Reading);
        let read = ReadToken(id.0);
        cx.outbox
            .push_back(Output::Read(ReadTask::Query { read, query }));
        Action::Wait
    }

    /// Starts the next step of a long read. Without a permit, its one step so far is dropped.
    fn continue_read(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        id: PendingId,
        continuation: Continuation,
    ) -> Action {
        // The removal of a replica waits only for the step that was running.
        if replicas.get(self.table[id].group).is_none() {
            return Action::Retry;
        }
        if let Break(action) = self.permit(id, LongWork::Read) {
            return action;
        }
        let pending = &self.table[id];
        let Work::Namespace(read) = &pending.work else {
            unreachable!("only a read of a namespace has steps");
        };
        let query = namespace_query(cx, replicas, pending.group, read, Some(continuation));
        self.look_up(cx, id, query)
    }

    /// How a host should queue the `query` of a request.
    pub(crate) fn read_terms(&self, now: Mono, read: ReadToken, query: &Query) -> ReadTerms {
        let id = PendingId(read.0);
        let pending = self.table.get(id);
        // A feed has one poll at a time, and all its watchers wait for that.
        let is_poll = pending.is_some_and(|pending| {
            matches!(pending.client, Client::Namespace(NamespaceTask::Poll(_)))
        });
        ReadTerms {
            deadline: pending.map_or(now, |pending| pending.deadline),
            tenant: pending.map_or(Tenant::ANONYMOUS, |it| it.applicant(id).owner().tenant),
            kind: if is_poll {
                ReadKind::Lookup
            } else {
                ReadKind::of(query)
            },
        }
    }

    /// Handles the `result` of a lookup in the storage.
    pub(crate) fn handle_lookup(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        id: PendingId,
        result: Result<QueryResult, Failure>,
    ) -> Option<Action> {
        let is_dry_run = matches!(self.table.get(id)?.detour, Detour::DryRun);
        let is_unfinished = result.as_ref().is_ok_and(QueryResult::is_unfinished);
        self.end_lookup(cx, id, !is_unfinished);
        if is_dry_run {
            return Some(match result {
                Err(failure) if is_unreadable(&failure) => {
                    self.avoid_corruption(cx, replicas, liveness, id, failure)
                }
                _ => {
                    self.table[id].detour = Detour::DryRunPassed;
                    Action::Resume
                }
            });
        }
        if self.table[id].work.is_write() {
            return Some(self.handle_measurement(id, &result.map(|found| found.response)));
        }
        if matches!(self.table[id].work, Work::Visit(_)) {
            return Some(self.handle_visit_lookup(cx, replicas, id, result));
        }
        if let Ok(QueryResult { holders, .. }) = &result
            && !holders.is_empty()
        {
            if let Break(action) = self.wait_for_locks(cx, replicas, id, holders) {
                return Some(action);
            }
            if matches!(self.table[id].work, Work::ListUnlocked(_)) {
                return Some(Action::CONFLICT);
            }
        }
        Some(match result.map(|found| found.response) {
            Ok(WorkResult::Client(reply)) if self.needs_tick(cx, replicas, id, &reply) => {
                Action::Tick
            }
            Ok(WorkResult::Client(Response::Namespace(response))) => {
                self.handle_namespace_lookup(id, response)
            }
            Ok(WorkResult::Unfinished(continuation)) => {
                self.continue_read(cx, replicas, id, continuation)
            }
            Ok(response) => Action::Finish(Ok(response)),
            Err(failure) if is_unreadable(&failure) => {
                self.avoid_corruption(cx, replicas, liveness, id, failure)
            }
            Err(failure) => Action::Finish(Err(failure)),
        })
    }

    /// Dispatches a write again, now that its growth is known.
    fn handle_measurement(
        &mut self,
        id: PendingId,
        result: &Result<WorkResult, Failure>,
    ) -> Action {
        let pending = &mut self.table[id];
        if let Ok(WorkResult::Client(Response::Growth {
            added_bytes,
            written_bytes,
        })) = *result
        {
            pending.growth = Some(Growth::new(added_bytes, written_bytes));
            pending.written_bytes = written_bytes;
        } else {
            // The storage could not tell whether an earlier attempt was applied.
            pending.may_be_applied |= pending.is_repeatable();
            pending.growth = Some(Growth::Adds);
        }
        Action::Resume
    }
}

fn namespace_query(
    cx: &Context,
    replicas: &LocalReplicas,
    group: GroupId,
    read: &NamespaceRead,
    continuation: Option<Continuation>,
) -> Query {
    let query = Box::new(NamespaceQuery {
        lookup: read.lookup.clone(),
        now: replicas.time_of(cx, group),
        continuation,
    });
    Query::Namespace { group, query }
}

/// The failure of a lookup.
pub(crate) fn read_failure(error: &PortError) -> Failure {
    if error.detail.ends_with(AWAITS_REBUILD) {
        // Nothing is corrupt, so the client should try again.
        return Failure::rejected(ErrorKind::NoLeader, error.detail.clone());
    }
    Failure::rejected(error.error_kind(), format!("reading failed: {error}"))
}

/// Whether a [`read_failure`] concerns only this replica, so that another may serve the request.
const fn is_unreadable(failure: &Failure) -> bool {
    matches!(failure.kind, ErrorKind::Corrupt | ErrorKind::NoLeader)
}
