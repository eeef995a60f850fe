//! Corruption in clusters with a history: nodes that have joined or been rebuilt, cold tables, and deletes
//! that a node has missed.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::thread;
use std::time::{Duration, Instant};

use norikv_types::Prng;

use super::files::{corrupt_footers, corrupt_value, data_files, flip};
use super::{KEYS, Stored, records, value};
use crate::cluster::{Node, Started, signal};
use crate::members::{address, join};
use crate::{http, output_text, wait_for};

/// A running cluster whose nodes can be stopped one by one.
struct Aged {
    stored: Stored,
    running: Vec<Option<Started>>,
}

impl Aged {
    fn start(stored: Stored) -> Self {
        let running = stored.start().into_iter().map(Some).collect();
        stored.until_ready();
        Self { stored, running }
    }

    fn node(&self, position: usize) -> &Node {
        &self.stored.nodes[position]
    }

    /// Repeats a command until it succeeds.
    fn succeed(&self, line: &str) {
        wait_for(line, || {
            self.stored.run(line).status.success().then_some(())
        });
    }

    fn import(&self, records: &str) {
        fs::write(self.stored.directory.path().join("records"), records).unwrap();
        self.succeed("import records --format tsv");
    }

    fn kill(&mut self, position: usize) {
        self.running[position] = None;
    }

    fn stop(&mut self, position: usize) {
        let mut node = self.running[position].take().unwrap();
        signal(node.0.id(), "TERM");
        assert!(node.0.wait().unwrap().success());
    }

    fn restart(&mut self, position: usize) {
        self.running[position] = Some(self.node(position).restart());
    }

    fn rebuild(&mut self, position: usize) {
        self.kill(position);
        fs::remove_dir_all(self.node(position).directory.join("store")).unwrap();
        self.restart(position);
        self.stored.until_ready();
    }

    /// Replaces node 3 by a node that joins.
    fn replace_third_node(&mut self) {
        self.succeed("cluster invite --out invitation");
        let root = self.stored.directory.path();
        let (directory, address) = (root.join("node-4"), address(141));
        let started = join(&directory, &root.join("invitation"), &address);
        let joined = Node {
            number: 4,
            pid: started.0.id(),
            http: address.clone(),
            quic: address,
            directory,
        };
        wait_for("the new node", || joined.ready().then_some(()));
        self.succeed("cluster remove 3");
        wait_for("the removal of node 3", || {
            let status = http::get(&joined.http, "/meta/cluster")?.json();
            (status["members"].as_array()?.len() == 3).then_some(())
        });
        (self.stored.nodes[2], self.running[2]) = (joined, Some(started));
        self.stored.until_ready();
    }

