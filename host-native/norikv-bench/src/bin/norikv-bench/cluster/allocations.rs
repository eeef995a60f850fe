//! `allocations`: counts the heap allocations of three nodes for each put and each get.
//!
//! The nodes run in this process, with real files, QUIC and HTTP. **Invariant: the count has all
//! threads of all nodes, and nothing of the load generator.**

use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use clap::{Args, value_parser};
use norikv_bench::cluster::with_nodes;
use norikv_bench::{Scratch, Times, counted_allocations, exempt_this_thread};

use super::args::{Workload, seconds};
use super::load::Load;
use super::wire::Connection;
use super::wire::http::Http;

/// The options of `allocations`.
#[derive(Debug, Args)]
pub(crate) struct AllocationsArgs {
    /// Numbers of clients, separated by commas.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 64], value_parser = value_parser!(u16).range(1..=4_096))]
    clients: Vec<u16>,
    /// Duration of each measurement in seconds. A warm-up of the same length precedes it.
    #[arg(long, default_value_t = 1.5, value_parser = seconds)]
    seconds: f64,
    /// Number of Raft groups.
    #[arg(long, default_value_t = 64)]
    groups: u32,
    /// Where to create the data directory, which is removed after the run [default: the system's
    /// temporary directory].
    #[arg(long)]
    dir: Option<PathBuf>,
}

impl AllocationsArgs {
    pub(crate) fn run(&self, out: &mut dyn Write) -> Result<()> {
        exempt_this_thread();
        let scratch = Scratch::make(self.dir.as_deref())?;
        with_nodes(&scratch, self.groups, |nodes| self.measure(nodes, out))?;
        scratch.remove()
    }

    fn measure(&self, nodes: &[String], out: &mut dyn Write) -> Result<()> {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().build()?;
        let connect = |count: u16| {
            let connect = |node: &String| {
                let http = runtime.block_on(Http::connect(node.parse()?, None))?;
                Ok(Connection::Http(http))
            };
            let nodes = nodes.iter().cycle().take(count.into());
            nodes.map(connect).collect::<Result<Vec<_>>>()
        };
        let times = Times {
            warm_up: Duration::ZERO,
            measured: Duration::from_secs_f64(self.seconds),
        };
        let mut load = Load::new(Vec::new(), times, false);
        runtime.block_on(load.store(connect(64)?, KEYS))?;
        writeln!(
            out,
            "| allocations of all nodes | clients | per operation |\n|---|--:|--:|"
        )?;
        for workload in [Workload::Get, Workload::Put] {
            for &clients in &self.clients {
                runtime.block_on(load.measure(workload, connect(clients)?))?;
                let measure = load.measure(workload, connect(clients)?);
                let (cell, allocations) = counted_allocations(|| runtime.block_on(measure));
                let each = allocations.count as f64 / cell?.operations as f64;
                writeln!(out, "| {} | {clients} | {each:.1} |", workload.operation())?;
            }
        }
        Ok(())
    }
}

/// The keys that the gets read, as in `cluster`.
const KEYS: u64 = 2_000;
