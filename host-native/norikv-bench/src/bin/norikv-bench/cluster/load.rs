//! Closed-loop clients, and the window in which they are measured.
//!
//! **Invariant: a client has one call in flight, and every response is checked.** A wrong response is
//! an error. A call that the system rejects is counted separately.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use norikv_bench::cluster::{KEY_BYTES, VALUE_BYTES};
use norikv_bench::{
    Choice, Latencies, Percentiles, Times, is_value_of, scatter, write_key, write_value,
};
use norikv_client::{Client, Write};
use norikv_types::Prng;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::args::Workload;
use super::scans::SortedKeys;
use super::syncs::SyncCounter;
use super::transfers::Accounts;
use super::usage::{ByThread, Sample, Used, total};
use super::wire::{Answer, Call, Connection};

/// The load on one cluster. It remembers which keys were put.
#[derive(Debug)]
pub(super) struct Load {
    processes: Vec<u32>,
    times: Times,
    counts_syncs: bool,
    /// The keys below this index are stored for the gets and the scans.
    stored_count: u64,
    tally: Arc<Mutex<Tally>>,
}

/// The result of one workload at one number of clients in one round.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Cell {
    pub(super) operations: u64,
    pub(super) failed: u64,
    /// The error of the last failed call.
    pub(super) failure: Option<String>,
    pub(super) seconds: f64,
    #[serde(flatten)]
    pub(super) percentiles: Percentiles,
    /// Resource usage of all nodes per operation.
    pub(super) by_thread: ByThread,
    /// Processor time of the load generator for one operation.
    pub(super) generator_cpu_us: f64,
    /// Syncs of all nodes for one operation.
    pub(super) syncs: Option<f64>,
    /// The fewest transfers that one client completed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) fewest_of_a_client: Option<u64>,
    /// The backups that were completed in the window.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) backups: Option<u64>,
}

/// State shared by the clients. They run on one thread, so the lock is never contended.
#[derive(Debug, Default)]
struct Tally {
    /// Index of the next new key.
    next_index: u64,
    measurements: u64,
    /// Operations since the window opened.
    latencies: Latencies,
    failed: u64,
    failure: Option<String>,
    /// The transfers of each client since the window opened; empty in other workloads.
    by_client: Vec<u64>,
    backups: u64,
    should_stop: bool,
}

impl Load {
    pub(super) fn new(processes: Vec<u32>, times: Times, counts_syncs: bool) -> Self {
        Self {
            processes,
            times,
            counts_syncs,
            stored_count: 0,
            tally: Arc::default(),
        }
    }

    /// Puts the `count` keys that the gets will read.
    pub(super) async fn store(&mut self, connections: Vec<Connection>, count: u64) -> Result<()> {
        let step = connections.len();
        let mut clients = JoinSet::new();
        for (first, mut connection) in (0..).zip(connections) {
            clients.spawn(async move {
                for index in (first..count).step_by(step) {
                    let put = timeout(RESPONSE_TIMEOUT, put(&mut connection, index)).await;
                    if let Err(error) = put.context("a put got no response")?? {
                        bail!("a put failed: {error}");
                    }
                }
                Ok(())
            });
        }
        join_clients(&mut clients)
            .await
            .context("loading the initial keys")?;
        self.note_stored(count);
        Ok(())
    }

    /// Like [`store`](Self::store), in batches: single puts take too long for millions of keys.
    pub(super) async fn store_in_batches(&mut self, client: &Client, count: u64) -> Result<()> {
        for first in (0..count).step_by(BATCH_KEYS.into()) {
            let writes = Vec::from_iter((first..count).take(BATCH_KEYS.into()).map(|index| {
                let (mut key, mut value) = (vec![0; KEY_BYTES], vec![0; VALUE_BYTES]);
                write_key(index, &mut key);
                write_value(index, 0, &mut value);
                Write::put(key, value)
            }));
            for result in client.batch(writes).await? {
                result.context("loading the initial keys")?;
            }
        }
        self.note_stored(count);
        Ok(())
    }

    /// Waits, for a minute at most, until the nodes have finished the compactions of the first keys.
    pub(super) async fn wait_until_idle(&self) -> Result<()> {
        for _ in 0..600 {
            let before = Sample::take(&self.processes).await?;
            sleep(Duration::from_millis(100)).await;
            let after = Sample::take(&self.processes).await?;
            if total(&after.since(&before, 1.0)).cpu_us < 20_000.0 {
                break;
            }
        }
        Ok(())
    }

    fn note_stored(&mut self, count: u64) {
        self.stored_count = count;
        self.tally.lock().next_index = count;
    }

