//! The tasks that use the cluster during a run: tellers, readers, list clients and backups.

use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use norikv_client::{Client, Config, Error};
use norikv_types::{ErrorKind, Prng};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::parcels;
use super::report::BankCounts;
use crate::backups::{Backup, Store};
use crate::bank::{self, Balances, Teller, Transfer};
use crate::cluster::Cluster;
use crate::lists::Lists;
use crate::redis::Failure;
use crate::run::Options;
use crate::violation::{Findings, Violation};
use crate::worker::retrying;

/// The running tasks. They are aborted when this is dropped.
#[derive(Debug)]
pub(super) struct Clients {
    shared: Arc<Shared>,
    stop: watch::Sender<bool>,
    tasks: JoinSet<()>,
}

#[derive(Debug)]
struct Shared {
    cluster: Arc<Cluster>,
    findings: Arc<Findings>,
    lists: Arc<Lists>,
    store: Store,
    are_tellers_paused: AtomicBool,
    stop: watch::Receiver<bool>,
    counts: Mutex<BankCounts>,
    backups: Mutex<Vec<Backup>>,
    last_failure: Mutex<Option<String>>,
}

/// A way to read all accounts, or to count all parcels, at one moment.
#[derive(Debug, Clone, Copy)]
enum Reader {
    Transaction,
    Snapshot,
    Scan,
    Get,
    Count,
}

impl Clients {
    /// Half of the clients are tellers, and a quarter append to lists. `is_delayed` says that slow
    /// links are the only fault.
    pub(super) fn start(
        options: &Options,
        is_delayed: bool,
        cluster: &Arc<Cluster>,
        lists: &Arc<Lists>,
        findings: &Arc<Findings>,
    ) -> Result<Self> {
        let (settings, (stop, stopping)) = (&options.settings, watch::channel(false));
        let shared = Arc::new(Shared {
            cluster: Arc::clone(cluster),
            findings: Arc::clone(findings),
            store: Store::new(&settings.binary, settings.directory.join("backups")),
            lists: Arc::clone(lists),
            are_tellers_paused: AtomicBool::new(false),
            stop: stopping.clone(),
            counts: Mutex::default(),
            backups: Mutex::default(),
            last_failure: Mutex::default(),
        });
        let client = |first| {
            let endpoints = cluster.endpoints(first);
            Client::new(if is_delayed {
                Config::new(endpoints)
            } else {
                retrying(endpoints)
            })
        };
        let (mut prng, mut tasks) = (Prng::new(!options.seed), JoinSet::new());
        for number in 1..=options.clients.div_ceil(2) {
            let teller = Teller::new(
                number,
                prng.next_u64(),
                client(number),
                cluster.placement()?,
            );
            tasks.spawn(Arc::clone(&shared).transfer(teller, prng.fork()));
        }
        for _ in 0..options.clients.div_ceil(4) {
            tasks.spawn(Arc::clone(lists).run(prng.fork(), Arc::clone(findings), stopping.clone()));
        }
        // Over slow links, a snapshot would use up the pauses of minutes, and a read of all
        // accounts would stop the tellers for seconds.
        if !is_delayed {
            tasks.spawn(Arc::clone(&shared).read(Reader::Transaction, client(1)));
            tasks.spawn(Arc::clone(&shared).read(Reader::Snapshot, client(2)));
            tasks.spawn(Arc::clone(&shared).read(Reader::Scan, client(3)));
            tasks.spawn(Arc::clone(&shared).read(Reader::Get, client(4)));
            tasks.spawn(Arc::clone(&shared).read(Reader::Count, client(5)));
            tasks.spawn(Arc::clone(&shared).rename(client(1), prng.fork()));
            tasks.spawn(Arc::clone(&shared).export(settings.binary.clone()));
            tasks.spawn(Arc::clone(&shared).read_by_script(prng.fork()));
        }
        let backups = Arc::clone(&shared);
        tasks.spawn(async move {
            let mut stopping = stopping;
            // A backup may wait minutes for its cut, so the last one is abandoned.
            tokio::select! {
                () = backups.back_up(!is_delayed) => {}
                _ = stopping.wait_for(|stop| *stop) => {}
            }
        });
        Ok(Self {
            shared,
            stop,
            tasks,
        })
    }

    /// Stops the clients after their current calls.
    pub(super) async fn stop(&mut self) -> Result<()> {
        self.stop.send_replace(true);
        while let Some(ended) = self.tasks.join_next().await {
            ended.context("a client")?;
        }
        Ok(())
    }

    pub(super) fn counts(&self) -> BankCounts {
        *self.shared.counts.lock()
    }

