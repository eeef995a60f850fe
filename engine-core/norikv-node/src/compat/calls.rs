//! Released calls, answers and failures.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use nori_raft::Recovery;
use norikv_placement::{ClusterMap, MapChange};
use norikv_protocol::{
    Consistency, Delete, Expect, Expiry, Get, Increment, Page, Put, Scan, ScanShards, StepAnswer,
    Transact, Transaction, Watch, WatchEvent,
};
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex, NodeId, ShardId, Term, Version, WallMs};
use serde::{Deserialize, Serialize};

use super::Frozen;

/// The released form of `norikv_protocol::Call`.
#[deprecated(note = "use `norikv_protocol::Call`")]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[rustfmt::skip]
pub enum Call {
    Put { key: Bytes, value: Bytes, expect: Expect, idempotency: Option<Bytes>, ttl_ms: Option<u64> },
    Delete { key: Bytes, expect: Expect, idempotency: Option<Bytes> },
    Get { key: Bytes, consistency: Consistency },
    Scan {
        prefix: Bytes, after: Option<Bytes>, limit: u32, consistency: Consistency,
        cursor: Vec<(GroupId, LogIndex)>,
    },
    Increment { key: Bytes, by: i64, idempotency: Option<Bytes> },
    Transaction { transaction: Transaction, idempotency: Option<Bytes> },
    Watch { prefix: Bytes, cursor: Vec<(GroupId, LogIndex)>, limit: u32 },
    Admin(Admin),
    PutUntil {
        key: Bytes, value: Bytes, expect: Expect, idempotency: Option<Bytes>, expires_at: WallMs,
    },
    Map,
    ChangeMap(MapChange),
    Aged { write: Box<Self>, age_ms: u64 },
    ScanShards {
        shard: ShardId, prefix: Bytes, after: Option<Bytes>, limit: u32, consistency: Consistency,
    },
}

frozen_enum! {
    #[deprecated(note = "use `norikv_protocol::Admin`")]
    #[derive(Eq, Serialize, Deserialize)]
    Admin => norikv_protocol::Admin;
    ChangeReplicas { group: GroupId, add: Vec<NodeId>, remove: Vec<NodeId> },
    Transfer { group: GroupId, to: NodeId },
    Flush { group: GroupId },
    Recover { group: GroupId, recovery: Recovery, empty: bool },
}

frozen_enum! {
    #[deprecated(note = "use `norikv_protocol::Answer`")]
    #[derive(Eq, Serialize, Deserialize)]
    Answer => norikv_protocol::Answer;
    Written { version: Version },
    Value { value: Bytes, version: Version, expires_at: Option<WallMs> },
    Absent,
    Page(inner: Page),
    Counted { version: Version, value: i64 },
    Transacted { version: Version, succeeded: bool, answers: Vec<StepAnswer> },
    Watched(inner: WatchPage),
    Compacted { group: GroupId, oldest: LogIndex },
    Replicas(inner: Replicas),
    Map(inner: Box<ClusterMap>),
}

frozen_struct! {
    #[deprecated(note = "use `norikv_protocol::Replicas`")]
    #[derive(Default, Serialize, Deserialize)]
    Replicas => norikv_protocol::Replicas = Default::default();
    voters: Vec<NodeId>,
    outgoing: Vec<NodeId>,
    learners: Vec<NodeId>,
    leader: Option<NodeId>,
}

frozen_struct! {
    #[deprecated(note = "use `norikv_protocol::WatchPage`")]
    #[derive(Default, Serialize, Deserialize)]
    WatchPage => norikv_protocol::WatchPage = Default::default();
    events: Vec<WatchEvent>,
    cursor: Vec<(GroupId, LogIndex)>,
}

frozen_struct! {
    #[deprecated(note = "use `norikv_protocol::Failure`")]
    #[derive(Serialize, Deserialize)]
    Failure => norikv_protocol::Failure = norikv_protocol::Failure::refused(ErrorKind::Internal, "");
    kind: ErrorKind,
    applied: Applied,
    message: String,
    leader: Option<NodeId>,
    actual: Option<Version>,
    oldest: Option<(GroupId, LogIndex)>,
}

convert_struct! {
    Recovery => norikv_protocol::Recovery
        = norikv_protocol::Recovery::new(Vec::new(), Term(0), Version::default());
    gone, term, committed
}

/// Converts the result of a released call.
///
/// # Errors
/// The call's failure, or `internal` if the answer has no released form.
pub fn downgrade_result(
    result: Result<norikv_protocol::Answer, norikv_protocol::Failure>,
) -> Result<Answer, Failure> {
    Frozen::downgrade(result).unwrap_or_else(|| {
        let why =
            "the deprecated types cannot represent this response; use the types in norikv-protocol";
        Err(Failure::new(ErrorKind::Internal, Applied::Unknown, why))
    })
}

impl Call {
    /// Whether it changes what is stored.
    #[must_use]
    #[rustfmt::skip]
    pub const fn is_write(&self) -> bool {
        matches!(
            self,
            Self::Put { .. } | Self::PutUntil { .. } | Self::Delete { .. } | Self::Increment { .. }
                | Self::Transaction { .. } | Self::Aged { .. }
        )
    }
}

