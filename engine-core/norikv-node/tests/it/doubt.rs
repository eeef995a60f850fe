//! A replica whose log may have lost its newest vote: the group replaces it, but never erases the
//! only copy of its data.

use std::time::Duration;

use nori_raft::HardState;
use norikv_node::{Event, PersistRef, ReplicatedLog as _};
use norikv_protocol::{Admin, Call, Consistency, Response};
use norikv_test_support::budget;
use norikv_types::{ErrorKind, LogIndex, NodeId, Version};

use crate::cluster::{Cluster, HELLO, put};

const ALL: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

fn is_in_doubt(cluster: &Cluster, id: NodeId) -> bool {
    let replica = &cluster.status(id).groups[2].replica;
    replica.as_ref().is_some_and(|replica| replica.in_doubt)
}

/// The nodes whose replicas have given up their logs.
fn reset(cluster: &Cluster) -> Vec<NodeId> {
    let events = cluster.events.iter();
    let resets = events.filter(|(_, event)| {
        matches!(event, Event::ReplicaRejoins { group, .. } | Event::ReplicaRemoved { group } if *group == HELLO)
    });
    resets.map(|(node, _)| *node).collect()
}

/// Stops a node and starts it with its vote in doubt.
fn start_in_doubt(cluster: &mut Cluster, id: NodeId) {
    cluster.kill(id);
    cluster.log(id).doubt(HELLO);
    cluster.start(id);
}

/// Waits until the node votes again and its log is not in doubt.
fn until_it_votes(cluster: &mut Cluster, id: NodeId) {
    cluster.run_until(Duration::from_secs(20), "third voter", |cluster| {
        reset(cluster).contains(&id)
            && !is_in_doubt(cluster, id)
            && cluster.voters_if_led(HELLO) == Some(ALL.into())
    });
    cluster.until_ready();
    assert!(!cluster.log(id).kept(HELLO).is_doubtful);
}

#[test]
fn a_replica_in_doubt_votes_again_without_an_operator() {
    for seed in 0..20 {
        let mut cluster = Cluster::new(3, seed);
        cluster.until_ready();
        cluster.put(NodeId(1), "hello", "before");
        let leader = cluster.leader(HELLO).unwrap();
        // A follower, or the leader itself.
        let victim = NodeId((leader.0 + seed) % 3 + 1);
        start_in_doubt(&mut cluster, victim);
        assert!(is_in_doubt(&cluster, victim) && !cluster.node(victim).ready());
        until_it_votes(&mut cluster, victim);
        // Its vote and its copy are needed now.
        let leader = cluster.leader(HELLO).unwrap();
        let gone = ALL.into_iter().find(|id| *id != victim && *id != leader);
        cluster.kill(gone.unwrap());
        cluster.put(victim, "hello", "after");
        let read = cluster.get(victim, "hello", Consistency::Linearizable);
        assert_eq!(read.as_deref(), Some("after"), "seed {seed}");
    }
}

/// Stops `victim`, and gives it the log of an earlier replica, which was released far beyond its tables.
fn bring_back_earlier_log(cluster: &mut Cluster, victim: NodeId, written: Version) {
    cluster.kill(victim);
    let start = Version {
        index: LogIndex(1_000),
        ..written
    };
    let hard_state = HardState {
        term: start.term,
        voted_for: None,
        commit_index: start.index,
    };
    let earlier = PersistRef::reset(HELLO, &hard_state, start);
    cluster.log(victim).append(&[earlier]).unwrap();
    cluster.log(victim).doubt(HELLO);
    cluster.events.clear();
}

#[test]
fn replica_with_tables_rejoins_if_corruption_brings_back_an_earlier_log() {
    let mut cluster = Cluster::new(3, 1);
    cluster.until_ready();
    let version = cluster.put(NodeId(1), "hello", "before");
    let victim = NodeId(cluster.leader(HELLO).unwrap().0 % 3 + 1);
    start_in_doubt(&mut cluster, victim);
    until_it_votes(&mut cluster, victim);
    bring_back_earlier_log(&mut cluster, victim, version);
    // The doubt must outlast the start that drops the log.
    cluster.start(victim);
    cluster.kill(victim);
    assert!(cluster.log(victim).kept(HELLO).start.index < LogIndex(1_000));
    cluster.start(victim);
    assert!(is_in_doubt(&cluster, victim));
    until_it_votes(&mut cluster, victim);
    let read = cluster.get(victim, "hello", Consistency::Follower);
    assert_eq!(read.as_deref(), Some("before"));
}