    /// The backups that succeeded.
    pub(super) fn backups(&self) -> Vec<Backup> {
        self.shared.backups.lock().clone()
    }

    pub(super) fn store(&self) -> &Store {
        &self.shared.store
    }

    pub(super) fn last_failure(&self) -> String {
        let last = self.shared.last_failure.lock().clone();
        last.unwrap_or_else(|| "none".to_owned())
    }
}

impl Reader {
    const fn name(self) -> &'static str {
        match self {
            Self::Transaction => "a transactional read",
            Self::Snapshot => "a snapshot",
            Self::Scan => "a scan",
            Self::Get => "a get of all accounts",
            Self::Count => "a count",
        }
    }
}

impl Shared {
    async fn transfer(self: Arc<Self>, mut teller: Teller, mut prng: Prng) {
        while !*self.stop.borrow() {
            if !self.are_tellers_paused.load(Ordering::Relaxed)
                && let Err(violation) = self.transfer_once(&mut teller, &mut prng).await
            {
                return self.findings.add(violation);
            }
            sleep(prng.duration(Duration::ZERO, THINK_MAX)).await;
        }
    }

    async fn transfer_once(&self, teller: &mut Teller, prng: &mut Prng) -> Result<(), Violation> {
        if prng.below(3) == 0 {
            let node = self.lists.random_node(prng);
            let transfer = teller.transfer_by_script(node).await?;
            self.count(&transfer);
            match transfer {
                Transfer::Committed { .. } => self.counts.lock().script_transfers += 1,
                Transfer::Declined => {}
                Transfer::Failed(failure) => self.script_failed("a transfer by script", &failure),
            }
        } else {
            let transfer = teller.transfer().await?;
            self.count(&transfer);
            if let Transfer::Failed(error) = transfer {
                self.failed("a transfer", &error);
            }
        }
        Ok(())
    }

    fn count<E>(&self, transfer: &Transfer<E>) {
        let mut counts = self.counts.lock();
        match transfer {
            Transfer::Committed { across_groups } => {
                counts.transfers += 1;
                counts.transfers_across_groups += u64::from(*across_groups);
            }
            Transfer::Declined => counts.transfers_declined += 1,
            Transfer::Failed(_) => counts.transfers_failed += 1,
        }
    }

    async fn read_by_script(self: Arc<Self>, mut prng: Prng) {
        let name = "a read by script";
        while !*self.stop.borrow() {
            let read = bank::read_by_script(self.lists.random_node(&mut prng));
            match self.race_then_pause_tellers(read).await {
                Ok(balances) => {
                    self.counts.lock().script_reads += 1;
                    if let Err(violation) = balances.check(name) {
                        return self.findings.add(violation);
                    }
                }
                Err(failure) => {
                    self.counts.lock().script_reads_failed += 1;
                    self.script_failed(name, &failure);
                }
            }
            sleep(SCRIPT_READ_INTERVAL).await;
        }
    }

    /// A script that reads all accounts conflicts with every transfer, and might never succeed. So
    /// only its first runs compete with the tellers.
    async fn race_then_pause_tellers<T>(&self, read: impl Future<Output = T>) -> T {
        let mut read = pin!(read);
        if let Ok(result) = timeout(SCRIPT_RACE, &mut read).await {
            return result;
        }
        self.are_tellers_paused.store(true, Ordering::Relaxed);
        let during_pause = timeout(TELLER_PAUSE_MAX, &mut read).await;
        self.are_tellers_paused.store(false, Ordering::Relaxed);
        match during_pause {
            Ok(result) => result,
            Err(_elapsed) => read.await,
        }
    }

    async fn read(self: Arc<Self>, reader: Reader, client: Client) {
        while !*self.stop.borrow() {
            let name = reader.name();
            let check = |balances: Balances| balances.check(name);
            let verdict = match reader {
                Reader::Transaction => bank::read(&client).await.map(check),
                Reader::Snapshot => bank::snapshot(&client).await.map(check),
                Reader::Scan => bank::scan(&client).await.map(check),
                Reader::Get => bank::get_many(&client).await.map(check),
                Reader::Count => parcels::count(&client).await,
            };
            {
                let counts = &mut *self.counts.lock();
                *match (reader, verdict.is_ok()) {
                    (Reader::Transaction, true) => &mut counts.reads,
                    (Reader::Transaction, false) => &mut counts.reads_failed,
                    (Reader::Snapshot, true) => &mut counts.snapshots,
                    (Reader::Snapshot, false) => &mut counts.snapshots_failed,
                    (Reader::Scan, true) => &mut counts.scans,
                    (Reader::Scan, false) => &mut counts.scans_failed,
                    (Reader::Get, true) => &mut counts.gets,
                    (Reader::Get, false) => &mut counts.gets_failed,
                    (Reader::Count, true) => &mut counts.counts,
                    (Reader::Count, false) => &mut counts.counts_failed,
                } += 1;
            }
            match verdict {
                Ok(Ok(())) => {}
                Ok(Err(violation)) => return self.findings.add(violation),
                Err(error) => self.failed(name, &error),
            }
            sleep(READ_INTERVAL).await;
        }
    }

