//! The handles that callers hold.

pub(crate) mod access;
pub(crate) mod backup;
pub(crate) mod catalog;
pub(crate) mod checkpoint;
pub(crate) mod engine;
pub(crate) mod ingest;
pub(crate) mod keyspace;
pub(crate) mod keyspace_methods;
pub(crate) mod keyspace_ref;
pub(crate) mod lsm;
pub(crate) mod open;
pub(crate) mod replace;
pub(crate) mod size;
pub(crate) mod transaction;
pub(crate) mod transfer;
pub(crate) mod verify;
pub(crate) mod write_batch;
pub(crate) mod writing_methods;
