//! This member's unanswered calls.
//!
//! **Invariant: a proposal is sent again only if its earlier attempt can never be applied.** An
//! attempt is appended in one term or not at all, and terms never decrease along the log. So it is
//! lost once this member has applied an entry of a later term without meeting it.

use std::collections::BTreeMap;

use nori_raft::{Bytes, LogIndex, SnapshotMeta, Term};
use norikv_types::Applied;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::Instant;

use crate::Error;
use crate::proposal::RequestId;
use crate::worker::Outcome;

pub(super) struct Requests<R> {
    /// By the number in their id.
    pending: BTreeMap<u64, (Request<R>, Stage)>,
}

pub(crate) struct Request<R> {
    pub(crate) id: RequestId,
    /// The entry to append. A read has none, and is answered once the state is up to date.
    pub(crate) command: Option<Bytes>,
    pub(crate) deadline: Instant,
    pub(crate) reply: oneshot::Sender<Outcome<R>>,
    /// Its share of the limit on requests.
    pub(crate) _room: OwnedSemaphorePermit,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// No leader has it.
    Unsent,
    /// The leader of this term may have appended it.
    Proposed(Term),
    /// A read waits for its read index.
    Confirming,
    /// A read waits until this index is applied.
    Confirmed(LogIndex),
}

impl<R> Requests<R> {
    pub(super) const fn new() -> Self {
        Self {
            pending: BTreeMap::new(),
        }
    }

    pub(super) fn insert(&mut self, request: Request<R>, stage: Stage) {
        self.pending.insert(request.id.number, (request, stage));
    }

    pub(super) fn take_unsent(&mut self) -> Vec<Request<R>> {
        let unsent = self
            .pending
            .extract_if(.., |_, (_, stage)| *stage == Stage::Unsent);
        unsent.map(|(_, (request, _))| request).collect()
    }

    pub(super) fn advance_read(&mut self, number: u64, next: Stage) {
        if let Some((_, stage)) = self.pending.get_mut(&number) {
            *stage = next;
        }
    }

    /// The attempt in `term` was not appended.
    pub(super) fn refused(&mut self, id: RequestId, term: Term) {
        if let Some((request, stage)) = self.pending.get_mut(&id.number)
            && (request.id, *stage) == (id, Stage::Proposed(term))
        {
            *stage = Stage::Unsent;
        }
    }

    /// Answers the proposal `id`, if it was made here.
    pub(super) fn answer(&mut self, id: RequestId, outcome: Outcome<R>) {
        let mut own = self
            .pending
            .extract_if(id.number..=id.number, |_, (pending, _)| pending.id == id);
        if let Some((_, (request, _))) = own.next() {
            _ = request.reply.send(outcome);
        }
    }

    /// Everything up to `last` is applied and answered. Releases reads, and finds lost attempts.
    pub(super) fn applied(&mut self, last: SnapshotMeta) {
        let ready = self.pending.extract_if(.., |_, (_, stage)| {
            if matches!(*stage, Stage::Proposed(term) if term < last.term) {
                *stage = Stage::Unsent;
            }
            matches!(*stage, Stage::Confirmed(index) if index <= last.index)
        });
        ready.for_each(|(_, (request, _))| _ = request.reply.send(Ok(None)));
    }

    /// A snapshot up to `last` replaced entries, so this member cannot tell what they held.
    pub(super) fn skipped(&mut self, last: SnapshotMeta) {
        let error = Error::unavailable(
            "the response is lost because this member caught up from a snapshot",
        );
        self.fail(
            &error,
            |_, stage| matches!(stage, Stage::Proposed(term) if term <= last.term),
        );
    }

    /// Ends the requests that are overdue, or whose callers have left.
    pub(super) fn expire(&mut self, now: Instant) {
        let error = Error::unavailable("timed out: no majority answers, or this member lags");
        self.fail(&error, |request, _| {
            request.deadline <= now || request.reply.is_closed()
        });
    }

    pub(super) fn fail(&mut self, error: &Error, fails: impl Fn(&Request<R>, Stage) -> bool) {
        for (_, (request, stage)) in self
            .pending
            .extract_if(.., |_, (pending, stage)| fails(pending, *stage))
        {
            let applied = match stage {
                Stage::Proposed(_) => Applied::Unknown,
                Stage::Unsent | Stage::Confirming | Stage::Confirmed(_) => Applied::No,
            };
            _ = request.reply.send(Err(error.clone().with_applied(applied)));
        }
    }
}

#[cfg(test)]
mod tests;
