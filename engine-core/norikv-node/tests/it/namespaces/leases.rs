//! No lease ends while its client tries to renew it, and every abandoned one ends.

use std::collections::VecDeque;

use norikv_protocol::Cut;
use norikv_protocol::namespace::limits;
use norikv_types::{GroupId, Prng};

use super::*;
use crate::{cluster, transactions};

fn grant_shortest(cluster: &mut Cluster, at: NodeId) {
    let (lease, ttl) = (LEASE, limits::TTL_MIN);
    must(cluster, at, Action::Write(Write::Grant { lease, ttl }));
}

/// Renews that lease three times per time to live, whatever has become of earlier renewals.
fn keep_alive(cluster: &mut Cluster, at: NodeId, time: Duration) {
    let end = cluster.now + time;
    while cluster.now < end {
        cluster.begin(at, call(Action::Renew(vec![LEASE])), 5 * SECOND);
        cluster.run_for((660 * MS).min(end.since(cluster.now)));
    }
}

fn leases(cluster: &mut Cluster, at: NodeId) -> u64 {
    match must(cluster, at, Action::Read(Read::Status)) {
        Reply::Status(status) => status.leases,
        other => panic!("{other:?}"),
    }
}

#[test]
fn lease_outlasts_each_outage_and_ends_once_it_is_abandoned() {
    type Outage = fn(&mut Cluster, NodeId);
    let outages: [(&str, Outage); 5] = [
        ("paused leader", |cluster, leader| {
            cluster.pause(leader, TTL / 2);
        }),
        ("blackout", |cluster, _| {
            nodes().for_each(|node| cluster.kill(node));
            cluster.run_for(3 * TTL);
            nodes().for_each(|node| cluster.start(node));
            set_wall_clocks(cluster, 2);
        }),
        ("lost majority", |cluster, leader| {
            let others = || nodes().filter(|node| *node != leader);
            others().for_each(|node| cluster.kill(node));
            cluster.run_for(3 * TTL);
            others().for_each(|node| cluster.start(node));
        }),
        ("hung disks", |cluster, leader| {
            cluster.hung.extend(nodes().map(|node| (node, Vec::new())));
            cluster.begin(leader, call(Action::Renew(vec![LEASE])), SECOND);
            cluster.run_for(3 * TTL);
            nodes().for_each(|node| cluster.resume_disk(node));
        }),
        ("clock jump", |cluster, _| set_wall_clocks(cluster, 25)),
    ];
    for (name, outage) in outages {
        let (mut cluster, leader, follower) = cluster();

        must(&mut cluster, leader, grant());
        must(&mut cluster, leader, put(LEASE));
        // The leader must be past its first wait.
        for _ in 0..4 {
            cluster.run_for(TTL / 3);
            must(&mut cluster, follower, Action::Renew(vec![LEASE]));
        }
        outage(&mut cluster, leader);
        cluster.run_for(TTL * 7 / 10);
        assert_eq!(count(&mut cluster, follower, Action::Read), 1, "{name}");
        cluster.run_for(TTL);
        assert_eq!(count(&mut cluster, follower, Action::Read), 0, "{name}");
    }
}

#[test]
fn lost_batch_does_not_hold_later_renewals_back() {
    for seed in 0..12 {
        let mut cluster = cluster_of_version(6, 5, seed);
        must(&mut cluster, NodeId(1), create());
        // This node learns of no election.
        let (holders, _) = map::holders(&cluster, HELLO).unwrap();
        let at = (1..=5)
            .map(NodeId)
            .find(|it| !holders.contains(it))
            .unwrap();
        grant_shortest(&mut cluster, at);
        keep_alive(&mut cluster, at, 3 * SECOND);
        (1..=5).for_each(|node| cluster.partition(&[NodeId(node)]));
        keep_alive(
            &mut cluster,
            at,
            Prng::new(seed).duration(SECOND, 9 * SECOND),
        );
        cluster.heal();
        keep_alive(&mut cluster, at, 6 * SECOND);
        assert_eq!(leases(&mut cluster, at), 1, "seed {seed}");
    }
}

