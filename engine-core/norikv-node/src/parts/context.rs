//! What every part uses.

pub(crate) mod metrics;
