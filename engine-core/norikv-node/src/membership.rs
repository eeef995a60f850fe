//! Which nodes form the cluster, which of them are reachable, and which replicas belong here.
//!
//! | term | meaning |
//! |---|---|
//! | initial node | a node in the list with which the cluster was configured |
//! | founder | a data directory that took part in the bootstrap, and so began with replicas |
//! | map | the replicated list of the members, and of where each group's replicas should be |
//! | invitation | a leader's permission to create a replica, which votes only from that point of the log on |
//! | origin | the stored record of how a replica began: as a founder's, or by which invitation |
//! | recovering | a replica that may have lost a vote or an acknowledgement; it responds to no leader or candidate |
//! | to drain | to wait until the host has completed the outputs of a stopped replica |
//!
//! **Invariant: a replica counts in a quorum only if it remembers every vote and acknowledgement on which
//! that quorum could rely.** Raft assumes this, and an empty or corrupt disk breaks it. `bootstrap` keeps an
//! empty node from acting as a founder, and `lifecycle` lets it back only as a new member. The one exception
//! is a `recovery`, which an operator orders.
//!
//! The map and the liveness of peers may be out of date. They decide when a change is tried, but only a
//! group's own log decides who votes in it.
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

#[cfg(test)]
mod tests;
