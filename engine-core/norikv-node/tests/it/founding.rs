//! How a cluster begins: which nodes found it, which join it, and which are rejected.

use std::time::Duration;

use norikv_node::config::{CLUSTER_VERSION_MAX, NodeConfig};
use norikv_node::io::Input;
use norikv_node::{BootstrapRole, Directory, DirectoryId, Event, InitialCluster, Setting};
use norikv_placement::MapChange;
use norikv_protocol::{Call, Consistency, Get};
use norikv_types::{ErrorKind, NodeId, WallMs};

use crate::cluster::{Cluster, HELLO, put};
use crate::map;

/// Nodes whose directories are all empty.
fn empty(nodes: u64, seed: u64) -> Cluster {
    Cluster::with(nodes, seed, |config| {
        config.directory = Directory::new(DirectoryId(config.id.0));
    })
}

fn standing(cluster: &Cluster, id: NodeId) -> BootstrapRole {
    cluster.node(id).config().directory.standing
}

fn awaited(cluster: &Cluster, id: NodeId) -> Option<Vec<NodeId>> {
    let events = cluster.events.iter().rev().filter(|(node, _)| *node == id);
    events.into_iter().find_map(|(_, event)| match event {
        Event::AwaitsPeers(nodes) => Some(nodes.clone()),
        _ => None,
    })
}

const ALL: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

#[test]
fn nodes_that_are_all_empty_found_a_cluster_together() {
    for seed in 0..20 {
        let mut cluster = empty(3, seed);
        cluster.until_ready();
        cluster.put(NodeId(1), "hello", "world");
        for id in ALL {
            assert_eq!(standing(&cluster, id), BootstrapRole::Founder);
        }
    }
}

#[test]
fn new_cluster_is_ready_within_two_seconds_at_the_version_of_its_oldest_member() {
    let nodes = [1, 2, 3].map(NodeId);
    for (seed, oldest) in (1..=8).zip([CLUSTER_VERSION_MAX, 6].into_iter().cycle()) {
        let mut cluster = Cluster::with_map(3, seed, |config| {
            config.directory = Directory::new(DirectoryId(config.id.0));
            config.version_max = if config.id == NodeId(3) {
                oldest
            } else {
                CLUSTER_VERSION_MAX
            };
        });
        cluster.run_until(Duration::from_secs(2), "ready cluster", |cluster| {
            let nodes = nodes.map(|id| cluster.node(id));
            for node in nodes {
                assert!(node.cluster_version() <= oldest);
                assert!(!node.ready() || node.cluster_version() == oldest);
            }
            nodes
                .iter()
                .all(|node| node.ready() && node.map().is_some())
        });
    }
}

#[test]
fn a_node_alone_in_its_cluster_founds_it_at_once() {
    let mut cluster = Cluster::with(1, 1, |config| {
        config.replication = 1;
        config.directory = Directory::new(DirectoryId(1));
    });
    cluster.run_for(Duration::from_millis(2));
    assert_eq!(standing(&cluster, NodeId(1)), BootstrapRole::Founder);
}

#[test]
fn empty_node_waits_for_all_peers_and_reports_the_missing_ones() {
    let mut cluster = empty(3, 1);
    cluster.kill(NodeId(3));
    cluster.run_for(Duration::from_secs(10));
    for id in [1, 2].map(NodeId) {
        assert!(!cluster.node(id).ready());
        assert_eq!(awaited(&cluster, id), Some(vec![NodeId(3)]));
        let rejected = cluster.call(id, put("hello", "too early")).unwrap_err();
        assert_eq!(rejected.kind, ErrorKind::NoLeader);
        assert!(rejected.message.contains("nodes 3"), "{rejected}");
    }
    cluster.start(NodeId(3));
    cluster.until_ready();
    cluster.put(NodeId(1), "hello", "world");
}

