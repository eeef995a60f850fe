//! The cluster simulation: N real nodes on simulated disks and a simulated network.
//!
//! **Invariant: a node runs the same code as on a server.** Only the implementations of its I/O
//! ports are simulated.

mod client;
mod config;
mod connections;
mod coverage;
mod draw;
mod frame;
mod health;
mod host;
mod incident;
mod invariant;
mod lives;
mod members;
mod messages;
mod minimise;
mod nemesis;
mod operator;
mod outputs;
pub mod overload;
mod packet;
mod plan;
mod planned;
pub mod playback;
mod report;
mod simulation;
mod summary;
mod task;
mod verdict;
mod view;
mod violation;
mod watcher;
mod workload;

pub use client::ClientCounters;
pub use config::{Clients, SimConfig, Sizes};
pub use coverage::{Coverage, Phase, TransactionState};
pub use host::Worker;
pub use messages::MessageCounts;
pub use minimise::{Goal, Minimised, minimise};
pub use nemesis::Salvaged;
pub use operator::OperatorCounters;
pub use plan::{Action, Deal, Disk, Entry, FaultKind, Incident, Task, Wanted};
pub use report::{Report, run, run_seed};
pub use simulation::{Simulation, Step, StepKind};
pub use summary::Summary;
pub use view::{DiskView, EventView, Happened, LogCell, LogColumn, MessageView, NodeView, View};
pub use violation::Violation;