#[test]
fn empty_replica_is_invited_again_if_corruption_brings_back_an_earlier_log() {
    let mut cluster = Cluster::new(3, 1);
    cluster.until_ready();
    let version = cluster.put(NodeId(1), "hello", "before");
    let victim = NodeId(cluster.leader(HELLO).unwrap().0 % 3 + 1);
    cluster.kill(victim);
    cluster.lose_disk(victim);
    cluster.start(victim);
    cluster.until_ready();
    bring_back_earlier_log(&mut cluster, victim, version);
    cluster.start(victim);
    assert!(!cluster.node(victim).holds(HELLO));
    cluster.until_ready();
    assert_eq!(cluster.voters(HELLO), ALL);
    let read = cluster.get(victim, "hello", Consistency::Follower);
    assert_eq!(read.as_deref(), Some("before"));
}

#[test]
fn with_two_of_three_in_doubt_nothing_is_erased() {
    for seed in 0..u64::from(budget::cases(10)) {
        let mut cluster = Cluster::new(3, seed);
        cluster.until_ready();
        let intact = NodeId(seed % 3 + 1);
        // Only the other two have the last acknowledged write.
        cluster.partition(&[intact]);
        cluster.run_for(Duration::from_secs(3));
        let victim: Vec<NodeId> = ALL.into_iter().filter(|id| *id != intact).collect();
        cluster.put(victim[0], "hello", "acknowledged");
        ALL.into_iter().for_each(|id| cluster.kill(id));
        let logs = |cluster: &Cluster| -> Vec<_> {
            let logs = victim.iter().map(|id| cluster.log(*id).kept(HELLO));
            logs.map(|log| (log.start, log.entries)).collect()
        };
        let before = logs(&cluster);
        victim.iter().for_each(|id| cluster.log(*id).doubt(HELLO));
        cluster.heal();
        ALL.into_iter().for_each(|id| cluster.start(id));
        cluster.run_for(Duration::from_secs(600));
        assert_eq!(reset(&cluster), [], "seed {seed}");
        assert_eq!(logs(&cluster), before, "seed {seed}");
        assert_eq!(cluster.leader(HELLO), None);
        for id in ALL {
            assert!(!cluster.node(id).ready());
            assert_eq!(is_in_doubt(&cluster, id), id != intact);
        }
        let rejected = cluster.call(intact, put("hello", "lost")).unwrap_err();
        assert_eq!(rejected.kind, ErrorKind::NoLeader);
    }
}

#[test]
fn two_of_five_in_doubt_are_replaced_one_after_the_other() {
    for seed in 0..5 {
        let mut cluster = Cluster::with(5, seed, |config| config.replication = 5);
        cluster.until_ready();
        cluster.put(NodeId(1), "hello", "before");
        let victim = [2, 4].map(NodeId);
        victim.into_iter().for_each(|id| cluster.kill(id));
        for id in victim {
            cluster.log(id).doubt(HELLO);
            cluster.start(id);
        }
        cluster.run_until(Duration::from_secs(30), "five voters", |cluster| {
            let doubted = victim.iter().any(|id| is_in_doubt(cluster, *id));
            !doubted
                && cluster
                    .voters_if_led(HELLO)
                    .is_some_and(|voters| voters.len() == 5)
        });
        let mut replaced = reset(&cluster);
        replaced.sort_unstable();
        assert_eq!(replaced, victim, "seed {seed}");
    }
}

#[test]
fn a_replica_in_doubt_is_kept_while_its_leader_has_no_quorum() {
    for seed in 0..10 {
        let mut cluster = Cluster::new(3, seed);
        cluster.until_ready();
        cluster.put(NodeId(1), "hello", "acknowledged");
        let leader = cluster.leader(HELLO).unwrap();
        let victim = NodeId(leader.0 % 3 + 1);
        let away = NodeId(victim.0 % 3 + 1);
        // The leader learns of the doubt before it knows that the third node is away.
        cluster.partition(&[away]);
        start_in_doubt(&mut cluster, victim);
        cluster.run_for(Duration::from_secs(60));
        assert_eq!(reset(&cluster), [], "seed {seed}");
        assert!(is_in_doubt(&cluster, victim));
        cluster.heal();
        until_it_votes(&mut cluster, victim);
        let read = cluster.get(away, "hello", Consistency::Linearizable);
        assert_eq!(read.as_deref(), Some("acknowledged"), "seed {seed}");
    }
}

