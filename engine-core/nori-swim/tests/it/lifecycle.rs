//! Members that join, leave and return.

use std::time::Duration;

use bytes::Bytes;
use nori_swim::{Config, Event, Incarnation, Member, MemberState, Swim};
use norikv_types::NodeId;

use crate::cluster::{CLUSTER, Cluster};

const fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

#[test]
fn clusters_of_any_size_form_within_seconds() {
    for count in [1, 2, 3, 10, 50] {
        let mut cluster = Cluster::new(count);
        for node in 1..=count {
            cluster.start(node, &[1]);
        }
        let took = cluster.run_until(secs(5), Cluster::all_alive);
        println!("{count} nodes know each other after {took:?}");
        let digests: Vec<u64> = (1..=count)
            .map(|node| cluster.swim(node).digest())
            .collect();
        assert!(digests.windows(2).all(|pair| pair[0] == pair[1]));
    }
}

#[test]
fn cluster_forms_despite_33_percent_packet_loss() {
    for seed in 1..=5 {
        let mut cluster = Cluster::new(seed);
        cluster.loss_ppm = 330_000;
        for node in 1..=10 {
            cluster.start(node, &[1, 2]);
        }
        let everyone_met = |c: &Cluster| (1..=10).all(|node| c.swim(node).members().count() == 10);
        cluster.run_until(secs(60), everyone_met);
    }
}

#[test]
fn joined_is_emitted_only_after_a_seed_answers() {
    let mut cluster = Cluster::new(1);
    cluster.start(1, &[2, 3]);
    cluster.run(secs(5));
    let joined = |c: &Cluster, id: u64| {
        c.events
            .iter()
            .any(|(_, who, event)| *who == NodeId(id) && matches!(event, Event::Joined { .. }))
    };
    assert!(!joined(&cluster, 1));
    let attempts = cluster
        .events
        .iter()
        .filter_map(|(_, _, event)| match event {
            Event::JoinUnanswered { attempts } => Some(*attempts),
            _ => None,
        });
    assert!(attempts.max() >= Some(4));
    cluster.start(2, &[1, 3]);
    cluster.run(secs(3));
    assert!(joined(&cluster, 1) && joined(&cluster, 2));
    cluster.assert_all_alive();
}

/// Two separate clusters merge once they can: nodes keep asking seeds that they never met.
#[test]
fn separate_clusters_merge_through_an_unreached_seed() {
    let mut cluster = Cluster::new(2);
    cluster.partition(&[&[1, 2], &[3, 4]]);
    for node in 1..=4 {
        cluster.start(node, &[1, 2, 3, 4]);
    }
    cluster.run(secs(60));
    assert_eq!(cluster.state(1, 3), None);
    cluster.heal();
    cluster.run_until(secs(60), Cluster::all_alive);
}

#[test]
fn restarted_member_overrides_its_old_incarnation() {
    for count in [2, 3, 10] {
        let mut cluster = Cluster::formed(count, count, secs(10));
        cluster.crash(2);
        cluster.run_until(secs(60), |c| c.all_see(2, MemberState::Faulty));
        cluster.start(2, &[1, 3]);
        let took = cluster.run_until(secs(5), Cluster::all_alive);
        println!("{count} nodes: alive again after {took:?}");
        assert!(cluster.swim(2).incarnation() > Incarnation(0));
        cluster.run(secs(60));
        cluster.assert_all_alive();
    }
}

#[test]
fn quick_restart_marks_no_member_faulty() {
    let mut cluster = Cluster::formed(3, 5, secs(10));
    cluster.crash(4);
    cluster.run(Duration::from_millis(300));
    cluster.start(4, &[1, 2]);
    cluster.run(secs(60));
    cluster.assert_all_alive();
    assert_eq!(cluster.reported(MemberState::Faulty), 0);
}

#[test]
fn metadata_after_restart_reaches_every_member() {
    let mut cluster = Cluster::formed(4, 5, secs(10));
    cluster.crash(4);
    let mut config = Config::new(NodeId(4), CLUSTER, 99);
    config.metadata = Bytes::from_static(b"127.0.0.1:9000");
    cluster.start_with(config, &[1, 2]);
    let reported = |c: &Cluster| {
        (1..=5).all(|node| c.swim(node).member(NodeId(4)).unwrap().metadata == "127.0.0.1:9000")
    };
    cluster.run_until(secs(5), reported);
    assert!(cluster.swim(4).incarnation() > Incarnation(0));
}

