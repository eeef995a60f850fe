#![doc = include_str!("../README.md")]
//!
//! **Invariant: a command reaches the node only if its client is authorised to run it.** The rules
//! are the same as over HTTP: every call goes through [`Guarded`](norikv_frontend::Guarded).
#![forbid(unsafe_code)]

mod about;
mod calls;
mod command;
mod connection;
mod data;
mod database;
mod execution;
mod glob;
mod info;
mod optimistic;
mod pipeline;
mod reply;
mod request;
mod scan;
mod script;
mod server;
mod session;
#[cfg(test)]
mod store;
#[cfg(test)]
mod tests;
mod transaction;
mod view;

pub use request::{Decoder, Malformed};
pub use server::Redis;
