//! The ids by which one module refers to the work of another.

mod by_number;

use norikv_types::Term;

pub(crate) use self::by_number::ByNumber;

/// The id of a pending request. Its number is also its Raft proposal id, read id and read token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PendingId(pub(crate) u64);

/// The id of a scan over all groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ScanId(pub(crate) u64);

/// The id of a task of the coordinator: an attempt, a delivery or a recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TaskId(pub(crate) u64);

/// The id of a consistent read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ReadId(pub(crate) u64);

/// The id of one round of a cut, or of a consistent read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RoundId(pub(crate) u64);

/// The id of a read or a change of the map.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MapTaskId(pub(crate) u64);

/// What a request is for that the namespaces have started. Its work names the namespace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NamespaceTask {
    /// The lookup of this poll.
    Poll(PendingId),
    /// The batch of renewals that begins with this one.
    Renewals(PendingId),
    /// A step of the leader of this term: the list of the namespaces that need it,
    Discovery(Term),
    /// a step towards the end of leases,
    Expiry(Term),
    /// or a step of a sweep.
    Sweep(Term),
    /// A step of a leader's refresh of outdated namespaces.
    Refresh,
}

impl NamespaceTask {
    pub(crate) const fn is_leader_duty(self) -> bool {
        !matches!(self, Self::Poll(_) | Self::Renewals(_))
    }
}

/// The id of a watch, or of a peer's pull. Its number is also its read token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct WatchId(pub(crate) u64);
