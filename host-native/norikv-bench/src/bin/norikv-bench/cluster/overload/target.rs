//! A cluster under test, and what can be observed of it.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use norikv_api::MapChangeBody;
use norikv_bench::Scratch;
use norikv_client::{Client, Lock};
use norikv_placement::AccessMode;

use super::{Case, Limit, System};
use crate::cluster::GROUPS_DEFAULT;
use crate::cluster::links::{self, Speed};
use crate::cluster::processes::Processes;
use crate::cluster::systems::etcd;
use crate::cluster::systems::norikv::Norikv;
use crate::cluster::transfers::Accounts;
use crate::cluster::wire::Connection;
use crate::cluster::wire::etcd::Etcd;
use crate::cluster::wire::http::{Credentials, Http};

pub(super) struct Target {
    processes: Processes,
    nodes: Vec<SocketAddr>,
    /// For the load, and for the small client, which has a token or connections of its own.
    pub(super) load_endpoints: Vec<Endpoint>,
    pub(super) small_endpoints: Vec<Endpoint>,
    pub(super) accounts: Arc<Accounts>,
    /// `None` for etcd.
    client: Option<Client>,
    /// Last, so that it is removed after the processes have ended.
    _directory: Scratch,
}

/// A way to reach one node.
#[derive(Clone)]
pub(super) enum Endpoint {
    Norikv(SocketAddr, Option<Credentials>),
    Etcd(Box<Etcd>),
}

impl Endpoint {
    pub(super) async fn connect(&self) -> Result<Connection> {
        Ok(match self {
            Self::Norikv(node, credentials) => {
                Connection::Http(Http::connect(*node, credentials.as_ref()).await?)
            }
            Self::Etcd(shared) => Connection::Etcd(shared.clone()),
        })
    }
}

impl Target {
    pub(super) async fn start(case: Case, norikv: &Path, scratch: &Path) -> Result<Self> {
        let directory = Scratch::make(Some(scratch))?;
        let mut load_endpoints = Vec::new();
        let mut small_endpoints = Vec::new();
        let (mut processes, nodes, client) = match case.system {
            System::Norikv => {
                let mut cluster = Norikv::start(norikv, directory.path(), None, true).await?;
                let client = cluster.client();
                // Like etcd's, the load then needs neither TLS nor a token.
                let allow_plaintext = || async {
                    Ok(client
                        .change_map(MapChangeBody::Access(AccessMode::Optional))
                        .await?)
                };
                cluster.processes.until(allow_plaintext).await?;
                for node in cluster.nodes {
                    load_endpoints.push(Endpoint::Norikv(node, None));
                    small_endpoints.push(Endpoint::Norikv(node, cluster.credentials.clone()));
                }
                (cluster.processes, cluster.nodes.to_vec(), Some(client))
            }
            System::Etcd => {
                let (processes, members) = etcd::start(Path::new("etcd"), directory.path()).await?;
                for endpoints in [&mut load_endpoints, &mut small_endpoints] {
                    for member in &members {
                        endpoints.push(Endpoint::Etcd(Etcd::connect(*member).await?.into()));
                    }
                }
                (processes, members, None)
            }
        };
        let accounts = Arc::new(Accounts::new(2, GROUPS_DEFAULT)?);
        // At each node, since that also shows that the node accepts the load's requests.
        for endpoint in &load_endpoints {
            processes
                .until(|| async { accounts.open(vec![endpoint.connect().await?]).await })
                .await?;
        }
        let speed = match case.limit {
            Limit::Cpu => Speed::Unlimited,
            Limit::Link => Speed::Mbit50,
        };
        links::shape(&nodes, speed)?;
        Ok(Self {
            processes,
            nodes,
            load_endpoints,
            small_endpoints,
            accounts,
            client,
            _directory: directory,
        })
    }

    /// `None` for etcd.
    pub(super) async fn take_lock(&self) -> Result<Option<Lock>> {
        match &self.client {
            Some(client) => Ok(Some(client.lock(b"lock", "bench", LOCK_TTL).await?)),
            None => Ok(None),
        }
    }

    /// Each election raises this sum.
    pub(super) async fn sum_of_terms(&self) -> Result<u64> {
        let Some(client) = &self.client else {
            return Etcd::connect(self.nodes[0]).await?.term().await;
        };
        let groups = client.status().await?.groups.into_iter();
        Ok(groups.filter_map(|group| Some(group.replica?.term)).sum())
    }

    /// The highest resident memory that any node has had. Fails if a node has exited.
    pub(super) fn peak_memory_bytes(&mut self) -> Result<u64> {
        self.processes.check()?;
        (0..self.nodes.len()).try_fold(0, |peak, index| {
            Ok(self.processes.peak_memory_bytes(index)?.max(peak))
        })
    }
}

/// The default of `norikv lock`.
const LOCK_TTL: Duration = Duration::from_secs(10);
