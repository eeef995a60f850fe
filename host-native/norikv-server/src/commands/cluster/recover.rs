//! `cluster recover`: lets the surviving replicas continue after a group's majority was lost for
//! good.
//!
//! **Invariant: nothing is changed until every node that is not listed as gone has answered.** A
//! node that does not answer might have the newest log. Each run plans from the nodes' current
//! state, so an interrupted command can be repeated.
//!
//! The Raft group that stores the cluster map is recovered first. The lost nodes are then removed
//! from the map, which assigns every group's replicas to the remaining nodes.

mod plan;

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use norikv_api::{ClusterBody, MapBody, MapChangeBody, RecoverBody};
use norikv_client::{Client, Config, Security};
use norikv_types::{ErrorKind, GroupId};

use self::plan::{Loss, Plan};
use super::first_answer;
use crate::cli::Recover;
use crate::output::{self, Output};

/// Shows the plan for the groups that lost their majority, and carries it out if `--yes` is given.
pub(in crate::commands) async fn run(
    client: &Client,
    args: &Recover,
    output: Output,
) -> Result<ExitCode> {
    let gone: BTreeSet<u64> = args.gone.iter().copied().collect();
    let survey = Survey::of(client, &gone).await?;
    let plan = Plan::of(&gone, &survey.views);
    if plan.losses.is_empty() {
        output::note(nothing_to_do(&gone, &survey.map));
        return Ok(ExitCode::SUCCESS);
    }
    match output {
        Output::Json => plan.losses.iter().try_for_each(output::json)?,
        Output::Table => output::line(plan.to_string())?,
    }
    if !args.yes {
        output::note(format!(
            "nothing was changed; `norikv cluster recover --gone {} --yes` does it",
            numbers(&gone, ",")
        ));
        return Ok(ExitCode::SUCCESS);
    }
    let is_map = |loss: &&Loss| loss.group == GroupId::MAP.0;
    if let Some(own) = plan.losses.iter().find(is_map) {
        survey.recover(own, &gone).await?;
    }
    for node in &gone {
        let newest = survey.newest_map()?;
        newest.change_map(MapChangeBody::GiveUp(*node)).await?;
    }
    for loss in plan.losses.iter().filter(|loss| !is_map(loss)) {
        survey.recover(loss, &gone).await?;
    }
    output::note(format!(
        "done: every group serves again. Never start {} again, and delete the data directories there. \
         `norikv cluster status` shows what is still to move; `norikv cluster invite` adds a node",
        format_nodes(&gone)
    ));
    Ok(ExitCode::SUCCESS)
}

/// The answers of all nodes that are not gone.
struct Survey {
    views: BTreeMap<u64, ClusterBody>,
    addresses: BTreeMap<u64, String>,
    map: MapBody,
    /// The client's trusted authorities and token.
    security: Security,
}

impl Survey {
    async fn of(client: &Client, gone: &BTreeSet<u64>) -> Result<Self> {
        let seen = first_answer(client).await?;
        ensure!(
            seen.map.is_some(),
            "node {} has no cluster map, which is required to recover from a lost majority; restore a backup",
            seen.node
        );
        let map = client.map().await?;
        let mut survey = Self {
            views: BTreeMap::new(),
            addresses: BTreeMap::new(),
            map,
            security: client.security().clone(),
        };
        survey.learn(&seen);
        // Each answer may name members that were not known before.
        while let Some(node) = survey.next_to_ask(gone) {
            let address = survey.addresses.get(&node).with_context(|| {
                format!("it is not known where node {node} serves clients; name it with --endpoint")
            })?;
            let view = client.status_of(address).await.with_context(|| {
                format!(
                    "node {node} does not answer, and its log may be the newest; start it, or name it in --gone if it never comes back"
                )
            })?;
            ensure!(
                view.node == node,
                "node {} answers at {address}, where node {node} should be",
                view.node
            );
            survey.learn(&view);
            survey.views.insert(node, view);
        }
        survey.check(client, gone).await?;
        Ok(survey)
    }

