//! The cluster version that each feature needs.
//!
//! The cluster version rises once every member supports it, and never falls. **Until it has reached a
//! feature's version, no node sends or stores anything of that feature**: an older member could not read
//! it, and a node could not be rolled back.

use norikv_placement::ClusterMap;

/// The oldest version that a peer may support, and at which a cluster serves data: that of release 0.1.3.
pub const MIN: u16 = 6;
/// What an operator does about members that do not support [`MIN`].
pub const OUTDATED_REMEDY: &str =
    "stop all nodes and upgrade them together, or upgrade every node to 0.1.3 first";

/// Groups keep a list of [branches](crate::Branches) (format 9).
pub const BRANCHES: u16 = 7;
/// The map stores the retired names of namespaces' tokens.
pub const RETIRED_NAMES: u16 = ClusterMap::RETIRED_NAMES_VERSION;
/// The list of a group's namespaces includes those that a discard has dropped.
pub const DISCARDED_NAMESPACES: u16 = 7;
/// A salvage can read the records of namespaces.
pub const NAMESPACE_SALVAGE: u16 = 7;
/// Namespaces keep their revisions short, raise them after a rebuild, and free the values that a compacted
/// revision has replaced (format 8).
pub const SHORT_REVISIONS: u16 = 7;
/// A peer's response from a namespace has its [`Provenance`](crate::namespace::Provenance).
pub const NAMESPACE_PROVENANCE: u16 = 7;
/// Groups retain the idempotency keys that come without an age, and every transaction is logged as a
/// [`Txn`](crate::Txn) (format 10).
pub const RETAINED_KEYS: u16 = 7;
/// Nodes validate reads of many keys, pin snapshots and pause ranges of keys. Cuts use the same rounds.
pub const SNAPSHOT_READS: u16 = 7;
/// A node asks its peers for the terms of only those groups that its reads need.
pub const GROUP_TERMS: u16 = 7;
