//! The gate below the oldest supported cluster version, and the peers that keep it closed.

use std::time::Duration;

use nori_raft::Payload;
use norikv_node::config::CLUSTER_VERSION_MAX;
use norikv_node::io::Input;
use norikv_node::{BootstrapRole, Directory, DirectoryId, Event, InitialCluster};
use norikv_placement::MapChange;
use norikv_protocol::cluster_version::{MIN, OUTDATED_REMEDY};
use norikv_protocol::{Call, Consistency, Expiry, Put, Watch};
use norikv_types::{Applied, ErrorKind, NodeId, WallMs};

use crate::cluster::{Cluster, HELLO, put, written};
use crate::map::{self, SOON};

const ALL: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const OUTDATED: u16 = MIN - 1;

/// Stops all nodes, and makes their maps those of an older release.
fn stop_as_outdated(cluster: &mut Cluster) {
    for id in map::running(cluster) {
        cluster.kill(id);
        let map = cluster
            .servers
            .get_mut(&id)
            .unwrap()
            .config
            .map
            .as_mut()
            .unwrap();
        // With a higher revision, the copies take precedence over the value in the map's group.
        (map.version, map.revision) = (OUTDATED, 1_000);
    }
}

fn start_release(cluster: &mut Cluster, id: NodeId, version: u16) {
    cluster.servers.get_mut(&id).unwrap().config.version_max = version;
    cluster.start(id);
}

fn command_count(cluster: &Cluster) -> usize {
    let entries = cluster.log(NodeId(1)).kept(HELLO).entries.into_iter();
    entries
        .filter(|entry| matches!(entry.payload, Payload::Command(_)))
        .count()
}

fn set_clocks(cluster: &mut Cluster, wall: u64) {
    ALL.into_iter()
        .for_each(|id| cluster.input(id, Input::Wall(WallMs(wall))));
}

fn logged_rejection(cluster: &Cluster, at: NodeId) -> Option<String> {
    let mut events = cluster.events.iter().filter(|(node, _)| *node == at);
    events.find_map(|(_, event)| match event {
        Event::PeerRefused(mismatch) => Some(mismatch.to_string()),
        _ => None,
    })
}

#[test]
fn rolling_upgrade_from_an_outdated_release_is_rejected_and_upgrading_all_nodes_then_works() {
    for seed in 0..3 {
        let mut cluster = map::cluster(3, seed);
        cluster.put(NodeId(1), "hello", "world");
        stop_as_outdated(&mut cluster);
        for (id, version) in
            ALL.into_iter()
                .zip([CLUSTER_VERSION_MAX, CLUSTER_VERSION_MAX, OUTDATED])
        {
            start_release(&mut cluster, id, version);
        }
        cluster.run_for(Duration::from_secs(5));

        let logged = logged_rejection(&cluster, NodeId(1)).unwrap();
        assert!(logged.starts_with("node 3 supports only cluster version 5"));
        assert!(logged.ends_with(OUTDATED_REMEDY), "{logged}");
        assert!(cluster.leader(HELLO).is_some(), "Raft runs");
        let watch = Call::Watch(Watch::new("".into(), Vec::new(), 1));
        for call in [put("hello", "lost"), watch] {
            let failure = cluster.call(NodeId(1), call).unwrap_err();
            assert_eq!(
                (failure.kind, failure.applied),
                (ErrorKind::NoLeader, Applied::No)
            );
            assert!(failure.message.ends_with(&logged), "{failure}");
        }
        cluster.call(NodeId(1), Call::Map).unwrap();
        for id in [NodeId(1), NodeId(2)] {
            assert!(!cluster.node(id).ready());
            assert_eq!(
                cluster.servers[&id].config.map.as_ref().unwrap().version,
                OUTDATED
            );
        }

        ALL.into_iter().for_each(|id| cluster.kill(id));
        for id in ALL {
            start_release(&mut cluster, id, CLUSTER_VERSION_MAX);
        }
        cluster.until_ready();
        for id in ALL {
            assert_eq!(cluster.node(id).cluster_version(), CLUSTER_VERSION_MAX);
            let value = cluster.get(id, "hello", Consistency::Linearizable);
            assert_eq!(value.as_deref(), Some("world"));
        }
    }
}

#[test]
fn leader_sweeps_no_expired_key_until_the_gate_opens() {
    let mut cluster = map::cluster(3, 1);
    set_clocks(&mut cluster, 1_000_000);
    let expiring = Put::new("hello".into(), "world".into()).with_expiry(Expiry::AfterMs(3_000));
    written(cluster.call(NodeId(1), Call::Put(expiring)));
    cluster.run_for(Duration::from_millis(500));
    let before = command_count(&cluster);
    stop_as_outdated(&mut cluster);
    cluster.start(NodeId(1));
    cluster.start(NodeId(2));
    set_clocks(&mut cluster, 1_001_000);
    cluster.run_for(Duration::from_secs(10));
    assert_eq!(command_count(&cluster), before);

    cluster.start(NodeId(3));
    set_clocks(&mut cluster, 1_011_000);
    cluster.run_until(SOON, "sweep", |cluster| command_count(cluster) > before);
}

