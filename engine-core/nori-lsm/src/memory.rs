//! Writes in memory: encoded batches, and the memtables that hold them until a flush.
//!
//! Owns no state of the store: views hold the memtables. Uses [`base`](crate::base).

pub(crate) mod batch;
pub(crate) mod memtable;
#[cfg(feature = "mutants")]
mod mutants;
mod range_set;
