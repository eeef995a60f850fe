//! `scale`: what more nodes, more watches and more data cost.

mod data;
mod load;
mod nodes;
mod operations;
mod watches;

use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::{Args, ValueEnum};
use norikv_bench::{Machine, Scratch};

use self::load::Records;
use super::processes::raise_open_files_limit;
use super::{links, seconds, unless_interrupted};

#[derive(Debug, Args)]
pub(crate) struct ScaleArgs {
    /// The measurements to take [default: all].
    #[arg(long, value_delimiter = ',')]
    only: Vec<Part>,
    /// Cluster sizes for `operations`.
    #[arg(long, value_delimiter = ',', default_value = "3,9,15", value_parser = clap::value_parser!(u8).range(1..=99))]
    nodes: Vec<u8>,
    /// Duration of each load in seconds. Idle watches stay open 30 times as long.
    #[arg(long, default_value_t = 10.0, value_parser = seconds)]
    seconds: f64,
    /// Scales the data of `large-values`, `small-keys` and `absence`.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    percent: u64,
    /// The build to measure [default: norikv next to this program].
    #[arg(long)]
    norikv: Option<PathBuf>,
    /// Also write capacity.svg to this directory.
    #[arg(long)]
    out: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Part {
    /// CPU time and packets per put, get and scan, by the number of nodes.
    Operations,
    /// The share of each operation that runs on the single node thread, with client threads
    /// enabled.
    Thread,
    /// The peer traffic of 10 and of 10,000 idle watches on nine nodes.
    Watches,
    /// The peer traffic of a full and of an incremental backup on nine nodes.
    Backup,
    /// 10 GB in one node with 512 MiB of memory, and then reads from a slow disk.
    LargeValues,
    /// The same with 50 million small keys.
    SmallKeys,
    /// A node restarts with nearly 1 GiB of log retained for an offline node, which then catches
    /// up.
    Absence,
}

/// What all parts share.
struct Setup {
    norikv: PathBuf,
    scratch: Scratch,
    duration: Duration,
}

impl ScaleArgs {
    pub(crate) fn run(&self, out: &mut dyn Write) -> Result<()> {
        links::enter_own_namespace()?;
        raise_open_files_limit()?;
        if let Some(directory) = &self.out {
            std::fs::create_dir_all(directory)
                .with_context(|| format!("--out: creating {}", directory.display()))?;
        }
        let beside = std::env::current_exe()?.with_file_name("norikv");
        let setup = Setup {
            norikv: self.norikv.clone().unwrap_or(beside),
            scratch: Scratch::make(None)?,
            duration: Duration::from_secs_f64(self.seconds),
        };
        writeln!(out, "{}", Machine::of(setup.scratch.path()))?;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let parts = if self.only.is_empty() {
            Part::value_variants()
        } else {
            &self.only
        };
        for part in parts {
            writeln!(out)?;
            runtime.block_on(unless_interrupted(self.measure(*part, &setup, out)))??;
        }
        setup.scratch.remove()
    }

    async fn measure(&self, part: Part, setup: &Setup, out: &mut dyn Write) -> Result<()> {
        let records = |count: u64, value_bytes| Records {
            count: count * self.percent / 100,
            value_bytes,
        };
        match part {
            Part::Operations => {
                operations::by_size(setup, &self.nodes, self.out.as_deref(), out).await
            }
            Part::Thread => operations::on_node_thread(setup, out).await,
            Part::Watches => watches::idle(setup, out).await,
            Part::Backup => watches::backups(setup, out).await,
            Part::LargeValues => data::beyond_memory(setup, records(2_500_000, 4_000), out).await,
            Part::SmallKeys => data::beyond_memory(setup, records(50_000_000, 16), out).await,
            Part::Absence => data::absence(setup, records(250_000, 4_000), out).await,
        }
    }
}
