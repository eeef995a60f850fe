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
pub mod branches;
pub mod client_cas;
mod compaction;
mod condition;
mod continuation;
pub mod corruption;
pub mod cursor;
pub mod cut;
mod error;
pub mod etag;
mod get_many;
mod hashed_token;
mod health;
mod host_port;
pub mod idempotency;
pub mod items;
mod leaders;
mod map;
pub mod namespaces;
pub mod path;
mod range;
pub mod removal;
mod resume;
mod retired_name;
pub mod scan_cursor;
mod status;
mod text;
pub mod token_recovery;
mod transaction;
pub mod ttl;
pub mod turn;
mod txn;
pub mod verification;
mod watch;
mod whole;

pub use access::{
    AccessBody, CreateTokenBody, TokenBody, hash_text, parse_hash, parse_id, prefix_text,
};
pub use address::{AddressError, NodeAddress};
pub use admin::{ChangeReplicasBody, RecoverBody, ReplicasBody, TransferBody};
pub use bearer::BearerToken;
pub use body::{ItemBody, KeyBody, VersionBody, WrittenBody};
pub use compaction::{CompactionBody, CompactionState};
pub use condition::expected_version;
pub use continuation::Continuation;
pub use error::{ErrorBody, PositionBody, http_status, next_step};
pub use get_many::{GetManyBody, ValuesBody};
pub use hashed_token::HashedTokenBody;
pub use health::{HealthBody, MayStopBody};
pub use host_port::{HostPort, HostPortError};
pub use leaders::LeadersBody;
pub use map::{GroupPlanBody, InviteBody, MapBody, MapChangeBody, MapMemberBody, MapStatusBody};
pub use range::{KeyCountBody, KeyRange, RangeDeletedBody, check_deletion_start};
pub use retired_name::RetiredName;
pub use status::{
    ClusterBody, DiskBody, GroupBody, LoadBody, LockBody, MemberBody, PeerBody, ProcessBody,
    RepairBody, ReplicaBody, ReportBody, ResourcesBody, WaitingMoveBody,
};
pub use text::Text;
pub use transaction::{CountedBody, ResultBody, StepBody, StepOp};
pub use txn::{ExecutedBody, TxnBody, parse_relation};
pub use watch::{EventBody, MarkedLine, WatchLine};

/// A name that every node's certificate contains. Clients that trust the cluster's certificate
/// authority accept this name at any address.
pub const CLUSTER_NAME: &str = "cluster.norikv";
/// The header with the idempotency key of a write, which makes retries safe.
pub const IDEMPOTENCY_KEY: &str = "idempotency-key";
/// The header with the age of the idempotency key in milliseconds. The age is 0 in the first
/// attempt. If this header is present, a retried write is rejected when the group may already have
/// forgotten the key.
pub const IDEMPOTENCY_KEY_AGE: &str = "idempotency-key-age";
/// The media type of a scan page, which has one [`ItemBody`] per line.
pub const NDJSON: &str = "application/x-ndjson";
/// The response header with the [`scan_cursor`] for the next page. It is absent on the last page.
pub const CURSOR: &str = "norikv-cursor";
/// The response header with the log positions at which a scan was read, encoded as a [`cursor`]. A
/// watch from that cursor reports the changes that the scan does not include. The client sends the
/// cursor back when it requests the next page, so that the next page's cursor covers both pages.
pub const WATCH_CURSOR: &str = "norikv-watch-cursor";
/// The value of `Prefer` that moves a scan's [`WATCH_CURSOR`] into a first line of the body, a
/// [`WatchLine::Cursor`]. The header may be too large for a proxy.
pub const CURSOR_IN_BODY: &str = "watch-cursor=body";
/// The value of `Prefer` with which a scan or a count asks for one snapshot over all its requests. It is no
/// parameter, since release 0.1.3 rejects those that it does not know.
pub const ONE_SNAPSHOT: &str = "snapshot";
/// The response header with the [`Continuity`](norikv_protocol::Continuity) of a page or a count. Release 0.1.3
/// sends none, and takes no snapshot.
pub const SNAPSHOT: &str = "norikv-snapshot";
/// The header with the real method of a `POST` whose body is a query too long for a proxy.
pub const METHOD_OVERRIDE: &str = "x-http-method-override";
/// The response header with a value's remaining time to live in milliseconds. It is absent if the
/// value does not expire.
pub const TTL_MS: &str = "norikv-ttl-ms";
