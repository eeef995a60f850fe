//! The local replicas.

pub(crate) mod local_replica;
mod release;
pub(crate) mod retention;
