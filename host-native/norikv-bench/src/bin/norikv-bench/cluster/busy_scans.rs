//! `busy-scans`: ten scans per second of 100 keys, beside writes to those keys.
//!
//! **Invariant: requests follow a fixed schedule, and a latency counts from the scheduled time.** So a
//! stall is not hidden by the requests that it has delayed.

use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::{Args, value_parser};
use norikv_bench::{Latencies, Scratch, scatter, short};
use norikv_client::{Client, Config};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use super::args::find_in_path;
use super::load::{Outcome, RESPONSE_TIMEOUT, put};
use super::processes::{Processes, distinct_free_addresses};
use super::systems::etcd;
use super::systems::norikv::{allow_all_clients, init};
use super::wire::etcd::Etcd;
use super::wire::http::Http;
use super::wire::{Answer, Call, Connection};
use super::{progress, seconds, unless_interrupted};

/// The options of `busy-scans`.
#[derive(Debug, Args)]
pub(crate) struct BusyScansArgs {
    /// The norikv binary [default: the one next to this program].
    #[arg(long, value_name = "PATH")]
    norikv: Option<PathBuf>,
    /// The number of nodes of each system.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u8).range(1..=15))]
    nodes: u8,
    /// Writes per second, separated by commas.
    #[arg(long, value_delimiter = ',', default_value = "0,100,2000")]
    writes: Vec<u32>,
    /// Duration of each measurement in seconds.
    #[arg(long, default_value_t = 20.0, value_parser = seconds)]
    seconds: f64,
    /// Where to create the data directory, which is removed after the run [default: the system's
    /// temporary directory].
    #[arg(long)]
    dir: Option<PathBuf>,
}

/// A running cluster of either system.
struct Target {
    is_etcd: bool,
    nodes: Vec<SocketAddr>,
}

#[derive(Debug, Clone, Copy)]
enum Operation {
    Put,
    Scan,
}

/// The results of the requests of one kind.
#[derive(Default)]
struct Tally {
    latencies: Latencies,
    failed: u64,
    last_failure: Option<String>,
}

impl BusyScansArgs {
    pub(crate) fn run(&self, out: &mut dyn Write) -> Result<()> {
        let scratch = Scratch::make(self.dir.as_deref())?;
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().build()?;
        writeln!(
            out,
            "{} nodes, {} s per measurement\n\n{HEAD}",
            self.nodes, self.seconds
        )?;
        runtime.block_on(unless_interrupted(self.compare(scratch.path(), out)))??;
        scratch.remove()?;
        Ok(())
    }

    async fn compare(&self, scratch: &Path, out: &mut dyn Write) -> Result<()> {
        let beside = std::env::current_exe()?.with_file_name("norikv");
        let norikv = std::path::absolute(self.norikv.as_ref().unwrap_or(&beside))?;
        for (name, program) in [("norikv", Some(norikv)), ("etcd", find_in_path("etcd"))] {
            let Some(program) = program else {
                progress(
                    name,
                    "skipped, since it is not in PATH (`apt-get install etcd-server`)",
                );
                continue;
            };
            let (directory, is_etcd) = (Scratch::make(Some(scratch))?, name == "etcd");
            let (mut processes, nodes) = if is_etcd {
                etcd::start_members(&program, directory.path(), self.nodes.into()).await?
            } else {
                start_norikv(&program, directory.path(), self.nodes.into()).await?
            };
            let measured = self.measure(name, &Target { is_etcd, nodes }, out).await;
            // The last output of a crashed node explains more than a connection error.
            processes.check()?;
            measured?;
        }
        Ok(())
    }

    async fn measure(&self, name: &str, target: &Target, out: &mut dyn Write) -> Result<()> {
        let mut loader = target.connect(0).await?;
        for index in 0..KEYS.into() {
            let stored = put(&mut loader, index).await?;
            stored.map_err(|error| anyhow!("loading the keys: {error}"))?;
        }
        let time = Duration::from_secs_f64(self.seconds);
        // A new cluster still moves leaders and builds indexes.
        target
            .offer(Operation::Scan, SCANS_PER_SECOND, time / 5)
            .await?;
        for &rate in &self.writes {
            let alone = target.offer(Operation::Put, rate, time).await?;
            let (beside, scans) = tokio::try_join!(
                target.offer(Operation::Put, rate, time),
                target.offer(Operation::Scan, SCANS_PER_SECOND, time)
            )?;
            let per_second = |puts: &Tally| short(puts.latencies.count() as f64 / self.seconds);
            let percentiles = scans.latencies.percentiles();
            writeln!(
                out,
                "| {name} | {rate} | {} | {} | {} | {} | {} | {} | {} |",
                scans.latencies.count(),
                scans.failed,
                short(percentiles.p50_us / 1e3),
                short(percentiles.p99_us / 1e3),
                per_second(&alone),
                per_second(&beside),
                alone.failed + beside.failed,
            )?;
            for tally in [alone, beside, scans] {
                if let Some(failure) = tally.last_failure {
                    progress(name, &format!("at {rate} writes per second: {failure}"));
                }
            }
        }
        Ok(())
    }
}