#[test]
fn renewal_does_not_wait_for_a_round_trip_of_each_batch_before_it() {
    let (mut cluster, _, follower) = cluster();
    cluster.delay_max = 40 * MS;
    grant_shortest(&mut cluster, follower);
    let other = call(Action::Renew(vec![LEASE + 1; limits::RENEWALS]));
    cluster.begin_all(follower, vec![other; 60]);
    keep_alive(&mut cluster, follower, 6 * SECOND);
    assert_eq!(leases(&mut cluster, follower), 1);
}

#[test]
fn renewals_wait_out_an_election_and_only_a_flood_is_rejected() {
    let (mut cluster, leader, follower) = cluster();
    cluster.kill(leader);
    let mut renewals = vec![call(Action::Renew(vec![LEASE])); 4_500];
    renewals.extend(vec![call(Action::Renew(vec![LEASE; 250])); 383]);
    let mut requests = cluster.begin_all(follower, renewals);
    let excess = cluster.finish(requests.pop().unwrap()).unwrap_err();
    assert_eq!(excess.kind, ErrorKind::Overloaded, "{excess}");
    for request in requests {
        cluster.finish(request).unwrap();
    }
}

#[test]
fn renewal_is_acknowledged_although_the_log_is_slow() {
    let (mut cluster, leader, _) = cluster();
    let request = cluster.begin(leader, call(Action::Renew(vec![LEASE])), 3 * SECOND);
    let mut delayed = VecDeque::new();
    while !cluster.replies.contains_key(&request) {
        cluster.stalled = Some(leader);
        cluster.step();
        let (now, tasks) = (cluster.now, std::mem::take(&mut cluster.unapplied));
        delayed.extend(tasks.into_iter().map(|task| (now + 1_700 * MS, task)));
        while let Some((_, task)) = delayed.pop_front_if(|(at, _)| *at <= now) {
            cluster.unapplied.push(task);
        }
        cluster.resume_applier();
    }
    cluster.finish(request).unwrap();
}

/// A backup pauses all groups, and then waits for a node whose applier is slow.
#[test]
fn lease_outlasts_the_pause_of_a_cut() {
    for gap_ms in (4..40).step_by(4) {
        let (mut cluster, leader, _) = cluster();
        let mut leaders = (0..8).filter_map(|group| Some((group, cluster.leader(GroupId(group))?)));
        let (group, slow) = leaders.find(|(_, node)| *node != leader).unwrap();
        let write = cluster::put(&transactions::key(group, 0), "v");
        let keep_busy = |cluster: &mut Cluster, ms| {
            for _ in 0..ms / 2 {
                cluster.begin(slow, write.clone(), 5 * SECOND);
                cluster.run_for(2 * MS);
            }
        };
        grant_shortest(&mut cluster, leader);
        cluster.stalled = Some(slow);
        keep_busy(&mut cluster, 20);
        cluster.begin(leader, Call::Cut(Cut::Moment), 30 * SECOND);
        keep_alive(&mut cluster, leader, 700 * MS);
        cluster.resume_applier();
        keep_busy(&mut cluster, gap_ms);
        cluster.stalled = Some(slow);
        keep_busy(&mut cluster, 20);
        keep_alive(&mut cluster, leader, 4 * SECOND);
        cluster.resume_applier();
        keep_alive(&mut cluster, leader, 2 * SECOND);
        assert_eq!(leases(&mut cluster, leader), 1, "after {gap_ms} ms");
    }
}

#[test]
fn abandoned_leases_end_on_an_exhausted_disk() {
    let (mut cluster, leader, _) = cluster();
    let grant = call(Action::Write(Write::Grant { lease: 0, ttl: 5 }));
    cluster.begin_all(leader, vec![grant; 300]);
    // A node has no credit while a third of its reserve is not flushed.
    fill(&mut cluster, leader, 6);
    assert_eq!(leases(&mut cluster, leader), 300);
    for _ in 0..20 {
        report_space(&mut cluster, 4 << 20);
        cluster.run_for(SECOND / 2);
    }
    assert_eq!(leases(&mut cluster, leader), 0);
}
