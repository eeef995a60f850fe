//! A deterministic, seeded simulator that runs a cluster of real nodes.
//!
//! **Invariant: the same configuration gives the same run on every host.** A run stops at the first
//! invariant violation. Native tests, wasmtime, Node and the browser all call [`run_seed`] so that
//! their results can be compared.
#![no_std]
#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod cluster;
pub mod gossip;
mod recording;
mod scenario;
pub mod storage;
mod tally;
mod trace;

pub use cluster::{
    Action, ClientCounters, Clients, Coverage, Deal, Disk, DiskView, Entry, EventView, FaultKind,
    Goal, Happened, Incident, LogCell, LogColumn, Mark, MessageCounts, MessageView, Minimised,
    NodeView, OperatorCounters, Phase, Report, Salvaged, SimConfig, Simulation, Sizes, Step,
    StepKind, Summary, Task, TransactionState, Tuning, View, Violation, Wanted, Worker, minimise,
    overload, playback, run, run_seed,
};
pub use recording::{Record, RecordKind, Recording, RecordingError, Records};
pub use scenario::{Scenario, ScenarioError, World};
pub use tally::Tally;
