//! Keeps a bug in a read from stopping the node.
//!
//! A client repeats a request at the next node when its node stops, so one read that panics would stop
//! every node in turn. Instead, the read fails with `internal`, which nodes and clients do not retry.
//!
//! **Invariant: a panic is caught only in a query that changes nothing but caches, and those are cleared
//! before the query fails.** Any other panic [stops the node](crate::workers::PanicGuard). The simulator
//! does not use this module, so it fails on every panic.

use std::panic::{AssertUnwindSafe, catch_unwind};

use nori_observe::Counter;
use norikv_node::ports::{Query, ReadStorage};
use norikv_node::{PortError, PortErrorKind};

/// A panic that was caught. The storage's caches are suspect until [`recover`](Self::recover) is called.
#[derive(Debug)]
#[must_use]
pub(crate) struct ReadPanic {
    query_kind: &'static str,
    message: String,
}

impl ReadPanic {
    /// Runs `read`, which executes `query`. Catches a panic if that is safe for this kind of query.
    pub(crate) fn catch<T>(query: &Query, read: impl FnOnce() -> T) -> Result<T, Self> {
        let Some(query_kind) = isolated_kind(query) else {
            return Ok(read());
        };
        catch_unwind(AssertUnwindSafe(read)).map_err(|payload| {
            let literal = payload.downcast_ref::<&str>().copied();
            let formatted = payload.downcast_ref::<String>().map(String::as_str);
            let message = literal.or(formatted).unwrap_or("no message").to_owned();
            Self {
                query_kind,
                message,
            }
        })
    }

    /// Reports the panic, clears the caches, and returns the query's error. Freeing a large cache is
    /// slow, so the event loop must not call this.
    pub(crate) fn recover(self, storage: &dyn ReadStorage, panic_count: &Counter) -> PortError {
        let Self {
            query_kind,
            message,
        } = self;
        panic_count.add(1);
        tracing::error!(
            query = query_kind,
            panic = message,
            "a read panicked; the node clears its caches and keeps running. Please report this bug"
        );
        storage.clear_caches();
        // The panic's message may contain another tenant's keys, so the client does not get it.
        let detail =
            format!("a {query_kind} panicked, which is a bug; the node's log has the details");
        PortError::new(PortErrorKind::Other, detail)
    }
}

/// What to call `query` in a report; `None` if it shares more than caches with other work.
///
/// These queries read a snapshot of the store. The others may use state that applies depend on, such as
/// the sessions.
const fn isolated_kind(query: &Query) -> Option<&'static str> {
    match query {
        Query::Get { .. } | Query::GetGroup { .. } => Some("get"),
        Query::ScanShards { .. }
        | Query::ScanGroups { .. }
        | Query::List { .. }
        | Query::Pinned(_) => Some("scan"),
        Query::Count { .. } => Some("count"),
        // Each new leader would repeat it.
        Query::Timers { .. } => Some("scan for expired keys"),
        Query::Growth { .. }
        | Query::DryRun { .. }
        | Query::Position { .. }
        | Query::Inspect(_)
        | Query::Branches { .. }
        | Query::Namespace { .. } => None,
    }
}
