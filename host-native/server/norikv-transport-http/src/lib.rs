#![doc = include_str!("../README.md")]
//!
//! **Invariant: every request gets a response that reports whether its write was applied.**
#![forbid(unsafe_code)]

mod admin;
mod batch;
mod branches;
mod client_cas;
mod cut;
mod events;
mod get_many;
mod health;
mod keys;
mod long_query;
mod namespaces;
mod openapi;
mod preconditions;
mod query;
mod ranges;
mod reply;
mod request;
mod routes;
mod snapshot;
mod status;
mod tokens;
mod transactions;
mod ttl;
mod turn;
mod unused_body;
mod watch;

pub use routes::Http;
