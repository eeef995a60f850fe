//! Runs the simulator in a web page.
//!
//! **Invariant: this crate makes no decisions.** It passes calls to one
//! [`Simulation`](norikv_sim::Simulation) and returns its [`View`](norikv_sim::View) as bytes. So
//! the page shows the same run that every other host computes from the same seed.
#![doc = include_str!("../README.md")]

mod panic;
mod run;
mod seed;
mod world;

pub use seed::run_seed;
pub use world::World;
