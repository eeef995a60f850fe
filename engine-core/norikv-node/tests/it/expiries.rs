//! The events of values that expire.

use std::time::Duration;

use bytes::Bytes;
use norikv_node::io::Input;
use norikv_protocol::{Call, Execute, Expiry, Put, Response, Step, Transaction, Watch, WatchPage};
use norikv_types::{GroupId, LogIndex, NodeId, WallMs};

use crate::cluster::{Cluster, written};

const GROUP: GroupId = GroupId(0);

fn cluster(nodes: u64) -> Cluster {
    let mut cluster = Cluster::with_map(nodes, 1, |config| {
        config.groups = 1;
        config.replication = nodes.min(3) as u32;
        config.raft.quiesce_after = Some(Duration::from_secs(1));
    });
    set_clocks(&mut cluster);
    cluster.run_until(Duration::from_secs(20), "cluster version 3", |cluster| {
        (1..=nodes).all(|id| {
            cluster
                .node(NodeId(id))
                .map()
                .is_some_and(|map| map.version >= 3)
        })
    });
    cluster.until_ready();
    cluster
}

pub(crate) fn set_clocks(cluster: &mut Cluster) {
    let wall = WallMs(1_000_000 + cluster.now.as_nanos() / 1_000_000);
    for id in 1..=cluster.servers.len() as u64 {
        cluster.input(NodeId(id), Input::Wall(wall));
    }
}

fn put(cluster: &mut Cluster, ttl_ms: u64) -> LogIndex {
    let put = Put::new("lock".into(), "me".into()).with_expiry(Expiry::AfterMs(ttl_ms));
    written(cluster.call(NodeId(1), Call::Put(put))).index
}

/// Waits for up to five seconds.
fn watch(
    cluster: &mut Cluster,
    at: NodeId,
    prefix: &'static str,
    after: LogIndex,
    expiries: bool,
) -> WatchPage {
    let mut watch = Watch::new(prefix.into(), vec![(GROUP, after)], 100);
    watch.expiries = expiries;
    match cluster.call(at, Call::Watch(watch)) {
        Ok(Response::Watched(page)) => page,
        other => panic!("{other:?}"),
    }
}

fn is_asleep(cluster: &Cluster) -> bool {
    let status = cluster.status(cluster.leader(GROUP).unwrap());
    status.groups[0].replica.as_ref().unwrap().asleep
}

#[test]
fn sleeping_group_announces_an_expiry_once_to_those_who_ask() {
    // One of the four nodes has no replica.
    let mut cluster = cluster(4);
    let due = cluster.now + Duration::from_secs(6);
    let after = put(&mut cluster, 6_000);
    cluster.run_for(Duration::from_secs(5));
    assert!(is_asleep(&cluster));
    let page = watch(&mut cluster, NodeId(1), "lo", after, true);
    assert!((due..due + Duration::from_millis(500)).contains(&cluster.now));
    assert!(matches!(&page.events[..], [event] if page.is_expiry(event)));
    for at in (1..=4).map(NodeId) {
        assert_eq!(
            watch(&mut cluster, at, "lo", after, false),
            WatchPage::new(vec![], page.cursor.clone())
        );
        assert_eq!(watch(&mut cluster, at, "lo", after, true), page);
    }
    assert!(is_asleep(&cluster));
}

#[test]
fn new_leader_fires_the_timers_of_the_old_one() {
    let mut cluster = cluster(3);
    let after = put(&mut cluster, 6_000);
    cluster.run_for(Duration::from_secs(3));
    let leader = cluster.leader(GROUP).unwrap();
    cluster.kill(leader);
    let page = watch(&mut cluster, NodeId(leader.0 % 3 + 1), "", after, true);
    assert_eq!(page.expiries.len(), 1);
}

#[test]
fn value_that_expires_while_the_cluster_is_down_has_its_event() {
    let mut cluster = cluster(1);
    let after = put(&mut cluster, 1_000);
    cluster.flush(NodeId(1));
    cluster.kill(NodeId(1));
    cluster.run_for(Duration::from_secs(3));
    cluster.start(NodeId(1));
    set_clocks(&mut cluster);
    cluster.until_ready();
    assert_eq!(
        watch(&mut cluster, NodeId(1), "", after, true)
            .expiries
            .len(),
        1
    );
}

#[test]
fn sweeps_keep_up_with_writers() {
    let mut cluster = cluster(1);
    // During each read, clients set more timers than an entry fires.
    cluster.lookup_ms = 500;
    for batch in 0..60 {
        let step = |nth| Step::Put {
            key: format!("{batch}/{nth}").into(),
            value: Bytes::new(),
            ttl_ms: Some(1),
        };
        let transaction = Transaction {
            then: (0..128).map(step).collect(),
            ..Transaction::default()
        };
        cluster
            .call(NodeId(1), Call::Execute(Execute::new(transaction.into())))
            .unwrap();
        cluster.run_for(Duration::from_millis(60));
    }
    let after = put(&mut cluster, 1);
    assert_eq!(
        watch(&mut cluster, NodeId(1), "lock", after, true)
            .expiries
            .len(),
        1
    );
}

#[test]
fn new_cluster_announces_a_value_from_before_its_first_map() {
    let mut cluster = Cluster::with_map(3, 1, |config| config.groups = 1);
    set_clocks(&mut cluster);
    cluster.run_for(Duration::from_millis(100));
    assert!(cluster.node(NodeId(1)).map().is_none());
    let after = put(&mut cluster, 100);
    let page = watch(&mut cluster, NodeId(1), "lock", after, true);
    assert_eq!(page.expiries.len(), 1);
}
