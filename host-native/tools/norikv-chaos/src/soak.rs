//! Ages a cluster with default settings, and checks its data and its use of resources.
//!
//! The workloads run from start to end, through four phases:
//!
//! 1. The cold data is loaded, while each node is killed once.
//! 2. Nodes are replaced and killed, tables are corrupted, and backups are restored.
//! 3. Every node reads the cold data, which fills its cache.
//! 4. In the *steady phase* the live data is constant and no process restarts, so a resource that
//!    still grows is leaking.
//!
//! **Invariant: one fault at a time, in a cluster that has all its replicas.** Every group
//! therefore keeps a majority, and every request must succeed after some retries.

mod clients;
mod faults;
mod ledger;
mod long_scan;
mod monitor;
mod namespaces;
mod plot;
mod report;
mod series;
mod values;
mod watcher;
mod workloads;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use norikv_client::{Client, Config};
use norikv_types::Prng;
use parking_lot::Mutex;
use tokio::time::sleep;

use self::clients::Clients;
use self::faults::{Fault, Faults};
use self::monitor::Monitor;
use self::namespaces::Namespace;
pub use self::report::SoakReport;
use self::report::Step;
use self::workloads::Dataset;
use crate::cluster::{Machines, Settings, Sizes};
use crate::violation::Violation;

/// Options of a soak test.
#[derive(Debug, Clone)]
pub struct SoakOptions {
    /// The `norikv` binary.
    pub binary: PathBuf,
    /// An empty directory.
    pub directory: PathBuf,
    /// How long to run. The run takes longer if that is needed to inject each fault once, and then
    /// to spend a third of this time in the steady phase.
    pub duration: Duration,
    /// Bytes of cold data.
    pub data_bytes: u64,
    /// Seed for the faults and the clients' operations.
    pub seed: u64,
}

/// The phases of a run, and the record of their steps.
struct Phases<'a> {
    options: &'a SoakOptions,
    faults: Faults<'a>,
    clients: &'a Clients,
    namespaces: &'a [Arc<Namespace>],
    dataset: Dataset,
    started: Instant,
    steps: Mutex<Vec<Step>>,
    progress: &'a (dyn Fn(&str) + Sync),
}

impl SoakOptions {
    /// A run with 2 GiB of cold data and seed 1.
    #[must_use]
    pub const fn new(binary: PathBuf, directory: PathBuf, duration: Duration) -> Self {
        Self {
            binary,
            directory,
            duration,
            data_bytes: 2 << 30,
            seed: 1,
        }
    }

    /// A cluster with default sizes in `directory`.
    fn settings(&self, nodes: u64, directory: PathBuf) -> Settings {
        Settings {
            binary: self.binary.clone(),
            nodes,
            directory,
            disks: Err("not requested".to_owned()),
            seed: self.seed,
            sizes: Sizes::Default,
        }
    }
}

