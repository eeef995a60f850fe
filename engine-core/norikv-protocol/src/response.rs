//! The responses to successful calls.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_placement::{ClusterMap, Leaders};
use norikv_types::{GroupId, LogIndex, NodeId, Version, WallMs};

use crate::{
    Branches, Change, Corruption, EditResult, Executed, GroupPosition, Page, ReplicaComparison,
    SalvagePage, SnapshotPage, StepAnswer, Walked, WatchEvent, namespace,
};

/// The response to a successful [`Call`](crate::Call).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Response {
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
        /// The time of day at which it expires.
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
    /// The edit is durable on a majority and applied.
    Edited {
        /// The version of every key that the edit wrote.
        version: Version,
        /// One for each step, in order.
        results: Vec<EditResult>,
    },
    /// One step of a count.
    RangeCounted {
        /// The keys of the step, and where the next one starts.
        walked: Walked,
        /// The time of day at which the first of these keys expires.
        expires_at: Option<WallMs>,
    },
    /// One step of a range deletion is durable on a majority and applied.
    RangeDeleted {
        /// The version of its deletions.
        version: Version,
        /// The removed keys, and where the next step starts.
        walked: Walked,
    },
    /// A page of a watch.
    Watched(WatchPage),
    /// The events that a watch asks for are no longer kept. The client gets this as a failure.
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
    /// What a write would store. A storage tells this to its node; no client gets it.
    Growth {
        /// By how much the keys and values would grow; 0 if they would shrink.
        added_bytes: u64,
        /// The size of the values that it would store, those in a remembered answer included. A small
        /// value that stays the same does not count.
        written_bytes: u64,
    },
    /// The timers of a group that are due. A storage tells this to its node; no client gets it.
    Timers {
        /// Their keys, the earliest first.
        keys: Vec<Bytes>,
        /// No other timer is due before this time; `None` if there is no other.
        next: Option<WallMs>,
        /// Where a later query may start, whether or not these timers have fired by then.
        resume: Bytes,
    },
    /// The transaction is decided, durably, and every later read sees it.
    Executed(Executed),
    /// A position in each group, sorted by group.
    Cut(Vec<GroupPosition>),
    /// The result of a step of a transaction or of a cut, in the node's own encoding. No client gets
    /// it.
    Internal(Bytes),
    /// Where the leaders should be.
    Leaders(Leaders),
    /// The keys of a group that no replica can read.
    Corruption(Corruption),
    /// Keys of a group that are still readable.
    Salvaged(Box<SalvagePage>),
    /// The state of a waiter in the queue of a key.
    Turn {
        /// Whether it may go ahead.
        granted: bool,
    },
    /// A piece of a group, compared on its replicas.
    Compared(Box<ReplicaComparison>),
    /// The source of a rebuild has resumed, and the other replicas fetch its snapshot.
    Rebuilding {
        /// The source.
        source: NodeId,
    },
    /// A namespace has served or rejected the request.
    Namespace(Box<namespace::Response>),
    /// The branches of a group.
    Branches(Box<Branches>),
    /// A page of a [`SnapshotScan`](crate::SnapshotScan).
    SnapshotPage(Box<SnapshotPage>),
}

/// A lock that a read has met.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Holder {
    /// The group of the locked key.
    pub group: GroupId,
    /// The entry that took the lock.
    pub index: LogIndex,
    /// The group that decides the lock's transaction.
    pub coordinator_group: GroupId,
    /// The last entry of the group that the read saw.
    pub read_at: LogIndex,
    /// The lock saw a value that has expired since. No fresh read may show that before the lock ends.
    pub has_expired: bool,
}

impl Holder {
    /// The lock of the entry at `index` in `group`, which `coordinator_group` decides, as of `read_at`.
    #[must_use]
    pub const fn new(
        group: GroupId,
        index: LogIndex,
        coordinator_group: GroupId,
        read_at: LogIndex,
    ) -> Self {
        Self {
            group,
            index,
            coordinator_group,
            read_at,
            has_expired: false,
        }
    }
}

/// Part of a watch. The next page is asked for with its cursor.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WatchPage {
    /// The events, in the order of the log within a group.
    pub events: Vec<WatchEvent>,
    /// The position that the watch has reached in each group, sorted by group.
    pub cursor: Vec<(GroupId, LogIndex)>,
    /// The log entries whose deletions in `events` are expiries. Empty unless the watch asked for them.
    pub expiries: BTreeSet<(GroupId, LogIndex)>,
}

/// The replicas of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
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

impl WatchPage {
    /// A page of `events`, after which the watch is at `cursor`.
    #[must_use]
    pub const fn new(events: Vec<WatchEvent>, cursor: Vec<(GroupId, LogIndex)>) -> Self {
        Self {
            events,
            cursor,
            expiries: BTreeSet::new(),
        }
    }

    /// Whether an event of this page says that a value has expired. Its change is a deletion.
    #[must_use]
    pub fn is_expiry(&self, event: &WatchEvent) -> bool {
        event.change == Change::Delete
            && self.expiries.contains(&(event.group, event.version.index))
    }
}
