//! Scans that show one state of the cluster: under writes, across pages, and when nodes fail.

mod limits;

use std::time::Duration;

use bytes::Bytes;
use norikv_node::RequestId;
use norikv_node::config::NodeConfig;
use norikv_placement::shard_of;
use norikv_protocol::{
    Call, Consistency, Continuity, Cut, Execute, Expiry, Failure, Put, Response, Resume, Scan,
    SnapshotPage, SnapshotScan, Txn, TxnStep, cluster_version,
};
use norikv_types::{ErrorKind, GroupId, Mono, NodeId};

use crate::cluster::{Cluster, put};
use crate::expiries::set_clocks;
use crate::transactions::{self, FIRST, key, transfer};

const SECOND: Duration = Duration::from_secs(1);

fn cluster_with(nodes: u64, seed: u64, change: impl Fn(&mut NodeConfig)) -> Cluster {
    let mut cluster = transactions::cluster(nodes, seed, |config| {
        config.version_max = cluster_version::SNAPSHOT_READS;
        change(config);
    });
    cluster.run_until(30 * SECOND, "cluster version 7", |cluster| {
        let has_it =
            |id| cluster.node(NodeId(id)).cluster_version() == cluster_version::SNAPSHOT_READS;
        (1..=nodes).all(has_it)
    });
    cluster
}

/// A cluster with one key in each group, whose value is 0.
fn cluster(nodes: u64, seed: u64) -> Cluster {
    let mut cluster = cluster_with(nodes, seed, |_| {});
    for group in 0..8 {
        cluster.put(FIRST, &key(group, 0), "0");
    }
    cluster
}

fn scan(prefix: &str, limit: u32) -> SnapshotScan {
    SnapshotScan::new(Scan::new(
        Bytes::from(prefix.to_owned()),
        limit,
        Consistency::Linearizable,
    ))
}

fn call(scan: &SnapshotScan) -> Call {
    Call::SnapshotScan(Box::new(scan.clone()))
}

#[track_caller]
fn page_of(result: Result<Response, Failure>) -> SnapshotPage {
    match result {
        Ok(Response::SnapshotPage(page)) => *page,
        other => panic!("{other:?}"),
    }
}

#[track_caller]
fn read(cluster: &mut Cluster, at: NodeId, scan: &SnapshotScan) -> SnapshotPage {
    page_of(cluster.call(at, call(scan)))
}

/// The request for the page after `page`.
fn next(scan: &SnapshotScan, page: &SnapshotPage) -> SnapshotScan {
    let mut next = scan.clone().with_resume(page.resume.clone());
    next.scan.after = page.page.items.last().map(|item| item.key.clone());
    next.scan.cursor.clone_from(&page.page.cursor);
    next
}

fn numbers(page: &SnapshotPage) -> Vec<i64> {
    let values = page
        .page
        .items
        .iter()
        .map(|item| str::from_utf8(&item.value).unwrap());
    values.map(|value| value.parse().unwrap()).collect()
}

/// A prefix whose keys are all in `group`.
fn tag(group: u32) -> String {
    let mut tags = (0..).map(|number| format!("{{{number}}}"));
    tags.find(|tag| u32::from(shard_of(tag.as_bytes()).0) / 128 == group)
        .unwrap()
}

fn overwrite_all(cluster: &mut Cluster, at: NodeId, value: &str) {
    for group in 0..8 {
        cluster.put(at, &key(group, 0), value);
    }
}

/// Clients that repeat their calls without a break.
struct Writers {
    at: NodeId,
    calls: Vec<Call>,
    running: Vec<(RequestId, Mono)>,
    completed: usize,
    longest: Duration,
}

impl Writers {
    fn start(cluster: &mut Cluster, calls: Vec<Call>) -> Self {
        Self::start_at(cluster, FIRST, calls)
    }

    fn start_at(cluster: &mut Cluster, at: NodeId, calls: Vec<Call>) -> Self {
        let begin = |call: &Call| (cluster.begin(at, call.clone(), 20 * SECOND), cluster.now);
        Self {
            running: calls.iter().map(begin).collect(),
            at,
            calls,
            completed: 0,
            longest: Duration::ZERO,
        }
    }

    fn transfers(cluster: &mut Cluster) -> Self {
        let calls = (0..4).map(|from| Call::Execute(transfer(from, from + 4)));
        Self::start(cluster, calls.collect())
    }

