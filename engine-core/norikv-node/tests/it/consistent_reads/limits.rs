//! What pins and pauses may cost, and who may use them.

use std::time::Duration;

use norikv_node::io::Input;
use norikv_protocol::{
    Call, Continuity, Expect, Expiry, Put, Resume, SnapshotId, SnapshotLease, SnapshotScan,
};
use norikv_types::{ErrorKind, GroupId, NodeId};

use super::{SECOND, Writers, call, cluster, next, overwrite_all, page_of, read, scan};
use crate::cluster::{Cluster, put, written};
use crate::transactions::{FIRST, key};

/// Pins a snapshot. Returns it, and the request for its second page.
fn pin(cluster: &mut Cluster) -> (SnapshotId, SnapshotScan) {
    let scan = scan("key-", 1).strict(true);
    let first = read(cluster, FIRST, &scan);
    let Some(Resume::Pinned(id)) = first.resume else {
        panic!("{first:?}");
    };
    (id, next(&scan, &first))
}

#[track_caller]
fn is_pinned(cluster: &mut Cluster, second: &SnapshotScan) -> bool {
    match cluster.call(NodeId(2), call(second)) {
        Err(failure) if failure.kind == ErrorKind::SnapshotLost => false,
        result => page_of(result).continuity == Continuity::Same,
    }
}

#[test]
fn a_pin_lasts_a_minute_unless_it_is_renewed_or_released() {
    let mut cluster = cluster(3, 1);
    let [abandoned, renewed, released] = [(); 3].map(|()| pin(&mut cluster));
    cluster
        .call(
            NodeId(3),
            Call::SnapshotLease(SnapshotLease::Release(released.0)),
        )
        .unwrap();
    cluster.run_for(SECOND);
    assert!(!is_pinned(&mut cluster, &released.1));
    for _ in 0..2 {
        cluster
            .call(
                NodeId(3),
                Call::SnapshotLease(SnapshotLease::Renew(renewed.0)),
            )
            .unwrap();
        cluster.run_for(Duration::from_millis(29_500));
    }
    assert!(!is_pinned(&mut cluster, &abandoned.1));
    assert!(is_pinned(&mut cluster, &renewed.1));
}

#[test]
fn a_pin_serves_only_its_tenant_and_its_range() {
    let mut cluster = cluster(3, 2);
    let (id, second) = pin(&mut cluster);
    let release = cluster.begin_for(
        "other",
        FIRST,
        Call::SnapshotLease(SnapshotLease::Release(id)),
        SECOND,
    );
    cluster.finish(release).unwrap();
    let page = cluster.begin_for("other", FIRST, call(&second), SECOND);
    assert_eq!(
        cluster.finish(page).unwrap_err().kind,
        ErrorKind::SnapshotLost
    );
    let mut wider = second.clone();
    wider.scan.prefix.clear();
    assert!(!is_pinned(&mut cluster, &wider));
    assert!(is_pinned(&mut cluster, &second));
}

#[test]
fn abandoned_scans_displace_neither_a_strict_scan_nor_another_tenant() {
    let mut cluster = cluster(3, 3);
    cluster.delay_max = Duration::from_millis(1);
    let first_page = scan("key-", 1).strict(true);
    let request = cluster.begin_for("other", FIRST, call(&first_page), SECOND);
    let of_other = next(&first_page, &page_of(cluster.finish(request)));
    let (_, running) = pin(&mut cluster);
    // A plain loop pins its snapshot with the second page.
    let plain = scan("key-", 1);
    let second = next(&plain, &read(&mut cluster, FIRST, &plain));
    let abandoned = next(&plain, &read(&mut cluster, FIRST, &second)).strict(true);
    for _ in 0..8 {
        for request in cluster.begin_all(FIRST, vec![call(&second); 130]) {
            cluster.finish(request).unwrap();
        }
    }
    assert!(!is_pinned(&mut cluster, &abandoned));
    assert!(is_pinned(&mut cluster, &running));
    let request = cluster.begin_for("other", FIRST, call(&of_other), SECOND);
    assert_eq!(
        page_of(cluster.finish(request)).continuity,
        Continuity::Same
    );
}

#[test]
fn a_pin_that_retains_tables_gives_way_on_a_full_disk() {
    let mut cluster = cluster(3, 4);
    let nodes = [1, 2, 3].map(NodeId);
    let report = |cluster: &mut Cluster, free_bytes| {
        for id in nodes {
            cluster.input(
                id,
                Input::Space {
                    free_bytes,
                    reserve_bytes: 1 << 20,
                },
            );
        }
    };
    cluster.run_for(SECOND);
    nodes.into_iter().for_each(|id| cluster.flush(id));
    let (_, second) = pin(&mut cluster);
    report(&mut cluster, 0);
    assert!(is_pinned(&mut cluster, &second), "it retains nothing yet");
    report(&mut cluster, 1 << 30);
    for _ in 0..12 {
        overwrite_all(&mut cluster, FIRST, "1");
        nodes.into_iter().for_each(|id| cluster.flush(id));
    }
    report(&mut cluster, 1 << 30);
    assert!(is_pinned(&mut cluster, &second));
    report(&mut cluster, 1 << 20);
    assert!(!is_pinned(&mut cluster, &second));
}

