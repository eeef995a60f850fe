//! Transactions across groups, and consistent cuts through them.
//!
//! A module uses only those that are listed before it.
//!
//! | module | job |
//! |---|---|
//! | `coordinator` | coordinates transactions across groups, and ends those whose coordinator is gone |
//! | `cuts` | finds positions at which the cluster was at one moment |

pub(crate) mod coordinator;
pub(crate) mod cuts;