#[test]
fn replacement_resumes_after_replica_or_leader_restarts() {
    for seed in 0..60 {
        let mut cluster = Cluster::new(3, seed);
        cluster.until_ready();
        cluster.put(NodeId(1), "hello", "before");
        let leader = cluster.leader(HELLO).unwrap();
        let victim = NodeId(leader.0 % 3 + 1);
        start_in_doubt(&mut cluster, victim);
        cluster.run_for(Duration::from_millis(2 + seed * 2));
        let stopped = if seed % 2 == 0 { victim } else { leader };
        cluster.kill(stopped);
        cluster.run_for(Duration::from_millis(seed * 7));
        cluster.start(stopped);
        until_it_votes(&mut cluster, victim);
        let read = cluster.get(victim, "hello", Consistency::Linearizable);
        assert_eq!(read.as_deref(), Some("before"), "seed {seed}");
    }
}

#[test]
fn replica_in_doubt_that_is_removed_stays_removed() {
    for seed in 0..20 {
        let mut cluster = Cluster::new(4, seed);
        cluster.until_ready();
        cluster.put(NodeId(1), "hello", "before");
        let leader = cluster.leader(HELLO).unwrap();
        let members = cluster.voters(HELLO);
        let victim = *members.iter().find(|id| **id != leader).unwrap();
        let spare = (1..=4).map(NodeId).find(|id| !members.contains(id));
        start_in_doubt(&mut cluster, victim);
        cluster.run_for(Duration::from_millis(seed * 3));
        let change = Call::Admin(Admin::ChangeReplicas {
            group: HELLO,
            add: vec![spare.unwrap()],
            remove: vec![victim],
        });
        let request = cluster.begin(leader, change, Duration::from_secs(20));
        let changed = cluster.finish(request);
        assert!(
            matches!(&changed, Ok(Response::Replicas(own)) if !own.voters.contains(&victim)),
            "seed {seed}: {changed:?}"
        );
        cluster.run_until(Duration::from_secs(20), "no replica", |cluster| {
            cluster.status(victim).groups[2].replica.is_none()
        });
        cluster.run_for(Duration::from_secs(10));
        assert!(cluster.status(victim).groups[2].replica.is_none());
        assert!(!cluster.voters(HELLO).contains(&victim));
        cluster.until_ready();
    }
}

#[test]
fn a_replica_on_an_old_copy_of_its_disk_is_made_a_learner_and_replaced() {
    for seed in 0..10 {
        let mut cluster = crate::map::cluster(3, seed);
        crate::map::until_placed(&mut cluster);
        cluster.put(NodeId(1), "hello", "old");
        let leader = cluster.leader(HELLO).unwrap();
        let (node, group) = (NodeId(leader.0 % 3 + 1), HELLO);
        let copy = cluster.log(node).copy();
        cluster.put(leader, "hello", "new");
        cluster.run_for(Duration::from_secs(1));
        cluster.kill(node);
        cluster.servers.get_mut(&node).unwrap().log = copy;
        cluster.start(node);
        cluster.run_until(crate::map::SOON, "doubt", |it| is_in_doubt(it, node));
        cluster.run_until(crate::map::SOON, "readiness", |it| it.node(node).ready());
        let rejoin = cluster.events.iter().find(|(at, event)| {
            *at == node && matches!(event, Event::ReplicaRejoins { group: HELLO, .. })
        });
        let position = |event| cluster.events.iter().position(|it| *it == event).unwrap();
        let steps = [
            (node, Event::RolledBack { group }),
            (leader, Event::ReplicaLost { group, node }),
            rejoin.unwrap().clone(),
        ];
        assert!(steps.map(position).is_sorted());
        assert_eq!(cluster.voters(HELLO), ALL);
        let read = cluster.get(node, "hello", Consistency::StaleOk);
        assert_eq!(read.as_deref(), Some("new"));
    }
}

#[test]
fn replica_in_doubt_sends_the_snapshot_that_its_corrupt_leader_cannot() {
    let mut cluster = Cluster::with(3, 1, |config| {
        (config.keep_log_bytes, config.keep_log_entries) = (0, 0);
    });
    cluster.until_ready();
    let leader = cluster.leader(HELLO).unwrap();
    let [behind, doubtful] = [0, 1].map(|nth| NodeId((leader.0 + nth) % 3 + 1));
    cluster.kill(behind);
    for _ in 0..20 {
        cluster.put(leader, "hello", "before");
    }
    cluster.run_for(Duration::from_secs(1));
    cluster.flush(leader);
    cluster.flush(doubtful);
    cluster.failing_exports = Some(leader);
    start_in_doubt(&mut cluster, doubtful);
    cluster.start(behind);
    until_it_votes(&mut cluster, doubtful);
    let read = cluster.get(behind, "hello", Consistency::Follower);
    assert_eq!(read.as_deref(), Some("before"));
}
