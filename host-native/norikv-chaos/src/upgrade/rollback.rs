//! Upgrades every node but one under load, and returns them to the older release.

use std::fmt;
use std::sync::Arc;

use anyhow::Result;
use parking_lot::Mutex;
use serde::Serialize;

use super::plan::UpgradePlan;
use super::{UpgradeOptions, restart, scans};
use crate::cluster::{Cluster, Wiring};
use crate::judgement::{Judgement, Outcome};
use crate::load::{Load, LoadOptions, Progress};
use crate::violation::{Findings, Violation};
use crate::worker::Failures;

/// An upgrade that was rolled back under load.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct RollbackReport {
    /// Seed of the plan and of the clients' operations.
    pub seed: u64,
    /// Seconds under load.
    pub seconds: u64,
    /// Each restart's node, and whether it came back with the newer release.
    pub restarts: Vec<(u64, bool)>,
    /// The clients' operations and the verdicts.
    #[serde(flatten)]
    pub judgement: Judgement,
}

/// Runs the upgrades of the seed's plan but the last, which would raise the cluster version. Then
/// undoes them. The older release makes the final checks. Before the load begins, these nodes are
/// upgraded and rolled back twice, and scans are compared with gets.
///
/// # Errors
/// As [`rolling_upgrade`](super::rolling_upgrade).
pub async fn rollback(
    options: &UpgradeOptions,
    progress: &(dyn Fn(Progress) + Sync),
) -> Result<RollbackReport> {
    let mut steps = UpgradePlan::draw(options.seed, options.settings.nodes, options.duration).steps;
    steps.retain(|step| step.upgraded);
    steps.pop();
    let findings = Arc::new(Findings::new());
    let cluster = Arc::new(Cluster::start(&options.settings, Wiring::Direct).await?);
    cluster.ready().await?;
    if let Err(why) = scans::check(&cluster, &steps, options).await {
        findings.add(Violation::from_error(&why));
    }
    let load_options = LoadOptions {
        seed: options.seed,
        clients: options.clients,
        epoch: options.epoch,
        failures: Failures::Hidden,
    };
    let mut load = Load::start(&cluster, &findings, load_options)?;
    let restarts = Mutex::new(Vec::new());
    let run_steps = async {
        for (binary, is_newer) in [(&options.newer, true), (&options.settings.binary, false)] {
            for step in &steps {
                match restart(&cluster, step, binary).await {
                    Ok(_) => restarts.lock().push((step.node, is_newer)),
                    Err(violation) => return findings.add(violation),
                }
            }
        }
    };
    tokio::select! {
        () = run_steps => {}
        () = findings.first() => {}
        () = load.report_progress(progress, || restarts.lock().len() as u64) => {}
    }
    load.stop().await?;
    Ok(RollbackReport {
        seed: options.seed,
        seconds: load.started().elapsed().as_secs(),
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
        self.judgement.write_steps(page, head, columns, rows)
    }
}
