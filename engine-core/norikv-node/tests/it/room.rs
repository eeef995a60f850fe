//! Moves to a node with little room.

use std::time::Duration;

use norikv_node::io::Input;
use norikv_test_support::budget;
use norikv_types::{GroupId, NodeId};

use crate::cluster::Cluster;
use crate::map::{join, running, until_placed};
use crate::stalls::placed;

const RESERVE_BYTES: u64 = 1 << 30;
const GROUP_BYTES: u64 = 100 << 20;

fn replicas_on(cluster: &Cluster, node: NodeId) -> u64 {
    let groups = (0..8).filter(|group| cluster.node(node).holds(GroupId(*group)));
    groups.count() as u64
}

/// Runs for ten seconds. A replica takes its space on `node` while it catches up.
fn fill(cluster: &mut Cluster, node: NodeId, room_bytes: u64) {
    for _ in 0..10_000 {
        let groups = cluster.status(node).groups.into_iter();
        let filled =
            groups.filter(|it| it.replica.as_ref().is_some_and(|own| own.last_index.0 > 0));
        let free_bytes = 2 * RESERVE_BYTES + room_bytes - filled.count() as u64 * GROUP_BYTES;
        let reserve_bytes = RESERVE_BYTES;
        cluster.input(
            node,
            Input::Space {
                free_bytes,
                reserve_bytes,
            },
        );
        cluster.run_for(Duration::from_millis(1));
    }
}

#[test]
fn a_new_node_takes_only_the_replicas_that_leave_it_twice_its_reserve() {
    for seed in 0..u64::from(budget::cases(3)) {
        let mut cluster = placed(3, seed);
        for node in running(&cluster) {
            let sizes = (0..8).map(|group| (GroupId(group), GROUP_BYTES));
            cluster.input(node, Input::GroupBytes(sizes.collect()));
        }
        let small = join(&mut cluster, NodeId(1));
        fill(&mut cluster, small, GROUP_BYTES * 5 / 2);
        assert_eq!(replicas_on(&cluster, small), 2);
        let views = running(&cluster)
            .into_iter()
            .map(|node| cluster.status(node));
        let waiting = Vec::from_iter(views.flat_map(|view| view.waiting_moves));
        assert_eq!(waiting.len(), 4, "{waiting:?}");
        for own in waiting {
            assert_eq!((own.to, own.missing_bytes), (small, GROUP_BYTES / 2));
        }
        cluster.put(small, "hello", "world");

        fill(&mut cluster, small, GROUP_BYTES * 8);
        until_placed(&mut cluster);
        assert_eq!(replicas_on(&cluster, small), 6);
    }
}
