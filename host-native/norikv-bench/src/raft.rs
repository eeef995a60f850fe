//! Compares the consensus core with another library, using three in-memory replicas on one thread.
//!
//! **Invariant: a figure is reported only if all three replicas applied the same payloads in the
//! same order.** Both libraries run in the same harness, over the same kind of log.

mod args;
mod nori;
mod payloads;
#[cfg(feature = "raft-rs")]
mod raft_rs;
mod report;
mod rounds;
mod trio;

pub use args::RaftArgs;
pub use report::{BatchRow, RaftReport, RaftRow};
pub use rounds::profile;

use anyhow::Result;

use crate::machine::Machine;

/// The settings of a run.
#[derive(Debug, Clone)]
pub struct RaftSettings {
    /// How often each library is measured; figures are medians.
    pub rounds: u32,
    /// Processor seconds for which each batch size is measured.
    pub seconds: f64,
    /// Groups that are built to measure idle replicas.
    pub groups: u32,
}

impl Default for RaftSettings {
    fn default() -> Self {
        Self {
            rounds: 5,
            seconds: 0.5,
            groups: 1_024,
        }
    }
}

/// Batch sizes: the number of proposals made before the library's outputs are processed.
pub const BATCHES: [usize; 3] = [1, 64, 1_024];

/// Bytes of a payload.
pub const PAYLOAD_BYTES: usize = 256;

/// Measures every library of this build.
///
/// # Errors
/// When a library elects no leader, or its replicas applied different payloads.
pub fn run(settings: &RaftSettings, progress: &mut dyn FnMut(&str)) -> Result<RaftReport> {
    let rows = rounds::run(settings, progress)?;
    Ok(RaftReport {
        version: env!("CARGO_PKG_VERSION"),
        machine: Machine::of(&std::env::temp_dir()),
        rounds: settings.rounds,
        seconds: settings.seconds,
        groups: settings.groups,
        payload_bytes: PAYLOAD_BYTES,
        rows,
    })
}
