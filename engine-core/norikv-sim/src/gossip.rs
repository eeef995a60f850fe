//! The gossip simulation: a thousand or more SWIM members on a faulty network.
//!
//! **Invariant: within a time bound derived from the settings, healthy and connected members see
//! each other as alive, and see no dead member as alive.**
//!
//! A run executes a [`GossipConfig`]. A member is stepped only when a packet arrives for it or its
//! timer fires. The simulation never polls all members. [`run`] executes a whole run, and
//! [`GossipSimulation`] lets the caller advance it and inject faults on the way.
//!
//! ```
//! use norikv_sim::gossip::{self, GossipConfig};
//!
//! let report = gossip::run(&GossipConfig::standard(7));
//! assert_eq!(report.violation, None);
//! ```

pub mod benchmark;
mod config;
mod fault;
mod figures;
mod invariant;
mod journal;
mod report;
mod views;
mod violation;
mod world;

pub use config::{GossipConfig, GossipNetwork, GossipTimings};
pub use fault::{GossipFault, GossipFaultKind, GossipKind};
pub use figures::{Figures, Spread};
pub use journal::{BeliefChange, Journal, SentPacket};
pub use nori_swim::MemberState;
pub use report::{GossipCounters, GossipReport, run};
pub use violation::GossipViolation;
pub use world::stepped::GossipSimulation;
