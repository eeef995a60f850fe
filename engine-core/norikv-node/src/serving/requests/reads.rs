//! Serves reads from the storage once their read index is applied.
//!
//! **Invariant: a read that must be fresh is looked up only after everything up to its confirmed
//! index is applied here.** A later lookup is also correct: applied entries are committed, and the
//! read is still pending.

use alloc::boxed::Box;
use alloc::format;

use norikv_protocol::{Answer, Failure};
use norikv_types::{ErrorKind, LogIndex, Mono};

use super::pending::Stage;
use super::{Action, Requests};
use crate::base::context::Context;
use crate::base::ids::{PendingId, WatchId};
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::disk::space::Growth;
use crate::io::Output;
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::ports::Query;
use crate::replicas::LocalReplicas;
use crate::serving::limits::share_bytes;
use crate::wire::{PauseOrder, Work};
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
        let index = match pending.work {
            // An earlier attempt of the write may be in the log, and not committed yet.
            // A pause has ended its work only when the earlier proposals are applied.
            Work::Write { .. }
            | Work::Position {
                pause: PauseOrder::Begin { .. },
                ..
            } => index.max(replica.raft.status().last.index),
            _ => index,
        };
        let is_applied = replica.applied.index >= index;
        #[cfg(feature = "mutants")]
        let is_applied = is_applied || mutants::reads_before_applied();
        if is_applied {
            return Some(Action::Read);
        }
        replica.reads.insert((index, id));
        self.table.set_stage(id, Stage::AwaitsApply(index));
        None
    }

    pub(crate) fn read(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        id: PendingId,
    ) -> Option<Action> {
        let pending = self.table.get(id)?;
        let (group, limits) = (pending.group, &cx.config.limits);
        let query = match &pending.work {
            Work::Get { key, .. } => Query::Get {
                group,
                key: key.clone(),
            },
            Work::Scan {
                prefix,
                after,
                limit,
                ..
            } => Query::Scan {
                group,
                prefix: prefix.clone(),
                after: after.clone(),
                limit: (*limit).clamp(1, limits.scan_items_max),
                bytes_max: share_bytes(limits.scan_bytes_max, 1, cx.router.groups()),
            },
            Work::List {
                prefix,
                listing,
                after,
                limit,
                ..
            } => Query::List {
                group,
                prefix: prefix.clone(),
                listing: listing.clone(),
                after: after.clone(),
                limit: (*limit).clamp(1, limits.scan_items_max),
                bytes_max: share_bytes(limits.scan_bytes_max, 1, cx.router.groups()),
            },
            Work::ScanGroups(_) => {
                self.table.set_stage(id, Stage::Gathering);
                return Some(Action::Scatter);
            }
            Work::ConfirmGroups(_) => {
                self.table.set_stage(id, Stage::Gathering);
                return Some(Action::JoinRound);
            }
            Work::Confirm(_) => return Some(Action::Finish(Ok(Answer::Absent))),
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
            Work::Watch { .. } | Work::WatchWithExpiries { .. } => {
                self.table.set_stage(id, Stage::Reading);
                return Some(Action::Watch);
            }
            Work::Write { command, .. } => Query::Growth {
                group,
                command: command.clone(),
                since: pending.key_since(cx, replicas.get(group)?),
            },
            Work::Position { prefix, .. } => Query::Position {
                group,
                prefix: prefix.clone(),
            },
            Work::Change { .. }
            | Work::Transfer { .. }
            | Work::Coordinate { .. }
            | Work::Resolve(_)
            | Work::Cut(_) => return None,
        };
        self.table.set_stage(id, Stage::Reading);
        let read = ReadToken(id.0);
        cx.outbox.push_back(Output::Read { read, query });
        None
    }

    /// When the request behind a lookup times out; `None` for the lookup of a watch.
    pub(crate) fn read_deadline(&self, now: Mono, read: ReadToken) -> Option<Mono> {
        if WatchId::of(read).is_some() {
            return None;
        }
        let pending = self.table.get(PendingId(read.0));
        Some(pending.map_or(now, |pending| pending.deadline))
    }

    /// Ends a read with the `result` of its lookup, or dispatches a write with its growth. A read
    /// that met damage starts again, if a sound replica can take it. One that met a lock or an
    /// expired value waits.
    pub(crate) fn after_read(
        &mut self,
        cx: &Context,
        replicas: &mut LocalReplicas,
        (liveness, map): (&Liveness, &MapCopy),
        id: PendingId,
        result: Result<Answer, Failure>,
    ) -> Option<Action> {
        let result = match self.pass_locks(replicas, id, result) {
            Ok(result) => result,
            Err(action) => return action,
        };
        if (result.as_ref()).is_ok_and(|answer| self.needs_tick(cx, replicas, id, answer)) {
            return Some(Action::Tick);
        }
        let pending = self.table.get_mut(id)?;
        if !pending.work.is_write() {
            let mut plan = map.plan_of(cx, pending.group).iter();
            pending.avoids_storage = matches!(&result, Err(it) if it.kind == ErrorKind::Corrupt)
                && !pending.work.is_local()
                && pending.attempts < DAMAGED_ATTEMPTS_MAX
                && plan.any(|node| liveness.is_undamaged_peer(cx, *node));
            #[cfg(feature = "mutants")]
            if mutants::fails_damaged_read() {
                pending.avoids_storage = false;
            }
            return Some(if pending.avoids_storage {
                Action::RetryLater
            } else {
                Action::Finish(result)
            });
        }
        if let Ok(Answer::Growth {
            added_bytes,
            written_bytes,
        }) = result
        {
            pending.growth = Some(Growth::new(added_bytes, written_bytes));
            pending.written_bytes = written_bytes;
        } else {
            // The storage could not tell whether an earlier attempt was applied.
            pending.uncertain |= pending.is_repeatable();
            pending.growth = Some(Growth::Adds);
        }
        Some(Action::Resume)
    }
}

/// The failure of a lookup.
pub(crate) fn read_failure(error: &PortError) -> Failure {
    Failure::refused(error.error_kind(), format!("reading failed: {error}"))
}

/// These take over two seconds, in which a damaged leader hands over. If it cannot, the caller learns
/// of the damage, and not of a timeout.
pub(super) const DAMAGED_ATTEMPTS_MAX: u32 = 32;
