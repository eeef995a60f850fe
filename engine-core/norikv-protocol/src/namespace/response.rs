//! What a namespace responds.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use norikv_types::{LogIndex, Term, Version};
use serde::{Deserialize, Serialize};

use super::{Event, KeyValue, LeaseId, Name, Position, RangePage, Revision, Settings, limits};

/// The namespace's decision on a request. A request that did not reach a decision, for example for lack
/// of a leader, gets a [`Failure`](crate::Failure) instead.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Response {
    /// The namespace's revision after the request; 0 if it is not open, or the request is invalid.
    pub revision: Revision,
    /// A rejected request has changed nothing.
    pub result: Result<Reply, Rejection>,
    /// Peers send it separately, since older releases do not know it.
    #[serde(skip)]
    pub provenance: Provenance,
}

/// The state from which a response comes, so that a client can recognize a stale replica.
///
/// It is all zero if no replica was involved, and in a peer's response below
/// [cluster version 7](crate::cluster_version::NAMESPACE_PROVENANCE).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provenance {
    /// The term of the last entry that the serving replica had applied. A replica that has heard of a newer
    /// term, but lacks its writes, still reports the old one.
    pub term: Term,
    /// Identifies the namespace's history. Terms can be compared only while it is the same: an import may be
    /// into a new cluster, and the survivors of a loss may not know the last term.
    pub history: u64,
}

/// The result of an accepted request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The write is applied.
    Done,
    /// One result for the transaction, and one for each step that ran. Those of a nested transaction's
    /// steps directly follow its own.
    Txn(Vec<StepResult>),
    /// A page of a range.
    Page(RangePage),
    /// A page of the history.
    Changes {
        /// The changes of the wanted keys, in order.
        events: Vec<Event>,
        /// Where the next page starts. This may be in the middle of a revision.
        next: Position,
    },
    /// The lease exists.
    Granted {
        /// Its id.
        lease: LeaseId,
        /// Its time to live, in seconds.
        ttl: u64,
    },
    /// The time to live of each lease in the request, in seconds; `None` if it does not exist.
    Renewed(Vec<Option<u64>>),
    /// The state of a lease.
    Lease {
        /// Its time to live, in seconds.
        ttl: u64,
        /// How much of that is left. After an outage a lease outlives 0.
        remaining_ms: u64,
        /// Its keys, ascending, if they were wanted.
        keys: Vec<Bytes>,
    },
    /// All leases.
    Leases(Vec<LeaseId>),
    /// The state of the namespace.
    Status(Status),
    /// The namespaces of a group, by ascending name, each with its revision. From cluster version 7 it also
    /// has those that a discard has dropped. Their status is the default one, which no other namespace has.
    Namespaces(Vec<(Name, Revision, Status)>),
    /// Everything but the keys, as of the response's revision.
    Inventory {
        /// The state of the namespace.
        status: Box<Status>,
        /// All leases, each with its time to live in seconds.
        leases: Vec<(LeaseId, u64)>,
    },
}

/// The result of a step. Each `revision` is the namespace's after that step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(
    missing_docs,
    reason = "the fields are described above, or by their types"
)]
pub enum StepResult {
    /// Whether all comparisons of a transaction held.
    Txn { succeeded: bool },
    /// The whole range, in one page.
    Range { revision: Revision, page: RangePage },
    /// `previous` is set if the key existed, and the step asked for it.
    Put {
        revision: Revision,
        previous: Option<KeyValue>,
    },
    /// `previous` has the deleted keys if the step asked for them.
    Delete {
        revision: Revision,
        deleted: u64,
        previous: Vec<KeyValue>,
    },
}

/// The state of a namespace.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The log index of its creation. A delayed request with this id cannot affect a successor.
    pub id: LogIndex,
    /// False while it is being loaded.
    pub is_open: bool,
    /// Its settings.
    pub settings: Settings,
    /// The oldest revision that a new read or watch can name.
    pub compacted: Revision,
    /// The number of keys.
    pub keys: u64,
    /// The number of leases.
    pub leases: u64,
    /// The sum of [`KeyValue::bytes`] over all keys.
    pub live_bytes: u64,
    /// The same, with the history.
    pub stored_bytes: u64,
    /// The last log entry that the replica had applied. Only a read sets it.
    pub applied: Version,
    /// The revision at which it was opened, or at which a recovery or a rebuild broke its history.
    pub first_revision: Revision,
}