#[test]
fn nodes_outside_the_initial_list_do_not_count_for_founding() {
    let mut cluster = empty(3, 1);
    cluster.kill(NodeId(1));
    cluster.kill(NodeId(3));
    for other in [4, 5].map(NodeId) {
        let mut config = NodeConfig::new(other, ALL.to_vec(), 7);
        config.directory = Directory::new(DirectoryId(other.0));
        cluster.add(config);
        cluster.start(other);
    }
    cluster.run_for(Duration::from_secs(5));
    assert_eq!(standing(&cluster, NodeId(2)), BootstrapRole::Undecided);
}

#[test]
fn founding_resumes_after_two_of_three_nodes_restart() {
    for seed in 0..50 {
        let mut cluster = empty(3, seed);
        // Somewhere in the middle of the founding.
        cluster.run_for(Duration::from_micros(500 + seed * 200));
        for id in [2, 3].map(NodeId) {
            cluster.kill(id);
        }
        cluster.run_for(Duration::from_millis(seed * 20));
        cluster.start(NodeId(2));
        cluster.run_for(Duration::from_millis(seed * 3));
        cluster.start(NodeId(3));
        cluster.until_ready();
        for id in ALL {
            assert_eq!(
                standing(&cluster, id),
                BootstrapRole::Founder,
                "seed {seed}"
            );
        }
    }
}

#[test]
fn a_disk_that_is_lost_during_the_founding_does_not_stop_it() {
    for seed in 0..50 {
        let mut cluster = empty(3, seed);
        cluster.run_for(Duration::from_micros(500 + seed * 200));
        cluster.kill(NodeId(2));
        cluster.lose_disk(NodeId(2));
        cluster.run_for(Duration::from_millis(seed * 20));
        cluster.start(NodeId(2));
        cluster.until_ready();
        cluster.put(NodeId(1), "hello", "world");
        cluster.run_until(Duration::from_secs(10), "three voters", |cluster| {
            cluster.leader(HELLO).is_some() && cluster.voters(HELLO) == ALL
        });
    }
}

#[test]
fn wiped_node_does_not_vote_as_its_former_self() {
    for seed in 0..20 {
        let mut cluster = empty(3, seed);
        cluster.until_ready();
        let leader = cluster.leader(HELLO).unwrap();
        let lags = NodeId(leader.0 % 3 + 1);
        let wiped = NodeId(lags.0 % 3 + 1);
        // Only the leader and the node that loses its disk have the write.
        cluster.partition(&[lags]);
        cluster.put(leader, "hello", "acknowledged");
        cluster.kill(wiped);
        cluster.lose_disk(wiped);
        cluster.kill(leader);
        cluster.heal();
        cluster.start(wiped);
        cluster.run_for(Duration::from_secs(10));
        assert_eq!(cluster.leader(HELLO), None, "seed {seed}");
        cluster.start(leader);
        cluster.until_ready();
        let read = cluster.get(lags, "hello", Consistency::Linearizable);
        assert_eq!(read.as_deref(), Some("acknowledged"), "seed {seed}");
        assert_eq!(standing(&cluster, wiped), BootstrapRole::Joined);
    }
}

#[test]
fn majority_founds_the_cluster_if_initial_cluster_is_new() {
    let mut cluster = Cluster::with(3, 1, |config| {
        config.directory = Directory::new(DirectoryId(config.id.0));
        config.initial_cluster = InitialCluster::New;
    });
    cluster.kill(NodeId(3));
    cluster.until_ready();
    cluster.put(NodeId(1), "hello", "world");
    // The third node was not there, so it joins, although its operator calls the cluster new.
    cluster.start(NodeId(3));
    cluster.until_ready();
    assert_eq!(standing(&cluster, NodeId(3)), BootstrapRole::Joined);
    cluster.run_until(Duration::from_secs(10), "a third replica", |cluster| {
        let replica = &cluster.status(NodeId(3)).groups[2].replica;
        replica.is_some() && cluster.voters(HELLO) == ALL
    });
}

#[test]
fn node_joins_without_asking_peers_if_initial_cluster_is_existing() {
    let mut cluster = Cluster::new(3, 1);
    cluster.until_ready();
    cluster.kill(NodeId(2));
    cluster.lose_disk(NodeId(2));
    let server = cluster.servers.get_mut(&NodeId(2)).unwrap();
    server.config.initial_cluster = InitialCluster::Existing;
    cluster.partition(&[NodeId(2)]);
    cluster.start(NodeId(2));
    cluster.run_for(Duration::from_millis(2));
    assert_eq!(standing(&cluster, NodeId(2)), BootstrapRole::Joined);
}

