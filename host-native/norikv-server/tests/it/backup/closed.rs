//! A cluster of one node that `init` made, so it requires TLS and tokens.

use std::process::Command;
use std::sync::atomic::AtomicU16;

use super::*;
use crate::cluster::{Started, start};

pub(super) struct Closed {
    node: Option<Started>,
    pub(super) address: String,
    folder: TempDir,
}

impl Closed {
    /// `flags` are those of `init`.
    pub(super) fn start(flags: &[&str]) -> Self {
        static PORT: AtomicU16 = AtomicU16::new(7_300);
        let port = format!(":{}", PORT.fetch_add(1, Ordering::Relaxed));
        let mut cluster = Self {
            node: None,
            address: crate::members::address(250).replace(":7000", &port),
            folder: TempDir::new().unwrap(),
        };
        let init = [
            "init",
            "--nodes",
            &cluster.address,
            "--groups",
            "1",
            "--out",
            "cluster",
        ];
        succeed(norikv().current_dir(&cluster.folder).args(init).args(flags));
        cluster.restart();
        cluster
    }

    /// Afterwards the node has no earlier changes for a watch.
    pub(super) fn restart(&mut self) {
        if let Some(mut node) = self.node.take() {
            crate::cluster::signal(node.0.id(), "TERM");
            node.0.wait().unwrap();
        }
        self.node = Some(start(&self.path("cluster/node-1/norikv.toml")));
        self.ok("token list");
    }

    /// Founds the cluster again from its files, on an empty disk.
    pub(super) fn found_again(&mut self) {
        self.node = None;
        fs::remove_dir_all(self.path("cluster/node-1/store")).unwrap();
        self.restart();
    }

    /// A file in the operator's working directory.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// `norikv` with the words of `line`, as the operator.
    pub(super) fn command(&self, line: &str) -> Command {
        let mut command = norikv();
        command.current_dir(&self.folder).env_clear();
        command
            .args(["--data-dir", "cluster", "--timeout", "60"])
            .args(line.split(' '));
        command
    }

    pub(super) fn ok(&self, line: &str) -> String {
        succeed(&mut self.command(line))
    }

    pub(super) fn json(&self, line: &str) -> Vec<Value> {
        json_lines(
            &self
                .command(&format!("{line} --output json"))
                .output()
                .unwrap(),
        )
    }

    pub(super) fn refuses(&self, line: &str, words: &[&str]) {
        expect_refused(&self.command(line).output().unwrap(), words);
    }
}
