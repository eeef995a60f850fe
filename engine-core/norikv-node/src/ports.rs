//! The ports: what a node needs from outside.
//!
//! **Invariant: the node core calls no storage port; it learns the results through inputs only.**
//! The [`host`](crate::host) calls [`Storage`] and [`ReplicatedLog`] on the host's threads. The
//! transport is outputs and inputs and needs no trait. [`Membership`] and [`Router`] do no I/O and
//! live inside the core.

pub(crate) mod inspection;
mod membership;
pub(crate) mod namespace;
mod prefix_set;
mod query;
pub(crate) mod repair;
mod router;
mod storage;
pub(crate) mod verification;

pub use inspection::{Inspection, PinnedQuery};
pub use membership::{Membership, MembershipOutput};
pub use namespace::NamespaceQuery;
pub use nori_raft_wal::{
    GroupLog, LogReport, PersistRef, PortError, PortErrorKind, ReplicaOrigin, ReplicatedLog,
};
pub use prefix_set::PrefixSet;
pub use query::{Compacted, EventQuery, Query, QueryResult};
pub use repair::{RepairRequest, RepairResponse};
pub use router::Router;
pub use storage::{
    ApplyStorage, Damage, Export, GroupStorage, Maintenance, MaintenanceStorage, Origin, Pressure,
    ReadStorage, RepairStorage, SnapshotStorage, Staging, Storage,
};
pub use verification::{VerifyRequest, VerifyResponse};
