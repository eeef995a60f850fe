//! What a node reads from its storage, and the results.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_protocol::{Holder, Listing, Response, Walk};
use norikv_types::{GroupId, LogIndex, ShardId, WallMs};

use super::{Inspection, NamespaceQuery, PinnedQuery, PrefixSet};
use crate::response::WorkResult;

/// A lookup in the applied state, for a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Query {
    /// One key. Answered by `Value` or `Absent`.
    Get {
        /// The group that has the key.
        group: GroupId,
        /// The key.
        key: Bytes,
    },
    /// Like `List`, but reads shard by shard, starting at `shard`. Keys are in byte order within
    /// each shard.
    ScanShards {
        /// The group.
        group: GroupId,
        /// The first shard, one of the group's.
        shard: ShardId,
        /// Empty for every key.
        prefix: Bytes,
        /// In the first shard, only keys above this one.
        after: Option<Bytes>,
        /// The maximum number of items.
        limit: u32,
        /// The size limit of the page's keys and values, in bytes; the first item always fits.
        bytes_max: u32,
    },
    /// What a command would store if it were applied now. Answered by `Growth`, with zeros if its
    /// condition fails, or if it may repeat an applied write. Asked only while space is short.
    Growth {
        /// The command's group.
        group: GroupId,
        /// An encoded [`Command`](crate::command::Command).
        command: Bytes,
        /// A lower bound on the replicated time at which its idempotency key was created.
        since: Option<WallMs>,
    },
    /// The keys of one group that begin with `prefix`, in byte order over all its shards. Answered
    /// by `Page`, whose cursor is the group's applied index at the time of the read.
    List {
        /// The group.
        group: GroupId,
        /// Empty for every key.
        prefix: Bytes,
        /// Bounds, order and form of the items.
        listing: Box<Listing>,
        /// Only items that come after this one.
        after: Option<Bytes>,
        /// The maximum number of items.
        limit: u32,
        /// The size limit of the page's keys and values, in bytes; the first item always fits.
        bytes_max: u32,
    },
    /// The number of keys in one step of a walk. Answered by `RangeCounted`.
    Count {
        /// The group of the step's first shard.
        group: GroupId,
        /// The step.
        walk: Box<Walk>,
    },
    /// Like `List`, over several groups in one view. The page's cursor has each of them. If this
    /// fails, the node asks for each group alone.
    ScanGroups {
        /// The groups, ascending.
        groups: Vec<GroupId>,
        /// Empty for every key.
        prefix: Bytes,
        /// Bounds, order and form of the items.
        listing: Box<Listing>,
        /// Only items that come after this one.
        after: Option<Bytes>,
        /// The maximum number of items.
        limit: u32,
        /// The size limit of the page's keys and values, in bytes; the first item always fits.
        bytes_max: u32,
    },
    /// The keys whose expiry a leader should announce. Answered by `Timers`.
    Timers {
        /// The group.
        group: GroupId,
        /// The `resume` of an earlier answer, or empty.
        from: Bytes,
        /// Only timers that are due at this replicated time.
        until: WallMs,
        /// The maximum number of keys.
        limit: u32,
    },
    /// The group's applied index and time, for a cut.
    Position {
        /// The group.
        group: GroupId,
        /// Every lock on a key with this prefix is reported.
        prefix: Bytes,
    },
    /// Fails with `Corrupt` if applying a command now would. Any other result lets the command pass. Asked
    /// only while the group has [damage](super::MaintenanceStorage::damage).
    DryRun {
        /// The command's group.
        group: GroupId,
        /// An encoded [`Command`](crate::command::Command).
        command: Bytes,
        /// As in `Growth`.
        since: Option<WallMs>,
    },
    /// See [`GetGroup`](norikv_protocol::GetGroup). Answered by `Page`.
    GetGroup {
        /// The group that has the keys.
        group: GroupId,
        /// The keys.
        keys: Vec<Bytes>,
        /// Whether the values are left empty.
        keys_only: bool,
    },
    /// The branches of a group. Answered by `Branches`.
    Branches {
        /// The group.
        group: GroupId,
    },
    /// A lookup in the namespaces of a group. A client's is answered by `Namespace`, or is
    /// [unfinished](QueryResult::is_unfinished).
    Namespace {
        /// The group.
        group: GroupId,
        /// What to look up.
        query: Box<NamespaceQuery>,
    },
    /// A step of a consistent read.
    Inspect(Box<Inspection>),
    /// Like `ScanGroups`, in the view that an `Inspect` has kept.
    Pinned(Box<PinnedQuery>),
}

/// The result of a [`Query`].
#[derive(Debug, Clone, PartialEq)]
pub struct QueryResult {
    pub(crate) response: WorkResult,
    /// The transactions across groups that have locked a key which the query covers. The node decides
    /// whether the read waits for them.
    pub holders: Vec<Holder>,
    /// The records that this step of a client's read in a namespace has taken from the storage; 0 for other queries.
    pub step_records: u64,
}

/// A read of the recent events, for watches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EventQuery {
    /// The events of one watch.
    Watch {
        /// The position of each group; only groups of which this node has a replica.
        positions: Vec<(GroupId, LogIndex)>,
        /// Empty for every key.
        prefix: Bytes,
        /// The maximum number of events. All events of the last index are returned, even beyond the
        /// limit.
        limit: u32,
        /// The size limit of all groups' events, in bytes. The last index may exceed it too.
        bytes_max: u32,
        /// Whether the events of [`Expire`](crate::command::Operation::Expire) entries are included.
        expiries: bool,
    },
    /// The events for all watches of another node, including expiries.
    Changes {
        /// The position of each group.
        positions: Vec<(GroupId, LogIndex)>,
        /// The keys whose events are returned.
        keys: PrefixSet,
        /// The size limit of all groups' events, in bytes.
        bytes_max: u32,
    },
}

/// An [`EventQuery`] begins before the oldest event that the storage still has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Compacted {
    /// The group whose position is too old.
    pub group: GroupId,
    /// The oldest position from which its events can be read.
    pub oldest: LogIndex,
}

impl QueryResult {
    pub(crate) const fn new(response: WorkResult, holders: Vec<Holder>) -> Self {
        Self {
            response,
            holders,
            step_records: 0,
        }
    }

    /// Whether it ends only a step of a long read. The node asks for the next.
    #[must_use]
    pub const fn is_unfinished(&self) -> bool {
        matches!(self.response, WorkResult::Unfinished(_))
    }

    /// What an [`Inspection`] has found, for traces. No peer receives it in this form.
    #[must_use]
    pub fn inspected(&self) -> Option<impl serde::Serialize> {
        let WorkResult::Inspected(found) = &self.response else {
            return None;
        };
        let is_pinned = found.pinned.is_some();
        Some((&found.views, &found.conflicts, &found.overdue, is_pinned))
    }

    /// The result as a peer would receive it, whether or not its keys are locked.
    ///
    /// # Panics
    /// If it [is unfinished](Self::is_unfinished), or is that of an [inspection](Self::inspected).
    #[must_use]
    pub fn into_response(self) -> Response {
        let response = self.response.into_result();
        response.expect("a finished query has a response that can be sent")
    }
}

impl From<Response> for QueryResult {
    /// A result that no lock affects.
    fn from(reply: Response) -> Self {
        Self::new(reply.into(), Vec::new())
    }
}
