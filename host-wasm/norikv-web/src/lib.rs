//! Runs the simulator in a web page.
//!
//! **Invariant: this crate has no logic of the engine.** It runs the engine, and describes what it
//! does. So the page shows the same run that every other host computes from the same seed.
//!
//! With `--cfg slim` the crate leaves out scenarios, traces and the swarm. The page loads that
//! module first.
#![doc = include_str!("../README.md")]

mod broken;
pub mod cluster;
#[cfg(not(slim))]
mod file;
mod gossip;
mod panic;
#[cfg(not(slim))]
mod run;
#[cfg(not(slim))]
mod seed;
mod storage;
#[cfg(not(slim))]
mod world;

pub use gossip::{Gossip, replay_gossip};
pub use storage::StorageWorld;
#[cfg(not(slim))]
pub use {seed::run_seed, world::World};

/// Serialises plain data, for which serialisation cannot fail, as JSON.
fn json(value: &impl serde::Serialize) -> String {
    match serde_json::to_string(value) {
        Ok(text) => text,
        Err(error) => unreachable!("plain data has a JSON form: {error}"),
    }
}
