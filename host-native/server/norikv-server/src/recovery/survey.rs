//! Asks the survivors for their state, and tells them to go on.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use futures::future::join_all;
use norikv_api::{ClusterBody, MapBody, MapChangeBody, RecoverBody};
use norikv_client::{Client, Consistency};
use norikv_host::health::{self, Census, name_groups};
use norikv_node::health::{Loss, RecoveryStep};
use norikv_types::ErrorKind;

use super::plan::Plan;

/// The responses of all nodes that are not gone.
pub(crate) struct Survey {
    views: BTreeMap<u64, ClusterBody>,
    addresses: BTreeMap<u64, String>,
    pub(crate) map: MapBody,
    census: Census,
    client: Client,
}

impl Survey {
    /// Asks every node that is not `gone`, beginning with those that the first response names.
    pub(crate) async fn of(client: &Client, gone: &BTreeSet<u64>) -> Result<Self> {
        let (endpoint, seen) = health::first_response(client).await?;
        ensure!(
            seen.map.is_some(),
            "node {} has no cluster map, which is required to recover from a lost majority; restore a backup",
            seen.node
        );
        let map = client.at(endpoint).map().await?;
        let mut survey = Self {
            views: BTreeMap::new(),
            addresses: BTreeMap::new(),
            map,
            census: Census::NotAsked,
            client: client.clone(),
        };
        // The given endpoints come first: they may be the sockets for operators.
        let ask = async |endpoint: &String| {
            Some((client.status_of(endpoint).await.ok()?, endpoint.clone()))
        };
        let given = join_all(client.endpoints().iter().map(ask)).await;
        for (view, endpoint) in given.into_iter().flatten() {
            if view.cluster == seen.cluster {
                survey.addresses.entry(view.node).or_insert(endpoint);
            }
        }
        survey.learn(&seen);
        // Each answer may name members that were not known before.
        while let Some(node) = survey.next_to_ask(gone) {
            let address = survey.addresses.get(&node).with_context(|| {
                format!("the client address of node {node} is unknown; specify it with --endpoint")
            })?;
            let view = client.status_of(address).await.with_context(|| {
                format!(
                    "node {node} is not responding, and its log may be the newest; start it, or list it in --gone if it is permanently lost"
                )
            })?;
            ensure!(
                view.node == node,
                "node {} responded at {address}, but node {node} was expected",
                view.node
            );
            survey.learn(&view);
            survey.views.insert(node, view);
        }
        survey.check(client, gone).await?;
        survey.census = Census::take(&survey.newest_map()?).await;
        Ok(survey)
    }

    /// The groups that have lost their majority, and how each goes on.
    pub(crate) fn plan(&self, gone: &BTreeSet<u64>) -> Result<Plan> {
        Plan::of(gone, &self.views, &self.map.map_replicas, &self.census)
    }

    /// Carries out `plan`.
    pub(crate) async fn execute(&self, plan: &Plan) -> Result<()> {
        for step in &plan.steps {
            match step {
                RecoveryStep::Recover(loss) => self.recover(loss).await?,
                RecoveryStep::GiveUp { node, at } => {
                    let survivor = self.client_of(at.0)?;
                    survivor.change_map(MapChangeBody::GiveUp(node.0)).await?;
                }
            }
        }
        // A leader answers this read only once a majority has stored an entry of its term.
        let client = self.newest_map()?;
        let read = client.scan(b"", None, 1, Consistency::PerGroup).await;
        read.context(
            "some groups are still unavailable; see `norikv cluster status`, and run this command again",
        )?;
        Ok(())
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
                    "node {node} is responding at {address}, so it is not lost; remove it from --gone, or stop it permanently"
                );
            }
            for view in self.views.values() {
                let mut members = view.members.iter();
                if members.any(|member| member.node == *node && member.state == "alive") {
                    bail!(
                        "node {node} responded to node {} recently; if it is permanently lost, try again in 30 s",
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
        Ok(self.client.at(address))
    }

    /// A client of the node that has the newest copy of the map.
    fn newest_map(&self) -> Result<Client> {
        let revision = |view: &&ClusterBody| view.map.as_ref().map(|map| map.revision);
        let newest = self.views.values().max_by_key(revision);
        self.client_of(newest.map_or(0, |view| view.node))
    }

    /// Makes the first suitable survivor the leader of the group.
    async fn recover(&self, loss: &Loss) -> Result<()> {
        let body = RecoverBody {
            gone: loss.recovery.gone.iter().map(|node| node.0).collect(),
            term: loss.recovery.term.0,
            committed: loss.recovery.committed.into(),
            empty: loss.survivors.is_empty(),
        };
        let mut rejected = None;
        for node in loss.candidates() {
            let response = self.client_of(node.0)?.recover(loss.group.0, &body).await;
            match response {
                Ok(_) => return Ok(()),
                // Another survivor has committed entries that this one lacks.
                Err(norikv_client::Error::Refused(reason))
                    if reason.code == ErrorKind::PreconditionFailed =>
                {
                    rejected = Some(norikv_client::Error::Refused(reason));
                }
                Err(error) => return Err(error.into()),
            }
        }
        let reason = rejected.map_or_else(
            || "no node has a replica of it".to_owned(),
            |reason| reason.to_string(),
        );
        bail!("{} was not recovered: {reason}", name_groups([loss.group]))
    }
}
