//! The user's broadcasts.

use std::time::Duration;

use bytes::Bytes;
use nori_swim::{Config, Error, Event, Incarnation, Input, Member, MemberState, Output, Swim};
use norikv_types::{Mono, NodeId};

use crate::cluster::{CLUSTER, Cluster};

const SECOND: Duration = Duration::from_secs(1);

/// What `node` has heard, sorted.
fn heard(cluster: &Cluster, node: u64) -> Vec<(u64, Bytes)> {
    let mut heard: Vec<_> = (cluster.events_of(node))
        .filter_map(|event| match event {
            Event::Broadcast { from, payload } => Some((from.0, payload.clone())),
            _ => None,
        })
        .collect();
    heard.sort();
    heard
}

fn outputs(swim: &mut Swim) -> Vec<Output> {
    std::iter::from_fn(|| swim.poll_output()).collect()
}

/// `id`, which knows the members 1 to `count`.
fn member(id: u64, count: u64, packet_bytes_max: u32) -> Swim {
    let members = (1..=count).filter(|node| *node != id).map(|node| Member {
        node: NodeId(node),
        state: MemberState::Alive,
        incarnation: Incarnation(0),
        metadata: Bytes::new(),
    });
    let config = Config {
        packet_bytes_max,
        ..Config::new(NodeId(id), CLUSTER, id)
    };
    Swim::with_members(config, members, Mono::ZERO).unwrap()
}

#[test]
fn broadcast_is_delivered_once_to_each_peer_and_gossip_stops() {
    let mut cluster = Cluster::formed(1, 30, 20 * SECOND);
    (cluster.loss_ppm, cluster.duplicate_ppm) = (100_000, 100_000);
    // Equal payloads are different broadcasts.
    let sent = [(1, "again"), (1, "again"), (2, "other")].map(|(from, it)| (from, Bytes::from(it)));
    for (from, payload) in sent.clone() {
        cluster.call(from, |swim, now| swim.broadcast(now, payload));
    }
    cluster.run(10 * SECOND);
    (cluster.loss_ppm, cluster.duplicate_ppm) = (0, 0);
    cluster.run(200 * SECOND);
    for node in 1..=30 {
        let expected: Vec<_> = sent.iter().filter(|it| it.0 != node).cloned().collect();
        assert_eq!(heard(&cluster, node), expected, "node {node}");
    }
    let before = cluster.swim(1).stats().sent;
    cluster.run(20 * SECOND);
    let packets = cluster.swim(1).stats().sent - before;
    assert!(packets < 60, "{packets}: more than pings and acks");
}

#[test]
fn broadcast_after_restart_with_the_same_seed_is_delivered() {
    let mut cluster = Cluster::formed(2, 3, 10 * SECOND);
    for _ in 0..2 {
        cluster.start_with(Config::new(NodeId(4), CLUSTER, 7), &[1]);
        cluster.run(2 * SECOND);
        cluster.call(4, |swim, now| swim.broadcast(now, "up"));
        cluster.run(2 * SECOND);
    }
    assert_eq!(heard(&cluster, 1).len(), 2);
}

#[test]
fn a_member_sends_its_broadcasts_before_it_has_left() {
    let mut cluster = Cluster::formed(3, 5, 10 * SECOND);
    for number in 0..40 {
        cluster.call(5, |swim, now| swim.broadcast(now, vec![number; 500]));
    }
    cluster.leave(5);
    cluster.run_until(60 * SECOND, |cluster| {
        cluster.events_of(5).any(|it| *it == Event::LeaveFinished)
    });
    cluster.crash(5);
    cluster.run(30 * SECOND);
    assert_eq!(heard(&cluster, 1).len(), 40);
}

/// The numbers of records and of broadcasts in the first gossip packet of a member that has this
/// many of each to tell. A record has 14 bytes, a broadcast 28.
fn shares(records: u64, broadcasts: u64) -> (usize, usize) {
    let now = Mono::ZERO;
    let mut sender = member(1, 2, 1_100);
    for node in 3..3 + records {
        let mut joiner = member(node, 0, 1_100);
        let seeds = vec![NodeId(1)];
        joiner.handle_input(now, Input::Join { seeds }).unwrap();
        for output in outputs(&mut joiner) {
            if let Output::Send { packet: bytes, .. } = output {
                let from = NodeId(node);
                sender
                    .handle_input(now, Input::Packet { from, bytes })
                    .unwrap();
            }
        }
    }
    for number in 0..broadcasts {
        sender
            .broadcast(now, number.to_le_bytes().to_vec())
            .unwrap();
    }
    outputs(&mut sender);
    sender.handle_input(now, Input::Timeout).unwrap();
    let gossip = outputs(&mut sender).into_iter().find_map(|it| match it {
        Output::Send { packet, .. } if matches!(packet[3], 5 | 9) => Some(packet),
        _ => None,
    });
    let packet = gossip.unwrap();
    let records = usize::from(packet[32]);
    let broadcasts = (packet[3] == 9).then(|| packet[33 + 14 * records]);
    (records, usize::from(broadcasts.unwrap_or(0)))
}

#[test]
fn updates_and_broadcasts_each_get_half_a_packet_plus_unused_space() {
    assert_eq!(shares(200, 200), (39, 18));
    assert_eq!(shares(200, 1), (73, 1));
    assert_eq!(shares(2, 200), (2, 36));
    assert_eq!(shares(200, 0), (75, 0));
}

#[test]
fn broadcast_flood_is_refused_and_does_not_block_failure_detection() {
    let mut cluster = Cluster::formed(4, 10, 20 * SECOND);
    cluster.crash(10);
    let mut refused = 0;
    for _ in 0..15 {
        for node in 1..10 {
            cluster.call(node, |swim, now| {
                let error = (0..300).find_map(|_| swim.broadcast(now, vec![0; 511]).err());
                refused += u32::from(error == Some(Error::BroadcastsWaiting));
                Ok(())
            });
        }
        cluster.run(SECOND);
    }
    assert_eq!(refused, 15 * 9);
    assert!(cluster.all_see(10, MemberState::Faulty));
    assert!((1..10).all(|node| cluster.state(1, node) == Some(MemberState::Alive)));
}

#[test]
fn the_longest_broadcast_arrives_and_a_longer_one_is_refused() {
    for packet_bytes_max in [400, 1_100, 65_507] {
        let (now, mut swim) = (Mono::ZERO, member(1, 2, packet_bytes_max));
        let max = swim.broadcast_bytes_max();
        let got = u64::from(max) + 1;
        let refused = swim.broadcast(now, vec![7; max as usize + 1]);
        assert_eq!(refused, Err(Error::BroadcastSize { got, max }));

        let (from, payload) = (NodeId(1), Bytes::from(vec![7; max as usize]));
        swim.broadcast(now, payload.clone()).unwrap();
        swim.handle_input(now, Input::Timeout).unwrap();
        let mut other = member(2, 2, 400);
        for output in outputs(&mut swim) {
            if let Output::Send { packet: bytes, .. } = output {
                other
                    .handle_input(now, Input::Packet { from, bytes })
                    .unwrap();
            }
        }
        let expected = Output::Event(Event::Broadcast { from, payload });
        assert!(outputs(&mut other).contains(&expected));
    }
}