#[test]
fn removing_a_lost_member_opens_the_gate() {
    let mut cluster = map::cluster(4, 1);
    cluster.put(NodeId(1), "hello", "world");
    stop_as_outdated(&mut cluster);
    ALL.into_iter().for_each(|id| cluster.start(id));
    cluster.run_for(Duration::from_secs(5));
    let failure = cluster.call(NodeId(1), put("hello", "")).unwrap_err();
    assert!(failure.message.contains("start node 4"), "{failure}");
    map::change(&mut cluster, NodeId(1), MapChange::Remove(NodeId(4))).unwrap();
    cluster.run_until(SOON * 2, "ready node", |cluster| {
        cluster.node(NodeId(1)).ready()
    });
    let value = cluster.get(NodeId(1), "hello", Consistency::Linearizable);
    assert_eq!(value.as_deref(), Some("world"));
}

#[test]
fn request_waits_for_the_first_map_of_restarted_nodes_although_a_founder_is_down() {
    for seed in 0..5 {
        let mut cluster = Cluster::with_map(3, seed, |_| {});
        cluster.run_for(Duration::from_millis(50));
        for id in ALL {
            let node = cluster.node(id);
            assert!(node.config().directory.has_map() && node.map().is_none());
        }
        ALL.into_iter().for_each(|id| cluster.kill(id));
        cluster.start(NodeId(1));
        let early = cluster.begin(NodeId(1), put("hello", "lost"), Duration::from_secs(1));
        let failure = cluster.finish(early).unwrap_err();
        assert_eq!(
            (failure.kind, failure.applied),
            (ErrorKind::NoLeader, Applied::No)
        );
        assert!(failure.message.contains("start nodes 2, 3"), "{failure}");

        cluster.start(NodeId(2));
        let request = cluster.begin(NodeId(1), put("hello", "world"), SOON);
        cluster.run_until(SOON, "map", |cluster| {
            let node = cluster.node(NodeId(1));
            let has_map = node.map().is_some();
            assert!(has_map || !(node.ready() || cluster.replies.contains_key(&request)));
            has_map
        });
        written(cluster.finish(request));
    }
}

#[test]
fn first_map_does_not_lower_the_version_by_which_the_founders_have_served() {
    let mut cluster = Cluster::with_map(3, 1, |config| config.version_max = CLUSTER_VERSION_MAX);
    cluster.run_for(Duration::from_millis(50));
    let served = cluster.node(NodeId(1)).cluster_version();
    assert!(served > MIN && cluster.node(NodeId(1)).map().is_none());
    ALL.into_iter().for_each(|id| cluster.kill(id));
    cluster.start(NodeId(1));
    cluster.start(NodeId(2));
    cluster.run_until(SOON, "map", |it| it.node(NodeId(1)).map().is_some());
    assert_eq!(cluster.node(NodeId(1)).cluster_version(), served);
}

#[test]
fn cluster_without_a_map_group_serves_after_a_restart_although_a_node_is_down() {
    let mut cluster = Cluster::new(3, 1);
    cluster.put(NodeId(1), "hello", "world");
    ALL.into_iter().for_each(|id| cluster.kill(id));
    cluster.start(NodeId(1));
    cluster.start(NodeId(2));
    let value = cluster.get(NodeId(1), "hello", Consistency::Linearizable);
    assert_eq!(value.as_deref(), Some("world"));
}

#[test]
fn empty_node_decides_nothing_from_outdated_peers() {
    let mut cluster = Cluster::with_map(3, 1, |config| {
        config.directory = Directory::new(DirectoryId(config.id.0));
        config.version_max = if config.id == NodeId(1) {
            CLUSTER_VERSION_MAX
        } else {
            OUTDATED
        };
    });
    cluster.run_for(Duration::from_secs(5));
    let directory = &cluster.servers[&NodeId(1)].config.directory;
    assert_eq!(directory.standing, BootstrapRole::Undecided);
    let failure = cluster.call(NodeId(1), put("hello", "")).unwrap_err();
    assert!(failure.message.ends_with(OUTDATED_REMEDY), "{failure}");
}

#[test]
fn founder_serves_although_another_one_stopped_before_they_met() {
    let mut cluster = Cluster::with_map(5, 1, |config| {
        config.initial_cluster = InitialCluster::New;
        config.directory = Directory::new(config.directory.id);
    });
    let all = || (1..=5).map(NodeId);
    all().for_each(|id| cluster.kill(id));
    cluster.partition_pair(NodeId(2), NodeId(3));
    all().for_each(|id| cluster.start(id));
    cluster.run_for(Duration::from_millis(50));
    assert!(cluster.node(NodeId(1)).map().is_none());
    cluster.kill(NodeId(3));
    cluster.run_for(Duration::from_secs(1));
    let request = cluster.begin(NodeId(2), put("hello", "world"), SOON);
    written(cluster.finish(request));
    assert!(cluster.events.contains(&(NodeId(2), Event::MapFounded)));
}
