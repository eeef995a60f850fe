//! Namespaces: a second data model, with the semantics of etcd's v3 API.
//!
//! A *namespace* has its own keys, revision, history and leases, and lives in one Raft group. No other
//! call can see its keys. A client sends a [`Request`] in [`Call::Namespace`](crate::Call::Namespace),
//! and gets a [`Response`]. A [`Feed`] turns such requests into watches.
//!
//! | term | meaning |
//! |---|---|
//! | revision | a counter that rises by one with each request that changes a key |
//! | change | the put or deletion of one key, at a [`Position`] within its revision |
//! | compaction | makes old revisions unavailable to new requests |
//! | sweep | deletes the records that a compaction has made unnecessary |
//!
//! **Invariant: a revision names one state of its namespace, for ever.** If history is lost or
//! replaced, the revision jumps ahead, and all earlier ones count as compacted.
//!
//! The requests are part of the log's format, so their variants and fields are only appended.

mod feed;
mod keys;
mod name;
mod range;
mod request;
mod response;
mod salvaged;
mod txn;

pub use self::feed::{
    CloseReason, Encode, Encoded, Feed, FeedLimits, FeedOutput, Notice, ReadId, Run, StreamId,
    Watch, WatcherId,
};
pub use self::keys::{Event, KeyRange, KeyValue, Position, key_after};
pub use self::name::{InvalidName, Name};
pub use self::range::{Range, RangePage, Sort, SortTarget};
pub use self::request::{Action, Changes, Load, Read, Request, Settings, Write};
pub use self::response::{Provenance, Rejection, Reply, Response, Status, StepResult};
pub use self::salvaged::{Salvaged, SalvagedContent};
pub use self::txn::{Comparison, Delete, Operand, Put, Step, Txn};

/// The number of a state of a namespace. A new namespace usually has revision 1.
pub type Revision = u64;
/// The id of a lease within its namespace; 0 stands for no lease.
pub type LeaseId = i64;

/// The limits of every namespace. They decide the outcomes of log entries, so no setting changes them.
pub mod limits {
    /// The longest key, in bytes.
    pub const KEY_BYTES: usize = 4 << 10;
    /// The keys and values in one request, in bytes.
    pub const REQUEST_BYTES: usize = 3 << 19;
    /// The comparisons of a transaction, and the steps of each branch. A nested transaction gets what
    /// its parents have left.
    pub const STEPS: usize = 128;
    /// The comparisons and steps of a transaction and of all that are nested in it.
    pub const PARTS: usize = 1_024;
    /// The levels of a transaction.
    pub const DEPTH: usize = 32;
    /// The keys and older versions that one transaction may visit.
    pub const VISITS: u64 = 100_000;
    /// The keys and values that one transaction may read and store, in bytes.
    pub const WORK_BYTES: u64 = 64 << 20;
    /// One response, in bytes. A range in the order of its keys comes in pages, and has no such limit.
    pub const RESPONSE_BYTES: u64 = 8 << 20;
    /// A page, in bytes. Its first item may be larger.
    pub const PAGE_BYTES: u32 = 1 << 20;
    /// What each key counts for in quotas and responses, besides its name and value.
    pub const OVERHEAD_BYTES: u64 = 64;
    /// The leases of a namespace.
    pub const LEASES: u64 = 100_000;
    /// The names of the keys of one lease, in bytes. It can also have at most [`VISITS`] keys.
    pub const LEASE_KEY_BYTES: u64 = 16 << 20;
    /// A lease with a shorter time to live gets this one, in seconds.
    pub const TTL_MIN: u64 = 2;
    /// The longest time to live, in seconds.
    pub const TTL_MAX: u64 = 9_000_000_000;
    /// The leases in one renewal, and in one log entry.
    pub const RENEWALS: usize = 384;
    /// The keys and leases in one [`Load`](super::Load).
    pub const LOAD_ITEMS: usize = 8_192;
    /// The highest revision that can be imported. It leaves room below the maximum of etcd's `int64`.
    pub const IMPORTED_REVISION: u64 = 1 << 62;

    /// How long reads and watches that are under way can continue after a compaction, in milliseconds.
    #[must_use]
    pub fn sweep_delay_ms(retention_ms: u64) -> u64 {
        (retention_ms / 2).min(60_000)
    }
}
