//! No routine operation fires an alert.

use std::collections::BTreeMap;
use std::process::Stdio;

use super::nodes::{Nodes, Scrape};
use super::promtool::{Then, assert_silent, is_counter};
use super::{new_ip, wait_until};
use crate::cluster::{Started, signal};
use crate::{norikv, output_text};

/// A cluster, and its running nodes by number.
struct Operator {
    running: BTreeMap<usize, Started>,
    nodes: Nodes,
}

impl Operator {
    fn run(&self, lines: &[&str]) {
        for line in lines {
            self.nodes.run(line);
        }
    }

    fn stop(&mut self, node: usize) {
        self.nodes.run(&format!("cluster may-stop {node} --wait"));
        let mut process = self.running.remove(&node).unwrap();
        signal(process.0.id(), "TERM");
        assert!(process.0.wait().unwrap().success());
    }

    fn start(&mut self, node: usize) {
        let process = self.nodes.start(node, &mut norikv());
        self.running.insert(node, process);
    }

    fn add_node(&mut self) {
        let (ip, node) = (new_ip(), self.nodes.addresses.len() + 1);
        let invite = format!("cluster invite --address {ip} --out invitation-{node}");
        self.nodes.run(&invite);
        let mut join = self.nodes.command(&format!(
            "start --join invitation-{node} --data-dir node-{node} --quic {ip}:7000 --http {ip}:7000"
        ));
        let process = Started(join.stderr(Stdio::null()).spawn().unwrap());
        self.running.insert(node, process);
        self.nodes.addresses.push(format!("{ip}:7000"));
        self.nodes.healthy(node);
    }

    /// Waits for the end of an operation. No alert may fire, even if each node has counted everything since its
    /// start within a minute.
    fn check(&self, operation: &str) {
        wait_until(operation, || {
            let status = self.nodes.command("cluster status").output().unwrap();
            output_text(&status).contains("every replica is where it belongs")
        });
        for node in self.running.keys().copied() {
            self.nodes.scrape_when(node, FAULTY, |count| count == 0.0);
            let after = without_disk_size(self.nodes.healthy(node));
            let name = format!("{operation}, at node {node}");
            assert_silent(&name, &gauges(&after), &after, Then::Stays);
        }
    }
}

const FAULTY: &str = "norikv_members{state=\"faulty\"}";

fn gauges(scrape: &Scrape) -> Scrape {
    let mut gauges = scrape.clone();
    gauges.retain(|series, _| !is_counter(series));
    gauges
}

/// The test machine's disk may really be almost full.
fn without_disk_size(mut scrape: Scrape) -> Scrape {
    scrape.remove("norikv_disk_size_bytes");
    scrape
}

#[test]
#[ignore = "needs promtool; `cargo xtask test --all` runs it"]
fn no_routine_operation_fires_an_alert() {
    let (running, nodes) = (BTreeMap::new(), Nodes::init(3));
    let mut operator = Operator { running, nodes };
    (1..=3).for_each(|node| operator.start(node));
    operator.nodes.healthy(1);
    operator.run(&[
        "put hello world",
        "namespace create shop",
        "token create shop --scope write --out shop.token",
        "backup create backups",
        "compact",
        "cluster verify",
    ]);
    operator.check("a bootstrap and everyday commands");

    operator.add_node();
    operator.check("adding a node");
    operator.run(&["cluster drain 3"]);
    operator.check("a drain");
    operator.run(&["cluster restore 3"]);
    operator.check("the end of a drain");

    for node in 1..=4 {
        operator.stop(node);
        operator.start(node);
    }
    operator.check("a rolling restart");

    operator.stop(2);
    std::fs::remove_dir_all(operator.nodes.path("node-2/store")).unwrap();
    operator.start(2);
    operator.nodes.healthy(2);
    operator.check("replacing a disk");

    operator.run(&["cluster may-stop 4 --wait"]);
    operator.running.remove(&4);
    operator.nodes.scrape_when(1, FAULTY, |count| count > 0.0);
    operator.run(&["cluster remove 4"]);
    operator.check("removing a dead node");
}

#[test]
#[ignore = "needs promtool"]
fn no_alert_fires_if_moves_or_restarts_go_on_for_an_hour() {
    let nodes = Nodes::init(1);
    let _node = nodes.start(1, &mut norikv());
    let before = without_disk_size(nodes.healthy(1));
    let mut after = before.clone();
    let mut add = |series: &str, amount| *after.get_mut(series).unwrap() += amount;
    add("norikv_leader_changes_total", 1.0);
    add("norikv_snapshots_installed_total", 1.0);
    add("norikv_store_bytes", before["norikv_disk_free_bytes"] / 2.0);
    assert_silent("large moves", &before, &after, Then::Repeats);
    assert_silent("restarts", &before, &before, Then::Restarts);
}
