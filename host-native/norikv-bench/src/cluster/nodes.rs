//! An in-process cluster whose nodes are set up in the same way as in the server.
//!
//! **Invariant: nodes share nothing but the processors and the disk.** Each has its own folder,
//! sockets, certificate and threads, and talks to the others only over QUIC.

use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use nori_env::{Entropy, OsEntropy};
use norikv_frontend::{ConnectionLimits, Connections, Port, Service};
use norikv_node::config::NodeConfig;
use norikv_placement::MapChange;
use norikv_protocol::{Answer, Call, Failure, KnownAccess, NodeStatus};
use norikv_runtime::transport::Quic;
use norikv_runtime::{Ports, Runtime, RuntimeHandle, Settings, StorageOptions};
use norikv_transport_grpc::Grpc;
use norikv_transport_http::Http;
use norikv_transport_quic::Authority;
use norikv_types::NodeId;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::Sizes;

/// A running cluster that serves HTTP.
pub(super) struct Nodes {
    nodes: Vec<Running>,
    groups: u32,
    storage: StorageOptions,
}

struct Running {
    runtime: Runtime,
    /// The runtime of the node's HTTP server.
    http: tokio::runtime::Runtime,
    server: JoinHandle<std::io::Result<()>>,
    stop: watch::Sender<bool>,
    endpoint: String,
}

impl Nodes {
    /// Starts `count` nodes in folders below `folder` and waits until every one can serve.
    /// `configure` changes the default settings of each.
    pub(super) fn start(
        folder: &Path,
        count: u64,
        configure: impl Fn(NodeConfig) -> NodeConfig,
    ) -> Result<Self> {
        let cluster = OsEntropy.draw();
        let authority = Authority::create(cluster)?;
        // All ports are held until the last one is found, so that no two are the same.
        let held = (0..count)
            .map(|_| UdpSocket::bind(("127.0.0.1", 0)))
            .collect::<Result<Vec<_>, _>>()
            .context("looking for free ports")?;
        let peers = (1..)
            .zip(&held)
            .map(|(id, socket)| Ok((NodeId(id), socket.local_addr()?)))
            .collect::<Result<BTreeMap<NodeId, SocketAddr>>>()?;
        drop(held);
        let ids: Vec<NodeId> = peers.keys().copied().collect();
        let storage = StorageOptions::default();
        let mut groups = 0;
        let mut nodes = Vec::new();
        for (id, listen) in &peers {
            let node = configure(NodeConfig::new(*id, ids.clone(), cluster));
            groups = node.groups;
            let mut settings = Settings::new(folder.join(format!("node-{}", id.0)), node);
            settings.peers = (peers.iter())
                .map(|(id, address)| (*id, address.to_string()))
                .collect();
            settings.storage = storage.clone();
            let tls = authority.issue(*id, &["127.0.0.1".to_owned()])?;
            nodes.push(Running::start(settings, Quic::new(*listen, tls))?);
        }
        let nodes = Self {
            nodes,
            groups,
            storage,
        };
        for node in &nodes.nodes {
            node.wait_until_ready()?;
        }
        Ok(nodes)
    }

    /// The nodes' HTTP addresses.
    pub(super) fn endpoints(&self) -> Vec<String> {
        let endpoints = self.nodes.iter().map(|node| node.endpoint.clone());
        endpoints.collect()
    }

    /// The number of groups that each node leads.
    pub(super) fn groups_led(&self) -> Result<Vec<u32>> {
        let mut led = Vec::new();
        for node in &self.nodes {
            let status = node.status()?;
            let groups = status.groups.iter();
            let leading = groups.filter(|group| group.leader == Some(status.node));
            led.push(u32::try_from(leading.count())?);
        }
        Ok(led)
    }

    /// The number of groups that the last node holds a replica of.
    pub(super) fn last_node_replica_count(&self) -> Result<usize> {
        let groups = self.last()?.status()?.groups;
        Ok(groups
            .iter()
            .filter(|group| group.replica.is_some())
            .count())
    }

    /// Applies a change to the cluster map. `of` builds the change from the id of the last node.
    pub(super) fn change_last(&self, of: impl Fn(NodeId) -> MapChange) -> Result<()> {
        let (node, id) = (self.last()?, NodeId(self.nodes.len() as u64));
        let call = node
            .runtime
            .handle()
            .execute(Call::ChangeMap(of(id)), READY_TIMEOUT);
        let changed = node.http.block_on(call);
        changed.map_err(|failure| anyhow!("the map was not changed: {}", failure.message))?;
        Ok(())
    }

