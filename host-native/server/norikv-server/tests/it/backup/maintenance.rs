//! Watches, saved cursors and a chain of incremental backups survive routine maintenance.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use norikv_client::{Client, Consistency, Expect, Watch};
use norikv_types::Version;
use tokio::runtime::Runtime;
use tokio::time::sleep;

use super::*;
use crate::client::client_of;
use crate::cluster::{Node, Started, alive, signal};
use crate::members::{address, join};
use crate::wait_for;

/// Every acknowledged put, in order. Each has a key of its own, and that key as its value.
type Ledger = Arc<Mutex<Vec<(String, Version)>>>;

type Watched = Arc<Mutex<BTreeMap<String, Version>>>;

struct Observers {
    runtime: Runtime,
    client: Client,
    store: PathBuf,
    ledger: Ledger,
    /// A cursor from before each step, and how many puts it covers at most.
    cursors: Vec<(String, usize)>,
}

#[test]
#[ignore = "takes minutes; `cargo xtask test --all` runs it"]
fn no_restart_drain_join_or_removal_ends_a_watch_or_a_chain() {
    let cluster = Cluster::start_with(tempfile::tempdir().unwrap(), &["--nodes", "5"]);
    let mut observers = Observers {
        runtime: Runtime::new().unwrap(),
        client: client_of(&Vec::from_iter(&cluster.nodes)),
        store: cluster.directory.path().join("backups"),
        ledger: Ledger::default(),
        cursors: Vec::new(),
    };
    json_lines(&backup(Some(&cluster), &observers.store, &["create"]));
    let watchers = Vec::from_iter((0..20).map(|number| {
        let prefix = if number < 10 { "busy/" } else { "quiet/" };
        let mut nodes = Vec::from_iter(&cluster.nodes);
        nodes.rotate_left(number % 5);
        let mut watch = client_of(&nodes).watch(prefix.as_bytes(), "");
        observers.runtime.block_on(watch.next()).unwrap();
        let watched = Watched::default();
        let task = observers
            .runtime
            .spawn(collect(watch, Arc::clone(&watched)));
        (prefix, watched, task)
    }));
    let stop = Arc::new(AtomicBool::new(false));
    let (client, ledger) = (observers.client.clone(), Arc::clone(&observers.ledger));
    let writer = observers
        .runtime
        .spawn(write(client, ledger, Arc::clone(&stop)));

    let _processes = maintain(&cluster, &mut observers);

    stop.store(true, Ordering::Relaxed);
    observers.runtime.block_on(writer).unwrap();
    observers.step(&cluster, || {});
    observers.check_saved_cursors(&cluster.nodes[0]);
    let restored = cluster_after_backup(&observers.store, "1", "2");
    json_lines(&backup(Some(&restored), &observers.store, &["restore"]));
    let rows = observers
        .puts("", 0)
        .into_keys()
        .map(|key| format!("{key}\t{key}\n"));
    let exported = restored.run(&["export", "--format", "tsv"]).stdout;
    assert!(
        exported == String::from_iter(rows).as_bytes(),
        "the restored keys differ"
    );
    for (prefix, watched, task) in watchers {
        let expected = observers.puts(prefix, 0);
        wait_for("every event", || {
            assert!(!task.is_finished(), "a watch of {prefix} has ended");
            (*watched.lock().unwrap() == expected).then_some(())
        });
    }
}

