//! Upgrades every node but one under load, returns them to the older release, and upgrades all.

use std::fmt::{self, Write as _};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use anyhow::Result;
use parking_lot::Mutex;
use serde::Serialize;

use super::plan::UpgradePlan;
use super::{UpgradeOptions, restart, scans};
use crate::cluster::{Cluster, Wiring};
use crate::etcd::EtcdCounts;
use crate::etcd::clients::Clients;
use crate::judgement::{Judgement, Outcome};
use crate::load::{Load, LoadOptions, Progress};
use crate::violation::{Findings, Violation};
use crate::worker::Failures;

/// An upgrade that was rolled back under load.
#[derive(Debug, Clone, Serialize)]
pub struct RollbackReport {
    /// Seed of the plan and of the clients' operations.
    pub seed: u64,
    /// Seconds under load.
    pub seconds: u64,
    /// Each restart's node, and whether it came back with the newer release.
    pub restarts: Vec<(u64, bool)>,
    /// The cluster version before the first upgrade, and after the second.
    pub versions: (u16, u16),
    /// What the clients of a namespace did.
    pub etcd: EtcdCounts,
    /// The scans that completed during the restarts.
    pub scans: u64,
    /// The clients' operations and the verdicts.
    #[serde(flatten)]
    pub judgement: Judgement,
}

/// Runs the upgrades of the seed's plan but the last, which would raise the cluster version. Then
/// undoes them, and runs them all. Before the load begins, these nodes are upgraded and rolled back
/// twice, and scans are compared with gets.
///
/// # Errors
/// As [`rolling_upgrade`](super::rolling_upgrade).
pub async fn rollback(
    options: &UpgradeOptions,
    progress: &(dyn Fn(Progress) + Sync),
) -> Result<RollbackReport> {
    let mut steps = UpgradePlan::draw(options.seed, options.settings.nodes, options.duration).steps;
    steps.retain(|step| step.upgraded);
    let but_last = &steps[..steps.len() - 1];
    let findings = Arc::new(Findings::new());
    let cluster = Arc::new(Cluster::start(&options.settings, Wiring::Direct).await?);
    cluster.ready().await?;
    if let Err(reason) = scans::check(&cluster, but_last, options).await {
        findings.add(Violation::from_error(&reason));
    }
    let load_options = LoadOptions {
        seed: options.seed,
        clients: options.clients,
        epoch: options.epoch,
        failures: Failures::Hidden,
    };
    let mut load = Load::start(&cluster, &findings, load_options)?;
    let older_version = cluster.version().await;
    let (clients, endpoints) = ((options.seed, options.clients), cluster.endpoints(1));
    let etcd_clients = Clients::start(clients, &endpoints, &findings).await?;
    let restarts = Mutex::new(Vec::new());
    let run_steps = async {
        for (steps, binary, is_newer) in [
            (but_last, &options.newer, true),
            (but_last, &options.settings.binary, false),
            (&steps, &options.newer, true),
        ] {
            for step in steps {
                match restart(&cluster, step, binary).await {
                    Ok(_) => restarts.lock().push((step.node, is_newer)),
                    Err(violation) => return findings.add(violation),
                }
            }
        }
        tokio::time::sleep(LOAD_AFTER_UPGRADE).await;
    };
    let scans = AtomicU64::new(0);
    tokio::select! {
        () = run_steps => {}
        Err(error) = scans::keep_scanning(&cluster, &scans) => findings.add(Violation::from_error(&error)),
        () = findings.first() => {}
        () = load.report_progress(progress, || restarts.lock().len() as u64) => {}
    }
    load.stop().await?;
    let seconds = load.started().elapsed().as_secs();
    let scans = scans.into_inner();
    if scans == 0 && !findings.any() {
        let why = "no scan completed".to_owned();
        findings.add(Violation::Inconclusive { why });
    }
    let mut etcd = EtcdCounts::default();
    if let Err(error) = etcd_clients.stop_and_check(&mut etcd).await {
        findings.add(Violation::from_error(&error));
    } else if etcd.revisions < seconds {
        let reason = format!("the etcd clients did too little: {etcd:?}");
        findings.add(Violation::Inconclusive { why: reason });
    }
    Ok(RollbackReport {
        seed: options.seed,
        seconds,
        versions: (older_version, cluster.version().await),
        etcd,
        scans,
        restarts: restarts.into_inner(),
        judgement: load.judge().await,
    })
}

impl Outcome for RollbackReport {
    fn judgement(&self) -> &Judgement {
        &self.judgement
    }

    fn write(&self, page: &mut String) -> fmt::Result {
        let args = format!("upgrade --rollback --seed {}", self.seed);
        let head = ("A rollback under load", &*args, self.seconds);
        let rows = self.restarts.iter().map(|(node, is_newer)| {
            let release = if *is_newer { "newer" } else { "older" };
            format!("| {node} | the {release} release |")
        });
        let columns = "| node | restarted with |\n|--:|---|";
        self.judgement.write_steps(page, head, columns, rows)?;
        let (older, newer) = self.versions;
        writeln!(page, "\nThe cluster version went from {older} to {newer}.")?;
        writeln!(page, "{} scans were right.", self.scans)?;
        writeln!(page, "A namespace had {} revisions.", self.etcd.revisions)
    }
}

/// Time for the cluster version to rise, and for the clients to work under its rules.
const LOAD_AFTER_UPGRADE: Duration = Duration::from_secs(10);
