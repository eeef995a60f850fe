//! Generates the load, and the requests of a small client beside it.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use norikv_bench::Latencies;
use norikv_types::Prng;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::Workload;
use super::target::{Endpoint, Target};
use crate::cluster::transfers::Accounts;
use crate::cluster::wire::{Answer, Call, Connection};

#[derive(Debug, Clone, Copy)]
pub(super) enum Offer {
    /// Closed-loop: each client waits for its response, and honours `Retry-After`.
    Clients(u32),
    /// Open-loop, as long as at most [`OUTSTANDING_MAX`] requests are in progress.
    PerSecond(f64),
}

/// The time in which requests are counted.
#[derive(Debug, Clone, Copy)]
pub(super) struct Period {
    pub(super) start: Instant,
    pub(super) end: Instant,
}

#[derive(Debug, Default)]
pub(super) struct Tally {
    /// Of the requests that succeeded.
    pub(super) latencies: Latencies,
    pub(super) rejected: u64,
    pub(super) failed: u64,
}

enum Outcome {
    Succeeded,
    Rejected,
    Failed,
}

/// One client of the load.
struct Worker {
    endpoint: Endpoint,
    /// `None` before the first request, and after one that got no response.
    connection: Option<Connection>,
    workload: Workload,
    /// `None` for transfers.
    value: Option<Arc<[u8]>>,
    accounts: Arc<Accounts>,
    prng: Prng,
}

impl Period {
    /// Begins after a warm-up.
    pub(super) fn from_now(length: Duration) -> Self {
        let start = Instant::now() + length / 10;
        Self {
            start,
            end: start + length,
        }
    }

    pub(super) fn rate(self, count: u64) -> f64 {
        count as f64 / (self.end - self.start).as_secs_f64()
    }
}

/// Applies `offer` from now until the end of `period`. The clients then disconnect.
pub(super) async fn apply_load(
    target: &Target,
    workload: Workload,
    offer: Offer,
    period: Period,
) -> Tally {
    let (count, spacing) = match offer {
        Offer::Clients(count) => (count, Duration::ZERO),
        Offer::PerSecond(rate) => {
            // With this many, each client's request has ended before its next one is due.
            let spacing = Duration::from_secs_f64(1.0 / rate);
            let count = (1..OUTSTANDING_MAX).find(|count| spacing * *count >= TIMEOUT);
            (count.unwrap_or(OUTSTANDING_MAX), spacing)
        }
    };
    let mut prng = Prng::new(1);
    // Random, so that no system gains from compression.
    let value = workload
        .value_bytes()
        .map(|bytes| Arc::from_iter((0..bytes).map(|_| prng.next_u64().to_le_bytes()[0])));
    let tally = Arc::new(Mutex::new(Tally::default()));
    let mut workers = JoinSet::new();
    for (number, endpoint) in (0..count).zip(target.load_endpoints.iter().cycle()) {
        let mut worker = Worker {
            endpoint: endpoint.clone(),
            connection: None,
            workload,
            value: value.clone(),
            accounts: Arc::clone(&target.accounts),
            prng: prng.fork(),
        };
        let tally = Arc::clone(&tally);
        let mut due = Instant::now() + spacing * number;
        workers.spawn(async move {
            loop {
                if due > Instant::now() {
                    sleep_until(due).await;
                }
                due += spacing * count;
                let sent_at = Instant::now();
                let outcome = worker.send().await;
                if (period.start..period.end).contains(&Instant::now()) {
                    tally.lock().add(&outcome, sent_at.elapsed());
                }
                if matches!((offer, outcome), (Offer::Clients(_), Outcome::Rejected)) {
                    sleep(RETRY_AFTER).await;
                }
            }
        });
    }
    sleep_until(period.end).await;
    workers.shutdown().await;
    std::mem::take(&mut tally.lock())
}

/// Sends 20 requests per second during `period`, puts and gets in turn, and waits for all responses.
/// A request that fails counts with the whole timeout.
pub(super) async fn send_small_requests(target: &Target, period: Period) -> Latencies {
    let mut requests = JoinSet::new();
    let pools = target
        .small_endpoints
        .iter()
        .map(|endpoint| Arc::new((endpoint.clone(), Mutex::new(Vec::new()))));
    for (number, pool) in (0..).zip(Vec::from_iter(pools).into_iter().cycle()) {
        let due = period.start + Duration::from_millis(50) * number;
        if due >= period.end {
            break;
        }
        sleep_until(due).await;
        let request = async move {
            let (endpoint, idle) = &*pool;
            let reused = idle.lock().pop();
            let mut connection = reuse_or_connect(reused, endpoint).await?;
            let key = format!("small{number}").into_bytes();
            let call = match number % 2 {
                0 => Call::Put {
                    key: &key,
                    value: b"x",
                },
                _ => Call::Get { key: &key },
            };
            let answer = connection.call(call).await?;
            idle.lock().push(connection);
            anyhow::Ok(answer)
        };
        requests.spawn(async move {
            let sent_at = Instant::now();
            match timeout(TIMEOUT, request).await {
                Ok(Ok(Answer::Stored | Answer::Absent)) => sent_at.elapsed(),
                _ => TIMEOUT,
            }
        });
    }
    let mut latencies = Latencies::new();
    for latency in requests.join_all().await {
        latencies.record(latency);
    }
    latencies
}

impl Worker {
    async fn send(&mut self) -> Outcome {
        match timeout(TIMEOUT, self.try_send()).await {
            Ok(Ok(Ok(()))) => Outcome::Succeeded,
            // etcd's status is `RESOURCE_EXHAUSTED`.
            Ok(Ok(Err(error))) if error.starts_with("429 ") || error.starts_with("status 8 ") => {
                Outcome::Rejected
            }
            _ => Outcome::Failed,
        }
    }

    /// The inner error is the server's.
    async fn try_send(&mut self) -> Result<Result<(), String>> {
        let mut connection = reuse_or_connect(self.connection.take(), &self.endpoint).await?;
        let result = match &self.value {
            None if self.workload == Workload::CompareAndPut => {
                self.accounts
                    .compare_and_put(&mut connection, &mut self.prng)
                    .await?
            }
            None => {
                self.accounts
                    .transfer(&mut connection, &mut self.prng)
                    .await?
            }
            Some(value) => {
                let key = format!("key{}", self.prng.below(KEYS)).into_bytes();
                match connection.call(Call::Put { key: &key, value }).await? {
                    Answer::Failed(error) => Err(error),
                    _ => Ok(()),
                }
            }
        };
        self.connection = Some(connection);
        Ok(result)
    }
}

impl Tally {
    fn add(&mut self, outcome: &Outcome, latency: Duration) {
        match outcome {
            Outcome::Succeeded => self.latencies.record(latency),
            Outcome::Rejected => self.rejected += 1,
            Outcome::Failed => self.failed += 1,
        }
    }
}

async fn reuse_or_connect(idle: Option<Connection>, endpoint: &Endpoint) -> Result<Connection> {
    match idle {
        Some(connection) => Ok(connection),
        None => endpoint.connect().await,
    }
}

/// NoriKV's default timeout. A later response is no goodput.
const TIMEOUT: Duration = Duration::from_secs(5);
/// NoriKV always asks for this delay.
const RETRY_AFTER: Duration = Duration::from_secs(1);
const OUTSTANDING_MAX: u32 = 3_000;
const KEYS: u64 = 1_000;
