//! Runs transactions across groups, snapshots and backups under faults.
//!
//! **Invariant: a run that did too little fails.** Its checks would hold for a cluster that rejects
//! everything.

mod clients;
mod parcels;
mod report;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use norikv_client::{Client, Config};
use tokio::time::{sleep, timeout};

use self::clients::Clients;
pub use self::report::{BankCounts, ListCounts, TransactionsReport};
use crate::backups::Spare;
use crate::bank;
use crate::cluster::{Cluster, Settings, Wiring};
use crate::judgement::millis;
use crate::lists::Lists;
use crate::load::{Load, LoadOptions, Progress};
use crate::plan::Plan;
use crate::run::{Faults, Options};
use crate::violation::{Findings, Violation};
use crate::worker::Failures;

/// Runs a bank, list-append transactions and backups under the faults of the seed's plan.
///
/// With a `delay`, every packet between nodes takes that long, and there is no other fault. Then
/// every backup must succeed.
///
/// # Errors
/// When the run cannot be carried out. A violation is part of the report, not an error. No process
/// is left running if the future is dropped or fails.
pub async fn transactions(
    options: &Options,
    delay: Option<Duration>,
    progress: &(dyn Fn(Progress) + Sync),
) -> Result<TransactionsReport> {
    let findings = Arc::new(Findings::new());
    let cluster = Arc::new(Cluster::start(&options.settings, Wiring::Relayed).await?);
    let lists = Lists::new(serve_redis(&cluster).await?, cluster.placement()?);
    let lists = Arc::new(lists);
    let client = Client::new(Config::new(cluster.endpoints(1)));
    bank::open(&client).await?;
    parcels::create(&client).await?;

    let mut scope = options.scope();
    scope.disks = cluster.disks.is_ok();
    if let Some(delay) = delay {
        cluster.mesh.delay_all(delay);
        scope.duration = Duration::ZERO;
    }
    let load_options = LoadOptions {
        seed: options.seed,
        clients: options.clients.div_ceil(4),
        epoch: options.epoch,
        failures: Failures::Expected,
    };
    let mut load = Load::start(&cluster, &findings, load_options)?;
    let mut clients = Clients::start(options, delay.is_some(), &cluster, &lists, &findings)?;
    let plan = Plan::draw(options.seed, &scope);
    let mut faults = Faults::start(&cluster, &findings, &load, plan, options.pace)?;
    tokio::select! {
        () = sleep(options.duration) => {}
        () = findings.first() => {}
        () = load.report_progress(progress, || faults.begun()) => {}
    }
    let (in_time, lists_in_time) = (clients.counts(), lists.committed().across_groups);
    faults.end().await?;
    let missing = |bank: BankCounts| {
        let in_bank = bank.missing(delay.is_none());
        in_bank.or_else(|| lists.committed().missing())
    };
    // A cut waits 99 times as long as the last one paused, which may outlast a short run.
    let has_each_kind = async {
        while missing(clients.counts()).is_some() {
            sleep(POLL_INTERVAL).await;
        }
    };
    tokio::select! {
        () = has_each_kind => {}
        () = sleep(OVERTIME) => {}
        () = findings.first() => {}
    }
    cluster.mesh.heal();
    clients.stop().await?;
    load.stop().await?;
    let seconds = load.started().elapsed().as_secs();
    faults.restore_and_check_relays().await;

    let mut bank = clients.counts();
    bank.backups_in_time = in_time.backups();
    let shortfall = missing(bank).map(|what| format!("no {what} succeeded"));
    let shortfall =
        shortfall.or_else(|| in_time.shortfall(lists_in_time, options.duration, delay.is_some()));
    let committed = lists.committed();
    let mut list_counts = ListCounts {
        across_groups: committed.across_groups,
        scripts: committed.scripts,
        mgets: committed.mgets,
        ..ListCounts::default()
    };
    let mut unlocked_ms = None;
    let at_rest = async {
        if findings.any() {
            return Ok(());
        }
        unlocked_ms = Some(millis(unlocked(&cluster, &client).await?));
        let balances = bank::read(&client)
            .await
            .context("reading the bank at rest")?;
        balances.check("the read at rest")?;
        lists.read_all().await?;
        judge_lists(&lists, &options.settings, &mut list_counts).await?;
        restore_backups(&clients, &options.settings, &mut bank).await
    };
    if let Err(error) = at_rest.await {
        findings.add(Violation::from_error(&error));
    }
    if !findings.any()
        && let Some(error) = shortfall
    {
        let error = format!("{error}; the last failure: {}", clients.last_failure());
        findings.add(Violation::Inconclusive { why: error });
    }
    let mut judgement = load.judge().await;
    judgement.clients = options.clients;
    Ok(TransactionsReport {
        delay_ms: delay.map(millis),
        bank,
        lists: list_counts,
        unlocked_ms,
        run: faults.report(options, seconds, judgement),
    })
}

