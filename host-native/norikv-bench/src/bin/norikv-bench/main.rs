//! `norikv-bench`: measures NoriKV, and prints the figures and the machine.

mod cluster;
mod compare;

use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use clap::{Args, Parser, Subcommand};
use norikv_bench::cluster::moves;
use norikv_bench::embedded::{EmbeddedArgs, run_cell};
use norikv_bench::raft::RaftArgs;
use norikv_bench::{CountingAllocator, Machine, Run, Scratch, Times, meters};

use cluster::ClusterArgs;
use cluster::allocations::AllocationsArgs;
use cluster::busy_scans::BusyScansArgs;
use cluster::overload::OverloadArgs;
use cluster::scale::ScaleArgs;
use compare::CompareArgs;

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
    /// Compares a three-process NoriKV cluster with etcd and Redis.
    Cluster(ClusterArgs),
    /// Plots goodput and latency against offered load, up to ten times capacity, compared with
    /// etcd.
    Overload(OverloadArgs),
    /// Runs ten scans per second beside writes to their keys, compared with etcd.
    BusyScans(BusyScansArgs),
    /// Measures the cost of more nodes, more watches, and data sets larger than memory.
    Scale(ScaleArgs),
    /// Runs two builds of norikv at the same time, and compares their CPU time per operation.
    Compare(CompareArgs),
    /// Counts a cluster's heap allocations per put and per get.
    Allocations(AllocationsArgs),
    /// Measures an in-process four-node cluster while replicas move.
    Moves(MovesArgs),
    /// The embedded store, compared with other embedded engines.
    Embedded(EmbeddedArgs),
    /// The consensus core, with three replicas in memory.
    Raft(RaftArgs),
    /// The cost of recording a metric while the meter is being read.
    Meters,
    /// A part of `embedded`, in a separate process.
    #[command(hide = true)]
    Cell {
        /// The specification of the work, as JSON.
        spec: String,
    },
}

#[derive(Debug, Args)]
struct MovesArgs {
    /// Duration of each measurement in seconds. A warm-up of a fifth of that time precedes it.
    #[arg(long, default_value_t = 5.0, value_parser = cluster::seconds)]
    seconds: f64,
    /// Print one line of JSON instead of tables.
    #[arg(long)]
    json: bool,
    /// Where to create the data directory, which is removed after the run [default: the system's
    /// temporary directory].
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Clients, each with one request in flight.
    #[arg(long, default_value_t = 16)]
    clients: u32,
    /// How many times the cluster is measured at rest and while replicas move.
    #[arg(long, default_value_t = 3)]
    rounds: u32,
    /// MiB of data to store before the first round.
    #[arg(long, default_value_t = 256)]
    stored_mib: u32,
    /// Rate at which a node sends replicas, in MiB per second [default: the node's default].
    #[arg(long)]
    rate_mib: Option<u32>,
}

fn main() -> Result<()> {
    let mut out = std::io::stdout().lock();
    match Arguments::parse().what {
        What::Cluster(args) => cluster::run(&args, &mut out),
        What::Overload(args) => args.run(&mut out),
        What::BusyScans(args) => args.run(&mut out),
        What::Scale(args) => args.run(&mut out),
        What::Compare(args) => args.run(&mut out),
        What::Allocations(args) => args.run(&mut out),
        What::Moves(args) => args.run(&mut out),
        What::Embedded(args) => args.run(&["cell"], &mut out),
        What::Raft(args) => args.run(&mut out),
        What::Meters => meters::run(&mut out),
        What::Cell { spec } => run_cell(&spec, &mut out),
    }
}

impl MovesArgs {
    /// Measures in a fresh directory, which is removed at the end.
    fn run(&self, out: &mut dyn Write) -> Result<()> {
        let times = Times {
            measured: Duration::from_secs_f64(self.seconds),
            warm_up: Duration::from_secs_f64(self.seconds / 5.0),
        };
        let settings = moves::Settings {
            times,
            clients: self.clients,
            rounds: self.rounds,
            stored_bytes: u64::from(self.stored_mib) << 20,
            bytes_per_second: self.rate_mib.map(|mib| u64::from(mib) << 20),
        };
        let scratch = Scratch::make(self.dir.as_deref())?;
        let machine = Machine::of(scratch.path());
        let mut progress = |what: &str| {
            // The run continues if the progress cannot be written.
            let _unread = writeln!(std::io::stderr(), "measuring {what} …");
        };
        let run = Run {
            version: env!("CARGO_PKG_VERSION"),
            machine,
            seconds: times.measured.as_secs_f64(),
            warm_up_seconds: times.warm_up.as_secs_f64(),
            cluster: moves::run(&settings, &scratch, &mut progress)?,
        };
        scratch.remove()?;
        if self.json {
            serde_json::to_writer(&mut *out, &run)?;
            writeln!(out)?;
        } else {
            write!(out, "{}", run.text())?;
        }
        Ok(())
    }
}