#[test]
fn continuous_scans_leave_the_writers_of_their_range_most_of_their_throughput() {
    let [alone, beside_scans] = [0, 4].map(|scanners| {
        let mut cluster = cluster(3, 5);
        let calls = (0..8).map(|group| put(&key(group, 0), "1"));
        let mut writers = Writers::start(&mut cluster, calls.collect());
        let begin = |cluster: &mut Cluster, nth: u64| {
            let tenant = format!("tenant-{nth}");
            cluster.begin_for(
                &tenant,
                NodeId(nth % 3 + 1),
                call(&scan("key-", 100)),
                5 * SECOND,
            )
        };
        let mut scans = Vec::from_iter((0..scanners).map(|nth| begin(&mut cluster, nth)));
        let end = cluster.now + 10 * SECOND;
        while cluster.now < end {
            writers.step(&mut cluster);
            for (nth, running) in (0..).zip(&mut scans) {
                if let Some((_, result)) = cluster.replies.remove(running) {
                    page_of(result);
                    *running = begin(&mut cluster, nth);
                }
            }
        }
        // A lock of two seconds is renewed by such writes.
        assert!(writers.longest < SECOND / 3, "{:?}", writers.longest);
        writers.completed
    });
    assert!(beside_scans * 10 >= alone * 8, "{beside_scans} of {alone}");
}

#[test]
fn a_pause_holds_back_only_its_range() {
    let mut cluster = cluster(3, 6);
    cluster.delay_max = SECOND / 20;
    let calls = (0..8).map(|group| put(&key(group, 0), "1"));
    let mut writers = Writers::start(&mut cluster, calls.collect());
    let reading = cluster.begin(FIRST, call(&scan("key-", 100)), 30 * SECOND);
    let mut longest = Duration::ZERO;
    while !cluster.replies.contains_key(&reading) {
        let began = cluster.now;
        writers
            .call(&mut cluster, FIRST, put("elsewhere", "1"))
            .unwrap();
        longest = longest.max(cluster.now.since(began));
    }
    writers
        .call(&mut cluster, FIRST, put("elsewhere", "1"))
        .unwrap();
    page_of(cluster.finish(reading));
    assert!(
        longest < SECOND / 4 && writers.longest > SECOND / 4,
        "{longest:?} {:?}",
        writers.longest
    );
}

#[test]
fn a_read_that_cannot_wait_for_its_pause_names_the_alternative() {
    let mut cluster = cluster(3, 7);
    cluster.delay_max = Duration::from_millis(150);
    let calls = (0..32).map(|nth| put(&key(nth % 8, 0), "1"));
    let mut writers = Writers::start(&mut cluster, calls.collect());
    page_of(writers.call(&mut cluster, FIRST, call(&scan("key-", 100))));
    let request = cluster.begin(FIRST, call(&scan("key-", 100)), 3 * SECOND);
    let failure = writers.finish(&mut cluster, request).unwrap_err();
    assert_eq!(failure.kind, ErrorKind::TimedOut);
    assert!(failure.message.contains("per_group"), "{failure}");
}

#[test]
fn a_pause_over_slow_links_lets_the_renewal_of_a_short_lock_pass() {
    let mut cluster = cluster(3, 8);
    let (lock, at) = (key(3, 1), cluster.leader(GroupId(3)).unwrap());
    let mut version = cluster.put(at, &lock, "holder");
    cluster.delay_max = Duration::from_millis(150);
    let calls = (0..32).map(|nth| put(&key(nth % 8, 0), "1"));
    let mut writers = Writers::start(&mut cluster, calls.collect());
    let reading = cluster.begin(FIRST, call(&scan("key-", 100)), 30 * SECOND);
    let mut longest = Duration::ZERO;
    while !cluster.replies.contains_key(&reading) {
        let mut renewal = Put::new(lock.clone().into(), "holder".into());
        (renewal.expect, renewal.expiry) = (Expect::Version(version), Expiry::AfterMs(2_000));
        let began = cluster.now;
        version = written(writers.call(&mut cluster, at, Call::Put(renewal)));
        longest = longest.max(cluster.now.since(began));
    }
    // A holder gives up two thirds of a second after its renewal was due.
    assert!(longest < SECOND * 2 / 3, "{longest:?}");
    assert!(writers.longest > SECOND, "{:?}", writers.longest);
}