    fn last(&self) -> Result<&Running> {
        self.nodes.last().context("a cluster has nodes")
    }

    pub(super) const fn groups(&self) -> u32 {
        self.groups
    }

    pub(super) const fn sizes(&self) -> Sizes {
        Sizes {
            segment_bytes: self.storage.segment_bytes,
            memtable_bytes: self.storage.memtable_bytes,
            cache_bytes: self.storage.cache_bytes,
        }
    }

    /// Shuts the nodes down.
    pub(super) fn stop(self) -> Result<()> {
        for node in &self.nodes {
            let _nobody_listens = node.stop.send(true);
        }
        for node in self.nodes {
            let Running {
                runtime,
                http,
                server,
                ..
            } = node;
            http.block_on(async {
                // Clients may keep idle connections open, so the wait for the server is limited.
                let _cut_off = tokio::time::timeout(DRAIN_TIMEOUT, server).await;
                runtime.shutdown().await
            })
            .context("stopping a node")?;
            http.shutdown_background();
        }
        Ok(())
    }
}

impl Running {
    fn start(settings: Settings, quic: Quic) -> Result<Self> {
        let id = settings.node.id;
        let http = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(HTTP_THREADS)
            .thread_name("http")
            .enable_all()
            .build()
            .with_context(|| format!("{id}: starting threads"))?;
        let listener = http.block_on(TcpListener::bind(("127.0.0.1", 0)));
        let listener = listener.with_context(|| format!("{id}: looking for a free port"))?;
        let endpoint = listener.local_addr()?.to_string();
        let runtime = Runtime::compose(settings, Ports::new(quic))
            .with_context(|| format!("{id} cannot start"))?;
        let service = Arc::new(NodeService(runtime.handle().clone()));
        let port = Port::new(service).with(&Http).with(&Grpc);
        let limits = ConnectionLimits::of_open_files(u64::MAX);
        let connections = Connections::new(limits, runtime.handle().metrics())?;
        let connections = connections.with_direct(port.direct(&Http));
        let (stop, mut stopping) = watch::channel(false);
        let server = http.spawn(connections.serve(listener, port.router(), async move {
            let _sender_gone = stopping.wait_for(|stop| *stop).await;
        }));
        Ok(Self {
            runtime,
            http,
            server,
            stop,
            endpoint,
        })
    }

    fn status(&self) -> Result<NodeStatus> {
        let status = self.http.block_on(self.runtime.handle().node_status());
        status.context("a node did not report its status")
    }

    /// Waits until the node can serve. Readiness is checked again after each notification from the
    /// node.
    fn wait_until_ready(&self) -> Result<()> {
        let handle = self.runtime.handle();
        let mut notices = handle.subscribe();
        let wait = async {
            while !handle.ready().await {
                let _either = tokio::time::timeout(POLL_INTERVAL, notices.recv()).await;
            }
        };
        let waited = self
            .http
            .block_on(async { tokio::time::timeout(READY_TIMEOUT, wait).await });
        if waited.is_err() {
            let why = handle.failure().unwrap_or_default();
            bail!(
                "{} was not ready in {} s {why}",
                self.endpoint,
                READY_TIMEOUT.as_secs()
            );
        }
        Ok(())
    }
}

/// Adapts a node to the `Service` trait of the HTTP server.
struct NodeService(RuntimeHandle);

impl Service for NodeService {
    async fn call(&self, call: Call, timeout: Duration) -> Result<Answer, Failure> {
        self.0.execute(call, timeout).await
    }

    async fn status(&self) -> Option<NodeStatus> {
        self.0.node_status().await
    }

    fn access(&self) -> Arc<KnownAccess> {
        self.0.access()
    }

    fn metrics(&self) -> String {
        // The metrics of a measured node are never read.
        String::new()
    }
}

/// Threads of each node's HTTP server.
const HTTP_THREADS: usize = 2;
/// How long the nodes may take to elect their leaders.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to wait for a notification from a node before checking its readiness again.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long in-flight requests may take at shutdown.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
