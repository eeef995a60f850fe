//! Backups and exports of a bank whose accounts are in several groups.

use std::io::BufReader;
use std::process::Stdio;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use norikv_client::{Client, Config, Txn, TxnStep};
use tokio::runtime::Runtime;
use tokio::sync::RwLock;

use super::*;
use crate::cluster::{Started, next_line};
use crate::wait_for;

const ACCOUNTS: u64 = 40;
const BALANCE: i64 = 1_000;
const CLIENTS: u64 = 8;

/// Starts clients that keep moving money. Dropping the runtime ends them, and locking `gate`
/// suspends them.
fn start_transfers(cluster: &Cluster, done: &Arc<AtomicU64>, gate: &Arc<RwLock<()>>) -> Runtime {
    let runtime = Runtime::new().unwrap();
    let config = Config::new(cluster.nodes.iter().map(|node| node.http.clone()));
    let client = runtime.block_on(async { Client::new(config) });
    let account = |nth: u64| format!("account:{}", nth % ACCOUNTS);
    let deposits = (0..ACCOUNTS).map(|nth| TxnStep::increment(account(nth), BALANCE));
    let opening = Txn::new(deposits.collect());
    runtime.block_on(client.execute(&opening)).unwrap();
    for first in 0..CLIENTS {
        let (client, done, gate) = (client.clone(), Arc::clone(done), Arc::clone(gate));
        runtime.spawn(async move {
            for nth in 0..u64::MAX {
                // Amounts differ, so that two torn transfers hardly cancel each other.
                let (from, amount) = (
                    first * 5 + nth * 7,
                    (first + nth % 97 * 8 + 1).cast_signed(),
                );
                let steps = vec![
                    TxnStep::increment(account(from), -amount),
                    TxnStep::increment(account(from + 1 + nth % 13), amount),
                ];
                let _open = gate.read().await;
                let is_done = client.execute(&Txn::new(steps)).await.is_ok();
                done.fetch_add(is_done.into(), Ordering::Relaxed);
            }
        });
    }
    runtime
}

/// Runs `step`, which waits for a cut, while the transfers continue.
///
/// Cuts pause writes for at most 1 % of the time. On a slow machine a pause is long, so the next one
/// is minutes away. Only then are the transfers suspended, which allows a cut without a pause.
fn await_cut<T: Send>(bank: &Cluster, gate: &RwLock<()>, step: impl FnOnce() -> T + Send) -> T {
    const WAIT_MAX: Duration = Duration::from_secs(10);
    let started = Instant::now();
    thread::scope(|scope| {
        let step = scope.spawn(step);
        while !step.is_finished() {
            if started.elapsed() > WAIT_MAX && time_paused(bank) * 100 > WAIT_MAX {
                let _closed = gate.blocking_write();
                return step.join().unwrap();
            }
            thread::sleep(Duration::from_millis(100));
        }
        step.join().unwrap()
    })
}

/// How long cuts have paused writes, at the node where that is longest.
fn time_paused(bank: &Cluster) -> Duration {
    let per_node = bank.nodes.iter().filter_map(|node| {
        let metrics = String::from_utf8(http::get(&node.http, "/metrics")?.body).unwrap();
        let mut lines = metrics.lines();
        let total =
            lines.find_map(|line| line.strip_prefix("norikv_cut_pause_milliseconds_total "));
        Some(total?.parse::<u64>().unwrap())
    });
    Duration::from_millis(per_node.max().unwrap_or(0))
}

/// Exports the accounts with `flags`, and checks their total.
fn expect_total(cluster: &Cluster, flags: &[&str], what: &str) -> String {
    let tsv = succeed(cluster.command(&["export"]).args(flags));
    let balances = tsv.lines().map(|line| line.split_once('\t').unwrap().1);
    let balances = Vec::from_iter(balances.map(|balance| balance.parse::<i64>().unwrap()));
    assert_eq!(balances.len() as u64, ACCOUNTS, "{what}: {tsv}");
    let total = BALANCE * ACCOUNTS.cast_signed();
    assert_eq!(balances.iter().sum::<i64>(), total, "{what}: {tsv}");
    tsv
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn every_backup_and_snapshot_during_transfers_has_the_same_total() {
    let (bank, directory) = (Cluster::start(), TempDir::new().unwrap());
    let (store, done, gate) = (directory.path(), Arc::default(), Arc::default());
    let transfers = start_transfers(&bank, &done, &gate);
    let await_transfers = || {
        let before = done.load(Ordering::Relaxed);
        wait_for("transfers", || {
            (done.load(Ordering::Relaxed) > before + CLIENTS).then_some(())
        });
    };

    // A full backup, one from a new watch, and then two of a service that keeps its watch.
    await_transfers();
    let mut made = await_cut(&bank, &gate, || {
        json_lines(&backup(Some(&bank), store, &["create"]))
    });
    await_transfers();
    let mut every = bank.command(&["--output", "json", "backup", "create", "--every", "100ms"]);
    let mut service = Started(every.arg(store).stdout(Stdio::piped()).spawn().unwrap());
    let mut lines = BufReader::new(service.0.stdout.take().unwrap());
    made.extend((0..3).map(|_| await_cut(&bank, &gate, || next_line(&mut lines).unwrap())));
    drop(service);
    await_transfers();
    for (base, line) in [None, Some(1), Some(2), Some(3)].into_iter().zip(&made) {
        assert_eq!(line["changes_since"].as_u64(), base, "{line}");
        assert_eq!(line["cut"], "moment", "{line}");
    }
    await_cut(&bank, &gate, || expect_total(&bank, &[], "an export"));
    await_cut(&bank, &gate, || {
        expect_total(&bank, &["--snapshot"], "a snapshot")
    });
    succeed(&mut bank.command(&["put", "other", "no number"]));
    await_transfers();
    await_cut(&bank, &gate, || {
        expect_total(&bank, &["--snapshot", "--prefix", "account:"], "a prefix")
    });
    drop((transfers, bank));

    let verified = json_lines(&backup(None, store, &["verify"]));
    assert_eq!(verified[0]["cuts"]["moment"][3], 4, "{verified:?}");
    let list = succeed(norikv().args(["backup", "list"]).arg(store));
    assert!(list.matches("moment").count() >= made.len(), "{list}");

    // Every backup has every account, so each restore replaces all of the one before.
    let new = Cluster::start_with(TempDir::new().unwrap(), &["--nodes", "1"]);
    let mut states = Vec::new();
    for number in ["1", "2", "3", "4"] {
        let args = [
            "restore",
            "--backup",
            number,
            "--prefix",
            "account:",
            "--overwrite",
        ];
        let restored = json_lines(&backup(Some(&new), store, &args));
        assert_eq!(restored[0]["cut"], "moment", "{restored:?}");
        states.push(expect_total(&new, &[], &format!("backup {number}")));
    }
    assert_ne!(states[0], states[3], "no transfer ran");
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn token_with_prefixes_exports_a_snapshot_of_its_keys_only() {
    let cluster = Closed::start(&[]);
    cluster.ok("put cart:1 apple");
    cluster.ok("token create shop --scope read --prefix cart: --out shop.token");
    let export = "export carts.tsv --snapshot --token-file shop.token";
    cluster.ok(&format!("{export} --prefix cart:"));
    cluster.ok("del cart:1");
    cluster.rejects(export, &["token", "cart:"]);
    let kept = fs::read_to_string(cluster.path("carts.tsv")).unwrap();
    assert_eq!(kept, "cart:1\tapple\n");
}