/// Runs a soak test. `progress` gets one line for each completed step. It needs Linux's `/proc`.
///
/// # Errors
/// When the cluster cannot be started. Any later failure is a violation in the report.
pub async fn soak(options: &SoakOptions, progress: &(dyn Fn(&str) + Sync)) -> Result<SoakReport> {
    let settings = options.settings(NODES, options.directory.clone());
    let machines = Machines::with_defaults(&settings).await?;
    machines.cluster.ready().await?;
    let mut prng = Prng::new(options.seed);
    let clients = Arc::new(Clients::new(machines.cluster.endpoints(1), &mut prng));
    let namespaces = Namespace::all();
    let faults = Faults::new(options, &machines, &clients, &namespaces);
    faults.wait_for_replicas().await?;
    for namespace in &namespaces {
        namespace.create(&clients.client()).await?;
    }

    let (dataset, started) = (Dataset::new(options.data_bytes), Instant::now());
    let mut monitor = Monitor::new(&machines.cluster, &clients, dataset.live_bytes(), started)?;
    let phases = Phases {
        options,
        faults,
        clients: &clients,
        namespaces: &namespaces,
        dataset,
        started,
        steps: Mutex::default(),
        progress,
    };
    let mut workloads = workloads::spawn(&clients, &namespaces, dataset, &mut prng);
    workloads.spawn(long_scan::run(Arc::clone(&clients), options.duration));
    let outcome = tokio::select! {
        steady_from = phases.run(&mut prng) => steady_from,
        error = monitor.run() => Err(error),
        error = workloads::first_error(&mut workloads) => Err(error),
    };
    // A cancelled write stays pending in the ledger, which then accepts either outcome.
    workloads.shutdown().await;
    let steady = (outcome.as_ref().ok()).map(|from| *from..started.elapsed());
    let outcome = match outcome {
        Ok(_) => phases.step(phases.final_checks()).await,
        Err(error) => Err(error),
    };
    let counts = clients.counts();
    let violation = outcome.err().map(|error| Violation::from_error(&error));
    let violation = violation.or_else(|| long_scan::shortfall(&counts));
    Ok(SoakReport::new(
        options,
        phases.steps.into_inner(),
        counts,
        monitor.into_series(),
        steady,
        violation,
    ))
}

impl Phases<'_> {
    /// Runs all phases. Returns the time at which the steady phase began.
    async fn run(&self, prng: &mut Prng) -> Result<Duration> {
        let duration = self.options.duration;
        for part in 0..NODES {
            let load = self.step(workloads::load_cold(
                self.clients,
                self.dataset,
                part,
                NODES,
            ));
            let kill = self.step(self.faults.inject(Fault::Kill(1 + part), prng));
            tokio::try_join!(load, kill)?;
        }
        for round in 0.. {
            for fault in self.faults.round(prng) {
                if round > 0 && self.started.elapsed() > duration / 2 {
                    return self.run_steady().await;
                }
                self.step(self.faults.inject(fault, prng)).await?;
                sleep(prng.duration(duration / 480, duration / 240)).await;
            }
        }
        unreachable!("the rounds end after half of the duration");
    }

    async fn run_steady(&self) -> Result<Duration> {
        // The scans also fill the caches.
        self.step(self.check_replicas()).await?;
        let (duration, steady_from) = (self.options.duration, self.started.elapsed());
        let steady = async {
            sleep(duration.saturating_sub(steady_from).max(duration / 3)).await;
            Ok("the steady phase".to_owned())
        };
        self.step(steady).await?;
        Ok(steady_from)
    }

    /// The checks after the workloads have stopped.
    async fn final_checks(&self) -> Result<String> {
        self.faults.kill_all().await?;
        let replicas = self.check_replicas().await?;
        for node in self.faults.nodes() {
            monitor::check_no_panic(&node)?;
        }
        Ok(format!(
            "all nodes were killed at once, and then {replicas}"
        ))
    }

    /// Compares every node's own replicas with the ledger, and with each other.
    async fn check_replicas(&self) -> Result<String> {
        for node in self.faults.nodes() {
            self.clients.check_node(&node).await?;
            // A node serves a list from its own replica.
            let client = Client::new(Config::new([node.http.clone()]));
            for namespace in self.namespaces {
                namespace
                    .check(self.clients, &client, namespace.round())
                    .await?;
            }
        }
        self.faults.verify().await?;
        Ok("every node's replicas matched the ledger, and each other".to_owned())
    }

    /// Runs `work`, and records the description that it returns.
    async fn step(&self, work: impl Future<Output = Result<String>>) -> Result<()> {
        let began = self.started.elapsed();
        let description = work.await?;
        let step = Step {
            began_s: began.as_secs(),
            took_s: (self.started.elapsed() - began).as_secs(),
            description,
        };
        (self.progress)(&format!(
            "{:>5} s {:>+5} s  {}",
            step.began_s, step.took_s, step.description
        ));
        self.steps.lock().push(step);
        Ok(())
    }
}

/// With three nodes each holds all the data, which the bound on its disk space assumes.
const NODES: u64 = 3;
