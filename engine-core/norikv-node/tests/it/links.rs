//! One link is cut or congested, while both of its ends run.

use std::time::Duration;

use norikv_node::TrafficClass;
use norikv_node::health::{GroupHealth, cut_links};
use norikv_node::io::Input;
use norikv_protocol::{Call, Consistency, Get, NodeStatus, Response};
use norikv_types::NodeId;

use crate::cluster::{Cluster, HELLO, put, written};
use crate::map::{running, until_known, until_placed};
use crate::round_trips::holders;

/// A cluster whose groups sleep.
fn asleep(nodes: u64, seed: u64) -> Cluster {
    let mut cluster = Cluster::with_map(nodes, seed, |config| {
        config.replication = nodes as u32;
        config.raft.quiesce_after = Some(Duration::from_secs(1));
    });
    until_known(&mut cluster);
    until_placed(&mut cluster);
    cluster.run_for(Duration::from_secs(3));
    cluster
}

fn views(cluster: &Cluster) -> Vec<NodeStatus> {
    let nodes = running(cluster).into_iter();
    nodes.map(|id| cluster.status(id)).collect()
}

#[test]
fn the_first_write_to_a_sleeping_group_passes_at_both_ends_of_a_cut_link() {
    for seed in 0..10 {
        let mut cluster = asleep(3, seed);
        cluster.partition_pair(NodeId(1), NodeId(2));
        cluster.run_for(Duration::from_secs(2));
        let writes = (0..40).map(|number| put(&format!("key-{number}"), "1"));
        for request in cluster.begin_all(NodeId(1 + seed % 2), writes.collect()) {
            written(cluster.finish(request));
        }
    }
}

#[test]
fn both_ends_of_a_cut_link_are_ready_and_the_third_node_must_not_stop() {
    for seed in 0..4 {
        let mut cluster = asleep(3, seed);
        assert!(cut_links(&views(&cluster)).is_empty());
        if seed % 2 == 0 {
            cluster.disconnect(NodeId(1), NodeId(2));
        } else {
            cluster.partition_pair(NodeId(1), NodeId(2));
        }
        cluster.run_for(Duration::from_secs(6));
        let views = views(&cluster);
        assert!(views.iter().all(|view| view.ready));
        assert_eq!(cut_links(&views), [[NodeId(1), NodeId(2)]]);
        for group in GroupHealth::of_all(&views) {
            assert!(
                group.is_impaired() && !group.can_spare(NodeId(3)),
                "{group:?}"
            );
        }
    }
}

#[test]
fn a_node_whose_relay_loses_the_leader_is_not_ready() {
    let mut cluster = asleep(5, 1);
    let leader = cluster.leader(HELLO).unwrap();
    let [node, relay] = [0, 1].map(|nth| NodeId((leader.0 + nth) % 5 + 1));
    for other in running(&cluster) {
        if other != node && other != relay {
            cluster.partition_pair(node, other);
        }
    }
    cluster.run_until(Duration::from_secs(30), "relay", |cluster| {
        cluster.node(node).ready() && cluster.status(node).unheard.len() == 3
    });
    cluster.partition(&[node, relay]);
    cluster.run_for(Duration::from_secs(3));
    assert!(!cluster.node(node).ready());
}

#[test]
fn a_relay_that_dies_is_replaced() {
    let others = |cluster: &Cluster| {
        let leader = cluster.leader(HELLO).unwrap();
        (
            leader,
            [0, 1, 2, 3].map(|nth| NodeId((leader.0 + nth) % 5 + 1)),
        )
    };
    for victim in 1..4 {
        let mut cluster = asleep(5, 1);
        let (leader, others) = others(&cluster);
        cluster.disconnect(leader, others[0]);
        cluster.run_for(Duration::from_secs(6));
        cluster.kill(others[victim]);
        cluster.run_for(Duration::from_secs(4));
        assert!(cluster.node(others[0]).ready());
        cluster.put(others[0], "hello", "1");
    }
}

#[test]
fn a_write_waits_while_the_traffic_class_for_it_or_for_its_answer_is_congested() {
    for is_response in [false, true] {
        let mut cluster = asleep(3, 1);
        let leader = cluster.leader(HELLO).unwrap();
        let asked = NodeId(leader.0 % 3 + 1);
        let (at, peer) = if is_response {
            (leader, asked)
        } else {
            (asked, leader)
        };
        let last_index = |cluster: &Cluster| {
            let replica = cluster.node(leader).replica(HELLO).unwrap();
            replica.status().last.index
        };
        let before = last_index(&cluster);
        let congested = |is_congested| Input::Congested { peer, is_congested };
        cluster.input(at, congested(true));
        let request = cluster.begin(asked, put("hello", "1"), Duration::from_secs(5));
        cluster.run_for(Duration::from_secs(2));
        assert_eq!(last_index(&cluster), before);
        cluster.input(at, congested(false));
        assert_eq!(written(cluster.finish(request)).index, before.next());
    }
}

#[test]
fn flapping_links_do_not_multiply_a_relayed_read() {
    let mut cluster = asleep(3, 1);
    let leader = cluster.leader(HELLO).unwrap();
    let [origin, relay] = [0, 1].map(|nth| NodeId((leader.0 + nth) % 3 + 1));
    cluster.disconnect(origin, leader);
    cluster.run_for(Duration::from_secs(2));
    let leader = cluster.leader(HELLO).unwrap();
    assert!(![origin, relay].contains(&leader));
    // No copy of the read ends while its sender waits for it.
    let lossy = (relay, leader, TrafficClass::Forward);
    cluster.lossy_classes.insert(lossy);
    let get = Call::Get(Get::new("hello".into(), Consistency::Lease));
    let request = cluster.begin(origin, get, Duration::from_secs(20));
    for (one, other) in [(origin, relay), (relay, leader)].repeat(8) {
        cluster.run_for(Duration::from_millis(100));
        cluster.disconnect(one, other);
        cluster.connect(one, other);
    }
    cluster.run_for(Duration::from_millis(100));
    assert_eq!(cluster.status(relay).calls, 1);

    cluster.lossy_classes.remove(&lossy);
    cluster.disconnect(relay, leader);
    cluster.connect(relay, leader);
    assert_eq!(cluster.finish(request), Ok(Response::Absent));
}

#[test]
fn node_without_a_replica_does_not_return_to_a_silent_leader() {
    for seed in 0..10 {
        let mut cluster = Cluster::with(5, seed, |config| {
            config.replication = 3;
            // Only then do nodes expect each other's messages.
            config.raft.quiesce_after = Some(Duration::from_secs(1));
        });
        cluster.until_ready();
        cluster.run_for(Duration::from_secs(1));
        let leader = cluster.leader(HELLO).unwrap();
        let holders = holders(&cluster, HELLO);
        let at = (1..=5).map(NodeId).find(|node| !holders.contains(node));
        let follower = holders.into_iter().find(|node| *node != leader);
        // No connection ends, and a paused voter delays the election for many retries.
        cluster.silent = true;
        cluster.kill(leader);
        let get = Call::Get(Get::new("hello".into(), Consistency::Linearizable));
        let request = cluster.begin(at.unwrap(), get, Duration::from_secs(20));
        cluster.pause(follower.unwrap(), Duration::from_secs(4));
        cluster.run_for(Duration::from_secs(4));
        let (_, result) = cluster.replies.get(&request).expect("it has ended");
        assert_eq!(*result, Ok(Response::Absent));
    }
}
