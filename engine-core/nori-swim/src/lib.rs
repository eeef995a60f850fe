//! SWIM membership with Lifeguard's refinements, as a sans-IO state machine.
//!
//! **Invariant: the same configuration and the same inputs at the same times give the same outputs**,
//! on every host. There is no clock, thread, socket or unseeded randomness in here.
//!
//! Sources, cited on the lines that obey them: Das, Gupta, Motivala, "SWIM" (DSN 2002); Dadgar,
//! Phillips, Currey, "Lifeguard" (arXiv 1707.00788).
#![no_std]
#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod broadcast;
mod config;
mod error;
mod event;
mod gossip;
mod health;
pub mod inspect;
mod member;
#[cfg(feature = "mutants")]
mod mutants;
mod packet;
mod probe;
mod proxy;
mod reaper;
mod scale;
mod suspicion;
mod swim;
mod table;

pub use config::Config;
pub use error::{Error, PacketError};
pub use event::Event;
pub use member::{Incarnation, METADATA_BYTES_MAX, Member, MemberState};
pub use packet::PROTOCOL_VERSION;
pub use swim::{Input, Output, Stats, Swim};

// The types of other crates that appear in this crate's signatures.
pub use bytes::Bytes;
pub use norikv_types::{Mono, NodeId};

#[cfg(doctest)]
#[doc = include_str!("../../../docs/embed/nori-swim.md")]
struct Manual;