/// Why a namespace has rejected a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Rejection {
    NotFound,
    AlreadyExists,
    NotOpen,
    /// A `Drop`, `Load`, `Open` or `Replace` was meant for another state of the namespace.
    Outdated,
    Compacted {
        /// The oldest revision that a new request can name.
        oldest: Revision,
    },
    FutureRevision,
    KeyNotFound,
    LeaseNotFound,
    LeaseExists,
    QuotaExceeded,
    HistoryFull,
    EmptyKey,
    DuplicateKey,
    KeyTooLong,
    RequestTooLarge,
    TooManySteps,
    TooMuchWork,
    ResponseTooLarge,
    TtlTooLarge,
    TooManyLeases,
    LeaseFull,
    Invalid,
}

impl Response {
    /// The `result` of a request at `revision`.
    #[must_use]
    pub const fn new(revision: Revision, result: Result<Reply, Rejection>) -> Self {
        let provenance = Provenance {
            term: Term(0),
            history: 0,
        };
        Self {
            revision,
            result,
            provenance,
        }
    }

    /// About how much memory its keys and values take.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        let sum = |items: &[KeyValue]| items.iter().map(KeyValue::bytes).sum::<u64>();
        let of_step = |step: &StepResult| match step {
            StepResult::Txn { .. } => 0,
            StepResult::Range { page, .. } => sum(&page.items),
            StepResult::Put { previous, .. } => sum(previous.as_slice()),
            StepResult::Delete { previous, .. } => sum(previous),
        };
        match &self.result {
            Ok(Reply::Txn(steps)) => steps.iter().map(of_step).sum(),
            Ok(Reply::Page(page)) => sum(&page.items),
            Ok(Reply::Changes { events, .. }) => events.iter().map(Event::bytes).sum(),
            Ok(Reply::Lease { keys, .. }) => (keys
                .iter()
                .map(|key| key.len() as u64 + limits::OVERHEAD_BYTES))
            .sum(),
            Ok(Reply::Leases(leases)) => size_of_val(&leases[..]) as u64,
            Ok(Reply::Inventory { leases, .. }) => size_of_val(&leases[..]) as u64,
            Ok(Reply::Namespaces(namespaces)) => namespaces.len() as u64 * LISTED_BYTES,
            Ok(Reply::Done | Reply::Granted { .. } | Reply::Renewed(_) | Reply::Status(_))
            | Err(_) => 0,
        }
    }
}

/// About what a namespace takes in a list. `size_of` would depend on the platform.
const LISTED_BYTES: u64 = 128;

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotFound => "the namespace does not exist",
            Self::AlreadyExists => "the namespace already exists",
            Self::NotOpen => "the namespace is being imported; wait for that to finish",
            Self::Outdated => "the namespace has changed since this operation began; start again",
            Self::Compacted { oldest } => {
                return write!(f, "the revision is compacted; the oldest is {oldest}");
            }
            Self::FutureRevision => "the namespace has not reached that revision",
            Self::KeyNotFound => "the key does not exist, so it has no value or lease to keep",
            Self::LeaseNotFound => "the lease does not exist; it may have expired",
            Self::LeaseExists => "a lease with this id already exists",
            Self::QuotaExceeded => "the namespace's quota is used up; delete keys, or raise it",
            Self::HistoryFull => "the history grows faster than it is swept; retry later",
            Self::EmptyKey => "the key is empty",
            Self::DuplicateKey => "the request would write a key twice",
            Self::KeyTooLong => "a key is longer than 4 KiB",
            Self::RequestTooLarge => "the request has over 1.5 MiB, or too many items; split it",
            Self::TooManySteps => {
                "the transaction has over 128 steps in a branch, 1,024 parts or 32 levels; split it"
            }
            Self::TooMuchWork => {
                "the transaction would visit over 100,000 keys or 64 MiB; use smaller ranges"
            }
            Self::ResponseTooLarge => {
                "the response, or the values to sort, would have over 8 MiB; ask for fewer keys"
            }
            Self::TtlTooLarge => "the time to live is over 9,000,000,000 seconds",
            Self::TooManyLeases => "the namespace has 100,000 leases; let keys share them",
            Self::LeaseFull => "the lease has 100,000 keys, or 16 MiB of them; use another lease",
            Self::Invalid => "a field of the request is out of range, or contradicts another",
        })
    }
}

impl core::error::Error for Rejection {}