    fn step(&mut self, cluster: &mut Cluster) {
        cluster.step();
        for (call, running) in self.calls.iter().zip(&mut self.running) {
            if let Some((at, result)) = cluster.replies.remove(&running.0) {
                result.unwrap();
                self.completed += 1;
                self.longest = self.longest.max(at.since(running.1));
                *running = (
                    cluster.begin(self.at, call.clone(), 20 * SECOND),
                    cluster.now,
                );
            }
        }
    }

    fn finish(&mut self, cluster: &mut Cluster, request: RequestId) -> Result<Response, Failure> {
        while !cluster.replies.contains_key(&request) {
            self.step(cluster);
        }
        cluster.finish(request)
    }

    fn call(&mut self, cluster: &mut Cluster, at: NodeId, call: Call) -> Result<Response, Failure> {
        let request = cluster.begin(at, call, 30 * SECOND);
        self.finish(cluster, request)
    }
}

#[test]
fn every_scan_has_whole_transfers_whatever_its_pages_and_nodes() {
    for (nodes, limit) in [(3, 100), (3, 3), (5, 100), (5, 1)] {
        let mut cluster = cluster(nodes, u64::from(limit));
        let mut writers = Writers::transfers(&mut cluster);
        let mut at = (1..=nodes).map(NodeId).cycle();
        for _ in 0..10 {
            let (mut request, mut seen) = (Some(scan("key-", limit).strict(true)), Vec::new());
            while let Some(scan) = request {
                let page = page_of(writers.call(&mut cluster, at.next().unwrap(), call(&scan)));
                assert_eq!(page.continuity == Continuity::New, seen.is_empty());
                seen.extend(numbers(&page));
                request = page.page.more.then(|| next(&scan, &page));
            }
            assert_eq!((seen.len(), seen.iter().sum::<i64>()), (8, 0), "{seen:?}");
        }
        assert!(writers.completed > 20, "{}", writers.completed);
    }
}

#[test]
fn a_list_of_keys_has_whole_transfers() {
    let mut cluster = cluster(5, 1);
    let mut writers = Writers::transfers(&mut cluster);
    let keys = [key(1, 0), key(5, 0), key(6, 1)].map(Bytes::from);
    for at in (1..=5).map(NodeId) {
        let scan = SnapshotScan::of_keys(keys.to_vec(), false);
        let seen = numbers(&page_of(writers.call(&mut cluster, at, call(&scan))));
        assert_eq!((seen.len(), seen.iter().sum::<i64>()), (2, 0), "{seen:?}");
    }
}

#[test]
fn a_quiet_page_takes_one_round_and_pins_nothing() {
    let mut cluster = cluster(3, 2);
    cluster.run_for(3 * SECOND);
    cluster.delay_max = SECOND / 10;
    let began = cluster.now;
    let page = read(&mut cluster, FIRST, &scan("key-", 3));
    assert!(cluster.now.since(began) < SECOND / 4);
    assert!(
        matches!(page.resume, Some(Resume::FirstPage(_))),
        "{page:?}"
    );
}

#[test]
fn an_unpinned_first_page_is_compared_before_the_second() {
    let mut cluster = cluster(3, 3);
    let first_scan = scan("key-", 3);
    let first = read(&mut cluster, FIRST, &first_scan);
    let second = next(&first_scan, &first);
    cluster.put(FIRST, "key-zzz", "7");
    assert_eq!(
        read(&mut cluster, NodeId(2), &second).continuity,
        Continuity::Same
    );

    let changed = str::from_utf8(&first.page.items[1].key).unwrap();
    cluster.put(FIRST, changed, "1");
    let page = read(&mut cluster, NodeId(2), &second);
    assert_eq!(
        (page.continuity, page.page.items.len()),
        (Continuity::New, 3)
    );
    let failure = cluster.call(FIRST, call(&second.strict(true))).unwrap_err();
    assert_eq!(failure.kind, ErrorKind::SnapshotLost, "{failure}");
}

#[test]
fn a_scan_survives_the_node_that_it_began_on() {
    for nodes in [3, 5] {
        let mut cluster = cluster(nodes, 4);
        let scan = scan("key-", 4).strict(true);
        let first = read(&mut cluster, FIRST, &scan);
        cluster.kill(FIRST);
        cluster.run_for(3 * SECOND);
        overwrite_all(&mut cluster, NodeId(2), "1");
        let second = read(&mut cluster, NodeId(3), &next(&scan, &first));
        assert_eq!(
            (second.continuity, numbers(&second)),
            (Continuity::Same, vec![0; 4])
        );
    }
}

