//! Runs `norikv bench embedded` of two builds at once. They start together, but do not wait for
//! each other between workloads.

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use tokio::process::Command;

use super::Pair;

/// Kills a benchmark and the process that it measures in, if it is dropped before they end.
struct Group(Option<Pid>);

/// Measures [`WORKLOADS`] on stores of `keys` keys.
pub(super) async fn measure(
    builds: [&Path; 2],
    scratch: &Path,
    keys: u64,
    seconds: f64,
) -> Result<Vec<Pair>> {
    let [first, second] = builds.map(|build| run(build, scratch, keys, seconds));
    let (first, second) = tokio::try_join!(first, second)?;
    let pairs = first.into_iter().zip(second).map(Into::into);
    Ok(WORKLOADS
        .map(|(name, _)| name)
        .into_iter()
        .zip(pairs)
        .collect())
}

/// The processor time of one operation of each of [`WORKLOADS`], in microseconds.
async fn run(build: &Path, scratch: &Path, keys: u64, seconds: f64) -> Result<Vec<f64>> {
    let name = format!("`{} bench embedded`", build.display());
    let mut command = Command::new(build);
    command.args([
        "bench",
        "embedded",
        "--json",
        "--engines=nori",
        "--rounds=1",
    ]);
    // Names are prefixes, so only the group's name leaves out the groups with larger values.
    command.arg("--workloads=random");
    command.args([format!("--keys={keys}"), format!("--seconds={seconds}")]);
    command.arg("--dir").arg(scratch).process_group(0);
    command.stdin(Stdio::null());
    let child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn();
    let child = child.with_context(|| format!("starting {name}"))?;
    let mut group = Group(child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)));
    let output = child.wait_with_output().await?;
    group.0 = None;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{name} failed: {}", errors.trim());
    let report: Value = serde_json::from_slice(&output.stdout)
        .with_context(|| format!("{name} printed no JSON"))?;
    let cpu_us = WORKLOADS.iter().map(|(_, workload)| {
        let mut rows = report["rows"].as_array().into_iter().flatten();
        let row = rows.find(|row| row["workload"] == *workload);
        // The figure under `load` includes the flushes and compactions that the writes leave behind.
        let row = row.map(|row| {
            row.get("load")
                .filter(|load| load.is_object())
                .unwrap_or(row)
        });
        let cpu_us = row.and_then(|row| row["cpu_us"]["median"].as_f64());
        cpu_us.with_context(|| format!("{name} has no result for {workload}"))
    });
    cpu_us.collect()
}

impl Drop for Group {
    fn drop(&mut self) {
        if let Some(leader) = self.0 {
            let _ended_already = kill_process_group(leader, Signal::KILL);
        }
    }
}

/// The name of each row, and its workload in the group `random`.
const WORKLOADS: [(&str, &str); 4] = [
    ("embedded put", "fillrandom"),
    ("embedded get", "readrandom"),
    ("embedded scan of 100", "scan100"),
    ("embedded overwrite", "overwrite"),
];
