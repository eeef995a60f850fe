//! `cluster`: shows and changes the members of the cluster.
//!
//! `status` combines three views of every node: that of its peers, its own, and the cluster map's.

mod change;
pub(super) mod invite;
pub(super) mod moves;
mod recover;

use std::process::ExitCode;

use anyhow::Result;
use norikv_api::{ClusterBody, MapChangeBody};
use norikv_client::{Client, Error};
use serde::Serialize;

use crate::cli::{Cluster, Setting, Target};
use crate::output::{self, Output};
use moves::Moves;

#[derive(Serialize)]
struct Row {
    node: u64,
    /// The node's client address.
    address: Option<String>,
    /// The node's SWIM state, as the answering node sees it.
    state: String,
    /// The groups it leads, as the answering node sees it.
    groups_led: Vec<u32>,
    /// The node's highest term, as it reports it. Absent if it does not answer.
    term: Option<u64>,
    /// The sum of the applied indexes of all its groups, as it reports them.
    applied: Option<u64>,
    /// Whether the node reports that it is ready to serve.
    ready: Option<bool>,
    /// Its role in the cluster map: `invited`, `active`, `draining` or `leaving`.
    role: Option<String>,
    /// Its zone in the cluster map.
    zone: Option<String>,
    /// Groups that it should hold but does not vote in yet.
    gets: Vec<u32>,
    /// Groups that it holds but should not.
    gives: Vec<u32>,
}

/// Carries out a command.
pub(super) async fn run(
    client: &Client,
    args: Cluster,
    target: &Target,
    output: Output,
) -> Result<ExitCode> {
    let change = match args {
        Cluster::Status => return status(client, output).await,
        Cluster::Invite(args) => return invite::run(client, &args, &target.data_dir).await,
        Cluster::Recover(args) => return recover::run(client, &args, output).await,
        Cluster::Drain(member) => MapChangeBody::Drain(member.node),
        Cluster::Restore(member) => MapChangeBody::Restore(member.node),
        Cluster::Remove(member) => MapChangeBody::Remove(member.node),
        Cluster::Pause => MapChangeBody::Pause(true),
        Cluster::Resume => MapChangeBody::Pause(false),
        Cluster::Rebalance => MapChangeBody::Rebalance {},
        Cluster::Set(Setting::Replication { replicas }) => MapChangeBody::Replication(replicas),
        Cluster::Set(Setting::Access { mode }) => MapChangeBody::Access(mode.into()),
    };
    change::run(client, change, output).await
}

async fn status(client: &Client, output: Output) -> Result<ExitCode> {
    let seen = first_answer(client).await?;
    let map = match &seen.map {
        Some(_) => client.map().await.ok(),
        None => None,
    };
    let mut rows = Vec::new();
    let mut views = vec![seen.clone()];
    for member in &seen.members {
        let own = match &member.http {
            _ if member.node == seen.node => Some(seen.clone()),
            Some(address) => client.status_of(address).await.ok(),
            None => None,
        };
        let replicas = || {
            own.iter()
                .flat_map(|own| &own.groups)
                .filter_map(|group| group.replica.as_ref())
        };
        let entry = map.as_ref().and_then(|map| map.member(member.node));
        rows.push(Row {
            node: member.node,
            address: member.http.clone(),
            state: member.state.clone(),
            groups_led: seen
                .groups
                .iter()
                .filter(|group| group.leader == Some(member.node))
                .map(|group| group.group)
                .collect(),
            term: replicas().map(|replica| replica.term).max(),
            applied: own
                .as_ref()
                .map(|_| replicas().map(|replica| replica.applied_index).sum()),
            ready: own.as_ref().map(|own| own.ready),
            role: entry.map(|entry| entry.role.clone()),
            zone: entry.and_then(|entry| entry.zone.clone()),
            gets: Vec::new(),
            gives: Vec::new(),
        });
        views.extend(own.filter(|own| own.node != seen.node));
    }
    let moves = map.as_ref().map(|map| moves::outstanding(map, &views));
    let moves = moves.unwrap_or_default();
    for row in &mut rows {
        let Moves { gets, gives } = moves.get(&row.node).cloned().unwrap_or_default();
        (row.gets, row.gives) = (gets, gives);
    }
    match output {
        Output::Json => {
            for row in &rows {
                output::json(row)?;
            }
        }
        Output::Table => {
            output::line(table(&rows).to_string())?;
            if let Some(map) = &map {
                output::line(moves::summary(map, &moves, &views))?;
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// The view of the first node that answers.
pub(super) async fn first_answer(client: &Client) -> Result<ClusterBody, Error> {
    let mut last = None;
    for endpoint in client.endpoints() {
        match client.status_of(endpoint).await {
            Ok(seen) => return Ok(seen),
            Err(error) => last = Some(error),
        }
    }
    Err(last.expect("a client has an endpoint"))
}

fn table(rows: &[Row]) -> comfy_table::Table {
    let mut table = output::table([
        "NODE",
        "ADDRESS",
        "STATE",
        "READY",
        "GROUPS LED",
        "TERM",
        "APPLIED",
        "ROLE",
        "ZONE",
    ]);
    let or_dash = |value: Option<String>| value.unwrap_or_else(|| "-".to_owned());
    for row in rows {
        table.add_row([
            row.node.to_string(),
            or_dash(row.address.clone()),
            row.state.clone(),
            or_dash(
                row.ready
                    .map(|ready| if ready { "yes" } else { "no" }.to_owned()),
            ),
            format_groups(&row.groups_led),
            or_dash(row.term.map(|term| term.to_string())),
            or_dash(row.applied.map(|applied| applied.to_string())),
            or_dash(row.role.clone()),
            or_dash(row.zone.clone()),
        ]);
    }
    table
}

/// Formats group numbers for a table cell. Three or more consecutive groups are shown as
/// `first-last`. If there are more than `RUNS_MAX` ranges, only the number of groups is shown.
pub(super) fn format_groups(groups: &[u32]) -> String {
    let mut runs: Vec<(u32, u32)> = Vec::new();
    for &group in groups {
        match runs.last_mut() {
            Some((_, last)) if *last + 1 == group => *last = group,
            _ => runs.push((group, group)),
        }
    }
    let words: Vec<String> = (runs.iter())
        .map(|(first, last)| match last - first {
            0 => first.to_string(),
            1 => format!("{first} {last}"),
            _ => format!("{first}-{last}"),
        })
        .collect();
    match words.len() {
        0 => "-".to_owned(),
        1..=RUNS_MAX => words.join(" "),
        _ => format!("{} groups", groups.len()),
    }
}

/// Maximum number of ranges of consecutive groups in a table cell.
const RUNS_MAX: usize = 8;

#[cfg(test)]
mod tests;