/// Restarts `nodes` on empty disks, each with its `initial_cluster`.
fn restart_empty(cluster: &mut Cluster, nodes: &[(u64, InitialCluster)]) {
    for (id, initial_cluster) in nodes.iter().map(|(id, initial)| (NodeId(*id), *initial)) {
        cluster.kill(id);
        cluster.lose_disk(id);
        let config = &mut cluster.servers.get_mut(&id).unwrap().config;
        (config.initial_cluster, config.map) = (initial_cluster, None);
    }
    nodes.iter().for_each(|(id, _)| cluster.start(NodeId(*id)));
}

#[test]
fn one_node_that_may_only_join_keeps_all_from_bootstrapping() {
    use InitialCluster::{JoinOnly, New, Unknown};
    for (seed, second) in [(1, JoinOnly), (2, Unknown)] {
        for first in [JoinOnly, Unknown] {
            let mut cluster = map::cluster(3, seed);
            restart_empty(&mut cluster, &[(1, first), (2, second), (3, JoinOnly)]);
            cluster.run_for(Duration::from_secs(10));
            for id in ALL {
                assert_eq!(standing(&cluster, id), BootstrapRole::Undecided);
                let is_reported = |(node, event): &(NodeId, Event)| {
                    *node == id && matches!(event, Event::BootstrapBlocked(_))
                };
                assert!(cluster.events.iter().any(is_reported));
            }

            restart_empty(&mut cluster, &[(1, New), (2, New)]);
            map::until_known(&mut cluster);
            cluster.until_ready();
            assert_eq!(standing(&cluster, NodeId(3)), BootstrapRole::Joined);
        }
    }
}

#[test]
fn node_that_may_only_join_regains_its_data_from_its_peers() {
    let mut cluster = map::cluster(3, 1);
    cluster.put(NodeId(1), "hello", "world");
    restart_empty(&mut cluster, &[(2, InitialCluster::JoinOnly)]);
    cluster.run_until(map::SOON, "ready node", |cluster| {
        cluster.node(NodeId(2)).ready()
    });
    let read = cluster.get(NodeId(2), "hello", Consistency::StaleOk);
    assert_eq!(read.as_deref(), Some("world"));
}

/// The peers that a node rejects, each with the setting that differs.
fn rejections(cluster: &Cluster, id: NodeId) -> Vec<(NodeId, Setting, Option<NodeId>)> {
    let events = cluster.events.iter().filter(|(node, _)| *node == id);
    let rejected = events.filter_map(|(_, event)| match event {
        Event::PeerRefused(reason) => Some((reason.peer, reason.setting.clone(), reason.wrong)),
        _ => None,
    });
    rejected.collect()
}

#[test]
fn nodes_with_different_group_counts_do_not_found_a_cluster() {
    let mut cluster = Cluster::with(3, 1, |config| {
        config.directory = Directory::new(DirectoryId(config.id.0));
        if config.id == NodeId(3) {
            config.groups = 16;
        }
    });
    cluster.run_for(Duration::from_secs(10));
    let groups = |theirs, ours| Setting::Groups { theirs, ours };
    let reported = rejections(&cluster, NodeId(1));
    assert_eq!(reported, [(NodeId(3), groups(16, 8), None)], "told once");
    let reported = rejections(&cluster, NodeId(3));
    assert_eq!(reported.len(), 2, "{reported:?}");
    for id in ALL {
        assert_eq!(standing(&cluster, id), BootstrapRole::Undecided);
    }
    // The operator corrects the setting.
    cluster.kill(NodeId(3));
    cluster.servers.get_mut(&NodeId(3)).unwrap().config.groups = 8;
    cluster.start(NodeId(3));
    cluster.until_ready();
}