impl Target {
    async fn connect(&self, client: usize) -> Result<Connection> {
        let node = self.nodes[client % self.nodes.len()];
        Ok(if self.is_etcd {
            Connection::Etcd(Box::new(Etcd::connect(node).await?))
        } else {
            Connection::Http(Http::connect(node, None).await?)
        })
    }

    /// Sends `rate` requests per second for `time`. Those that are still unsent then are dropped.
    async fn offer(&self, operation: Operation, rate: u32, time: Duration) -> Result<Tally> {
        let mut connections = Vec::new();
        for client in 0..rate.min(CLIENTS_MAX) {
            connections.push(self.connect(client as usize).await?);
        }
        let (start, step, mut clients) = (Instant::now(), connections.len(), JoinSet::new());
        for (first, mut connection) in (0_u64..).zip(connections) {
            clients.spawn(async move {
                let mut outcomes = Vec::new();
                for nth in (first..).step_by(step) {
                    let due = start + Duration::from_secs(nth) / rate;
                    if due.max(Instant::now()) >= start + time {
                        break;
                    }
                    sleep_until(due).await;
                    let outcome = timeout(RESPONSE_TIMEOUT, operation.send(&mut connection, nth));
                    let outcome = outcome.await.context("a request got no response")??;
                    outcomes.push(outcome.map(|()| due.elapsed()));
                }
                anyhow::Ok(outcomes)
            });
        }
        let mut tally = Tally::default();
        while let Some(outcomes) = clients.join_next().await {
            for outcome in outcomes?? {
                match outcome {
                    Ok(latency) => tally.latencies.record(latency),
                    Err(error) => {
                        (tally.failed, tally.last_failure) = (tally.failed + 1, Some(error));
                    }
                }
            }
        }
        Ok(tally)
    }
}

impl Operation {
    async fn send(self, connection: &mut Connection, nth: u64) -> Result<Outcome> {
        let (prefix, after, limit) = (&[][..], &[][..], KEYS.into());
        match self {
            Self::Put => put(connection, scatter(nth) % u64::from(KEYS)).await,
            Self::Scan => match connection
                .call(Call::Scan {
                    prefix,
                    after,
                    limit,
                })
                .await?
            {
                Answer::Items(items) if items.len() == limit => Ok(Ok(())),
                Answer::Failed(error) => Ok(Err(error)),
                _ => bail!("a scan did not return all {KEYS} keys"),
            },
        }
    }
}

/// Starts `count` nodes without authentication, and waits until they are ready.
async fn start_norikv(
    program: &Path,
    directory: &Path,
    count: usize,
) -> Result<(Processes, Vec<SocketAddr>)> {
    let (nodes, cluster_dir) = (distinct_free_addresses(count)?, directory.join("cluster"));
    init(program, &nodes, None, &cluster_dir)?;
    let mut processes = Processes::default();
    for number in 1..=count {
        let file = cluster_dir.join(format!("node-{number}/norikv.toml"));
        allow_all_clients(&file)?;
        let mut command = Command::new(program);
        command.args(["start", "--config"]).arg(file);
        processes.start(command, directory)?;
    }
    let client = Client::new(Config::new(nodes.iter().map(ToString::to_string)));
    let all_ready = || async {
        for node in client.endpoints() {
            ensure!(client.is_ready(node).await, "{node} is not ready");
        }
        Ok(())
    };
    processes.until(all_ready).await?;
    Ok((processes, nodes))
}

const HEAD: &str = "\
| system | offered writes/s | scans | failed scans | scan p50, ms | scan p99, ms | writes/s alone | writes/s with scans | failed writes |
|---|--:|--:|--:|--:|--:|--:|--:|--:|";
const KEYS: u8 = 100;
const SCANS_PER_SECOND: u32 = 10;
/// Each client has one request in flight.
const CLIENTS_MAX: u32 = 64;
