//! Writes in memory.

pub(crate) mod batch;
pub(crate) mod memtable;
pub(crate) mod range_set;