#[test]
fn data_of_an_earlier_cluster_does_not_mix_with_that_of_a_new_one() {
    let mut cluster = Cluster::new(3, 1);
    cluster.until_ready();
    cluster.put(NodeId(1), "hello", "old");
    ALL.into_iter().for_each(|id| cluster.kill(id));
    for id in [1, 2].map(NodeId) {
        cluster.lose_disk(id);
        let server = cluster.servers.get_mut(&id).unwrap();
        server.config.initial_cluster = InitialCluster::New;
        cluster.start(id);
    }
    cluster.until_ready();
    cluster.put(NodeId(1), "hello", "new");
    cluster.start(NodeId(3));
    cluster.run_for(Duration::from_secs(5));
    for id in ALL {
        let reported = rejections(&cluster, id);
        assert!(
            reported
                .iter()
                .any(|(_, setting, _)| *setting == Setting::Founding),
            "{id}: {reported:?}"
        );
    }
    let read = cluster.get(NodeId(1), "hello", Consistency::Linearizable);
    assert_eq!(read.as_deref(), Some("new"));
}

#[test]
fn running_cluster_rejects_a_node_with_a_different_node_list() {
    let mut cluster = Cluster::new(4, 1);
    cluster.until_ready();
    let wrong = NodeId(3);
    cluster.kill(wrong);
    cluster.lose_disk(wrong);
    let config = &mut cluster.servers.get_mut(&wrong).unwrap().config;
    config.nodes.retain(|id| *id != NodeId(4));
    cluster.start(wrong);
    cluster.run_for(Duration::from_secs(5));
    assert_eq!(standing(&cluster, wrong), BootstrapRole::Undecided);
    for id in [1, 2, 4].map(NodeId) {
        let reported = rejections(&cluster, id);
        let [(peer, Setting::Nodes { theirs, ours }, culprit)] = &reported[..] else {
            panic!("{id}: {reported:?}");
        };
        assert_eq!((*peer, *culprit), (wrong, Some(wrong)));
        assert_eq!((theirs.len(), ours.len()), (3, 4));
    }
    let rejected = cluster.call(wrong, put("hello", "lost")).unwrap_err();
    assert_eq!(rejected.kind, ErrorKind::NoLeader);
    let key = bytes::Bytes::from_static(b"hello");
    let consistency = Consistency::StaleOk;
    assert!(
        cluster
            .call(wrong, Call::Get(Get::new(key, consistency)))
            .is_err()
    );
}

#[test]
fn an_initial_node_that_never_came_is_replaced_or_joins_late() {
    for seed in 0..10 {
        let mut cluster = Cluster::with_map(3, seed, |config| {
            config.directory = Directory::new(DirectoryId(config.id.0));
            config.initial_cluster = InitialCluster::New;
        });
        cluster.kill(NodeId(3));
        map::until_known(&mut cluster);
        cluster.put(NodeId(1), "hello", "world");
        let third = NodeId(3 + seed % 2);
        if third == NodeId(3) {
            cluster.start(third);
        } else {
            map::join(&mut cluster, NodeId(1));
            cluster.run_for(Duration::from_secs(5));
            map::change(&mut cluster, NodeId(1), MapChange::Remove(NodeId(3))).unwrap();
        }
        cluster.run_for(map::SOON * 2);
        assert_eq!(cluster.voters(HELLO), [NodeId(1), NodeId(2), third]);
        cluster.kill(NodeId(1));
        map::change(&mut cluster, third, MapChange::Pause(true)).unwrap();
    }
}

#[test]
fn a_wrong_clock_is_outvoted_from_the_first_election_on() {
    for seed in 0..5 {
        let mut cluster = Cluster::with_map(3, seed, |config| {
            config.directory = Directory::new(DirectoryId(config.id.0));
        });
        // The reports arrive before a node has stored that it is a founder.
        cluster.delay_max = Duration::from_micros(300);
        for (node, wall) in [(1, 1_000), (2, 1_000), (3, 9_000_000)] {
            cluster.input(NodeId(node), Input::Wall(WallMs(wall)));
        }
        cluster.until_ready();
        let wall = cluster.node(NodeId(3)).wall();
        assert!(wall < WallMs(60_000), "{wall:?}");
    }
}

