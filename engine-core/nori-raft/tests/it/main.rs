//! Whole groups on a virtual clock, network and disk; rules of the papers through the public API.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails there")]

mod allocations;
mod bench;
mod chaos;
mod checker;
mod cluster;
mod conformance;
mod disk;
mod log_loss;
mod memory;
mod mutants;
mod paper;
mod quiescence;
mod recovery;
mod repair;
mod rollback;
mod write_limit;

#[global_allocator]
static ALLOCATOR: allocations::Counting = allocations::Counting;
