//! Runs the simulator in a web page.
//!
//! **Invariant: this crate makes no decisions.** It runs the engine, and describes what the engine
//! does. So the page shows the same run that every other host computes from the same seed.
//!
//! With `--cfg slim` the crate leaves out scenarios, traces and the swarm. The page loads that
//! module first.
#![doc = include_str!("../README.md")]

mod broken;
pub mod cluster;
mod panic;
#[cfg(not(slim))]
mod run;
#[cfg(not(slim))]
mod seed;
#[cfg(not(slim))]
mod world;

#[cfg(not(slim))]
pub use {seed::run_seed, world::World};

/// Serialises plain data, for which serialisation cannot fail, as JSON.
fn json(value: &impl serde::Serialize) -> String {
    match serde_json::to_string(value) {
        Ok(text) => text,
        Err(error) => unreachable!("plain data has a JSON form: {error}"),
    }
}
