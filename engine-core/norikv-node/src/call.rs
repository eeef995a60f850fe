//! The requests of clients, and the answers.
//!
//! **Invariant: every [`Call`] gets exactly one answer or one [`Failure`], and a failure says
//! whether the write took effect.** It says "unknown" only if the node cannot find out.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use nori_raft::Recovery;
use norikv_placement::{ClusterMap, MapChange};
use norikv_protocol::{Consistency, Expect, Page, StepAnswer, Transaction, WatchEvent};
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex, NodeId, ShardId, Version, WallMs};
use serde::{Deserialize, Serialize};

/// One request of a client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Call {
    /// Stores `value` under `key`.
    Put {
        /// 1 to 1,024 bytes.
        key: Bytes,
        /// At most 1 MiB.
        value: Bytes,
        /// The precondition of the write.
        expect: Expect,
        /// Idempotency key: repeating the write with it has no further effect. At most 256 bytes.
        idempotency: Option<Bytes>,
        /// How long the value lives, in milliseconds from when it is applied; `None`: until it is
        /// removed. At least 1.
        ttl_ms: Option<u64>,
    },
    /// Removes `key`; removing an absent key is a write like any other.
    Delete {
        /// 1 to 1,024 bytes.
        key: Bytes,
        /// The precondition of the write.
        expect: Expect,
        /// Idempotency key: repeating the write with it has no further effect. At most 256 bytes.
        idempotency: Option<Bytes>,
    },
    /// Reads one key.
    Get {
        /// 1 to 1,024 bytes.
        key: Bytes,
        /// How fresh the answer must be.
        consistency: Consistency,
    },
    /// Reads the keys that begin with `prefix`, in byte order, consistent per group.
    Scan {
        /// Empty for every key.
        prefix: Bytes,
        /// Only keys above this one: the last key of the previous page.
        after: Option<Bytes>,
        /// The maximum number of items; a page may have fewer.
        limit: u32,
        /// How fresh the answer must be.
        consistency: Consistency,
        /// The cursor of the previous page, empty for the first. The answer's cursor is never above
        /// it. It must list either every group or no group.
        cursor: Vec<(GroupId, LogIndex)>,
    },
    /// Adds `by` to the decimal number under `key`; an absent key counts as 0.
    Increment {
        /// 1 to 1,024 bytes.
        key: Bytes,
        /// How much; may be negative.
        by: i64,
        /// Idempotency key: repeating the write with it has no further effect. At most 256 bytes.
        idempotency: Option<Bytes>,
    },
    /// Compares, and executes one of two lists of steps, atomically. All keys are in one group.
    Transaction {
        /// What to do.
        transaction: Transaction,
        /// Idempotency key: repeating it has no further effect. At most 256 bytes.
        idempotency: Option<Bytes>,
    },
    /// Waits for changes of the keys that begin with `prefix`, after the given positions. Answered
    /// as soon as there is a change, or without events at the deadline.
    Watch {
        /// Empty for every key.
        prefix: Bytes,
        /// The cursor of the previous page. A group that is not named is watched from now on. If
        /// none is named, the answer comes at once and has the current positions.
        cursor: Vec<(GroupId, LogIndex)>,
        /// The maximum number of events. The events of one index are never split across pages.
        limit: u32,
    },
    /// Moves replicas or leaders, flushes, or recovers a group.
    Admin(Admin),
    /// Stores `value` under `key` until an absolute wall-clock time.
    PutUntil {
        /// 1 to 1,024 bytes.
        key: Bytes,
        /// At most 1 MiB.
        value: Bytes,
        /// The precondition of the write.
        expect: Expect,
        /// Idempotency key: repeating the write with it has no further effect. At most 256 bytes.
        idempotency: Option<Bytes>,
        /// When the value expires; below 2^63. If that has passed, the key is absent at once.
        expires_at: WallMs,
    },
    /// Returns the cluster's map, as this node knows it.
    Map,
    /// Changes the cluster's map. Answered by the changed map; replicas move afterwards.
    ChangeMap(MapChange),
    /// A write with an idempotency key of known age. It is refused if the group may have executed
    /// it and forgotten the key since. Without an age it would be executed again.
    Aged {
        /// The write.
        write: Box<Self>,
        /// How long ago the client made the key, in milliseconds; 0 in the first attempt.
        age_ms: u64,
    },
    /// Reads the keys of one group shard by shard, starting at `shard`. Keys are in byte order
    /// within each shard. The page says whether the group has more.
    ScanShards {
        /// The first shard, below 1,024; it decides the group.
        shard: ShardId,
        /// Empty for every key.
        prefix: Bytes,
        /// In the first shard, only keys above this one.
        after: Option<Bytes>,
        /// The maximum number of items; a page may have fewer.
        limit: u32,
        /// How fresh the answer must be.
        consistency: Consistency,
    },
}

