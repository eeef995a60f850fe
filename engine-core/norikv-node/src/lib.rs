//! One NoriKV server as a state machine, composed of the machines for Raft, SWIM and placement.
//!
//! **Invariant: the node calls no port.** It requests I/O by outputs and learns the results from
//! inputs, so a run is its configuration and its list of (time, input).
#![no_std]
#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

extern crate alloc;
#[cfg(test)]
extern crate std;

pub mod adapters;
mod base;
mod beginning;
pub mod command;
pub mod compat;
pub mod config;
mod control;
mod directory;
mod disk;
mod error;
mod event;
pub mod health;
pub mod host;
pub mod inspect;
pub mod io;
mod membership;
mod mismatch;
pub mod node;
pub mod ports;
mod replicas;
mod response;
mod serving;
mod state_machine;
mod transactions;
mod wire;

pub use beginning::Beginning;
pub use command::CommandError;
pub use directory::{Directory, DirectoryId, FoundingRole, InitialCluster};
pub use error::Error;
pub use event::{Event, FrameRefusal};
pub use io::{Chunk, Lane, ReadToken, RequestId, SessionId};
pub use mismatch::{Mismatch, Setting};
pub use ports::{
    Export, GroupLog, LogReport, Maintenance, Membership, MembershipOutput, Origin, PersistRef,
    PortError, PortErrorKind, Pressure, ReplicatedLog, Router, Staging,
};

// Released paths. Today's types of these names are in the modules above and in `norikv-protocol`.
#[expect(deprecated, reason = "the released paths stay available")]
pub use compat::{
    calls::{Admin, Answer, Call, Failure, Replicas, WatchPage},
    command::{Command, Decided, Operation, Outcome},
    config::{Limits, NodeConfig, RaftOptions, ScrubOptions, SnapshotOptions, SwimOptions},
    driver,
    io::{Input, Output},
    node::{LogRecord, Node, Standing},
    status::{GroupStatus, MapStatus, NodeStatus, ReplicaStatus},
    storage::{Query, Storage},
};
pub use norikv_protocol::{
    Change, Check, Compare, Consistency, Expect, Item, KnownAccess, Member, MemberState, Page,
    Step, StepAnswer, Transaction, WatchEvent,
};

#[cfg(test)]
mod tests;
