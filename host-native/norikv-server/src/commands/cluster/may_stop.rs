//! `cluster may-stop`: whether every group keeps its majority if a node stops now.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use norikv_client::Client;
use norikv_types::GroupId;
use serde::Serialize;

use crate::cli::MayStop;
use crate::health::{GroupHealth, Survey, name_groups};
use crate::output::{self, Output};

#[derive(Serialize)]
struct Verdict {
    node: u64,
    may_stop: bool,
    reason: String,
}

pub(super) async fn run(client: &Client, args: &MayStop, output: Output) -> Result<ExitCode> {
    let node = args.node;
    let mut said = String::new();
    loop {
        let survey = Survey::take(client).await?;
        let is_member = survey.seen.members.iter().any(|own| own.node == node);
        ensure!(
            is_member,
            "node {node} is no member of this cluster; `norikv cluster status` lists them"
        );
        let needing: Vec<_> = survey
            .groups
            .iter()
            .filter(|own| !own.can_spare(node))
            .collect();
        let lasting: Vec<_> = needing
            .iter()
            .copied()
            .filter(|own| is_too_small(&survey, own))
            .collect();
        let reason = if needing.is_empty() {
            format!("node {node} may stop now: it costs no group its majority")
        } else if lasting.is_empty() {
            format!(
                "node {node} must not stop now: {} would have no majority that has caught up; `norikv cluster status` shows who is missing",
                name_groups(&needing)
            )
        } else {
            format!(
                "node {node} cannot stop without an outage, however long you wait: {} would need three replicas; add nodes with `norikv cluster invite`, or raise `norikv cluster set replication`",
                name_groups(&lasting)
            )
        };
        let may_stop = needing.is_empty();
        if args.wait && !may_stop && lasting.is_empty() {
            if said != reason {
                output::note(&reason);
                said = reason;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
            continue;
        }
        match output {
            Output::Json => output::json(&Verdict {
                node,
                may_stop,
                reason,
            })?,
            Output::Table if may_stop => output::line(reason)?,
            Output::Table => bail!(reason),
        }
        return Ok(ExitCode::from(u8::from(!may_stop)));
    }
}

/// Whether a group has fewer than three replicas, and no move will change that.
fn is_too_small(survey: &Survey, health: &GroupHealth) -> bool {
    let plan = survey.map.as_ref().and_then(|map| match health.group {
        group if group == GroupId::MAP.0 => Some(&map.map_replicas),
        group => map.groups.get(group as usize).map(|plan| &plan.replicas),
    });
    let voters = health.voters();
    let moves = plan.is_some_and(|plan| voters != plan.iter().copied().collect());
    voters.len() < 3 && health.members.learners.is_empty() && !moves
}

const POLL_INTERVAL: Duration = Duration::from_millis(500);
