//! The cluster simulation: N real nodes on simulated disks and a simulated network.
//!
//! **Invariant: a node runs the same code as on a server.** Only the implementations of its I/O
//! ports are simulated.

mod checkers;
mod config;
mod coverage;
mod draw;
mod frame;
mod health;
mod host;
mod incident;
mod invariant;
mod messages;
mod minimise;
mod nemesis;
mod operator;
pub mod overload;
mod plan;
mod planned;
pub mod playback;
mod report;
mod simulation;
mod summary;
mod system;
mod verdict;
mod view;
mod violation;
mod workload;

pub use config::{Clients, SimConfig, Sizes, Tuning};
pub use coverage::{Coverage, Mark, Phase, TransactionState};
pub use host::Worker;
pub use messages::MessageCounts;
pub use minimise::{Goal, Minimised, minimise};
pub use operator::OperatorCounters;
pub use plan::{Action, Deal, Disk, Entry, FaultKind, Incident, Task, Wanted};
pub use report::{Report, run, run_seed};
pub use simulation::{Simulation, Step, StepKind};
pub use summary::Summary;
pub use system::Salvaged;
pub use view::{DiskView, EventView, Happened, LogCell, LogColumn, MessageView, NodeView, View};
pub use violation::Violation;
pub use workload::ClientCounters;