    /// The keys under `prefix` in the node's own tables.
    fn local_keys(&self, position: usize, prefix: &str) -> Option<usize> {
        let path = format!("/kv?prefix={prefix}&limit=1000&consistency=stale_ok");
        let page = http::get(&self.node(position).http, &path)?;
        (page.status == 200).then(|| String::from_utf8_lossy(&page.body).lines().count())
    }
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn footers_on_rebuilt_nodes_heal_although_the_intact_node_stopped_first() {
    let mut aged = Aged::start(Stored::new("3", "2"));
    aged.rebuild(1);
    aged.rebuild(2);
    aged.succeed("compact");
    aged.stop(0);
    // This goes into a newer table, so the applied index stays readable, and is ahead of node 1.
    let compacted = [1, 2].map(|position| data_files(&aged.node(position).directory, "sst"));
    aged.succeed(&format!("put key99 {}", value(99)));
    aged.stop(1);
    aged.stop(2);
    for table in compacted.iter().flatten() {
        flip(table, table.metadata().unwrap().len() - 30);
    }
    let Aged { stored, .. } = aged;
    stored.expect_everywhere(stored.start(), &records(0..KEYS));
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn discard_log_changes_nothing_if_the_tables_are_corrupt_too() {
    expect_discard_log_to_reject(corrupt_footers);
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn discard_log_changes_nothing_if_a_table_is_missing() {
    expect_discard_log_to_reject(|node| fs::remove_file(&data_files(node, "sst")[0]).unwrap());
}

fn expect_discard_log_to_reject(corrupt: impl Fn(&std::path::Path)) {
    let stored = Stored::new("1", "1");
    let node = &stored.nodes[0].directory;
    corrupt(node);
    let log_files = || {
        Vec::from_iter(
            fs::read_dir(node.join("store/log"))
                .unwrap()
                .map(|file| file.unwrap().path()),
        )
    };
    for file in log_files() {
        fs::write(file, []).unwrap();
    }
    let before = (
        log_files(),
        fs::read(node.join("store/last-segment")).unwrap(),
    );

    let rejected = stored.run("discard-log node-1 --yes");
    let text = output_text(&rejected);
    assert!(
        !rejected.status.success() && text.contains("the tables are corrupt too"),
        "{text}"
    );
    assert_eq!(
        (
            log_files(),
            fs::read(node.join("store/last-segment")).unwrap()
        ),
        before
    );
}

/// Values that fill more than a table, so that the table after them holds nothing recent.
fn large_records(prefix: &str) -> String {
    let large = String::from_iter((0..200).map(|number| value(1_000 + number)));
    String::from_iter((0..LARGE_VALUES).map(|number| format!("{{t}}{prefix}{number}\t{large}\n")))
}

#[test]
#[ignore = "takes minutes; `cargo xtask test --all` runs it"]
fn repair_among_kills_brings_no_deleted_key_back() {
    let rounds =
        std::env::var("NORIKV_CORRUPTION_ROUNDS").map_or(1, |rounds| rounds.parse().unwrap());
    let stored = Stored::new("3", "1");
    let shorten_log = |node: &Node| {
        // A node that has missed the deletes then needs a snapshot, as after a long absence.
        let config = OpenOptions::new()
            .append(true)
            .open(node.directory.join("norikv.toml"));
        config
            .unwrap()
            .write_all(b"\n[tuning]\nkeep_log_bytes = 1\n")
            .unwrap();
    };
    stored.nodes.iter().for_each(shorten_log);
    let mut aged = Aged::start(stored);
    aged.replace_third_node();
    shorten_log(aged.node(2));
    aged.kill(2);
    aged.restart(2);
    // The sessions will lie in the block of these two values.
    let (before, after) = (&value(KEYS)[..1_500], &value(KEYS + 1)[..1_500]);
    let neighbours = format!("{{t}}m\t{before}\n{{t}}n\t{after}\n");
    aged.import(&[large_records("a"), neighbours, large_records("z")].concat());
    let sessions =
        String::from_iter((0..5_000).map(|number| format!("{{t}}m-session-{number}\tsigned in\n")));

    let mut prng = Prng::new(1);
    for round in 1..=rounds {
        let mut positions = [0, 1, 2];
        prng.shuffle(&mut positions);
        let [victim, behind, absent] = positions;
        aged.stored.until_ready();
        if round % 3 == 2 {
            aged.rebuild(victim);
        }
        aged.import(&sessions);
        aged.succeed("compact");
        // The leader would keep its log for a node that has only just stopped responding.
        aged.stop(behind);
        aged.succeed("del --prefix {t}m-session- --yes");
        for position in [victim, absent] {
            aged.succeed(&format!("compact --node {}", aged.node(position).number));
        }
        aged.kill(absent);
        corrupt_value(&aged.node(victim).directory, after);

        // For a while, the only peer is the one that still has the sessions.
        aged.restart(behind);
        let kill_at = Instant::now() + Duration::from_millis(2_000 + prng.below(3_000));
        while Instant::now() < kill_at {
            http::get(
                &aged.node(victim).http,
                "/kv/%7Bt%7Dn?consistency=stale_ok&timeout_ms=300",
            );
            thread::sleep(Duration::from_millis(100));
        }
        if round % 2 == 0 {
            aged.kill(victim);
            aged.restart(victim);
        }
        aged.restart(absent);

        for position in positions {
            wait_for(
                &format!("only two keys on node {position} in round {round}"),
                || {
                    let counts =
                        ["%7Bt%7Dm", "%7Bt%7Dn"].map(|prefix| aged.local_keys(position, prefix));
                    (counts == [Some(1); 2] && aged.stored.is_repaired()).then_some(())
                },
            );
            let read = http::get(
                &aged.node(position).http,
                "/kv/%7Bt%7Dn?consistency=stale_ok",
            );
            assert_eq!(read.unwrap().body, after.as_bytes(), "round {round}");
        }
        println!("round {round} is repaired");
    }
}

/// Each has 1 MB.
const LARGE_VALUES: u64 = 36;
