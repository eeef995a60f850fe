//! A cluster of any size, in the benchmark's own network namespace.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use anyhow::{Context, Result, ensure};
use norikv_bench::Scratch;
use norikv_client::{Client, Config};

use super::Setup;
use crate::cluster::processes::{Processes, comma_separated};
use crate::cluster::systems::norikv::{allow_all_clients, init};

pub(super) struct Nodes {
    pub(super) processes: Processes,
    pub(super) addresses: Vec<SocketAddr>,
    norikv: PathBuf,
    /// Last, so that it is removed after the processes have ended.
    directory: Scratch,
}

impl Nodes {
    /// Starts `count` nodes without authentication, with these `variables` in their environment.
    pub(super) async fn start(
        setup: &Setup,
        count: u8,
        variables: &[(&str, &str)],
    ) -> Result<Self> {
        let mut nodes = Self {
            processes: Processes::default(),
            addresses: (1..=count)
                .map(|node| SocketAddr::from(([127, 1, 0, node], 7_001)))
                .collect(),
            norikv: setup.norikv.clone(),
            directory: Scratch::make(Some(setup.scratch.path()))?,
        };
        init(
            &setup.norikv,
            &nodes.addresses,
            None,
            &nodes.path("cluster"),
        )?;
        for node in 1..=count {
            let file = nodes.path(format!("cluster/node-{node}/norikv.toml"));
            allow_all_clients(&file)?;
            let mut command = Command::new(&setup.norikv);
            command
                .args(["start", "--config"])
                .arg(file)
                .envs(variables.iter().copied());
            nodes.processes.start(command, nodes.directory.path())?;
        }
        for index in 0..count.into() {
            nodes.until_ready(index).await?;
        }
        Ok(nodes)
    }

    pub(super) async fn until_ready(&mut self, index: usize) -> Result<()> {
        let client = self.client();
        let node = self.addresses[index].to_string();
        let probe = || async {
            ensure!(client.is_ready(&node).await, "{node} is not ready");
            Ok(())
        };
        self.processes.until(probe).await
    }

    pub(super) async fn back_up(&self) -> Result<String> {
        let mut command = self.command(&["backup", "create", "--output", "json"]);
        output_of(command.arg(self.path("backups")).output().await?).context("the backup failed")
    }

    pub(super) fn client(&self) -> Client {
        Client::new(Config::new(
            self.addresses.iter().map(SocketAddr::to_string),
        ))
    }

    /// A client command for this cluster.
    pub(super) fn command(&self, arguments: &[&str]) -> tokio::process::Command {
        let mut command = tokio::process::Command::new(&self.norikv);
        command.args(["--endpoint", &comma_separated(&self.addresses)]);
        // The default directory could hold the token of another cluster.
        command.arg("--data-dir").arg(self.directory.path());
        command.args(arguments).kill_on_drop(true);
        command
    }

    pub(super) fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.directory.path().join(name)
    }

    /// The size of the files in a directory of the first node's store.
    pub(super) fn stored_mib(&self, directory: &str) -> Result<u64> {
        let files = fs::read_dir(self.path("cluster/node-1/store").join(directory))?;
        // The node may delete a file meanwhile.
        let bytes: u64 = files
            .filter_map(|file| Some(file.ok()?.metadata().ok()?.len()))
            .sum();
        Ok(bytes >> 20)
    }
}

/// The standard output of a command that has succeeded.
pub(super) fn output_of(output: Output) -> Result<String> {
    ensure!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8(output.stdout)?)
}
