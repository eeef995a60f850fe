//! Which nodes form the cluster, which of them are reachable, and which replicas belong here.
//!
//! A module uses only those that are listed before it.
//!
//! | module | job |
//! |---|---|
//! | `bootstrap` | whether the cluster exists, and which peers are accepted |
//! | `map` | this node's copy of the cluster's map |
//! | `liveness` | connections, silent nodes, SWIM, stalled and damaged disks; wakes quiesced groups |
//! | `lifecycle` | creation and removal of replicas |
//! | `recovery` | groups that lost a majority for good |

pub(crate) mod bootstrap;
pub(crate) mod lifecycle;
pub(crate) mod liveness;
pub(crate) mod map;
pub(crate) mod recovery;
