//! Runs a seed to completion, so that its result can be compared across hosts.

use serde::Serialize;
use wasm_bindgen::prelude::wasm_bindgen;

/// The result of a run, with the field names of `norikv sim --output json`.
#[derive(Debug, Serialize)]
struct SeedReport {
    /// A decimal string, because JavaScript numbers are exact only up to 2^53.
    seed: String,
    /// Sixteen hexadecimal digits.
    trace_hash: String,
    steps: u64,
    violation: Option<String>,
}

/// Runs the standard randomised simulation with faults for `seed` to its end. Returns JSON with
/// `seed`, `trace_hash`, `steps` and `violation`. `violation` is null unless an invariant was
/// violated.
#[wasm_bindgen]
#[must_use]
pub fn run_seed(seed: u64) -> String {
    let report = norikv_sim::run_seed(seed);
    crate::json(&SeedReport {
        seed: report.seed.to_string(),
        trace_hash: format!("{:016x}", report.hash),
        steps: report.steps,
        violation: report.violation.map(|violation| violation.to_string()),
    })
}