#[test]
fn a_member_that_leaves_is_left_and_never_faulty() {
    for count in [2, 3, 20] {
        let mut cluster = Cluster::formed(count, count, secs(10));
        cluster.leave(2);
        cluster.run_until(secs(3), |c| c.all_see(2, MemberState::Left));
        cluster.run(secs(20));
        let reported = |(_, who, event): &(_, NodeId, Event)| {
            *who == NodeId(2) && *event == Event::LeaveFinished
        };
        assert_eq!(
            cluster
                .events
                .iter()
                .filter(|entry| reported(entry))
                .count(),
            1
        );
        assert_eq!(cluster.swim(2).poll_timeout(), None);
        cluster.crash(2);
        cluster.run(secs(60));
        assert!(cluster.all_see(2, MemberState::Left));
        assert_eq!(cluster.reported(MemberState::Suspect), 0);
    }
}

#[test]
fn member_that_left_can_rejoin() {
    let mut cluster = Cluster::formed(5, 4, secs(10));
    cluster.leave(3);
    cluster.run(secs(10));
    cluster.crash(3);
    cluster.start(3, &[1, 2]);
    cluster.run_until(secs(5), Cluster::all_alive);
}

#[test]
fn node_with_another_cluster_id_cannot_join() {
    let mut cluster = Cluster::formed(6, 3, secs(10));
    cluster.start_with(Config::new(NodeId(9), CLUSTER + 1, 1), &[1, 2, 3]);
    cluster.run(secs(20));
    assert_eq!(cluster.state(1, 9), None);
    assert_eq!(cluster.swim(9).members().count(), 1);
    assert!(cluster.swim(1).stats().foreign >= 10);
    assert_eq!(cluster.swim(1).stats().malformed, 0);
}

fn set_metadata_of(cluster: &mut Cluster, node: u64, metadata: &'static str) {
    let metadata = Bytes::from_static(metadata.as_bytes());
    cluster.call(node, |swim, now| swim.set_metadata(now, metadata));
}

/// Whether all `nodes` know `metadata` as that of `node`.
fn all_know_metadata(cluster: &Cluster, nodes: &[u64], node: u64, metadata: &str) -> bool {
    let reads = |observer: &u64| {
        let member = cluster.swim(*observer).member(NodeId(node));
        member.is_some_and(|member| member.metadata == metadata.as_bytes())
    };
    nodes.iter().all(reads)
}

#[test]
fn a_member_that_moves_is_found_at_its_new_address() {
    let mut cluster = Cluster::formed(2, 8, secs(10));
    cluster.by_address = true;
    let all: Vec<u64> = (1..=8).collect();
    for (node, address) in [
        (4, "10.0.0.4:7001"),
        (5, "10.0.0.5:7001"),
        (4, "10.0.0.9:7001"),
    ] {
        set_metadata_of(&mut cluster, node, address);
        cluster.run_until(secs(2), |c| all_know_metadata(c, &all, node, address));
    }
    let reported = cluster.events_of(1).filter(|event| {
        matches!(event, Event::MemberChanged { node: NodeId(4), metadata, .. } if !metadata.is_empty())
    });
    assert_eq!(reported.count(), 2, "each address is told once");
    cluster.run(secs(60));
    cluster.assert_all_alive();
    assert_eq!(cluster.reported(MemberState::Suspect), 0);
}

#[test]
fn newest_metadata_wins_after_rapid_changes() {
    for seed in 1..=5 {
        let mut cluster = Cluster::formed(seed, 10, secs(10));
        cluster.loss_ppm = 250_000;
        cluster.delay.1 = Duration::from_millis(400);
        for metadata in ["zone a", "zone c", "zone b"] {
            set_metadata_of(&mut cluster, 4, metadata);
            cluster.run(Duration::from_millis(150));
        }
        let all: Vec<u64> = (1..=10).collect();
        cluster.run_until(secs(60), |c| all_know_metadata(c, &all, 4, "zone b"));
        cluster.run(secs(60));
        assert!(all_know_metadata(&cluster, &all, 4, "zone b"));
    }
}

