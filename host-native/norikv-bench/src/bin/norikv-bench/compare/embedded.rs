//! Runs `norikv bench embedded` of two builds at once.

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use tokio::process::Command;

use super::Pair;

/// Kills a benchmark and the process that it measures in, if it is dropped before they end.
struct Group(Option<Pid>);

/// Measures random puts into empty stores of `keys` keys, then random gets.
pub(super) async fn measure(
    builds: [&Path; 2],
    scratch: &Path,
    keys: u64,
    seconds: f64,
) -> Result<[Pair; 2]> {
    let [first, second] = builds.map(|build| run(build, scratch, keys, seconds));
    let (first, second) = tokio::try_join!(first, second)?;
    Ok([
        ("embedded put", [first[0], second[0]]),
        ("embedded get", [first[1], second[1]]),
    ])
}

/// The processor time of one operation of each of [`WORKLOADS`], in microseconds.
async fn run(build: &Path, scratch: &Path, keys: u64, seconds: f64) -> Result<[f64; 2]> {
    let name = format!("`{} bench embedded`", build.display());
    let mut command = Command::new(build);
    command.args([
        "bench",
        "embedded",
        "--json",
        "--engines=nori",
        "--rounds=1",
    ]);
    command.arg(format!("--workloads={}", WORKLOADS.join(",")));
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
    let [put, get] = WORKLOADS.map(|workload| {
        let mut rows = report["rows"].as_array().into_iter().flatten();
        let row = rows.find(|row| row["workload"] == workload);
        let cpu_us = row.and_then(|row| row["cpu_us"]["median"].as_f64());
        cpu_us.with_context(|| format!("{name} has no figure for {workload}"))
    });
    Ok([put?, get?])
}

impl Drop for Group {
    fn drop(&mut self) {
        if let Some(leader) = self.0 {
            let _ended_already = kill_process_group(leader, Signal::KILL);
        }
    }
}

const WORKLOADS: [&str; 2] = ["fillrandom", "readrandom"];
