//! The types that all NoriKV crates share: ids, time, versions, seeded randomness, error kinds.
//! The [`varint`] codec of the storage formats is here too.
//!
//! **Invariant: these types are values only.** Two integers that could be swapped by mistake have
//! different types. Every type has the same size and order on every target.
#![no_std]
#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

#[cfg(test)]
extern crate std;

mod error_kind;
mod id;
mod mutant;
mod prng;
mod threshold;
mod time;
pub mod varint;
mod version;

pub use error_kind::{Applied, ErrorKind, Remedy};
pub use id::{GroupId, NodeId, ShardId};
#[cfg(feature = "mutants")]
pub use mutant::Planted;
pub use mutant::{Mutant, World, breaks};
pub use prng::Prng;
#[doc(hidden)]
pub use threshold::{InvalidThreshold, Threshold, Thresholds, ThresholdsGuard};
pub use time::{Mono, WallMs};
pub use version::{LogIndex, Term, Version};