/// Restarts each node with a Redis port and scripts, and returns those addresses.
async fn serve_redis(cluster: &Cluster) -> Result<Vec<SocketAddr>> {
    let mut addresses = Vec::new();
    cluster.ready().await?;
    for node in cluster.nodes() {
        addresses.push(node.enable_redis()?);
        node.kill().await;
        node.start().await?;
        cluster.ready().await?;
    }
    Ok(addresses)
}

/// Waits until every group has a leader and no node reports a lock. Returns how long that took.
async fn unlocked(cluster: &Cluster, client: &Client) -> Result<Duration> {
    let since = Instant::now();
    let mut seen = "no node responds".to_owned();
    let poll = async {
        while let Err(error) = has_no_lock(cluster, client).await {
            seen = format!("{error:#}");
            sleep(POLL_INTERVAL).await;
        }
    };
    match timeout(UNLOCK_TIMEOUT, poll).await {
        Ok(()) => Ok(since.elapsed()),
        Err(_elapsed) => Err(Violation::NotConverged { seen }.into()),
    }
}

async fn has_no_lock(cluster: &Cluster, client: &Client) -> Result<()> {
    let mut leaderless = BTreeSet::from_iter(cluster.placement()?.groups().map(|group| group.0));
    for node in cluster.nodes() {
        let report = client.report_of(&node.http).await?;
        let (number, locks) = (node.number, &report.locks);
        ensure!(locks.is_empty(), "node {number} reports {locks:?}");
        // Only its leader reports the locks of a group.
        for group in report.view.groups {
            if group.replica.is_some_and(|own| own.role == "leader") {
                leaderless.remove(&group.group);
            }
        }
    }
    ensure!(leaderless.is_empty(), "no node leads {leaderless:?}");
    Ok(())
}

/// Writes the history into the run's directory, and has it checked.
async fn judge_lists(lists: &Lists, settings: &Settings, counts: &mut ListCounts) -> Result<()> {
    let history = lists.take_history();
    [counts.committed, counts.refused, counts.unknown] = history.counts();
    std::fs::write(settings.directory.join(HISTORY_FILE), history.to_json())?;
    counts.planted_anomalies = tokio::task::spawn_blocking(move || history.judge()).await??;
    Ok(())
}

/// Restores every backup that succeeded, and checks its total.
async fn restore_backups(
    clients: &Clients,
    settings: &Settings,
    counts: &mut BankCounts,
) -> Result<()> {
    let spare = Spare::start(&settings.binary, &settings.directory).await?;
    let mut states = BTreeSet::new();
    for backup in clients.backups() {
        let restored = spare.restore(&settings.binary, clients.store(), &backup);
        let balances = restored.await?;
        balances.check(&format!("backup {}", backup.number))?;
        states.insert(balances);
        counts.restored += 1;
        counts.restored_states = states.len() as u64;
    }
    spare.stop().await
}

const HISTORY_FILE: &str = "list-append.jsonl";
/// How long the clients may go on after the plan, until each kind of call has succeeded once. A
/// backup asks for its cut this long.
const OVERTIME: Duration = Duration::from_secs(600);
const UNLOCK_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