/// Both lives of node 5 reach incarnation 1, each on its own side of a short partition.
#[test]
fn running_node_wins_a_metadata_conflict_at_equal_incarnation() {
    for (earlier, later) in [("a", "b"), ("b", "a")] {
        let mut cluster = Cluster::new(1);
        for node in 1..=5 {
            // No node probes while the cluster is divided, so none is suspected and has to refute.
            let config = Config {
                probe_interval: secs(60),
                ..Config::new(NodeId(node), CLUSTER, node)
            };
            cluster.start_with(config, &[1, 2, 3]);
        }
        cluster.run(secs(10));
        cluster.assert_all_alive();
        cluster.partition(&[&[1, 2, 5], &[3, 4]]);
        set_metadata_of(&mut cluster, 5, earlier);
        cluster.run(Duration::from_millis(600));
        assert!(all_know_metadata(&cluster, &[1, 2], 5, earlier));
        cluster.crash(5);
        // The packets that it sent arrive on its own side.
        cluster.run(Duration::from_millis(10));
        cluster.partition(&[&[1, 2], &[3, 4, 5]]);
        cluster.start(5, &[3, 4]);
        set_metadata_of(&mut cluster, 5, later);
        cluster.run(Duration::from_millis(600));
        assert!(all_know_metadata(&cluster, &[3, 4], 5, later));
        assert_eq!(cluster.swim(5).incarnation(), Incarnation(1));
        cluster.heal();
        cluster.run_until(secs(120), |c| {
            all_know_metadata(c, &[1, 2, 3, 4, 5], 5, later)
        });
        cluster.run(secs(60));
        assert!(all_know_metadata(&cluster, &[1, 2, 3, 4, 5], 5, later));
    }
}

#[test]
fn unanswered_join_reports_failure_and_keeps_retrying() {
    let mut cluster = Cluster::new(1);
    cluster.start(1, &[2, 3]);
    cluster.run(secs(21));
    let failed: Vec<&Event> = cluster
        .events_of(1)
        .filter(|event| matches!(event, Event::JoinFailed { .. }))
        .collect();
    let expected = [10, 20].map(|attempts| Event::JoinFailed {
        seeds: vec![NodeId(2), NodeId(3)],
        attempts,
    });
    assert_eq!(failed, expected.iter().collect::<Vec<_>>());
    cluster.start(2, &[]);
    cluster.run_until(secs(3), Cluster::all_alive);
}

#[test]
fn left_and_faulty_members_are_reaped_and_do_not_reappear() {
    let mut cluster = Cluster::new(7);
    for node in 1..=12 {
        cluster.start(node, &[1, 2, 3]);
        cluster.call(node, |swim, _| {
            swim.set_reap_after(secs(120));
            Ok(())
        });
    }
    cluster.run(secs(10));
    cluster.crash(11);
    cluster.leave(12);
    cluster.run(secs(10));
    cluster.crash(12);
    cluster.run(secs(90));
    assert!(cluster.all_see(11, MemberState::Faulty) && cluster.all_see(12, MemberState::Left));
    cluster.run(secs(600));
    for node in 1..=10 {
        let members = cluster.swim(node).members().map(|member| member.node.0);
        assert!(members.eq(1..=10), "{node} remembers the dead");
        for (gone, state) in [(11, MemberState::Faulty), (12, MemberState::Left)] {
            let forgotten = Event::MemberForgotten {
                node: NodeId(gone),
                state,
            };
            let reported = cluster.events_of(node).filter(|event| **event == forgotten);
            assert_eq!(reported.count(), 1, "{node} forgets {gone} once");
        }
    }
    cluster.start(11, &[2]);
    cluster.run_until(secs(5), Cluster::all_alive);
}

#[test]
fn set_members_adds_and_removes_members() {
    let mut cluster = Cluster::formed(3, 4, secs(10));
    for node in 1..=3 {
        let named = [1, 2, 3, 5].map(NodeId);
        cluster.call(node, |swim, now| swim.set_members(now, named));
        assert_eq!(cluster.state(node, 4), None);
    }
    // The removed node still runs and sends packets, but the others ignore them.
    cluster.start(5, &[]);
    let met = |c: &Cluster| (1..=3).all(|node| c.state(node, 5) == Some(MemberState::Alive));
    cluster.run_until(secs(30), met);
    cluster.run(secs(60));
    for node in 1..=3 {
        assert_eq!(cluster.state(node, 4), None);
    }
    let ignored = cluster.events_of(1).filter(|event| {
        matches!(
            event,
            Event::PacketDropped {
                from: NodeId(4),
                ..
            }
        )
    });
    assert!(ignored.count() > 0);
}

#[test]
fn node_restored_with_members_needs_no_seed() {
    let mut cluster = Cluster::formed(9, 5, secs(10));
    let known: Vec<Member> = cluster.swim(5).members().cloned().collect();
    cluster.crash(5);
    let config = Config::new(NodeId(5), CLUSTER, 5);
    let swim = Swim::with_members(config, known, cluster.now).unwrap();
    assert_eq!(swim.incarnation(), Incarnation(1));
    cluster.adopt(NodeId(5), swim);
    cluster.run(secs(10));
    cluster.assert_all_alive();
    assert_eq!(cluster.reported(MemberState::Faulty), 0);
    assert_eq!(
        cluster.swim(1).member(NodeId(5)).unwrap().incarnation,
        Incarnation(1)
    );
}
