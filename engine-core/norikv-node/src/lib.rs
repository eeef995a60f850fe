//! One NoriKV server as a state machine, composed of the machines for Raft, SWIM and placement.
//!
//! **Invariant: the node calls no port.** It requests I/O by outputs and learns the results from
//! inputs, so a run is its configuration and its list of (time, input).
#![no_std]
#![forbid(unsafe_code)]
// A new operation must not compile until every match has decided what to do with it.
#![cfg_attr(not(test), deny(clippy::wildcard_enum_match_arm))]
#![doc = include_str!("../README.md")]

extern crate alloc;
#[cfg(test)]
extern crate std;

// The API. Start at `node::Node`, which dispatches every input.
pub mod adapters;
pub mod command;
pub mod config;
pub mod health;
pub mod host;
pub mod inspect;
pub mod io;
pub mod node;
pub mod ports;

// The protocols. Each uses only those to its right, which a test in `xtask` checks:
// node → control → transactions → reads → serving → disk → membership → replicas → base
mod base;
mod control;
mod disk;
mod membership;
mod reads;
mod replicas;
mod serving;
mod transactions;

// Applies committed entries, on the host's apply worker.
mod state_machine;

// Types and encodings that the modules above share.
mod beginning;
mod directory;
mod error;
mod event;
mod group_map;
mod mismatch;
mod reservation;
mod response;
mod stored;
mod wire;

pub use beginning::Beginning;
pub use command::CommandError;
pub use directory::{BootstrapRole, Directory, DirectoryId, InitialCluster};
pub use error::Error;
pub use event::{Event, FrameRejection};
pub use io::{Chunk, ReadToken, RequestId, SessionId, TrafficClass};
pub use mismatch::{Mismatch, Setting};
pub use ports::{
    Export, GroupLog, LogReport, Maintenance, Membership, MembershipOutput, Origin, PersistRef,
    PortError, PortErrorKind, Pressure, ReplicatedLog, Router, Staging,
};
pub use reservation::Reservation;

#[cfg(test)]
mod tests;
