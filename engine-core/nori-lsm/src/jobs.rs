//! Background work.

pub(crate) mod collect;
pub(crate) mod compaction;
pub(crate) mod counters;
pub(crate) mod fifo;
pub(crate) mod flush;
pub(crate) mod picker;
#[cfg(any(unix, windows))]
pub(crate) mod pool;
pub(crate) mod pressure;
pub(crate) mod queue;
pub(crate) mod rate;
pub(crate) mod reconcile;
pub(crate) mod scrub;
pub(crate) mod shape;
pub(crate) mod spill;
