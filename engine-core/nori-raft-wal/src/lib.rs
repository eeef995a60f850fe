#![doc = include_str!("../README.md")]
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod error;
mod replicated_log;
mod restore;
mod wal_log;

pub use error::{PortError, PortErrorKind};
pub use replicated_log::{GroupLog, LogReport, PersistRef, ReplicaOrigin, ReplicatedLog};
pub use restore::restore;
pub use wal_log::{LogEvidence, WalLog};

// The types of other crates that appear in this crate's signatures.
pub use nori_wal::Options;
pub use norikv_types::GroupId;

#[cfg(test)]
mod tests;