/// Two rolling restarts, a drain, a join and a removal.
fn maintain(cluster: &Cluster, observers: &mut Observers) -> Vec<Started> {
    let run = |args: &[&str]| succeed(&mut cluster.command(args));
    let (mut nodes, mut processes) = (cluster.nodes.clone(), Vec::new());
    for nth in (0..5).cycle().take(10) {
        let node = &mut nodes[nth];
        observers.step(cluster, || {
            run(&["cluster", "may-stop", &node.number.to_string(), "--wait"]);
            signal(node.pid, "TERM");
            wait_for("the node to stop", || (!alive(node.pid)).then_some(()));
            let process = node.restart();
            node.pid = process.0.id();
            processes.push(process);
            wait_for("the node to be ready", || node.ready().then_some(()));
        });
    }
    observers.step(cluster, || {
        run(&["cluster", "drain", "5"]);
        wait_for_replicas(&nodes[4].http, |count| count == 0);
    });
    observers.step(cluster, || {
        let invitation = cluster.directory.path().join("invitation");
        run(&["cluster", "invite", "--out", invitation.to_str().unwrap()]);
        processes.push(join(
            &cluster.directory.path().join("sixth"),
            &invitation,
            &address(144),
        ));
        wait_for_replicas(&address(144), |count| count >= 4);
    });
    observers.step(cluster, || {
        run(&["cluster", "remove", "4"]);
        wait_for("the removal", || {
            let map = http::get(&nodes[0].http, "/admin/map")?.json();
            let mut members = map["members"].as_array()?.iter();
            members.all(|member| member["node"] != 4).then_some(())
        });
    });
    processes
}

fn wait_for_replicas(address: &str, is_done: impl Fn(usize) -> bool) {
    wait_for("the replicas to move", || {
        let seen = http::get(address, "/meta/cluster")?.json();
        let groups = seen["groups"].as_array()?.iter();
        is_done(groups.filter(|group| !group["replica"].is_null()).count()).then_some(())
    });
}

impl Observers {
    /// Saves a cursor, changes a quiet key, runs `maintenance`, and takes an incremental backup.
    fn step(&mut self, cluster: &Cluster, maintenance: impl FnOnce()) {
        let scan = self.client.scan(b"", None, 1, Consistency::Linearizable);
        let cursor = norikv_api::cursor::format(&self.runtime.block_on(scan).unwrap().cursor);
        // One put of the writer may be in progress.
        self.cursors
            .push((cursor, self.ledger.lock().unwrap().len() + 1));
        let key = format!("quiet/{}", self.cursors.len());
        self.runtime.block_on(put(&self.client, &self.ledger, key));
        maintenance();
        let created = json_lines(&backup(Some(cluster), &self.store, &["create"]));
        assert_eq!(
            created[0]["changes_since"],
            self.cursors.len(),
            "{created:?}"
        );
    }

    fn check_saved_cursors(&self, node: &Node) {
        for (cursor, covered) in &self.cursors {
            let (watch, watched) = (client_of(&[node]).watch(b"", cursor), Watched::default());
            let task = self.runtime.spawn(collect(watch, Arc::clone(&watched)));
            let later = self.puts("", *covered);
            wait_for("the events after a saved cursor", || {
                assert!(!task.is_finished(), "the watch from {cursor} has ended");
                let watched = watched.lock().unwrap();
                later
                    .keys()
                    .all(|key| watched.contains_key(key))
                    .then_some(())
            });
            task.abort();
        }
    }

    fn puts(&self, prefix: &str, skipped: usize) -> BTreeMap<String, Version> {
        let ledger = self.ledger.lock().unwrap();
        let puts = ledger.iter().skip(skipped);
        puts.filter(|(key, _)| key.starts_with(prefix))
            .cloned()
            .collect()
    }
}

async fn put(client: &Client, ledger: &Ledger, key: String) {
    let version = client
        .put(key.as_bytes(), key.clone(), Expect::Any)
        .await
        .unwrap();
    ledger.lock().unwrap().push((key, version));
}

async fn write(client: Client, ledger: Ledger, stop: Arc<AtomicBool>) {
    for number in (0..u64::MAX).take_while(|_| !stop.load(Ordering::Relaxed)) {
        put(&client, &ledger, format!("busy/{number}")).await;
        sleep(Duration::from_millis(50)).await;
    }
}

/// Ends only if the watch fails or repeats an event.
async fn collect(mut watch: Watch, watched: Watched) {
    loop {
        for event in watch.next().await.unwrap().events {
            let key = String::from_utf8(event.key.to_vec()).unwrap();
            assert_eq!(watched.lock().unwrap().insert(key, event.version), None);
        }
    }
}
