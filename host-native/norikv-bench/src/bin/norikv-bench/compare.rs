//! `compare`: the processor time per operation of two builds that run at the same time.
//!
//! **Invariant: both builds do the same work in the same seconds.** A change in the machine's speed
//! therefore cancels out of their ratio. Each round starts both anew, and in the other order.

mod embedded;
mod estimate;

use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::{Args, ValueEnum, value_parser};
use norikv_bench::{Machine, Scratch, short};
use serde::Serialize;

use self::estimate::Estimate;
use crate::cluster::{self, Asked, lockstep};

/// The options of `compare`.
#[derive(Debug, Args)]
pub(crate) struct CompareArgs {
    /// The baseline norikv binary.
    before: PathBuf,
    /// The candidate norikv binary. Pass the same binary twice to measure the noise.
    after: PathBuf,
    /// What to measure [default: both].
    #[arg(long)]
    only: Option<Subject>,
    /// How many times both builds are measured. Four times the rounds halve the uncertainty.
    #[arg(long, default_value_t = 8, value_parser = value_parser!(u32).range(2..=1_000))]
    rounds: u32,
    /// Duration of each measurement in seconds. A warm-up of a fifth of that time precedes it.
    #[arg(long, default_value_t = 3.0, value_parser = cluster::seconds)]
    seconds: f64,
    /// Clients per cluster.
    #[arg(long, default_value_t = 64, value_parser = value_parser!(u16).range(1..=4_096))]
    clients: u16,
    /// Raft groups per cluster [default: as `norikv init` chooses].
    #[arg(long)]
    groups: Option<u32>,
    /// Raft groups in the candidate cluster, if different from --groups.
    #[arg(long, value_name = "GROUPS")]
    groups_after: Option<u32>,
    /// The nodes that clients send requests to.
    #[arg(long, default_value = "any")]
    at: Asked,
    /// Keys in each embedded store.
    #[arg(long, default_value_t = 300_000, value_parser = value_parser!(u64).range(1_000..))]
    keys: u64,
    /// Print one line of JSON instead of a table.
    #[arg(long)]
    json: bool,
    /// Where to create the data directory, which is removed after the run [default: the system's
    /// temporary directory].
    #[arg(long)]
    dir: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Subject {
    /// Puts, linearizable gets and scans over HTTP, on three nodes.
    Cluster,
    /// Random puts, gets, scans and overwrites of the storage engine.
    Embedded,
}

/// The processor time of both builds for one operation of a workload, in microseconds.
pub(crate) type Pair = (&'static str, [f64; 2]);

#[derive(Debug, Serialize)]
struct Report {
    machine: Machine,
    rows: Vec<Row>,
}

#[derive(Debug, Serialize)]
struct Row {
    workload: &'static str,
    #[serde(flatten)]
    estimate: Estimate,
    /// Before and after, in each round.
    rounds_cpu_us: Vec<[f64; 2]>,
}

impl CompareArgs {
    pub(crate) fn run(&self, out: &mut dyn Write) -> Result<()> {
        let builds = [binary(&self.before)?, binary(&self.after)?];
        let scratch = Scratch::make(self.dir.as_deref())?;
        let machine = Machine::of(scratch.path());
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().build()?;
        let rounds = self.rounds([&builds[0], &builds[1]], scratch.path());
        let rows = runtime.block_on(cluster::unless_interrupted(rounds))??;
        scratch.remove()?;
        let report = Report { machine, rows };
        if self.json {
            return Ok(writeln!(out, "{}", serde_json::to_string(&report)?)?);
        }
        Ok(report.write_table(out)?)
    }

    async fn rounds(&self, builds: [&Path; 2], scratch: &Path) -> Result<Vec<Row>> {
        let builds = [
            (builds[0], self.groups),
            (builds[1], self.groups_after.or(self.groups)),
        ];
        let mut measured: Vec<(&str, Vec<[f64; 2]>)> = Vec::new();
        for round in 0..self.rounds {
            cluster::progress("round", &format!("{} of {}", round + 1, self.rounds));
            let is_swapped = round % 2 == 1;
            let pairs = self.round(swapped(builds, is_swapped), scratch).await?;
            measured.resize_with(pairs.len(), Default::default);
            for ((workload, rounds), (name, pair)) in measured.iter_mut().zip(pairs) {
                *workload = name;
                rounds.push(swapped(pair, is_swapped));
            }
        }
        let row = |(workload, rounds): (&'static str, Vec<[f64; 2]>)| Row {
            workload,
            estimate: Estimate::of(&rounds),
            rounds_cpu_us: rounds,
        };
        Ok(measured.into_iter().map(row).collect())
    }

    async fn round(&self, builds: [(&Path, Option<u32>); 2], scratch: &Path) -> Result<Vec<Pair>> {
        let mut pairs = Vec::new();
        if self.only != Some(Subject::Embedded) {
            let time = Duration::from_secs_f64(self.seconds);
            pairs.extend(lockstep::measure(builds, scratch, self.at, self.clients, time).await?);
        }
        if self.only != Some(Subject::Cluster) {
            let builds = builds.map(|(path, _groups)| path);
            pairs.extend(embedded::measure(builds, scratch, self.keys, self.seconds).await?);
        }
        Ok(pairs)
    }
}

impl Report {
    fn write_table(&self, out: &mut dyn Write) -> std::io::Result<()> {
        writeln!(
            out,
            "CPU time per operation. ± is the 95 % confidence interval.\n"
        )?;
        writeln!(
            out,
            "| workload | before, µs | after, µs | change | ± | rounds |"
        )?;
        writeln!(out, "|---|--:|--:|--:|--:|--:|")?;
        for row in &self.rows {
            let Estimate {
                cpu_us,
                change,
                margin,
            } = row.estimate;
            let ([before, after], rounds) = (cpu_us.map(short), row.rounds_cpu_us.len());
            let (workload, change, margin) = (row.workload, change * 100.0, margin * 100.0);
            writeln!(
                out,
                "| {workload} | {before} | {after} | {change:+.1} % | {margin:.1} % | {rounds} |"
            )?;
        }
        writeln!(out, "\n{}", self.machine)
    }
}

fn binary(path: &Path) -> Result<PathBuf> {
    ensure!(
        path.is_file(),
        "there is no norikv binary at {}; build one with `cargo build --release`",
        path.display()
    );
    // A bare name would be looked up in PATH.
    Ok(std::path::absolute(path)?)
}

fn swapped<T>([first, second]: [T; 2], is_swapped: bool) -> [T; 2] {
    if is_swapped {
        [second, first]
    } else {
        [first, second]
    }
}
