//! The parts of a node.

pub(crate) mod calls;
pub(crate) mod changes;
pub(crate) mod context;
pub(crate) mod founding;
pub(crate) mod ids;
pub(crate) mod lifecycle;
pub(crate) mod limits;
pub(crate) mod liveness;
pub(crate) mod map;
pub(crate) mod map_tasks;
#[cfg(feature = "mutants")]
pub(crate) mod mutants;
pub(crate) mod planner;
pub(crate) mod readiness;
pub(crate) mod recovery;
pub(crate) mod replicas;
pub(crate) mod report;
pub(crate) mod requests;
pub(crate) mod scans;
pub(crate) mod scrub;
pub(crate) mod snapshots;
pub(crate) mod time;
pub(crate) mod watches;
