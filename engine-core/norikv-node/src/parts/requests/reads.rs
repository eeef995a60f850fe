//! Serves reads from the storage once their read index is applied.
//!
//! **Invariant: a read that must be fresh is looked up only after everything up to its confirmed
//! index is applied here.** A later lookup is also correct: applied entries are committed, and the
//! read is still pending.

use nori_raft as raft;
use norikv_types::{ErrorKind, LogIndex, Mono};

use super::pending::Stage;
use crate::node::Node;
use crate::parts::ids::{PendingId, WatchId};
#[cfg(feature = "mutants")]
use crate::parts::mutants;
use crate::parts::scans::share_bytes;
use crate::wire::Work;
use crate::{Answer, Failure, Output, PortError, Query, ReadToken};

impl Node {
    /// When the request behind an [`Output::Read`] times out; `None` if it has no deadline of its
    /// own. After that time a host may skip the lookup: it feeds
    /// [`Input::Timeout`](crate::Input::Timeout), and then reports the read as failed.
    #[must_use]
    pub fn read_deadline(&self, read: ReadToken) -> Option<Mono> {
        if WatchId::of(read).is_some() {
            return None;
        }
        let pending = self.requests.get(PendingId(read.0));
        Some(pending.map_or(self.cx.now, |pending| pending.deadline))
    }

    pub(crate) fn read_ready(&mut self, read: raft::ReadId, index: LogIndex) {
        let id = PendingId(read.0);
        let Some(pending) = self.requests.get(id) else {
            return;
        };
        let Some(replica) = self.replicas.get_mut(pending.group) else {
            return;
        };
        #[cfg(feature = "mutants")]
        if mutants::reads_before_applied() {
            return self.start_read(id);
        }
        if replica.applied.index >= index {
            self.start_read(id);
        } else {
            replica.reads.insert((index, id));
            self.requests.set_stage(id, Stage::AwaitsApply(index));
        }
    }

    pub(crate) fn start_read(&mut self, id: PendingId) {
        let Some(pending) = self.requests.get(id) else {
            return;
        };
        let query = match &pending.work {
            Work::Get { key, .. } => Query::Get {
                group: pending.group,
                key: key.clone(),
            },
            Work::Scan {
                prefix,
                after,
                limit,
                ..
            } => Query::Scan {
                group: pending.group,
                prefix: prefix.clone(),
                after: after.clone(),
                limit: (*limit).clamp(1, self.cx.config.limits.scan_items_max),
                bytes_max: share_bytes(
                    self.cx.config.limits.scan_bytes_max,
                    self.cx.router.groups(),
                ),
            },
            Work::ScanShards {
                shard,
                prefix,
                after,
                limit,
                ..
            } => Query::ScanShards {
                group: pending.group,
                shard: *shard,
                prefix: prefix.clone(),
                after: after.clone(),
                limit: (*limit).clamp(1, self.cx.config.limits.scan_items_max),
                bytes_max: self.cx.config.limits.scan_bytes_max,
            },
            Work::Watch { .. } => {
                self.requests.set_stage(id, Stage::Reading);
                return self.watch_for_peer(id);
            }
            Work::Write { .. } | Work::Change { .. } | Work::Transfer { .. } => return,
        };
        self.requests.set_stage(id, Stage::Reading);
        self.cx.outbox.push_back(Output::Read {
            read: ReadToken(id.0),
            query,
        });
    }

    pub(crate) fn handle_read_done(&mut self, read: ReadToken, result: Result<Answer, PortError>) {
        if let Some(watch) = WatchId::of(read) {
            return self.watch_read(watch, result);
        }
        if let Ok(answer) = &result
            && self.awaits_tick(PendingId(read.0), answer)
        {
            return;
        }
        let result = result.map_err(|error| {
            let message = alloc::format!("reading failed: {error}");
            Failure::refused(error.error_kind(), message)
        });
        self.finish(PendingId(read.0), result);
        self.lifecycle.note_read_completed(&mut self.cx, read);
    }

    pub(crate) fn read_refused(&mut self, read: raft::ReadId, reason: raft::Refusal) {
        self.handle_refusal(PendingId(read.0), reason);
    }

    /// Handles a proposal or a read that Raft refused. Raft keeps no state for it.
    pub(crate) fn handle_refusal(&mut self, id: PendingId, reason: raft::Refusal) {
        let admin = |pending: &super::pending::PendingRequest| pending.work.is_admin();
        if self.requests.get(id).is_some_and(admin) {
            return self.change_refused(id, reason);
        }
        match reason {
            raft::Refusal::Overloaded => {
                let message = "too many bytes wait for a majority; slow down";
                self.finish(id, Err(Failure::refused(ErrorKind::Overloaded, message)));
            }
            // The transfer ends soon, with a new leader or the old one. A witness never serves
            // reads.
            raft::Refusal::Transferring | raft::Refusal::Witness => self.retry_later(id),
            _ => {
                if let Some(pending) = self.requests.get(id)
                    && let Some(replica) = self.replicas.get_mut(pending.group)
                {
                    replica.refresh();
                }
                self.retry(id);
            }
        }
    }
}
