//! Nodes whose tables are damaged.

use std::time::Duration;

use norikv_node::health::GroupHealth;
use norikv_node::io::Input;
use norikv_node::{Event, PortError, PortErrorKind, SessionId};
use norikv_protocol::{Answer, Call, Consistency, Get, Scan};
use norikv_types::{ErrorKind, NodeId};

use crate::cluster::{Cluster, HELLO};
use crate::stalls::{health, leaders, placed};

const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

fn damage() -> PortError {
    PortError::new(PortErrorKind::Corrupt, "a block")
}

/// The scrub of each of `nodes` finds damage, and their peers hear of it.
fn find_damage(cluster: &mut Cluster, nodes: &[NodeId]) {
    for node in nodes {
        cluster.rotten.insert(*node);
        cluster.input(*node, Input::StorageDamaged(damage()));
    }
    cluster.run_for(Duration::from_secs(10));
}

fn get_hello() -> Call {
    Call::Get(Get::new("hello".into(), Consistency::Linearizable))
}

#[test]
fn a_read_that_meets_damage_is_served_by_another_replica() {
    use Consistency::{Follower, Lease, Linearizable, StaleOk};
    for (seed, consistency) in (0..).zip([Linearizable, Lease, Follower, StaleOk]) {
        for (sick, at) in NODES
            .into_iter()
            .flat_map(|sick| NODES.map(|at| (sick, at)))
        {
            let mut cluster = placed(3, seed);
            cluster.put(at, "hello", "world");
            cluster.run_for(Duration::from_millis(500));
            cluster.rotten.insert(sick);
            let value = cluster.get(at, "hello", consistency);
            assert_eq!(value.as_deref(), Some("world"), "{sick} at {at}");

            let scan = Scan::new("".into(), 10, consistency);
            let page = cluster.call(at, Call::Scan(scan));
            let is_whole = matches!(&page, Ok(Answer::Page(page)) if page.items.len() == 1);
            assert!(is_whole, "{sick} at {at}: {page:?}");
        }
    }
}

#[test]
fn a_damaged_node_leads_nothing_but_keeps_acknowledging() {
    for seed in 0..2 {
        let mut cluster = placed(3, seed);
        find_damage(&mut cluster, &[NodeId(3)]);
        let settled = leaders(&cluster);
        assert!(!settled.contains(&Some(NodeId(3))), "{settled:?}");
        let found = (NodeId(3), Event::StorageDamaged(damage()));
        assert!(cluster.events.contains(&found));
        assert_eq!(cluster.status(NodeId(3)).damage.as_deref(), Some("a block"));
        assert!(health(&cluster).iter().all(GroupHealth::is_impaired));

        cluster.kill(NodeId(1));
        cluster.run_for(Duration::from_secs(10));
        assert_eq!(leaders(&cluster), [Some(NodeId(2)); 8]);
        cluster.put(NodeId(3), "hello", "world");
        let value = cluster.get(NodeId(3), "hello", Consistency::StaleOk);
        assert_eq!(value.as_deref(), Some("world"));
    }
}

#[test]
fn the_last_undamaged_node_leads_everything_and_must_not_stop() {
    let mut cluster = placed(3, 1);
    find_damage(&mut cluster, &[NodeId(1), NodeId(3)]);
    assert_eq!(leaders(&cluster), [Some(NodeId(2)); 8]);
    for group in health(&cluster) {
        assert_eq!(NODES.map(|node| group.can_spare(node)), [true, false, true]);
        let is_last = NODES.map(|node| group.has_only_damaged_peers(node));
        assert_eq!(is_last, [false, true, false]);
    }
}

#[test]
fn without_an_undamaged_replica_leaders_stay_and_reads_name_the_damage() {
    for nodes in [1, 3] {
        let mut cluster = placed(nodes, 1);
        find_damage(&mut cluster, &NODES[..nodes as usize]);
        let (settled, leader) = (leaders(&cluster), cluster.leader(HELLO).unwrap());
        let asked = cluster.now;
        let failure = cluster.call(leader, get_hello()).unwrap_err();
        assert_eq!(failure.kind, ErrorKind::Corrupt, "{failure:?}");
        assert!(cluster.now.since(asked) < Duration::from_millis(100));
        cluster.run_for(Duration::from_secs(20));
        assert_eq!(leaders(&cluster), settled);
    }
}

#[test]
fn damage_that_fails_a_snapshot_for_a_peer_is_reported() {
    let mut cluster = placed(3, 1);
    let (session, result) = (SessionId(1), Err(damage()));
    cluster.input(NodeId(2), Input::ExportedChunk { session, result });
    assert_eq!(cluster.status(NodeId(2)).damage.as_deref(), Some("a block"));
}
