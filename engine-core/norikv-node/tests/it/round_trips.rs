//! The round trips between nodes that a get takes, in virtual time.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use norikv_node::RequestId;
use norikv_node::config::CLUSTER_VERSION_MAX;
use norikv_node::io::Input;
use norikv_protocol::cluster_version::MIN;
use norikv_protocol::{Call, Consistency, Get, Response};
use norikv_types::{GroupId, Mono, NodeId};

use crate::cluster::{Cluster, HELLO, put};

const ONE_WAY: Duration = Duration::from_millis(25);
/// One round trip, a sync and a lookup.
const ONE_ROUND_TRIP: Duration = Duration::from_millis(60);
const TIMEOUT: Duration = Duration::from_secs(5);

fn get(key: &str) -> Call {
    let key = Bytes::copy_from_slice(key.as_bytes());
    Call::Get(Get::new(key, Consistency::Linearizable))
}

fn distant(mut cluster: Cluster) -> Cluster {
    cluster.until_ready();
    cluster.put(NodeId(1), "hello", "v");
    (cluster.delay_min, cluster.delay_max) = (ONE_WAY, ONE_WAY);
    cluster.run_for(Duration::from_secs(1));
    cluster
}

pub(crate) fn holders(cluster: &Cluster, group: GroupId) -> Vec<NodeId> {
    let nodes = cluster.servers.keys().copied();
    Vec::from_iter(
        nodes.filter(|node| cluster.is_running(*node) && cluster.node(*node).holds(group)),
    )
}

/// The slowest of 100 gets of "hello" that begin `gap` apart. `beside` runs before each.
fn slowest_get(
    cluster: &mut Cluster,
    at: NodeId,
    gap: Duration,
    mut beside: impl FnMut(&mut Cluster),
) -> Duration {
    let mut began = BTreeMap::<RequestId, Mono>::new();
    for _ in 0..100 {
        beside(cluster);
        began.insert(cluster.begin(at, get("hello"), TIMEOUT), cluster.now);
        cluster.run_for(gap);
    }
    cluster.run_for(TIMEOUT);
    let latency = |(request, began): (RequestId, Mono)| {
        let (ended, result) = &cluster.replies[&request];
        assert!(matches!(result, Ok(Response::Value { .. })), "{result:?}");
        ended.since(began)
    };
    began.into_iter().map(latency).max().unwrap()
}

/// As with one client, and with 16.
const GAPS: [Duration; 2] = [Duration::from_millis(61), Duration::from_millis(3)];

#[test]
fn get_takes_one_round_trip_at_every_replica_beside_writes_of_its_key() {
    for (nodes, version) in [(3, MIN), (3, CLUSTER_VERSION_MAX), (5, CLUSTER_VERSION_MAX)] {
        let mut cluster = distant(Cluster::with(nodes, 1, |config| {
            (config.replication, config.version_max) = (nodes.try_into().unwrap(), version);
        }));
        for (at, gap) in (1..=nodes)
            .map(NodeId)
            .flat_map(|at| GAPS.map(|gap| (at, gap)))
        {
            let slowest = slowest_get(&mut cluster, at, gap, |cluster| {
                cluster.begin(NodeId(1), put("hello", "w"), TIMEOUT);
            });
            assert!(slowest <= ONE_ROUND_TRIP, "{slowest:?} at {at} of {nodes}");
        }
    }
}

#[test]
fn get_takes_one_round_trip_beside_reads_of_a_lost_group() {
    let mut cluster = distant(Cluster::with(5, 2, |config| {
        (config.replication, config.version_max) = (3, CLUSTER_VERSION_MAX);
    }));
    let (leader, spared) = (cluster.leader(HELLO).unwrap(), holders(&cluster, HELLO));
    let killed = Vec::from_iter((1..=5).map(NodeId).filter(|node| !spared.contains(node)));
    let at = (0..8)
        .map(|group| holders(&cluster, GroupId(group)))
        .filter(|holders| killed.iter().all(|node| holders.contains(node)))
        .flatten()
        .find(|node| spared.contains(node) && *node != leader)
        .expect("a follower also has a replica of a group that will be lost");
    // Nobody is told, so rounds go on asking these nodes.
    cluster.silent = true;
    killed.into_iter().for_each(|node| cluster.kill(node));
    let mut others = Vec::new();
    for gap in GAPS.into_iter().rev() {
        let slowest = slowest_get(&mut cluster, at, gap, |cluster| {
            let key = format!("key-{}", others.len());
            others.push(cluster.begin(at, get(&key), Duration::from_secs(1)));
        });
        assert!(slowest <= ONE_ROUND_TRIP, "{slowest:?}");
    }
    assert!(
        others
            .iter()
            .any(|request| cluster.replies[request].1.is_err())
    );
}

#[test]
fn get_at_a_follower_takes_one_frame_to_the_leader_and_one_back() {
    let mut cluster = Cluster::with(3, 3, |config| {
        config.raft.quiesce_after = Some(Duration::from_millis(300));
    });
    cluster.until_ready();
    cluster.put(NodeId(1), "hello", "v");
    cluster.run_for(Duration::from_secs(5));
    let leader = cluster.leader(HELLO).unwrap();
    let at = NodeId(leader.0 % 3 + 1);
    // The nodes' periodic messages may fall into any one get.
    let frames = (0..10).map(|_| {
        cluster.frames.clear();
        cluster.call(at, get("hello")).unwrap();
        Vec::from_iter(cluster.frames.clone())
    });
    let mut expected = [((at, leader), 1), ((leader, at), 1)];
    expected.sort_unstable();
    assert!(frames.filter(|frames| *frames == expected).count() >= 8);
}

/// Without writes the replica does not lag, so only the stall shows that it cannot serve.
#[test]
fn get_goes_to_the_leader_if_the_local_disk_is_stalled() {
    let mut cluster = Cluster::new(3, 4);
    cluster.until_ready();
    let leader = cluster.leader(HELLO).unwrap();
    let at = NodeId(leader.0 % 3 + 1);
    cluster.put(leader, "hello", "v");
    cluster.run_for(Duration::from_secs(1));
    let local_lookups_of_a_get = |cluster: &mut Cluster| {
        let before = cluster.servers[&at].lookups;
        let read = cluster.get(at, "hello", Consistency::Linearizable);
        assert_eq!(read, Some("v".into()));
        cluster.servers[&at].lookups - before
    };
    assert_eq!(local_lookups_of_a_get(&mut cluster), 1);
    cluster.input(at, Input::DiskWait(Duration::from_secs(5)));
    assert_eq!(local_lookups_of_a_get(&mut cluster), 0);
}

#[test]
fn get_goes_to_the_leader_if_the_local_replica_does_not_apply() {
    let mut cluster = Cluster::new(3, 4);
    cluster.until_ready();
    let leader = cluster.leader(HELLO).unwrap();
    let at = NodeId(leader.0 % 3 + 1);
    cluster.stalled = Some(at);
    cluster.put(leader, "hello", "new");
    for limit_ms in [50, 15] {
        let began = cluster.now;
        let read = cluster.get(at, "hello", Consistency::Linearizable);
        assert_eq!(read, Some("new".into()));
        let waited = cluster.now.since(began);
        assert!(waited < Duration::from_millis(limit_ms), "{waited:?}");
    }
}
