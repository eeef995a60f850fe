//! The port through which the client protocols reach a node.
//!
//! It has two halves: [`Service`], which every request needs, and [`NodeInfo`], for the routes that describe
//! the node. Handlers see both through one [`ServiceHandle`], so they are not generic, and each is compiled
//! once, in its own crate.
//!
//! **Invariant: no method has a default.** Each default would turn something off in silence, such as
//! admission control or the check of tokens.

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use norikv_api::client_cas::ClientCasBody;
use norikv_api::namespaces::CensusBody;
use norikv_api::{HealthBody, ReportBody};
use norikv_placement::{ClientCas, MapChange};
use norikv_protocol::request::Request;
use norikv_protocol::{Call, Compaction, Failure, KnownAccess, NodeStatus, Response, Source};
use norikv_types::{ErrorKind, WallMs};

use crate::{Caller, RateLimit};

/// A node that executes calls. Each method but the last two forwards to that of `RuntimeHandle`.
pub trait Service: Send + Sync + 'static {
    /// Executes a call of `source` within `timeout`, once admission control allows it. Runs `on_blocked`
    /// if the call begins to wait for a leader or a lock. A [`Failure`] says whether a write was applied.
    fn execute_for<'a>(
        &'a self,
        source: Source,
        call: Call,
        timeout: Duration,
        on_blocked: &'a mut (dyn FnMut() + Send),
    ) -> BoxFuture<'a, Result<Response, Failure>>;

    /// The access rules that the node knows.
    fn access(&self) -> Arc<KnownAccess>;

    /// Whether [`access`](Self::access) may lack the newest tokens.
    fn is_map_stale(&self) -> bool;

    /// The time of day by which values, tokens and invitations expire.
    fn cluster_time(&self) -> WallMs;

    /// The milliseconds to add to [`cluster_time`](Self::cluster_time) before calculating the remaining
    /// TTL of `key`. A group's time stays ahead after the wall clocks are set back.
    fn clock_lead_ms(&self, key: &[u8]) -> i64;

    /// The limit on the requests of each client, if there is one.
    fn rate_limit(&self) -> Option<&RateLimit>;

    /// The host names, without ports, under which browsers may reach the node. IP addresses and
    /// `localhost` are always allowed.
    fn names(&self) -> &[String];
}

/// What a node tells about itself and its cluster. The callers have checked their client's rights.
pub trait NodeInfo: Send + Sync + 'static {
    /// The node's view of itself and its cluster; `None` when the node has stopped.
    fn status(&self) -> BoxFuture<'_, Option<NodeStatus>>;

    /// The body of `/meta/cluster`: `status`, and what only the node's host knows.
    fn report<'a>(&'a self, status: &'a NodeStatus) -> BoxFuture<'a, ReportBody>;

    /// Gathers the cluster's health from its nodes within `timeout`, with the rights of `caller`.
    fn gather_health<'a>(
        &'a self,
        caller: &'a Caller,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<HealthBody, Failure>>;

    /// The namespaces, according to the nodes that respond within `timeout`.
    fn gather_census(&self, timeout: Duration) -> BoxFuture<'_, CensusBody>;

    /// The client CAs that the node accepts, given those of its `cluster`.
    fn client_cas(&self, cluster: &ClientCas) -> ClientCasBody;

    /// The change that adds the client CAs in `pem`.
    ///
    /// # Errors
    /// `invalid` unless each of its certificates is a CA's, and unrelated to the cluster's CA.
    fn check_client_cas(&self, pem: &str) -> Result<MapChange, Failure>;

    /// Starts to compact the node.
    ///
    /// # Errors
    /// When the node has stopped.
    fn compact(&self) -> Result<(), Failure>;

    /// The progress of the last [`compact`](Self::compact), if there was one.
    ///
    /// # Errors
    /// When the node has stopped.
    fn compaction(&self) -> Result<Option<Compaction>, Failure>;

    /// The node's latest measurements. Never blocks.
    fn statistics(&self) -> Statistics;

    /// The node's metrics in the OpenMetrics text format.
    fn metrics(&self) -> String;
}

/// A node with all its rights. Clones share it. A client gets a [`Guarded`](crate::Guarded) instead.
#[derive(Clone)]
pub struct ServiceHandle(Arc<Shared>);

/// Everything is behind one pointer, so that a request changes one reference count.
struct Shared {
    node: Arc<dyn Node>,
    group_count: OnceLock<usize>,
}

trait Node: Service + NodeInfo {}

/// See [`NodeInfo::statistics`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Statistics {
    /// The time since the node started.
    pub uptime: Option<Duration>,
    /// The resident memory of the process.
    pub memory_bytes: Option<u64>,
    /// An estimate of the keys in the cluster.
    pub keys: Option<u64>,
    /// How many of them have a TTL.
    pub expiring_keys: u64,
}

impl ServiceHandle {
    /// The handle of `node`.
    #[must_use]
    pub fn new(node: Arc<impl Service + NodeInfo>) -> Self {
        Self(Arc::new(Shared {
            node,
            group_count: OnceLock::new(),
        }))
    }

    /// What the node tells about itself.
    #[must_use]
    pub fn info(&self) -> &dyn NodeInfo {
        &*self.0.node
    }

    /// The number of groups. It never changes, so only the first request pays for the node's status.
    pub(crate) async fn group_count(&self) -> Result<usize, Failure> {
        if let Some(count) = self.0.group_count.get() {
            return Ok(*count);
        }
        let Some(status) = self.info().status().await else {
            return Err(Failure::rejected(
                ErrorKind::NoLeader,
                "the node has stopped",
            ));
        };
        Ok(*self.0.group_count.get_or_init(|| status.groups.len()))
    }

    /// Executes a request that belongs to no tenant and no connection.
    ///
    /// # Errors
    /// The node's [`Failure`].
    pub async fn request<R: Request>(
        &self,
        request: R,
        timeout: Duration,
    ) -> Result<R::Response, Failure> {
        typed::<R>(self.call(request.into_call(), timeout).await)
    }

    pub(crate) async fn call(&self, call: Call, timeout: Duration) -> Result<Response, Failure> {
        self.execute_for(Source::default(), call, timeout, &mut || {})
            .await
    }
}

impl<T: Service + NodeInfo> Node for T {}

impl Deref for ServiceHandle {
    type Target = dyn Service;

    fn deref(&self) -> &dyn Service {
        &*self.0.node
    }
}

impl fmt::Debug for ServiceHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServiceHandle").finish_non_exhaustive()
    }
}

/// The response to an `R`. This is the only place where the front ends meet the response to another call.
pub(crate) fn typed<R: Request>(result: Result<Response, Failure>) -> Result<R::Response, Failure> {
    R::response(result?)
        .ok_or_else(|| Failure::rejected(ErrorKind::Internal, "unexpected response type"))
}
