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
mod beginning;
mod call;
mod command;
mod config;
mod directory;
pub mod driver;
mod error;
mod event;
mod io;
mod mismatch;
mod node;
mod parts;
mod ports;
mod state_machine;
mod status;
mod wire;

pub use beginning::Beginning;
pub use call::{Admin, Answer, Call, Failure, Replicas, WatchPage};
pub use command::{Command, CommandError, Decided, Operation, Outcome};
pub use config::{Limits, NodeConfig, RaftOptions, ScrubOptions, SnapshotOptions, SwimOptions};
#[expect(deprecated, reason = "the former name stays available")]
pub use directory::Standing;
pub use directory::{Directory, DirectoryId, FoundingRole, InitialCluster};
pub use error::Error;
pub use event::{Event, FrameRefusal};
pub use io::{Chunk, Input, Lane, Output, ReadToken, RequestId, SessionId};
pub use mismatch::{Mismatch, Setting};
pub use node::Node;
#[expect(deprecated, reason = "the former name stays available")]
pub use ports::LogRecord;
pub use ports::{
    Export, GroupLog, LogReport, Maintenance, Membership, MembershipOutput, Origin, PersistRef,
    PortError, PortErrorKind, Pressure, Query, ReplicatedLog, Router, Staging, Storage,
};
pub use status::{GroupStatus, MapStatus, NodeStatus, ReplicaStatus};

// The values that calls and answers carry.
pub use norikv_protocol::{
    Change, Check, Compare, Consistency, Expect, Item, KnownAccess, Member, MemberState, Page,
    Step, StepAnswer, Transaction, WatchEvent,
};

#[cfg(test)]
mod tests;
