//! The result of a request inside the node.
//!
//! Peers exchange a [`Response`], in which the results of the node's own protocols are opaque bytes.
//! **Invariant: those bytes exist only between nodes.** The storage returns a [`WorkResult`] directly.

use alloc::boxed::Box;
use alloc::format;

use bytes::Bytes;
use norikv_protocol::namespace::Provenance;
use norikv_protocol::{Change, Failure, Page, Response, StepAnswer, WatchEvent, cluster_version};
use norikv_types::{Applied, ErrorKind, LogIndex, WallMs};
use serde::{Deserialize, Serialize};

use crate::command::{AttemptId, CommitRecord, Outcome, Reading};
use crate::ports::inspection::Inspected;
use crate::ports::namespace::{Continuation, Findings};
use crate::wire::{Report, Taken};

/// What a request returns unless it fails.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum WorkResult {
    /// A result that a client could get: a value, a page, a version.
    Client(Response),
    /// A participant has locked and read its keys.
    Prepared(Box<Reading>),
    /// A prepare has locked nothing, because it would have had to wait. Or a consistent read has met a write.
    Conflict,
    /// The attempt has committed.
    Committed {
        attempt: AttemptId,
        has_commit_record: bool,
    },
    /// The attempt no longer holds the lock. For a `Commit`, this means that it did not commit.
    Unlocked {
        /// The lock, if this very command released it.
        released: Option<LogIndex>,
        /// Empty unless the command was an `Abort` that came after the commit.
        commit_record: CommitRecord,
    },
    /// A group's position, for a cut.
    Position(Position),
    /// What a leader has looked up in its namespaces.
    Findings(Box<Findings>),
    /// What the storage has found for a step of a consistent read. Never leaves the node.
    Inspected(Box<Inspected>),
    /// A node's part of a round.
    Report(Box<Report>),
    /// A paused attempt has succeeded.
    Taken(Taken),
    /// The local replicas are current enough for a scan. Never leaves the node.
    Confirmed,
    /// The local replicas cannot serve work that must not be forwarded. Never leaves the node.
    NotServedHere,
    /// A step of a long read has ended. It is never the result of a request.
    Unfinished(Continuation),
}

/// A group in one view of the storage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Position {
    /// The last entry applied.
    pub(crate) index: LogIndex,
    /// The replicated time.
    pub(crate) time: WallMs,
    /// No entry after this one has taken a lock.
    pub(crate) last_lock: LogIndex,
    /// Whether a key with the query's prefix is locked.
    pub(crate) is_locked: bool,
}

/// The content of a [`Response::Internal`], in postcard. It is part of the peer protocol.
#[derive(Debug, Serialize, Deserialize)]
enum Encoded {
    Outcome(Outcome),
    Conflict,
    Position(Position),
    Findings(Box<Findings>),
    Report(Box<Report>),
    Taken(Taken),
}

impl WorkResult {
    /// Converts what a peer has returned.
    ///
    /// # Errors
    /// `Internal` if the bytes are invalid. The request may have been applied.
    pub(crate) fn decode(response: Response) -> Result<Self, Failure> {
        let Response::Internal(bytes) = response else {
            return Ok(Self::Client(response));
        };
        match postcard::from_bytes(&bytes) {
            Ok(Encoded::Outcome(outcome)) => Self::of_two_phase_commit(outcome),
            Ok(Encoded::Conflict) => Ok(Self::Conflict),
            Ok(Encoded::Position(position)) => Ok(Self::Position(position)),
            Ok(Encoded::Findings(findings)) => Ok(Self::Findings(findings)),
            Ok(Encoded::Report(report)) => Ok(Self::Report(report)),
            Ok(Encoded::Taken(taken)) => Ok(Self::Taken(taken)),
            Err(error) => {
                let message = format!("a response of {} bytes is invalid: {error}", bytes.len());
                Err(Failure::new(ErrorKind::Internal, Applied::Unknown, message))
            }
        }
    }

    /// Converts the outcome of a `Lock`, `Commit`, `Abort` or `Finish`.
    ///
    /// # Errors
    /// `Internal` for the outcome of any other command.
    pub(crate) fn of_two_phase_commit(outcome: Outcome) -> Result<Self, Failure> {
        match outcome {
            Outcome::Locked(reading) => Ok(Self::Prepared(reading)),
            Outcome::Blocked { .. } => Ok(Self::Conflict),
            Outcome::Committed { attempt, is_kept } => Ok(Self::Committed {
                attempt,
                has_commit_record: is_kept,
            }),
            Outcome::Unlocked { lock, decision } => Ok(Self::Unlocked {
                released: lock,
                commit_record: decision,
            }),
            Outcome::Written { .. }
            | Outcome::PreconditionFailed { .. }
            | Outcome::IdempotencyMismatch
            | Outcome::Noop
            | Outcome::Skipped
            | Outcome::Malformed
            | Outcome::Counted { .. }
            | Outcome::NotANumber { .. }
            | Outcome::Overflow { .. }
            | Outcome::Transacted { .. }
            | Outcome::ResponseTooLarge { .. }
            | Outcome::IdempotencyExpired
            | Outcome::IdempotencyFull
            | Outcome::Edited { .. }
            | Outcome::EditTooLarge { .. }
            | Outcome::RangeDeleted { .. }
            | Outcome::Executed(_)
            | Outcome::Rejected(_)
            | Outcome::Unresolved(_)
            | Outcome::Namespace(_)
            | Outcome::Branches(_) => Err(unexpected_response("a step of a transaction")),
        }
    }