type Current = norikv_protocol::Call;

#[rustfmt::skip]
impl Frozen<Current> for Call {
    fn upgrade(self) -> Current {
        match self {
            Self::Put { key, value, expect, idempotency, ttl_ms } => {
                let put = Put::new(key, value).with_expiry(Expiry::from_ttl_ms(ttl_ms));
                Current::Put(put.with_expect(expect).with_idempotency(idempotency))
            }
            Self::PutUntil { key, value, expect, idempotency, expires_at } => {
                let put = Put::new(key, value).with_expiry(Expiry::At(expires_at));
                Current::Put(put.with_expect(expect).with_idempotency(idempotency))
            }
            Self::Delete { key, expect, idempotency } => {
                Current::Delete(Delete::new(key).with_expect(expect).with_idempotency(idempotency))
            }
            Self::Increment { key, by, idempotency } => {
                Current::Increment(Increment::new(key, by).with_idempotency(idempotency))
            }
            Self::Transaction { transaction, idempotency } => {
                Current::Transact(Transact::new(transaction).with_idempotency(idempotency))
            }
            Self::Aged { write, age_ms } => {
                let mut write = (*write).upgrade();
                if write.idempotency().is_none_or(|own| own.age_ms.is_some()) {
                    // A read with an age, or a second age. The node refuses this stand-in as it
                    // refused those: it has an age without an idempotency key.
                    write = Current::Delete(Delete::new(Bytes::new()));
                }
                if let Some(idempotency) = write.idempotency_mut() {
                    idempotency.age_ms = Some(age_ms);
                }
                write
            }
            Self::Get { key, consistency } => Current::Get(Get::new(key, consistency)),
            Self::Scan { prefix, after, limit, consistency, cursor } => {
                let scan = Scan::new(prefix, limit, consistency);
                Current::Scan(scan.with_after(after).with_cursor(cursor))
            }
            Self::ScanShards { shard, prefix, after, limit, consistency } => {
                let scan = ScanShards::new(shard, prefix, limit, consistency);
                Current::ScanShards(scan.with_after(after))
            }
            Self::Watch { prefix, cursor, limit } => Current::Watch(Watch::new(prefix, cursor, limit)),
            Self::Admin(admin) => Current::Admin(admin.upgrade()),
            Self::Map => Current::Map,
            Self::ChangeMap(change) => Current::ChangeMap(change),
        }
    }

    fn downgrade(current: Current) -> Option<Self> {
        let own = current.idempotency().cloned().unwrap_or_default();
        let idempotency = own.key;
        let call = match current.clone() {
            Current::Put(Put { key, value, expect, expiry, .. }) => match expiry {
                Expiry::Never => Self::Put { key, value, expect, idempotency, ttl_ms: None },
                Expiry::AfterMs(ms) => Self::Put { key, value, expect, idempotency, ttl_ms: Some(ms) },
                Expiry::At(expires_at) => Self::PutUntil { key, value, expect, idempotency, expires_at },
                _ => return None,
            },
            Current::Delete(Delete { key, expect, .. }) => Self::Delete { key, expect, idempotency },
            Current::Increment(Increment { key, by, .. }) => Self::Increment { key, by, idempotency },
            Current::Transact(Transact { transaction, .. }) => {
                Self::Transaction { transaction, idempotency }
            }
            Current::Get(Get { key, consistency, .. }) => Self::Get { key, consistency },
            Current::Scan(Scan { prefix, after, limit, consistency, cursor, .. }) => {
                Self::Scan { prefix, after, limit, consistency, cursor }
            }
            Current::ScanShards(ScanShards { shard, prefix, after, limit, consistency, .. }) => {
                Self::ScanShards { shard, prefix, after, limit, consistency }
            }
            Current::Watch(Watch { prefix, cursor, limit, .. }) => Self::Watch { prefix, cursor, limit },
            Current::Admin(admin) => Self::Admin(Frozen::downgrade(admin)?),
            Current::Map => Self::Map,
            Current::ChangeMap(change) => Self::ChangeMap(change),
            _ => return None,
        };
        let call = match own.age_ms {
            Some(age_ms) => Self::Aged { write: Box::new(call), age_ms },
            None => call,
        };
        // An option that was added after the release must not be dropped silently.
        (call.clone().upgrade() == current).then_some(call)
    }
}

impl Failure {
    /// A failure of `kind` that did not change anything.
    #[must_use]
    pub fn refused(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self::new(kind, Applied::No, message)
    }

    /// A failure of `kind` that states whether the write was applied.
    #[must_use]
    pub fn new(kind: ErrorKind, applied: Applied, message: impl Into<String>) -> Self {
        norikv_protocol::Failure::new(kind, applied, message).into()
    }

    /// The same failure, naming the leader.
    #[must_use]
    pub fn with_leader(self, leader: Option<NodeId>) -> Self {
        Self { leader, ..self }
    }
}

impl From<norikv_protocol::Failure> for Failure {
    fn from(failure: norikv_protocol::Failure) -> Self {
        super::freeze(failure)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.clone().upgrade().fmt(f)
    }
}

impl core::error::Error for Failure {}
