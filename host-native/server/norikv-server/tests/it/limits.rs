//! The documented limits hold at every node, and so at those that forward.
//!
//! The requests are plain HTTP, since the retries of a client would hide a lost frame. A lost frame shows as a
//! request that times out while the cluster has nothing else to do. A slow machine may also fail a request
//! behind the rest of its burst. So one is repeated only while others still succeed.

use std::sync::Mutex;
use std::time::{Duration, Instant};
use std::{fs, thread};

use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::http::{self, Reply};

const MIB: usize = 1 << 20;
const TIMEOUT: Duration = Duration::from_secs(25);

/// A cluster whose nodes wait long for each other. Otherwise a starved leader would seem dead: its peers
/// would forward their requests again, and ignore the many megabytes of responses that are on their way.
fn cluster_with_long_election_timeout() -> Cluster {
    let cluster = Cluster::start();
    let files =
        Vec::from_iter((cluster.nodes.iter()).map(|node| node.directory.join("norikv.toml")));
    let directory = cluster.stop();
    for file in files {
        let text = fs::read_to_string(&file).unwrap();
        fs::write(
            file,
            text + "\n[tuning]\nelection_timeout_ms = [5000, 8000]\n",
        )
        .unwrap();
    }
    Cluster::start_with(directory, &[])
}

fn ask(node: &str, method: &str, path: &str, body: &[u8]) -> Reply {
    static LAST_SUCCESS: Mutex<Option<Instant>> = Mutex::new(None);
    let separator = if path.contains('?') { '&' } else { '?' };
    let path = format!("{path}{separator}timeout_ms={}", TIMEOUT.as_millis());
    loop {
        let failure = match http::ask(node, method, &path, &[], body) {
            Some(reply) if reply.status == 200 => {
                *LAST_SUCCESS.lock().unwrap() = Some(Instant::now());
                return reply;
            }
            Some(reply) => {
                let text = String::from_utf8_lossy(&reply.body).into_owned();
                // Overload, an election or a timeout.
                assert!(
                    [429, 503, 504].contains(&reply.status),
                    "{method} at {node}: {text:.400}"
                );
                text
            }
            None => "no response".to_owned(),
        };
        let last_success = *LAST_SUCCESS.lock().unwrap();
        let is_busy = last_success.is_some_and(|at| at.elapsed() < TIMEOUT / 2);
        assert!(is_busy, "{method} {path:.40} at {node}: {failure:.400}");
        thread::sleep(Duration::from_millis(100));
    }
}

fn post(node: &str, path: &str, body: &Value) -> Value {
    ask(node, "POST", path, body.to_string().as_bytes()).json()
}

/// A key of the largest size. All of them are in one group, which two of three nodes do not lead.
fn key(nth: usize) -> String {
    format!("{{t}}{nth:01021}")
}

fn path(nth: usize) -> String {
    format!("/kv/%7Bt%7D{nth:01021}")
}

fn at_once(count: usize, call: impl Fn(usize) + Sync) {
    thread::scope(|scope| {
        let call = &call;
        for nth in 0..count {
            scope.spawn(move || call(nth));
        }
    });
}

#[test]
#[ignore = "takes minutes; `cargo xtask test --all` runs it"]
fn largest_requests_and_answers_pass_every_node() {
    let cluster = cluster_with_long_election_timeout();
    let value = "v".repeat(MIB);
    for node in cluster.nodes.iter().map(|node| &*node.http) {
        at_once(9, |nth| {
            drop(ask(node, "PUT", &path(nth), value.as_bytes()));
        });

        // Each burst is more than a peer's lane holds.
        at_once(48, |nth| {
            assert!(ask(node, "GET", &path(nth % 9), &[]).body == value.as_bytes());
        });
        // A page takes about one such value from each group.
        at_once(16, |nth| {
            drop(ask(
                node,
                "PUT",
                &format!("/kv/wide{nth}"),
                value.as_bytes(),
            ));
        });
        // A debug build spends a CPU second on the JSON of each page, on the node's own thread.
        at_once(2, |_| {
            let page = ask(node, "GET", "/kv?prefix=wide", &[]);
            assert!(page.body.len() > MIB, "{} bytes", page.body.len());
        });

        let put = |nth| json!({"op": "put", "key": key(nth), "value": &value[..15_000]});
        let steps = Vec::from_iter((100..228).map(put));
        assert_eq!(
            post(node, "/txn", &json!({"then": steps}))["succeeded"],
            true
        );
        let read = post(
            node,
            "/txn",
            &json!({"then": [{"op": "get", "key": key(0)}]}),
        );
        assert!(read["results"][0]["value"] == *value);

        let put = |nth| json!({"op": "put", "key": format!("{{t}}b{nth}"), "value": &value[..450]});
        let writes = Vec::from_iter((0..4_096).map(put));
        let batch = post(node, "/batch", &json!({"writes": writes}));
        let results = batch["results"].as_array().unwrap().iter();
        assert_eq!(
            results.filter(|it| it["version"].is_object()).count(),
            4_096
        );

        let count = ask(node, "GET", "/count?prefix=%7Bt%7D", &[]).json();
        assert_eq!(count["count"], 9 + 128 + 4_096);
        let deleted = ask(node, "DELETE", "/kv?prefix=%7Bt%7D0", &[]).json();
        assert_eq!(deleted["deleted"], 9 + 128);
    }
}