    /// Runs a client on each connection, and measures them after the warm-up.
    pub(super) async fn measure(
        &self,
        workload: Workload,
        connections: Vec<Connection>,
    ) -> Result<Cell> {
        let mut clients = JoinSet::new();
        let scanned_count = if workload.is_scan() {
            self.stored_count
        } else {
            0
        };
        let sorted = Arc::new(SortedKeys::new(scanned_count));
        for (seed, connection) in (0..).zip(connections) {
            let tally = Arc::clone(&self.tally);
            if matches!(workload, Workload::Put | Workload::Backup) {
                clients.spawn(put_loop(connection, tally));
            } else {
                // Each measurement reads other keys, or it would find its blocks in the cache.
                let seed = scatter(seed) ^ scatter(self.tally.lock().measurements << 32);
                let choice = Choice::uniform(self.stored_count, seed);
                let sorted = Arc::clone(&sorted);
                clients.spawn(read_loop(workload, connection, tally, choice, sorted));
            }
        }
        self.measure_clients(workload, clients).await
    }

    /// Like [`measure`](Self::measure), for transfers among `accounts`.
    pub(super) async fn measure_transfers(
        &self,
        workload: Workload,
        accounts: &Arc<Accounts>,
        connections: Vec<Connection>,
    ) -> Result<Cell> {
        self.tally.lock().by_client = vec![0; connections.len()];
        let mut clients = JoinSet::new();
        for (nth, connection) in connections.into_iter().enumerate() {
            let (tally, accounts) = (Arc::clone(&self.tally), Arc::clone(accounts));
            clients.spawn(transfer_loop(nth, connection, tally, accounts));
        }
        self.measure_clients(workload, clients).await
    }

    /// Notes that a backup is complete.
    pub(super) fn count_backup(&self) {
        self.tally.lock().backups += 1;
    }

    async fn measure_clients(
        &self,
        workload: Workload,
        mut clients: JoinSet<Result<()>>,
    ) -> Result<Cell> {
        self.tally.lock().measurements += 1;
        let cell = tokio::select! {
            cell = self.measure_window(workload) => cell?,
            Err(error) = join_clients(&mut clients) => return Err(error),
        };
        self.tally.lock().should_stop = true;
        let ended = timeout(RESPONSE_TIMEOUT, join_clients(&mut clients)).await;
        ended.context("a request got no response")??;
        let mut tally = self.tally.lock();
        tally.should_stop = false;
        tally.by_client.clear();
        Ok(cell)
    }

    async fn measure_window(&self, workload: Workload) -> Result<Cell> {
        sleep(self.times.warm_up).await;
        let before = Sample::take(&self.processes).await?;
        let (begin, own_before) = (self.open_window(), own_cpu_us());
        self.wait(self.times.measured).await?;
        if workload == Workload::Backup {
            self.wait_for_backup().await?;
        }
        let after = Sample::take(&self.processes).await?;
        let mut cell = {
            let tally = self.tally.lock();
            let count = tally.latencies.count() as f64;
            Cell {
                operations: tally.latencies.count(),
                failed: tally.failed,
                failure: tally.failure.clone(),
                seconds: begin.elapsed().as_secs_f64(),
                percentiles: tally.latencies.percentiles(),
                by_thread: after.since(&before, count),
                generator_cpu_us: (own_cpu_us() - own_before) / count,
                syncs: None,
                fewest_of_a_client: tally.by_client.iter().copied().min(),
                backups: (workload == Workload::Backup).then_some(tally.backups),
            }
        };
        if self.counts_syncs && workload == Workload::Put {
            cell.syncs = Some(self.count_syncs().await.context("counting syncs")?);
        }
        Ok(cell)
    }

    async fn count_syncs(&self) -> Result<f64> {
        let mut counter = SyncCounter::start(&self.processes).await?;
        self.open_window();
        self.wait(self.times.measured / 10).await?;
        counter.stop().await?;
        let operations = self.tally.lock().latencies.count();
        Ok(counter.count().await? as f64 / operations as f64)
    }

    fn open_window(&self) -> Instant {
        let mut tally = self.tally.lock();
        (tally.latencies, tally.failed, tally.failure) = (Latencies::new(), 0, None);
        tally.by_client.fill(0);
        tally.backups = 0;
        Instant::now()
    }

    /// Keeps the window open until it has a cut. The first backup may have taken its cut earlier,
    /// so this waits for the second.
    async fn wait_for_backup(&self) -> Result<()> {
        let completed = async {
            while self.tally.lock().backups < 2 {
                sleep(Duration::from_millis(10)).await;
            }
        };
        let completed = timeout(BACKUP_TIMEOUT, completed).await;
        completed.context("two backups took too long")
    }

