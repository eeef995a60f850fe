#![doc = include_str!("../README.md")]
//!
//! **Invariant: a formatted value parses back to the same value,** for any bytes in keys and
//! values.
#![forbid(unsafe_code)]

mod access;
mod address;
mod admin;
pub mod batch;
mod bearer;
mod body;
pub mod cursor;
mod error;
pub mod etag;
mod host_port;
pub mod idempotency;
mod map;
pub mod path;
mod status;
mod text;
mod transaction;
pub mod ttl;
mod watch;
mod whole;

pub use access::{
    AccessBody, CreateTokenBody, TokenBody, hash_text, parse_hash, parse_id, prefix_text,
};
pub use address::{AddressError, NodeAddress};
pub use admin::{ChangeReplicasBody, RecoverBody, ReplicasBody, TransferBody};
pub use bearer::BearerToken;
pub use body::{ItemBody, VersionBody, WrittenBody};
pub use error::{ErrorBody, PositionBody, http_status, next_step};
pub use host_port::{HostPort, HostPortError};
pub use map::{GroupPlanBody, InviteBody, MapBody, MapChangeBody, MapMemberBody, MapStatusBody};
pub use status::{ClusterBody, GroupBody, MemberBody, PeerBody, ProcessBody, ReplicaBody};
pub use text::Text;
pub use transaction::{
    CompareBody, CountedBody, ResultBody, StepBody, StepOp, TransactedBody, TransactionBody,
};
pub use watch::{EventBody, WatchLine};

/// A name in the certificate of every node. Clients that trust the cluster's authority accept it at any
/// address.
pub const CLUSTER_NAME: &str = "cluster.norikv";
/// The header with the idempotency key of a write, which makes retries safe.
pub const IDEMPOTENCY_KEY: &str = "idempotency-key";
/// The header with the age of the idempotency key in milliseconds; 0 in the first attempt. With it,
/// a retried write is refused if the group may already have forgotten the key.
pub const IDEMPOTENCY_KEY_AGE: &str = "idempotency-key-age";
/// The media type of a page of a scan: one [`ItemBody`] a line.
pub const NDJSON: &str = "application/x-ndjson";
/// The answer's header that holds the cursor of the next page of a scan; absent after the last one.
pub const CURSOR: &str = "norikv-cursor";
/// The answer's header with the positions at which a scan was read, as a [`cursor`]. A watch from
/// there reports the changes that the scan does not include. The request for the next page repeats
/// it, so that the next page's cursor covers both pages.
pub const WATCH_CURSOR: &str = "norikv-watch-cursor";
/// The answer's header with the remaining time to live of a value in milliseconds; absent if it
/// does not expire.
pub const TTL_MS: &str = "norikv-ttl-ms";