    /// Converts the response for a receiver that takes a [`Response`].
    ///
    /// # Errors
    /// For the responses that only a scan understands. No `Response` can hold them.
    pub(crate) fn into_result(self) -> Result<Response, Failure> {
        let encoded = match self {
            Self::Client(response) => return Ok(response),
            Self::Prepared(reading) => Encoded::Outcome(Outcome::Locked(reading)),
            Self::Conflict => Encoded::Conflict,
            Self::Committed {
                attempt,
                has_commit_record,
            } => Encoded::Outcome(Outcome::Committed {
                attempt,
                is_kept: has_commit_record,
            }),
            Self::Unlocked {
                released,
                commit_record,
            } => Encoded::Outcome(Outcome::Unlocked {
                lock: released,
                decision: commit_record,
            }),
            Self::Position(position) => Encoded::Position(position),
            Self::Findings(findings) => Encoded::Findings(findings),
            Self::Report(report) => Encoded::Report(report),
            Self::Taken(taken) => Encoded::Taken(taken),
            Self::Confirmed => return Err(unexpected_response("a request that is not a scan")),
            Self::Unfinished(_) | Self::Inspected(_) => {
                return Err(unexpected_response("a whole read"));
            }
            Self::NotServedHere => {
                let message = "the local replica cannot serve the request";
                return Err(Failure::rejected(ErrorKind::NotLeader, message));
            }
        };
        let bytes = postcard::to_vec(&encoded);
        Ok(Response::Internal(
            bytes.expect("a vector grows as needed").into(),
        ))
    }
}

impl From<Response> for WorkResult {
    fn from(response: Response) -> Self {
        Self::Client(response)
    }
}

/// Removes from `response` what a peer at this cluster `version` could not decode.
pub(crate) fn for_peers(mut reply: Response, version: u16) -> Response {
    if let Response::Namespace(response) = &mut reply
        && version < cluster_version::NAMESPACE_PROVENANCE
    {
        response.provenance = Provenance::default();
    }
    reply
}

/// The size of the keys and values that `reply` returns. A watch's events do not count.
pub(crate) fn payload_bytes(reply: &Response) -> usize {
    match reply {
        Response::Value { value, .. } | Response::Internal(value) => value.len(),
        Response::Page(page) => page
            .items
            .iter()
            .map(|item| item.key.len() + item.value.len())
            .sum(),
        Response::Transacted { answers, .. } => {
            let sizes = answers.iter().map(|reply| match reply {
                StepAnswer::Value { value, .. } => value.len(),
                StepAnswer::Done | StepAnswer::Absent => 0,
            });
            sizes.sum()
        }
        Response::Edited { results, .. } => results
            .iter()
            .flat_map(|result| &result.value)
            .map(Bytes::len)
            .sum(),
        Response::Executed(executed) => executed
            .results
            .iter()
            .flat_map(|result| &result.value)
            .map(Bytes::len)
            .sum(),
        Response::Watched(page) => page.events.iter().map(event_bytes).sum(),
        Response::Namespace(response) => usize::try_from(response.bytes()).unwrap_or(usize::MAX),
        Response::Written { .. }
        | Response::Absent
        | Response::Counted { .. }
        | Response::RangeCounted { .. }
        | Response::RangeDeleted { .. }
        | Response::Compacted { .. }
        | Response::Replicas(_)
        | Response::Map(_)
        | Response::Growth { .. }
        | Response::Timers { .. }
        | Response::Cut(_)
        | Response::Leaders(_)
        | Response::Corruption(_)
        | Response::Salvaged(_)
        | Response::Turn { .. }
        | Response::Compared(_)
        | Response::Rebuilding { .. }
        | Response::SnapshotPage(_)
        | Response::Branches(_) => 0,
    }
}

/// About how much memory `response` takes.
pub(crate) fn memory_bytes(response: &Response) -> u64 {
    if let Response::Page(page) = response {
        page_memory_bytes(page)
    } else {
        payload_bytes(response) as u64
    }
}

/// About how much memory `page` takes.
pub(crate) fn page_memory_bytes(page: &Page) -> u64 {
    let sizes = page
        .items
        .iter()
        .map(|item| item.key.len() + item.value.len());
    sizes.map(|bytes| bytes as u64 + ITEM_BYTES).sum()
}

/// The size of an event's key and value.
pub(crate) const fn event_bytes(event: &WatchEvent) -> usize {
    match &event.change {
        Change::Put { value, .. } => event.key.len() + value.len(),
        Change::Delete => event.key.len(),
    }
}

/// The failure for a response of the wrong kind. A peer may have sent it, so it is no reason to panic.
pub(crate) fn unexpected_response(request: &str) -> Failure {
    let message = format!("unexpected response to {request}");
    Failure::new(ErrorKind::Internal, Applied::Unknown, message)
}

/// The memory of an item besides its key and value, on a 64-bit host.
const ITEM_BYTES: u64 = 96;

#[cfg(test)]
mod tests;
