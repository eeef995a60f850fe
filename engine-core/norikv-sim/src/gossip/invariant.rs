//! The invariant checks of a gossip run, one per file.

pub(super) mod bounds;
pub(super) mod convergence;
pub(super) mod incarnations;
