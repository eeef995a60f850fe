//! What a host must know of a query to share its reader threads fairly.

use norikv_placement::Tenant;
use norikv_types::Mono;

use crate::ports::Query;
use crate::ports::namespace::Lookup;

/// How a query waits for a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadTerms {
    /// When its request times out. After that a host may skip the query: it feeds
    /// [`Input::Timeout`](super::Input::Timeout), and then reports the read as failed.
    pub deadline: Mono,
    /// Whose turn it takes.
    pub tenant: Tenant,
    /// What it may wait behind.
    pub kind: ReadKind,
}

/// The kinds of query, from the most urgent to the least.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReadKind {
    /// A point read, a survey of leases, or a feed's poll. It should wait behind no scan.
    Lookup,
    /// A page, or the first step of a read.
    Scan,
    /// A later step of a long read. These should never take all threads.
    LaterStep,
}

impl ReadKind {
    pub(crate) fn of(query: &Query) -> Self {
        match query {
            // Writes may be paused until an inspection has ended.
            Query::Get { .. } | Query::GetGroup { .. } | Query::Inspect(_) => Self::Lookup,
            Query::Namespace { query, .. } if query.continuation.is_some() => Self::LaterStep,
            Query::Namespace { query, .. }
                if query.lookup.is_point() || matches!(query.lookup, Lookup::Survey { .. }) =>
            {
                Self::Lookup
            }
            Query::ScanShards { .. }
            | Query::ScanGroups { .. }
            | Query::List { .. }
            | Query::Pinned(_)
            | Query::Count { .. }
            | Query::Timers { .. }
            | Query::Growth { .. }
            | Query::DryRun { .. }
            | Query::Position { .. }
            | Query::Branches { .. }
            | Query::Namespace { .. } => Self::Scan,
        }
    }
}
