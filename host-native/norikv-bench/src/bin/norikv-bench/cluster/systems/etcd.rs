//! Starts an etcd cluster with the default settings.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use crate::cluster::processes::{Processes, comma_separated, distinct_free_addresses};
use crate::cluster::wire::etcd::Etcd;

/// Starts three members and returns their addresses, with the leader's first.
pub(crate) async fn start(
    program: &Path,
    directory: &Path,
) -> Result<(Processes, Vec<SocketAddr>)> {
    start_members(program, directory, 3).await
}

/// Like [`start`], with `count` members.
pub(crate) async fn start_members(
    program: &Path,
    directory: &Path,
    count: usize,
) -> Result<(Processes, Vec<SocketAddr>)> {
    let addresses = distinct_free_addresses(2 * count)?;
    let (clients, peers) = addresses.split_at(count);
    let members = (1..).zip(peers);
    let members =
        comma_separated(members.map(|(number, peer)| format!("node-{number}=http://{peer}")));
    let mut processes = Processes::default();
    for (number, (client, peer)) in (1..).zip(clients.iter().zip(peers)) {
        let name = format!("node-{number}");
        let mut command = Command::new(program);
        command.arg("--data-dir").arg(directory.join(&name)).args([
            format!("--name={name}"),
            format!("--listen-client-urls=http://{client}"),
            format!("--advertise-client-urls=http://{client}"),
            format!("--listen-peer-urls=http://{peer}"),
            format!("--initial-advertise-peer-urls=http://{peer}"),
            format!("--initial-cluster={members}"),
        ]);
        processes.start(command, directory)?;
    }
    let leader = processes.until(|| leader(clients)).await?;
    let mut members = clients.to_vec();
    members.sort_by_key(|member| *member != leader);
    Ok((processes, members))
}

/// Returns the leader. Fails unless every member responds.
async fn leader(members: &[SocketAddr]) -> Result<SocketAddr> {
    let mut leader = None;
    for &member in members {
        if Etcd::connect(member).await?.leads().await? {
            leader = Some(member);
        }
    }
    leader.context("etcd has no leader")
}
