//! The heap allocations of three nodes for a put and a get.
//!
//! The cluster is deterministic, so the counts are exact. They include the test's network and
//! log. `norikv-bench allocations` counts those of real servers.

use std::time::Duration;

use norikv_protocol::{Call, Consistency, Get};
use norikv_types::NodeId;

use crate::allocator;
use crate::cluster::{Cluster, put};

/// Of each node.
const CLIENTS: u64 = 21;
const ROUNDS: u64 = 8;

/// Makes calls in batches, one for each client, through all nodes. Returns the allocations of each.
fn count(cluster: &mut Cluster, call: impl Fn(String) -> Call) -> u64 {
    let mut allocations = 0;
    for round in 0..ROUNDS {
        let key = |client| format!("key-{round}-{client}");
        let batch = |node| {
            (0..CLIENTS)
                .map(|client| call(key(node * CLIENTS + client)))
                .collect()
        };
        let batches = [1, 2, 3].map(|node| (NodeId(node), batch(node)));
        let before = allocator::calls();
        let requests = batches.map(|(node, calls)| cluster.begin_all(node, calls));
        for request in requests.into_iter().flatten() {
            cluster.finish(request).unwrap();
        }
        allocations += allocator::calls() - before;
    }
    allocations.div_ceil(3 * CLIENTS * ROUNDS)
}

#[test]
fn puts_and_gets_stay_within_their_allocations() {
    let mut cluster = Cluster::with_map(3, 1, |config| config.groups = 64);
    cluster.until_ready();
    cluster.run_for(Duration::from_secs(5));
    let write = |key: String| put(&key, &"v".repeat(256));
    let read = |key: String| Call::Get(Get::new(key.into(), Consistency::Linearizable));
    // The first puts wake the groups and fill their buffers.
    count(&mut cluster, write);
    let (puts, gets) = (count(&mut cluster, write), count(&mut cluster, read));
    assert!(puts <= 26 && gets <= 11, "a put took {puts}, a get {gets}");
}
