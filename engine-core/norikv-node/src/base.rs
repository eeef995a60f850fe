//! What every other directory uses: settings, time, ids and the output queue.
//!
//! A module uses only those that are listed before it.
//!
//! | module | job |
//! |---|---|
//! | `mutants` | planted bugs, for testing the simulator |
//! | `ids` | the ids by which one module refers to the work of another |
//! | `time` | a group's replicated time, its recent history, and the majority's time of day |
//! | `pauses` | how long a request may have waited in a socket |
//! | `transit` | how long a forwarded write was under way |
//! | `volumes` | the free space of each node, and how much of it this node may fill |
//! | `context` | settings, the clock, meters, and the queue of outputs |
//! | `clocks` | exchanges wall clocks with the peers |

pub(crate) mod clocks;
pub(crate) mod context;
pub(crate) mod ids;
#[cfg(feature = "mutants")]
pub(crate) mod mutants;
pub(crate) mod pauses;
pub(crate) mod time;
pub(crate) mod transit;
pub(crate) mod volumes;