#[test]
fn a_lost_snapshot_fails_a_strict_scan_and_renews_any_other() {
    let mut cluster = cluster(3, 5);
    let strict = scan("key-", 4).strict(true);
    let second = next(&strict, &read(&mut cluster, FIRST, &strict));
    for id in (1..=3).map(NodeId) {
        cluster.kill(id);
        cluster.start(id);
        cluster.until_ready();
    }
    overwrite_all(&mut cluster, FIRST, "1");
    let failure = cluster.call(FIRST, call(&second)).unwrap_err();
    assert_eq!(failure.kind, ErrorKind::SnapshotLost, "{failure}");
    let page = read(&mut cluster, FIRST, &second.strict(false));
    assert_eq!(
        (page.continuity, numbers(&page)),
        (Continuity::New, vec![1; 4])
    );
}

#[test]
fn a_snapshot_keeps_a_value_that_expires_later_and_has_none_that_was_due() {
    let mut cluster = cluster(3, 6);
    set_clocks(&mut cluster);
    for (key, ttl_ms) in [("key-due", 1_000), ("key-later", 5_000)] {
        let mut put = Put::new(key.into(), "1".into());
        put.expiry = Expiry::AfterMs(ttl_ms);
        cluster.call(FIRST, Call::Put(put)).unwrap();
    }
    cluster.run_for(SECOND + Duration::from_millis(2));
    set_clocks(&mut cluster);
    let mut scan = scan("key-", 8).strict(true);
    let first = read(&mut cluster, FIRST, &scan);
    cluster.run_for(10 * SECOND);
    scan = next(&scan, &first);
    let keys = Vec::from_iter(
        read(&mut cluster, FIRST, &scan)
            .page
            .items
            .into_iter()
            .map(|item| item.key),
    );
    assert_eq!(keys, ["key-later"]);
}

/// Each group has one replica, so the loss of a node takes exactly its groups down.
#[test]
fn a_read_needs_only_the_groups_of_its_keys() {
    for lost_group in [0, 1] {
        let mut cluster = cluster_with(3, 7, |config| config.replication = 1);
        let lost = cluster.leader(GroupId(lost_group)).unwrap();
        let alive =
            Vec::from_iter((0..8).filter(|group| cluster.leader(GroupId(*group)) != Some(lost)));
        let (one, other, at) = (
            alive[0],
            alive[1],
            cluster.leader(GroupId(alive[0])).unwrap(),
        );
        let tagged = [0, 1].map(|nth| format!("{}{nth}", tag(one)));
        for key in tagged.iter().chain([&key(other, 0)]) {
            cluster.put(at, key, "0");
        }
        cluster.kill(lost);

        let steps = [(&tagged[0], -1), (&tagged[1], 1)]
            .map(|(key, by)| TxnStep::increment(key.clone(), by));
        let write = Call::Execute(Execute::new(Txn::new(steps.into())));
        let scan = scan(&tag(one), 1).strict(true);
        let mut writers = Writers::start_at(&mut cluster, at, vec![write; 8]);
        let first = page_of(writers.call(&mut cluster, at, call(&scan)));
        let second = read(&mut cluster, at, &next(&scan, &first));
        assert_eq!(numbers(&first)[0], -numbers(&second)[0]);

        let keys = [tagged[0].clone(), key(other, 0)].map(Bytes::from);
        let page = read(&mut cluster, at, &SnapshotScan::of_keys(keys.into(), true));
        assert_eq!(page.page.items.len(), 2);

        let failure = cluster.call(at, call(&self::scan("", 10))).unwrap_err();
        let per_group = cluster.call(at, Call::Scan(self::scan("", 10).scan));
        assert_eq!(failure.kind, per_group.unwrap_err().kind, "{failure}");
    }
}