/// A request of an operator for one group. Repeating a completed request has no effect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Admin {
    /// Adds and removes voting replicas, in one step once the new ones have caught up. Answered by
    /// `Replicas` when it is done. A failure says how far the change got, and does not undo it.
    ChangeReplicas {
        /// The group.
        group: GroupId,
        /// Nodes that are to have a voting replica.
        add: Vec<NodeId>,
        /// Nodes that are to have no replica.
        remove: Vec<NodeId>,
    },
    /// Makes another voter the leader. Answered by `Replicas` when it leads.
    Transfer {
        /// The group.
        group: GroupId,
        /// The voter that is to lead.
        to: NodeId,
    },
    /// Flushes the in-memory data of this node's groups, so that the node can release their log.
    /// Answered by `Replicas` of the group when the flush has begun.
    Flush {
        /// A group that the node has a replica of.
        group: GroupId,
    },
    /// Makes the replica on this node lead its group although the majority is lost for good. Writes
    /// that only the lost nodes had are lost. Answered by `Replicas` when the replica leads.
    Recover {
        /// The group; the map's group is allowed, too.
        group: GroupId,
        /// The nodes that are gone, and what the survivors know.
        recovery: Recovery,
        /// Whether no survivor holds the group. It then begins anew, without keys.
        empty: bool,
    },
}

/// The replicas of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replicas {
    /// The voters.
    pub voters: Vec<NodeId>,
    /// The voters of the old configuration, during a joint change.
    pub outgoing: Vec<NodeId>,
    /// The learners, which get entries but do not vote.
    pub learners: Vec<NodeId>,
    /// The leader, if known.
    pub leader: Option<NodeId>,
}

/// The answer to a successful [`Call`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// The write is durable on a majority and applied.
    Written {
        /// The version the write made.
        version: Version,
    },
    /// The key's value.
    Value {
        /// Its bytes.
        value: Bytes,
        /// The version of the write that stored it.
        version: Version,
        /// When it expires, by the replicated time.
        expires_at: Option<WallMs>,
    },
    /// There is no such key.
    Absent,
    /// A page of a scan.
    Page(Page),
    /// The number is incremented, durably.
    Counted {
        /// The version the write made.
        version: Version,
        /// The new number.
        value: i64,
    },
    /// The transaction is durable on a majority and applied.
    Transacted {
        /// The version of every key that the transaction wrote.
        version: Version,
        /// Whether every comparison held.
        succeeded: bool,
        /// One for each step of the branch that was carried out, in order.
        answers: Vec<StepAnswer>,
    },
    /// A page of a watch.
    Watched(WatchPage),
    /// The events that a watch asks for are no longer kept. The client gets this as a [`Failure`].
    Compacted {
        /// The group.
        group: GroupId,
        /// The oldest position from which the group can be watched.
        oldest: LogIndex,
    },
    /// The replicas of the group now.
    Replicas(Replicas),
    /// The cluster's map.
    Map(Box<ClusterMap>),
}

/// Part of a watch. The next page is asked for with its cursor.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchPage {
    /// The events, in the order of the log within a group.
    pub events: Vec<WatchEvent>,
    /// The position that the watch has reached in each group, sorted by group.
    pub cursor: Vec<(GroupId, LogIndex)>,
}

/// Why a [`Call`] did not succeed, and whether its write took effect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// The stable kind; says what the caller should do.
    pub kind: ErrorKind,
    /// Whether the write took effect. `No` for every read.
    pub applied: Applied,
    /// A human-readable description, with the relevant numbers.
    pub message: String,
    /// The group's leader, if known.
    pub leader: Option<NodeId>,
    /// The key's version when a compare-and-set failed; `None` when the key is absent.
    pub actual: Option<Version>,
    /// The oldest position that can be watched, if the events that were asked for are gone.
    pub oldest: Option<(GroupId, LogIndex)>,
}

impl Call {
    /// Whether it changes what is stored.
    #[must_use]
    pub const fn is_write(&self) -> bool {
        match self {
            Self::Put { .. }
            | Self::PutUntil { .. }
            | Self::Delete { .. }
            | Self::Increment { .. }
            | Self::Transaction { .. }
            | Self::Aged { .. } => true,
            Self::Get { .. }
            | Self::Scan { .. }
            | Self::ScanShards { .. }
            | Self::Watch { .. }
            | Self::Admin(_)
            | Self::Map
            | Self::ChangeMap(_) => false,
        }
    }

    /// The idempotency key of a write, unless it has an age.
    pub(crate) const fn idempotency(&self) -> Option<&Bytes> {
        match self {
            Self::Put { idempotency, .. }
            | Self::PutUntil { idempotency, .. }
            | Self::Delete { idempotency, .. }
            | Self::Increment { idempotency, .. }
            | Self::Transaction { idempotency, .. } => idempotency.as_ref(),
            _ => None,
        }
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
        Self {
            kind,
            applied,
            message: message.into(),
            leader: None,
            actual: None,
            oldest: None,
        }
    }

    /// The same failure, naming the leader.
    #[must_use]
    pub fn with_leader(mut self, leader: Option<NodeId>) -> Self {
        self.leader = leader;
        self
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}: {} (applied: {})",
            self.kind, self.message, self.applied
        )
    }
}

impl core::error::Error for Failure {}
