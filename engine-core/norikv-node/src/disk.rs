//! Keeps the stored data intact and within its volume.
//!
//! A module uses only those that are listed before it.
//!
//! | module | job |
//! |---|---|
//! | `scrub` | rereads the log to find damage |
//! | `snapshots` | transfers out and in |
//! | `repairs` | repairs corrupt groups from peers, and discards what none of them has |
//! | `verification` | compares the replicas of each group |
//! | `absences` | keeps the log for members that are absent |
//! | `idle_log` | releases the entries that a quiet node keeps for nobody |
//! | `space` | exchanges free space with the peers, and admits writes by it |

pub(crate) mod absences;
pub(crate) mod idle_log;
pub(crate) mod repairs;
pub(crate) mod scrub;
pub(crate) mod snapshots;
pub(crate) mod space;
pub(crate) mod verification;
