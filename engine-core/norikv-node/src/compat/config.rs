//! The released settings.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_placement::{Access, ClusterMap, NodeEntry};
use norikv_types::NodeId;
use serde::{Deserialize, Serialize};

use super::{Frozen, freeze};
use crate::{Beginning, Directory, InitialCluster, config};

frozen_struct! {
    #[deprecated(note = "use `config::NodeConfig`")]
    #[derive(Serialize, Deserialize)]
    NodeConfig => config::NodeConfig = config::NodeConfig::new(NodeId(0), Vec::new(), 0);
    id: NodeId,
    cluster: u64,
    nodes: Vec<NodeId>,
    groups: u32,
    replication: u32,
    beginning: Option<Beginning>,
    directory: Directory,
    map: Option<ClusterMap>,
    entry: NodeEntry,
    access: Option<Access>,
    version_max: u16,
    replace_after: Duration,
    initial_cluster: InitialCluster,
    boot: u64,
    address: Bytes,
    raft: RaftOptions,
    swim: SwimOptions,
    limits: Limits,
    keep_log_bytes: u64,
    keep_log_entries: u64,
    unflushed_bytes_max: u64,
    snapshot: SnapshotOptions,
    scrub: ScrubOptions,
    seed: u64,
}

frozen_struct! {
    #[deprecated(note = "use `config::RaftOptions`")]
    #[derive(Serialize, Deserialize)]
    RaftOptions => config::RaftOptions = Default::default();
    election_timeout_min: Duration,
    election_timeout_max: Duration,
    heartbeat_interval: Duration,
    quiesce_after: Option<Duration>,
    clock_drift_ppm: u32,
    inflight_messages_max: u32,
    append_bytes_max: u32,
    uncommitted_bytes_max: u64,
    lease_reads: bool,
}

frozen_struct! {
    #[deprecated(note = "use `config::SwimOptions`")]
    #[derive(Serialize, Deserialize)]
    SwimOptions => config::SwimOptions = Default::default();
    probe_interval: Duration,
    probe_timeout: Duration,
    suspicion_multiplier: u32,
    suspicion_max_factor: u32,
}

frozen_struct! {
    #[deprecated(note = "use `config::Limits`")]
    #[derive(Serialize, Deserialize)]
    Limits => config::Limits = Default::default();
    key_bytes_max: u32,
    value_bytes_max: u32,
    idempotency_bytes_max: u32,
    scan_items_max: u32,
    scan_bytes_max: u32,
    calls_max: u32,
}

frozen_struct! {
    #[deprecated(note = "use `config::SnapshotOptions`")]
    #[derive(Serialize, Deserialize)]
    SnapshotOptions => config::SnapshotOptions = Default::default();
    chunk_bytes: u32,
    window: u32,
    streams_max: u32,
    bytes_per_second: u64,
    resend_after: Duration,
    stall_after: Duration,
    keep_for: Duration,
}

frozen_struct! {
    #[deprecated(note = "use `config::ScrubOptions`")]
    #[derive(Serialize, Deserialize)]
    ScrubOptions => config::ScrubOptions = Default::default();
    interval: Option<Duration>,
    bytes: u64,
}

macro_rules! same_default {
    ($($name:ident),*) => {$(
        impl Default for $name {
            fn default() -> Self {
                freeze(config::$name::default())
            }
        }
    )*};
}

same_default!(
    RaftOptions,
    SwimOptions,
    Limits,
    SnapshotOptions,
    ScrubOptions
);

impl NodeConfig {
    /// The defaults of a native cluster for node `id` among `nodes`. The cluster stays at version 2.
    #[must_use]
    pub fn new(id: NodeId, nodes: Vec<NodeId>, cluster: u64) -> Self {
        Self {
            // The released inputs and outputs cannot carry the operations of version 3.
            version_max: 2,
            ..freeze(config::NodeConfig::new(id, nodes, cluster))
        }
    }

    /// Sets the number of groups, and their shares of the log.
    #[must_use]
    pub fn with_groups(self, groups: u32) -> Self {
        freeze(self.upgrade().with_groups(groups))
    }

    /// The introduction that the node sends on every connection.
    #[must_use]
    pub fn introduction(&self) -> Bytes {
        self.clone().upgrade().introduction()
    }
}
