//! Starts the limit, a minimal replicated log that serves as an upper bound, as three processes of
//! this program.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::Result;

use crate::cluster::processes::{Processes, comma_separated, free_addresses};
use crate::cluster::wire::limit::Dedicated;
use crate::limit::write_certificate;

/// Starts the nodes and returns the leader's address.
pub(super) async fn start(harness: &Path, folder: &Path) -> Result<(Processes, SocketAddr)> {
    let nodes = free_addresses()?;
    write_certificate(folder)?;
    let mut processes = Processes::default();
    for number in ["1", "2", "3"] {
        let mut command = Command::new(harness);
        command.args([
            "limit",
            "--node",
            number,
            "--nodes",
            &comma_separated(nodes),
        ]);
        command.arg("--dir").arg(folder);
        processes.start(command, folder)?;
    }
    // The leader listens once it has reached both followers.
    processes.until(|| Dedicated::connect(nodes[0])).await?;
    Ok((processes, nodes[0]))
}
