//! The steps of a pending request. `Node::advance` calls the module that carries out each.

use alloc::string::String;

use bytes::Bytes;
use norikv_protocol::Failure;
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono, NodeId};

use crate::command::AttemptId;
use crate::response::WorkResult;

/// The next thing to do with a pending request.
#[derive(Debug, Clone)]
#[must_use]
pub(crate) enum Action {
    /// Nothing, until the event that its stage names, or its deadline.
    Wait,
    /// Serve it here, forward it, or park it.
    Dispatch,
    /// Dispatch it again after a wait. This does not count as a retry.
    Resume,
    /// Dispatch it as a new attempt. The caller knows that repeating it is safe.
    Retry,
    /// Like `Retry`, with exponential backoff from the second retry on.
    RetryLater,
    /// Like `Retry`, at this time.
    RetryAt(Mono),
    /// The outcome of its attempt will never be known, for this reason. Retry it if that is safe,
    /// and fail it otherwise.
    RetryIfSafe(&'static str),
    /// Pick a node that may have a replica of its group.
    FindReplica,
    /// Send it to this node.
    Forward(NodeId),
    /// Hold it until the group's leader is reachable, directly or through a relay.
    Park,
    /// The local replica is current enough for it: serve it from the storage.
    Read,
    /// Take the next step of its change of replicas or of the leader.
    Change,
    /// Start it as a watch.
    Watch,
    /// Look for changes of its namespace.
    Poll,
    /// Start it as a scan of its groups.
    Scatter,
    /// Make it wait for the next term round.
    JoinRound,
    /// Start an attempt at it, as a transaction across groups.
    Coordinate,
    /// Decide this attempt, for a participant's recovery.
    Resolve(AttemptId),
    /// Start it as a cut.
    Cut,
    /// Queue it for a pause of writes.
    Pause,
    /// Its entry has met a lock, and changed nothing. Queue it.
    Block(BlockingLock),
    /// Read again once the group's time has advanced.
    Tick,
    /// Its deadline has come.
    Expire,
    /// End it with this result.
    Finish(Result<WorkResult, Failure>),
}

/// The lock that has blocked an entry.
#[derive(Debug, Clone)]
pub(crate) struct BlockingLock {
    pub(super) key: Bytes,
    pub(super) index: LogIndex,
    pub(super) coordinator_group: GroupId,
}

impl Action {
    /// The action for a request whose log position a snapshot has covered.
    pub(crate) const COVERED_BY_SNAPSHOT: Self =
        Self::RetryIfSafe("a snapshot replaced the write's log entry");

    /// Ends a prepare that must not wait.
    pub(super) const CONFLICT: Self = Self::Finish(Ok(WorkResult::Conflict));

    /// Ends a visit whose node has not responded.
    pub(super) const UNREACHED: Self = Self::Finish(Ok(WorkResult::NotServedHere));

    /// Ends a request that was not applied.
    pub(crate) fn reject(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self::Finish(Err(Failure::rejected(kind, message)))
    }
}