    fn learn(&mut self, view: &ClusterBody) {
        for member in &view.members {
            let known = self.map.member(member.node);
            let address = known.and_then(|known| known.client_address.clone());
            if let Some(address) = member.http.clone().or(address) {
                self.addresses.entry(member.node).or_insert(address);
            }
        }
    }

    /// A member that was not asked yet. Nodes that are only invited are skipped, since they hold
    /// nothing.
    fn next_to_ask(&self, gone: &BTreeSet<u64>) -> Option<u64> {
        let joined = self.map.members.iter();
        let joined = joined.filter(|member| member.role != "invited");
        let joined = joined.map(|member| member.node);
        let mut known = joined.chain(self.addresses.keys().copied());
        known.find(|node| !gone.contains(node) && !self.views.contains_key(node))
    }

    /// Fails if a node that is listed as gone still answers.
    async fn check(&self, client: &Client, gone: &BTreeSet<u64>) -> Result<()> {
        for node in gone {
            if let Some(address) = self.addresses.get(node)
                && let Ok(view) = client.status_of(address).await
                && view.node == *node
            {
                bail!(
                    "node {node} answers at {address}, so it is not lost; leave it out of --gone, or stop it for good"
                );
            }
            for view in self.views.values() {
                let mut members = view.members.iter();
                if members.any(|member| member.node == *node && member.state == "alive") {
                    bail!(
                        "node {node} answered node {} a moment ago; if it never comes back, ask again in half a minute",
                        view.node
                    );
                }
            }
        }
        Ok(())
    }

    /// A client of one node.
    fn client_of(&self, node: u64) -> Result<Client> {
        let address = self.addresses.get(&node);
        let address = address.with_context(|| format!("node {node} has no address"))?;
        let mut config = Config::new([address.clone()]);
        config.timeout = RECOVERY_TIMEOUT;
        Ok(Client::secured(config, self.security.clone()))
    }

    /// A client of the node that has the newest copy of the map.
    fn newest_map(&self) -> Result<Client> {
        let revision = |view: &&ClusterBody| view.map.as_ref().map(|map| map.revision);
        let newest = self.views.values().max_by_key(revision);
        self.client_of(newest.map_or(0, |view| view.node))
    }

    /// Makes the first suitable survivor the leader of the group.
    async fn recover(&self, loss: &Loss, gone: &BTreeSet<u64>) -> Result<()> {
        let body = RecoverBody {
            gone: gone.iter().copied().collect(),
            term: loss.term,
            committed: loss.committed,
            empty: loss.is_empty(),
        };
        let mut refused = None;
        for node in loss.candidates() {
            let answer = self.client_of(node)?.recover(loss.group, &body).await;
            match answer {
                Ok(_) => return Ok(()),
                // Another survivor has committed entries that this one lacks.
                Err(norikv_client::Error::Refused(why))
                    if why.code == ErrorKind::PreconditionFailed =>
                {
                    refused = Some(norikv_client::Error::Refused(why));
                }
                Err(error) => return Err(error.into()),
            }
        }
        let why = refused.map_or_else(|| "nobody holds it".to_owned(), |why| why.to_string());
        bail!("{} was not recovered: {why}", loss.name())
    }
}

/// Explains why no group needs recovery, and what to do instead.
fn nothing_to_do(gone: &BTreeSet<u64>, map: &MapBody) -> String {
    let mut members = gone.iter().filter(|node| map.member(**node).is_some());
    let why = format!("every group has a majority without {}", format_nodes(gone));
    match members.next() {
        Some(first) => format!(
            "{why}, so nothing is lost; `norikv cluster remove {first}` moves a node's replicas to the others"
        ),
        None => format!("{why}, given up already: nothing is left to do"),
    }
}

/// `node 2`, or `nodes 2 and 3`.
fn format_nodes(nodes: &BTreeSet<u64>) -> String {
    let word = if nodes.len() == 1 { "node" } else { "nodes" };
    format!("{word} {}", numbers(nodes, " and "))
}

fn numbers(nodes: &BTreeSet<u64>, between: &str) -> String {
    let nodes: Vec<String> = nodes.iter().map(u64::to_string).collect();
    nodes.join(between)
}

/// Timeout for recovering one group. It includes the time until the replica notices that the leader
/// is gone.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);
