//! What a quiet node does when its host wants space back.

use std::time::Duration;

use norikv_node::io::Input;
use norikv_protocol::ReplicaStatus;
use norikv_types::{GroupId, LogIndex, NodeId, WallMs};

use crate::cluster::{Cluster, HELLO};

pub(crate) fn replica(cluster: &Cluster, node: NodeId, group: GroupId) -> ReplicaStatus {
    let mut groups = cluster.status(node).groups.into_iter();
    groups
        .find(|own| own.group == group)
        .unwrap()
        .replica
        .unwrap()
}

/// A cluster with one write, its group's leader, and a follower.
fn written() -> (Cluster, NodeId, NodeId) {
    let mut cluster = Cluster::new(3, 1);
    cluster.until_ready();
    for node in (1..=3).map(NodeId) {
        cluster.input(node, Input::Wall(WallMs(1_000_000)));
    }
    cluster.put(NodeId(1), "hello", "world");
    cluster.run_for(Duration::from_secs(1));
    let leader = cluster.leader(HELLO).unwrap();
    (cluster, leader, NodeId(leader.0 % 3 + 1))
}

#[test]
fn log_is_kept_until_an_absent_member_has_caught_up() {
    let (mut cluster, leader, follower) = written();
    cluster.kill(follower);
    let last = cluster.put(leader, "hello", "again").index;
    cluster.run_for(Duration::from_secs(2));
    cluster.flush(leader);
    cluster.input(leader, Input::LogIdle);
    assert_eq!(replica(&cluster, leader, HELLO).released_index, LogIndex(0));

    cluster.start(follower);
    cluster.run_for(Duration::from_secs(5));
    cluster.input(leader, Input::LogIdle);
    assert_eq!(replica(&cluster, leader, HELLO).released_index, last);
}

#[test]
fn follower_gets_a_tick_once_the_time_has_come() {
    let (mut cluster, leader, follower) = written();
    let before = replica(&cluster, leader, HELLO).applied_index;
    for (at, applied) in [(2_000_000, before), (1_000_000, before.next())] {
        cluster.input(
            follower,
            Input::Expiring {
                group: HELLO,
                at: WallMs(at),
            },
        );
        cluster.run_for(Duration::from_secs(1));
        assert_eq!(replica(&cluster, follower, HELLO).applied_index, applied);
    }
}
