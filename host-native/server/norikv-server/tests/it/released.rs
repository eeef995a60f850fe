//! What each release stored opens in full. `tests/released/README.md` describes the archives.

use std::fs::{self, File};
use std::net::{TcpListener, UdpSocket};
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;

use crate::cluster::{Started, start};
use crate::{http, norikv, output_text, wait_for};

/// The unpacked archive of a release.
struct Release {
    name: &'static str,
    directory: TempDir,
}

#[test]
fn the_cluster_of_each_release_opens_in_full_when_its_nodes_start_together() {
    // The addresses are in the clusters' maps, so concurrent runs on one machine take turns.
    let lock = File::create(std::env::temp_dir().join("norikv-released.lock")).unwrap();
    lock.lock().unwrap();
    for release in Release::all() {
        let has_node = |node: &u8| release.config("cluster", *node).exists();
        let nodes = Vec::from_iter((1..).take_while(has_node));
        assert!(nodes.len() >= 3, "{} has the nodes {nodes:?}", release.name);
        let addresses = Vec::from_iter(nodes.iter().map(|node| format!("127.0.62.{node}:17062")));
        let _running = release.start("cluster", &addresses);
        for address in &addresses {
            release.assert_holds_expected("cluster", address);
        }
        release.assert_has_namespaces("cluster");
        release.run("cluster", "put later too");
    }
}

#[test]
fn the_backups_of_each_release_restore_in_full() {
    let releases = Release::all().filter(|release| release.name != WITHOUT_BACKUPS);
    for release in releases {
        let address = crate::members::address(249);
        release.run("new", "backup verify backups");
        let init = format!("init --nodes {address} --groups 2 --out new --after-backup backups");
        release.run("new", &init);
        let _running = release.start("new", std::slice::from_ref(&address));
        release.run("new", "backup restore backups");
        release.assert_holds_expected("new", &address);
        release.assert_has_namespaces("new");
    }
}

impl Release {
    fn all() -> impl Iterator<Item = Self> {
        let archives = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released");
        RELEASES.into_iter().map(move |name| {
            let file = File::open(archives.join(format!("{name}.tar.zst"))).unwrap();
            let mut archive = tar::Archive::new(zstd::Decoder::new(file).unwrap());
            archive.set_preserve_mtime(false);
            let directory = TempDir::new().unwrap();
            archive.unpack(&directory).unwrap();
            Self { name, directory }
        })
    }

    fn config(&self, cluster: &str, node: u8) -> PathBuf {
        let config = format!("{cluster}/node-{node}/norikv.toml");
        self.directory.path().join(config)
    }

    /// Starts the nodes in the directory `cluster`, and waits until all are ready.
    fn start(&self, cluster: &str, addresses: &[String]) -> Vec<Started> {
        for address in addresses {
            wait_for(&format!("{address} to be free"), || {
                TcpListener::bind(address).ok()?;
                UdpSocket::bind(address).ok()
            });
        }
        let nodes = (1..).zip(addresses);
        let running = nodes
            .map(|(node, _)| start(&self.config(cluster, node)))
            .collect();
        for address in addresses {
            wait_for(&format!("{address} of {} to be ready", self.name), || {
                http::get(address, "/readyz").filter(|reply| reply.status == 200)
            });
        }
        running
    }

    /// Compares all records with the expected ones. The node at `address` reads its own replicas.
    fn assert_holds_expected(&self, cluster: &str, address: &str) {
        let scan = format!("scan --endpoint {address} --consistency follower --limit 9999 --json");
        let found = records(&self.run(cluster, &scan));
        let expected = fs::read_to_string(self.directory.path().join("expected.ndjson"));
        let expected = records(&expected.unwrap());
        let place = format!("{} at {address}", self.name);
        assert_eq!(found.len(), expected.len(), "{place}");
        for (mut found, expected) in found.into_iter().zip(expected) {
            if expected.get("version").is_none() {
                found.as_object_mut().unwrap().remove("version");
            }
            assert_eq!(found, expected, "{place}");
        }
    }

    /// Compares the namespaces' sizes and limits with the expected ones.
    fn assert_has_namespaces(&self, cluster: &str) {
        let path = self.directory.path().join("namespaces.ndjson");
        if !path.exists() {
            return;
        }
        let expected = records(&fs::read_to_string(path).unwrap());
        let found = records(&self.run(cluster, "namespace list --json"));
        assert_eq!(found.len(), expected.len(), "{}", self.name);
        for (found, expected) in found.iter().zip(&expected) {
            for (field, value) in expected.as_object().unwrap() {
                assert_eq!(&found[field], value, "{}: {field}", self.name);
            }
        }
    }

    /// The output of a successful command of the operator of `cluster`.
    fn run(&self, cluster: &str, line: &str) -> String {
        let mut command = norikv();
        command.current_dir(&self.directory);
        command.args(["--data-dir", cluster, "--timeout", "60"]);
        let output = command.args(line.split(' ')).output().unwrap();
        assert!(
            output.status.success(),
            "{}: {line}: {}",
            self.name,
            output_text(&output)
        );
        String::from_utf8(output.stdout).unwrap()
    }
}

fn records(ndjson: &str) -> Vec<Value> {
    let lines = ndjson.lines();
    lines
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

/// The releases' commits, oldest first.
const RELEASES: [&str; 7] = [
    WITHOUT_BACKUPS,
    "bb40dbb9",
    "b7826298",
    "8afadfff",
    "00e24d5a",
    "621e02b0",
    "63a79edd",
];
const WITHOUT_BACKUPS: &str = "562436e";