    /// Waits for `time`, and then until the window has an operation.
    async fn wait(&self, time: Duration) -> Result<()> {
        sleep(time).await;
        let begin = Instant::now();
        while self.tally.lock().latencies.count() == 0 {
            if begin.elapsed() > RESPONSE_TIMEOUT {
                let reason = self.tally.lock().failure.take();
                let reason = reason.as_deref().unwrap_or("no response");
                bail!(
                    "no request succeeded in {} s: {reason}",
                    RESPONSE_TIMEOUT.as_secs()
                );
            }
            sleep(Duration::from_millis(10)).await;
        }
        Ok(())
    }
}

impl Cell {
    pub(super) fn per_second(&self) -> f64 {
        self.operations as f64 / self.seconds
    }

    /// Resource usage per operation, summed over all threads of all nodes.
    pub(super) fn used(&self) -> Used {
        total(&self.by_thread)
    }
}

impl Tally {
    /// Counts a call, and returns whether its client should continue.
    fn count(&mut self, begin: Instant, outcome: Outcome) -> bool {
        match outcome {
            Ok(()) => self.latencies.record(begin.elapsed()),
            Err(error) => (self.failed, self.failure) = (self.failed + 1, Some(error)),
        }
        !self.should_stop
    }
}

/// The result of a call. The error is the reason that the system gave.
pub(super) type Outcome = Result<(), String>;

/// Puts new keys, and reads the last one back.
async fn put_loop(mut connection: Connection, tally: Arc<Mutex<Tally>>) -> Result<()> {
    let mut last_stored = None;
    loop {
        let index = {
            let mut tally = tally.lock();
            tally.next_index += 1;
            tally.next_index - 1
        };
        let begin = Instant::now();
        let outcome = put(&mut connection, index).await?;
        if outcome.is_ok() {
            last_stored = Some(index);
        }
        if !tally.lock().count(begin, outcome) {
            break;
        }
    }
    if let Some(index) = last_stored
        && let Err(error) = get(&mut connection, index).await?
    {
        bail!("key {index} could not be read back: {error}");
    }
    Ok(())
}

async fn read_loop(
    workload: Workload,
    mut connection: Connection,
    tally: Arc<Mutex<Tally>>,
    mut choice: Choice,
    sorted: Arc<SortedKeys>,
) -> Result<()> {
    if let (Workload::ScanPerGroup, Connection::Http(http)) = (workload, &mut connection) {
        http.scan_per_group();
    }
    loop {
        let begin = Instant::now();
        let outcome = match workload {
            Workload::Scan | Workload::ScanPerGroup => {
                sorted.scan_after(&mut connection, choice.draw()).await?
            }
            Workload::Prefix => sorted.scan_prefix(&mut connection, choice.draw()).await?,
            _ => get(&mut connection, choice.draw()).await?,
        };
        if !tally.lock().count(begin, outcome) {
            return Ok(());
        }
    }
}

async fn transfer_loop(
    nth: usize,
    mut connection: Connection,
    tally: Arc<Mutex<Tally>>,
    accounts: Arc<Accounts>,
) -> Result<()> {
    let mut prng = Prng::new(nth as u64);
    loop {
        let begin = Instant::now();
        let outcome = accounts.transfer(&mut connection, &mut prng).await?;
        let mut tally = tally.lock();
        tally.by_client[nth] += u64::from(outcome.is_ok());
        if !tally.count(begin, outcome) {
            return Ok(());
        }
    }
}

pub(super) async fn put(connection: &mut Connection, index: u64) -> Result<Outcome> {
    let (key, value) = (&mut [0; KEY_BYTES], &mut [0; VALUE_BYTES]);
    write_key(index, key);
    write_value(index, 0, value);
    match connection.call(Call::Put { key, value }).await? {
        Answer::Stored => Ok(Ok(())),
        Answer::Failed(error) => Ok(Err(error)),
        other => bail!("the put of key {index} returned {other:?}"),
    }
}

pub(super) async fn get(connection: &mut Connection, index: u64) -> Result<Outcome> {
    let key = &mut [0; KEY_BYTES];
    write_key(index, key);
    match connection.call(Call::Get { key }).await? {
        Answer::Value(value) => ensure!(
            is_value_of(index, 0, &value, VALUE_BYTES),
            "key {index} has a value that was never written"
        ),
        Answer::Failed(error) => return Ok(Err(error)),
        _ => bail!("key {index} was stored but was not found"),
    }
    Ok(Ok(()))
}

/// Waits for all clients, or for the first error.
async fn join_clients(clients: &mut JoinSet<Result<()>>) -> Result<()> {
    while let Some(client) = clients.join_next().await {
        client??;
    }
    Ok(())
}

/// Processor time of this process so far.
fn own_cpu_us() -> f64 {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    time.tv_sec as f64 * 1e6 + time.tv_nsec as f64 / 1e3
}

/// A backup may wait a minute or more for its cut.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(300);
const BATCH_KEYS: u16 = 4_096;
/// How long a system may be unresponsive before the measurement fails.
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

#[cfg(test)]
mod tests;
