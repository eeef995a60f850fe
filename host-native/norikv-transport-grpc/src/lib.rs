#![doc = include_str!("../README.md")]
//!
//! **Invariant: every request gets a response that reports whether its write was applied.**
//!
//! This crate accesses the node only through [`Service`] and does not deal with threads, disks or
//! peers.
#![forbid(unsafe_code)]

mod access;
mod admin;
mod batch;
mod budget;
mod compat;
mod connections;
mod events;
mod grpc;
mod http;
mod openapi;
mod origin;
mod preconditions;
mod query;
mod reply;
mod service;
mod transactions;
pub mod v1;
mod watch;

pub use access::{Caller, Guarded, accepts_plaintext};
pub use budget::{Budget, Charge};
#[expect(deprecated, reason = "the former name stays available")]
pub use compat::takes_readable;
pub use connections::{
    Certificate, Client, ConnectionLimits, Connections, Duplex, Protocol, RateLimit, Visitor, serve,
};
pub use http::{for_clients_alone, router};
pub use service::Service;