    async fn rename(self: Arc<Self>, client: Client, mut prng: Prng) {
        while !*self.stop.borrow() {
            match parcels::rename(&client, &mut prng).await {
                Ok(()) => self.counts.lock().renames += 1,
                Err(error) => {
                    self.counts.lock().renames_failed += 1;
                    self.failed("a rename", &error);
                }
            }
            sleep(prng.duration(Duration::ZERO, THINK_MAX)).await;
        }
    }

    async fn export(self: Arc<Self>, binary: PathBuf) {
        while !*self.stop.borrow() {
            match bank::export(&binary, &self.cluster.endpoints(1)).await {
                Ok(balances) => {
                    self.counts.lock().exports += 1;
                    if let Err(violation) = balances.check("an export") {
                        return self.findings.add(violation);
                    }
                }
                Err(error) => {
                    self.counts.lock().exports_failed += 1;
                    *self.last_failure.lock() = Some(format!("an export: {error:#}"));
                }
            }
            sleep(EXPORT_INTERVAL).await;
        }
    }

    async fn back_up(&self, may_fail: bool) {
        loop {
            // The pause comes first, so that even the first backup meets transfers.
            sleep(BACKUP_INTERVAL).await;
            let full = self.counts.lock().backups().is_multiple_of(CHAIN_LENGTH);
            match self.store.create(&self.cluster, full).await {
                Ok(backup) if backup.cut != "moment" => {
                    let seen = format!(
                        "backup {} ends at a cut of the kind {}",
                        backup.number, backup.cut
                    );
                    return self.findings.add(Violation::NotAtomic { seen });
                }
                Ok(backup) => {
                    let mut counts = self.counts.lock();
                    counts.full_backups += u64::from(backup.changes_since.is_none());
                    counts.incremental_backups += u64::from(backup.changes_since.is_some());
                    counts.backups_of_one_moment += 1;
                    self.backups.lock().push(backup);
                }
                Err(error) => {
                    self.counts.lock().backups_failed += 1;
                    let message = format!("{error:#}");
                    if !may_fail {
                        return self.findings.add(Violation::Failure { message });
                    }
                    *self.last_failure.lock() = Some(message);
                }
            }
        }
    }

    /// Notes a failed script. It is a violation if no fault explains it.
    fn script_failed(&self, call: &str, failure: &Failure) {
        let message = format!("{call}: {failure}");
        if matches!(failure, Failure::Unexpected(_)) {
            self.findings.add(Violation::Failure { message });
        } else {
            *self.last_failure.lock() = Some(message);
        }
    }

    /// Notes a failed call. It is a violation if no fault explains it.
    fn failed(&self, call: &str, error: &Error) {
        let message = format!("{call}: {error}");
        let is_unexpected = match error {
            Error::Refused(body) => matches!(
                body.code,
                ErrorKind::Invalid
                    | ErrorKind::TooLarge
                    | ErrorKind::IdempotencyMismatch
                    | ErrorKind::Corrupt
                    | ErrorKind::SeveralGroups
                    | ErrorKind::NotANumber
                    | ErrorKind::Overflow
            ),
            Error::Foreign { .. } => true,
            _ => false,
        };
        if is_unexpected {
            self.findings.add(Violation::Failure { message });
        } else {
            *self.last_failure.lock() = Some(message);
        }
    }
}

const THINK_MAX: Duration = Duration::from_millis(40);
const READ_INTERVAL: Duration = Duration::from_millis(100);
const EXPORT_INTERVAL: Duration = Duration::from_secs(1);
const SCRIPT_READ_INTERVAL: Duration = Duration::from_secs(1);
const SCRIPT_RACE: Duration = Duration::from_millis(500);
const TELLER_PAUSE_MAX: Duration = Duration::from_secs(1);
const BACKUP_INTERVAL: Duration = Duration::from_secs(1);
/// A full backup, and the incremental ones that follow it.
const CHAIN_LENGTH: u64 = 4;
