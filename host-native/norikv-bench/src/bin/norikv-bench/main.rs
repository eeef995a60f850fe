//! `norikv-bench`: measures NoriKV, and prints the figures and the machine.

mod limit;

use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::{Args, Parser, Subcommand};
use norikv_bench::cluster::{self, moves};
use norikv_bench::embedded::{EmbeddedArgs, run_cell};
use norikv_bench::raft::RaftArgs;
use norikv_bench::{CountingAllocator, Machine, Run, Scratch, Times, meters};
use serde::Serialize;

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

/// Measures NoriKV on this machine. Build it with --release.
#[derive(Debug, Parser)]
#[command(version)]
struct Arguments {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, Subcommand)]
enum What {
    /// A cluster of three nodes in this process.
    Cluster(ClusterArgs),
    /// A cluster of four nodes in this process while replicas move.
    Moves(MovesArgs),
    /// The embedded store beside other embedded engines.
    Embedded(EmbeddedArgs),
    /// The consensus core, three replicas in memory.
    Raft(RaftArgs),
    /// What it costs to count something, while the meter is read.
    Meters,
    /// A part of `embedded`, in a process of its own.
    #[command(hide = true)]
    Cell {
        /// What to do, as JSON.
        spec: String,
    },
    /// A part of `cluster`: one node of the limit.
    #[command(hide = true)]
    Limit(limit::LimitArgs),
}

#[derive(Debug, Args)]
struct ClusterArgs {
    /// Seconds for which each figure is measured; before that it warms up for a fifth as long.
    #[arg(long, default_value_t = 5.0)]
    seconds: f64,
    /// Print one line of JSON instead of tables.
    #[arg(long)]
    json: bool,
    /// Where the data goes, in a fresh folder that is removed at the end [default: the folder for
    /// temporary files].
    #[arg(long)]
    dir: Option<PathBuf>,
}

#[derive(Debug, Args)]
struct MovesArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Clients, each with one call under way.
    #[arg(long, default_value_t = 16)]
    clients: u32,
    /// How often the cluster is measured at rest and while replicas move.
    #[arg(long, default_value_t = 3)]
    rounds: u32,
    /// MiB that are stored before it begins.
    #[arg(long, default_value_t = 256)]
    stored_mib: u32,
    /// MiB that a node sends of replicas in a second [default: as a node does].
    #[arg(long)]
    rate_mib: Option<u32>,
}

fn main() -> Result<()> {
    let mut out = std::io::stdout().lock();
    match Arguments::parse().what {
        What::Cluster(args) => {
            let run = args.measure(|times, scratch, progress| {
                cluster::run(&cluster::Settings::new(times), scratch, progress)
            })?;
            args.print(&run, Run::<cluster::Report>::text, &mut out)
        }
        What::Moves(args) => {
            let run = args.cluster.measure(|times, scratch, progress| {
                let settings = moves::Settings {
                    times,
                    clients: args.clients,
                    rounds: args.rounds,
                    stored_bytes: u64::from(args.stored_mib) << 20,
                    bytes_per_second: args.rate_mib.map(|mib| u64::from(mib) << 20),
                };
                moves::run(&settings, scratch, progress)
            })?;
            args.cluster
                .print(&run, Run::<moves::Report>::text, &mut out)
        }
        What::Embedded(args) => args.run(&["cell"], &mut out),
        What::Raft(args) => args.run(&mut out),
        What::Meters => meters::run(&mut out),
        What::Cell { spec } => run_cell(&spec, &mut out),
        What::Limit(args) => args.run(),
    }
}

impl ClusterArgs {
    /// Measures in a fresh folder, which is removed at the end.
    fn measure<R>(
        &self,
        measure: impl FnOnce(Times, &Scratch, &mut dyn FnMut(&str)) -> Result<R>,
    ) -> Result<Run<R>> {
        ensure!(
            (0.01..=3_600.0).contains(&self.seconds),
            "--seconds is between 0.01 and 3600"
        );
        let times = Times {
            measured: Duration::from_secs_f64(self.seconds),
            warm_up: Duration::from_secs_f64(self.seconds / 5.0),
        };
        let scratch = Scratch::make(self.dir.as_deref())?;
        let machine = Machine::of(scratch.path());
        let mut progress = |what: &str| {
            // The run goes on if the progress cannot be written.
            let _unread = writeln!(std::io::stderr(), "measuring {what} …");
        };
        let run = Run {
            version: env!("CARGO_PKG_VERSION"),
            machine,
            seconds: times.measured.as_secs_f64(),
            warm_up_seconds: times.warm_up.as_secs_f64(),
            cluster: measure(times, &scratch, &mut progress)?,
        };
        scratch.remove()?;
        Ok(run)
    }

    fn print<R: Serialize>(
        &self,
        run: &Run<R>,
        text: impl FnOnce(&Run<R>) -> String,
        out: &mut dyn Write,
    ) -> Result<()> {
        if self.json {
            serde_json::to_writer(&mut *out, run)?;
            writeln!(out)?;
        } else {
            write!(out, "{}", text(run))?;
        }
        Ok(())
    }
}
