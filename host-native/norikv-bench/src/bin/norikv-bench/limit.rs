//! The limit: a minimal replicated log that makes each put durable on two of three nodes. It gives
//! an upper bound for any store with that guarantee on this machine.
//!
//! **Invariant: a put is acknowledged only after two nodes have synced it.** The program does nothing
//! else. It has no elections, no checksums, no index and no recovery, and node 1 always leads.

mod follower;
pub(crate) mod frame;
mod group;
mod leader;
mod link;
mod log;

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use clap::Args;

pub(crate) use link::write_certificate;
use log::Log;

/// The command line of one node.
#[derive(Debug, Args)]
pub(crate) struct LimitArgs {
    /// The number of this node.
    #[arg(long, value_parser = clap::value_parser!(u8).range(1..=3))]
    node: u8,
    /// The addresses of the three nodes: TCP for the leader, UDP for the followers.
    #[arg(long, value_delimiter = ',', required = true)]
    nodes: Vec<SocketAddr>,
    /// The directory that holds the certificate and the log files.
    #[arg(long)]
    dir: PathBuf,
}

impl LimitArgs {
    /// Serves until the process is killed or something fails.
    pub(crate) fn run(&self) -> Result<()> {
        let [own, first, second] = self.nodes[..] else {
            bail!("--nodes has {} addresses; expected three", self.nodes.len());
        };
        let path = self.dir.join(format!("node-{}.wal", self.node));
        let mut log = Log::create(&path).with_context(|| format!("creating {}", path.display()))?;
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        runtime.enable_all().build()?.block_on(async {
            if self.node == 1 {
                let followers = link::connect(own, [first, second], &self.dir).await?;
                return leader::lead(own, log, followers).await;
            }
            let own = self.nodes[usize::from(self.node - 1)];
            let (acks, batches) = link::accept(own, &self.dir).await?;
            follower::follow(batches, acks, |bytes| log.append_synced(bytes)).await
        })
    }
}
