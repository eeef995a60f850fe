//! The log that is kept for an absent member.

use std::time::Duration;

use norikv_node::Event;
use norikv_node::io::Input;
use norikv_types::NodeId;

use crate::cluster::{Cluster, HELLO};

const fn space(free_bytes: u64, reserve_bytes: u64) -> Input {
    Input::Space {
        free_bytes,
        reserve_bytes,
    }
}

/// Whether a leader that has missed 40 writes needs a snapshot, if the others then get these `inputs`.
fn needs_snapshot(inputs: &[Input]) -> bool {
    let mut cluster = Cluster::with(3, 1, |config| {
        config.keep_log_bytes = 0;
        config.absence_log_bytes_max = 1_000;
    });
    cluster.until_ready();
    let absent = cluster.leader(HELLO).unwrap();
    let others = Vec::from_iter((1..=3).map(NodeId).filter(|node| *node != absent));
    cluster.kill(absent);
    cluster.run_for(Duration::from_secs(2));
    for _ in 0..40 {
        cluster.put(others[0], "hello", "missed");
    }
    for &node in &others {
        cluster.input(node, Input::GroupBytes(vec![(HELLO, 100_000)]));
        cluster.flush(node);
        inputs
            .iter()
            .for_each(|input| cluster.input(node, input.clone()));
    }
    cluster.start(absent);
    cluster.until_ready();
    cluster.run_for(Duration::from_secs(2));
    let has_released = |cluster: &mut Cluster, node| {
        cluster.input(node, space(1 << 30, 0));
        cluster.input(node, Input::LogIdle);
        let status = cluster.status(node);
        status.groups[HELLO.0 as usize]
            .replica
            .as_ref()
            .unwrap()
            .released_index
            .0
            >= 40
    };
    let has_snapshot = cluster
        .events
        .iter()
        .any(|(_, event)| matches!(event, Event::SnapshotInstalled { group: HELLO, .. }));
    // A follower may yet have to lead during the catch-up.
    let follower = *others
        .iter()
        .find(|node| cluster.leader(HELLO) != Some(**node))
        .unwrap();
    assert_eq!(has_released(&mut cluster, follower), has_snapshot);
    cluster.run_for(Duration::from_secs(60));
    assert!(others.iter().all(|node| has_released(&mut cluster, *node)));
    has_snapshot
}

#[test]
fn absent_member_catches_up_from_the_log() {
    assert!(!needs_snapshot(&[
        Input::LogBytes(1_000),
        space(10_000, 5_000)
    ]));
}

#[test]
fn log_is_released_at_each_of_its_limits() {
    assert!(needs_snapshot(&[Input::LogBytes(1_001), space(1 << 30, 0)]));
    assert!(needs_snapshot(&[Input::LogBytes(1_000), space(9_999, 0)]));
    assert!(needs_snapshot(&[space(10_000, 5_001)]));
    assert!(needs_snapshot(&[
        Input::GroupBytes(vec![(HELLO, 100)]),
        space(1 << 30, 0)
    ]));
}

#[test]
fn restart_keeps_the_log_of_an_absent_member() {
    let mut cluster = Cluster::with(3, 1, |config| {
        config.keep_log_bytes = 0;
        config.absence_log_bytes_max = 1_000;
    });
    cluster.until_ready();
    let (present, absent) = (NodeId(1), NodeId(3));
    cluster.kill(absent);
    cluster.run_for(Duration::from_secs(2));
    for _ in 0..40 {
        cluster.put(present, "hello", "missed");
    }
    cluster.flush(present);
    cluster.kill(present);
    cluster.start(present);
    // The recovered log is larger than the group, as it is if it includes released entries.
    cluster.input(present, Input::GroupBytes(vec![(HELLO, 500)]));
    cluster.run_for(Duration::from_secs(2));
    cluster.put(present, "hello", "missed");
    cluster.flush(present);
    let status = cluster.status(present);
    let replica = status.groups[HELLO.0 as usize].replica.as_ref().unwrap();
    assert!(replica.released_index.0 < 10, "{replica:?}");
}
