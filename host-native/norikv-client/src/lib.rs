#![doc = include_str!("../README.md")]
//!
//! **Invariant: a write is retried only if it was certainly not applied, or with the same
//! idempotency key.**
#![forbid(unsafe_code)]

mod admin;
mod client;
mod config;
mod error;
mod exchange;
mod leaders;
mod link;
mod routes;
mod security;

pub use client::{Client, Expiry, Held, Lock, Scan, Transacted, Watch, Watched};
pub use config::Config;
pub use error::Error;
pub use norikv_api::BearerToken;
pub use norikv_api::batch::Write;
pub use norikv_node::{
    Change, Check, Compare, Consistency, Expect, Item, Page, Step, StepAnswer, Transaction,
    WatchEvent,
};
pub use security::Security;
