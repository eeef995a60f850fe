//! The five ports of a node, and the adapters that a caller chooses for them.

use std::sync::Arc;

use norikv_node::ports::Storage;
use norikv_node::{Membership, ReplicatedLog, Router};

use crate::transport::Network;

/// The adapters of a node. A port that is `None` gets its standard adapter.
///
/// The caller opens and closes a log or a storage that it supplies. Either must keep its data for
/// as long as the data directory does: a node that has forgotten its votes can break consensus.
#[derive(Debug)]
#[non_exhaustive]
pub struct Ports {
    /// Connects the node to its peers.
    pub network: Box<dyn Network>,
    /// Standard: `nori-wal` in `log/` of the data directory.
    pub log: Option<Arc<dyn ReplicatedLog>>,
    /// Standard: `nori-lsm` in `data/` of the data directory.
    pub storage: Option<Arc<dyn Storage>>,
    /// Standard: `nori-swim`.
    pub membership: Option<Box<dyn Membership>>,
    /// Standard: `norikv-placement`. The standard storage and the clients assume its shards and
    /// groups, so a router that is used with them may only place replicas differently.
    pub router: Option<Box<dyn Router>>,
}

impl Ports {
    /// The standard adapters, on `network`.
    #[must_use]
    pub fn new(network: impl Network) -> Self {
        Self {
            network: Box::new(network),
            log: None,
            storage: None,
            membership: None,
            router: None,
        }
    }
}