#[test]
fn a_tag_that_transactions_keep_locked_is_read_without_group_0() {
    let mut cluster = cluster_with(3, 11, |config| config.replication = 1);
    let lost = cluster.leader(GroupId(0)).unwrap();
    let alive =
        Vec::from_iter((0..8).filter(|group| cluster.leader(GroupId(*group)) != Some(lost)));
    let (tags, at) = (
        [tag(alive[0]), tag(alive[1])],
        cluster.leader(GroupId(alive[0])).unwrap(),
    );
    cluster.kill(lost);
    let transfer = |nth| {
        let steps = tags
            .iter()
            .map(|tag| TxnStep::increment(format!("{tag}{nth}"), 1));
        Call::Execute(Execute::new(Txn::new(steps.collect())))
    };
    let mut writers = Writers::start_at(&mut cluster, at, (0..16).map(transfer).collect());
    for _ in 0..6 {
        let request = cluster.begin(at, call(&scan(&tags[0], 100)), SECOND);
        page_of(writers.finish(&mut cluster, request));
    }
}

#[test]
fn a_snapshot_has_a_second_pin_although_a_follower_lags() {
    for seed in 1..=6 {
        let mut cluster = cluster(3, seed);
        let leader = cluster.leader(GroupId(1)).unwrap();
        let [lagging, sound] = [0, 1].map(|step| NodeId((leader.0 + step) % 3 + 1));
        cluster.stalled = Some(lagging);
        for nth in 0..2 {
            cluster.put(leader, &format!("{}{nth}", tag(1)), "1");
        }
        // The sound follower's report then often comes after that of the lagging one.
        cluster.delay_max = SECOND / 4;
        let scan = scan(&tag(1), 1).strict(true);
        let first = read(&mut cluster, leader, &scan);
        cluster.resume_applier();
        cluster.run_for(SECOND);
        cluster.kill(leader);
        assert_eq!(
            read(&mut cluster, sound, &next(&scan, &first)).continuity,
            Continuity::Same
        );
    }
}

#[test]
fn a_read_reaches_a_leader_across_a_cut_link() {
    let mut cluster = cluster(3, 8);
    cluster.partition_pair(FIRST, NodeId(2));
    cluster.run_for(5 * SECOND);
    overwrite_all(&mut cluster, NodeId(3), "1");
    for is_strict in [false, true] {
        let page = read(&mut cluster, FIRST, &scan("key-", 7).strict(is_strict));
        assert_eq!(numbers(&page), [1; 7]);
    }
}

#[test]
fn a_stuck_lock_delays_no_other_range() {
    let mut cluster = cluster(3, 9);
    cluster.put(FIRST, "other/1", "1");
    cluster.put(FIRST, "other/2", "2");
    let coordinator = cluster.leader(GroupId(0)).unwrap();
    let locked = (1..8)
        .find(|group| cluster.leader(GroupId(*group)) != Some(coordinator))
        .unwrap();
    cluster.begin(coordinator, Call::Execute(transfer(0, locked)), 5 * SECOND);
    cluster.run_until(SECOND, "the lock", |cluster| {
        transactions::holds_lock(cluster, locked)
    });
    cluster.kill(coordinator);
    let at = cluster.leader(GroupId(locked)).unwrap();
    let blocked = cluster.begin(at, call(&scan("key-", 100)), 30 * SECOND);
    assert_eq!(
        numbers(&read(&mut cluster, at, &scan("other/", 1).strict(true))),
        [1]
    );
    assert_eq!(
        numbers(&page_of(cluster.finish(blocked)))
            .iter()
            .sum::<i64>(),
        0
    );
}

#[test]
fn a_busy_cluster_gives_cuts_over_slow_links() {
    for seed in 1..=4 {
        let mut cluster = cluster(3, seed);
        cluster.delay_max = Duration::from_millis(150);
        let mut calls = Vec::from_iter((0..8).map(|group| put(&key(group, 1), "v")));
        calls.extend([(0, 6), (1, 7)].map(|(from, to)| Call::Execute(transfer(from, to))));
        let mut writers = Writers::start(&mut cluster, calls);
        let began = cluster.now;
        let cut = writers.call(&mut cluster, NodeId(2), Call::Cut(Cut::Moment));
        assert!(matches!(cut, Ok(Response::Cut(_))), "{cut:?}");
        assert!(cluster.now.since(began) < 15 * SECOND, "seed {seed}");
    }
}

#[test]
fn a_cluster_below_version_7_reads_each_group() {
    let mut cluster = transactions::cluster(3, 10, |_| {});
    overwrite_all(&mut cluster, FIRST, "1");
    let page = read(&mut cluster, FIRST, &scan("key-", 3).strict(true));
    assert_eq!(
        (page.continuity, &page.resume),
        (Continuity::PerGroup, &None)
    );
    assert_eq!(numbers(&page), [1; 3]);
}