#[test]
fn seven_new_nodes_wait_for_a_majority_of_each_group() {
    let mut cluster = Cluster::with_map(7, 1, |_| {});
    let nodes = Vec::from_iter((1..=7).map(NodeId));
    nodes.iter().for_each(|id| cluster.kill(*id));
    for &id in &nodes[..6] {
        cluster.lose_disk(id);
        cluster.servers.get_mut(&id).unwrap().config.initial_cluster = InitialCluster::New;
        cluster.start(id);
        cluster.run_for(Duration::from_secs(4));
    }
    cluster.until_ready();
    for number in 0..64 {
        cluster.put(NodeId(1), &format!("key-{number}"), "value");
    }
}

/// Nodes 1 and 2 bootstrap a cluster of three, with a release that supports `version`.
fn without_third_node(seed: u64, version: u16) -> Cluster {
    let mut cluster = Cluster::with_map(3, seed, |config| {
        config.directory = Directory::new(DirectoryId(config.id.0));
        config.initial_cluster = InitialCluster::New;
        config.version_max = version;
    });
    cluster.kill(NodeId(3));
    cluster
}

fn start_release(cluster: &mut Cluster, node: NodeId, version: u16) {
    cluster.servers.get_mut(&node).unwrap().config.version_max = version;
    cluster.start(node);
}

/// A call of cluster version 7.
fn branches() -> Call {
    Call::Branches(HELLO)
}

#[test]
fn cluster_starts_at_the_version_of_the_nodes_that_bootstrap_it() {
    for seed in 0..5 {
        let mut cluster = without_third_node(seed, CLUSTER_VERSION_MAX);
        cluster.until_ready();
        cluster.call(NodeId(1), branches()).unwrap();
        map::until_known(&mut cluster);
        assert_eq!(
            cluster.node(NodeId(2)).cluster_version(),
            CLUSTER_VERSION_MAX
        );
    }
}

#[test]
fn older_initial_node_either_lowers_the_first_version_or_is_rejected_by_all() {
    let mut rejections = 0;
    // It starts before, during and after the bootstrap, and after the first map.
    for (seed, delay_ms) in (0..).zip([0, 1, 2, 3, 5, 8, 20, 100, 500, 1_000, 5_000]) {
        let mut cluster = without_third_node(seed, 7);
        cluster.run_for(Duration::from_millis(delay_ms));
        start_release(&mut cluster, NodeId(3), 6);
        cluster.run_for(Duration::from_secs(10));
        let version = cluster.node(NodeId(1)).cluster_version();
        assert!(version >= 6, "after {delay_ms} ms");
        for member in [NodeId(1), NodeId(2)] {
            let has_rejected = cluster.events.iter().any(|(node, event)| {
                *node == member
                    && matches!(event, Event::PeerRefused(mismatch) if mismatch.peer == NodeId(3))
            });
            assert_eq!(has_rejected, version == 7, "after {delay_ms} ms");
        }
        rejections += u32::from(version == 7);
    }
    assert!(rejections > 0);
}

#[test]
fn rejection_names_the_nodes_that_hold_back_the_cluster_version() {
    let mut cluster = without_third_node(1, 6);
    map::until_known(&mut cluster);
    let message_after_upgrade = |cluster: &mut Cluster, node| {
        cluster.kill(node);
        start_release(cluster, node, 7);
        cluster.run_for(Duration::from_secs(5));
        let failure = cluster.call(NodeId(1), branches()).unwrap_err();
        assert!(failure.needs_upgrade);
        assert!(failure.message.contains("so start node 3;"), "{failure}");
        failure.message
    };
    let message = message_after_upgrade(&mut cluster, NodeId(1));
    assert!(message.contains("upgrade node 2;"), "{message}");
    let message = message_after_upgrade(&mut cluster, NodeId(2));
    assert!(!message.contains("upgrade"), "{message}");

    start_release(&mut cluster, NodeId(3), 7);
    cluster.run_for(Duration::from_secs(5));
    cluster.call(NodeId(1), branches()).unwrap();
}
