//! The records that requests read and write, and the space that a namespace takes.

use norikv_protocol::Relation;
use norikv_protocol::namespace::{Comparison, KeyValue, Operand};

use super::*;

#[test]
fn put_reads_one_record_and_writes_two() {
    let mut fixture = Fixture::new(Settings::default());
    // The first creates the key, and the later ones get shortcuts.
    for _ in 0..300 {
        let (result, writes) = fixture.run(NamespaceOp::Write(txn(&[put(0, &VALUE, 0)])));
        assert!(result.is_ok(), "{result:?}");
        assert_eq!((fixture.take_reads(), writes), ((1, 0), 2));
    }
}

#[test]
fn update_of_kubernetes_reads_no_value() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.must(txn(&[put(0, &VALUE, 0)]));
    fixture.take_reads();
    let keys = KeyRange::Key(key(0));
    let update = Txn::new(
        [Comparison::new(
            keys.clone(),
            Relation::Equal,
            Operand::ModRevision(2),
        )]
        .into(),
        [put(0, &VALUE, 0)].into(),
        [Step::Range(Range::new(keys))].into(),
    );
    let (_, writes) = fixture.run(NamespaceOp::Write(Write::Txn(update)));
    // The comparison and the put look up the same key record.
    assert_eq!((fixture.take_reads(), writes), ((2, 0), 2));
}

#[test]
fn count_of_100_000_keys_reads_no_value() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.fill(0..100_000, &VALUE, 0);
    let mut count = Range::new(KeyRange::ALL);
    count.count_only = true;
    let revision = fixture.try_page(count.clone()).unwrap().revision;
    fixture.fill(0..500, &VALUE, 0);
    fixture.must(txn(&[delete(KeyRange::Between(key(250), key(750)))]));

    for (revision, keys) in [(None, 99_500), (Some(revision), 100_000)] {
        count.revision = revision;
        fixture.take_reads();
        assert_eq!(fixture.try_page(count.clone()).unwrap().count, keys);
        let (records, values) = fixture.take_reads();
        // Each step reads the deletion record again that the one before has only peeked at.
        assert!((keys..keys + 30).contains(&records), "{records}");
        assert_eq!(values, 0);
    }

    let mut first_page = Range::new(KeyRange::ALL);
    first_page.limit = Some(500);
    assert_eq!(fixture.try_page(first_page).unwrap().count, 99_500);
    assert_eq!(fixture.take_reads().1, 500);
}

/// A node may serve every page of a list, or only some.
#[test]
fn paged_list_counts_its_keys_once() {
    const KEYS: u64 = 20_000;
    for stride in [100, 300] {
        let mut fixture = Fixture::new(Settings::default());
        fixture.fill(0..KEYS, &VALUE, 0);
        let (revision, mut records) = (fixture.revision(), 0);
        for start in (0..KEYS).step_by(stride) {
            let mut range = Range::new(KeyRange::From(key(start)));
            (range.revision, range.limit, range.keys_only) = (Some(revision), Some(100), true);
            fixture.take_reads();
            let page = fixture.try_page(range).unwrap();
            records += fixture.take_reads().0;
            assert_eq!((page.count, page.items.len()), (KEYS - start, 100));
            assert_eq!(
                (&page.items[0].key, page.has_more),
                (&key(start), start < KEYS - 100)
            );
            // Later revisions change nothing about this one.
            fixture.must(txn(&[delete(KeyRange::Key(key(start + 150)))]));
        }
        assert!(records < 3 * KEYS, "{records}");
    }
}

#[test]
fn distant_count_does_not_make_a_small_range_costly() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.fill(0..20_000, &VALUE, 0);
    let page_at = |start| {
        let mut range = Range::new(KeyRange::From(key(start)));
        (range.limit, range.keys_only) = (Some(10), true);
        fixture.take_reads();
        (
            fixture.try_page(range).unwrap().count,
            fixture.take_reads().0,
        )
    };
    assert_eq!(page_at(0).0, 20_000);
    for (start, keys, records_max) in [(30_000, 0, 5), (19_995, 5, 10), (19_900, 100, 500)] {
        let (count, records) = page_at(start);
        assert_eq!(count, keys);
        assert!(records <= records_max, "{records} records from {start}");
    }
    // The gap and the range each take several steps.
    let mut range = Range::new(KeyRange::From(key(10_000)));
    range.limit = Some(200);
    assert_eq!(fixture.try_page(range).unwrap().count, 10_000);
}

#[test]
fn count_of_one_list_is_not_used_for_another() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.fill(0..100, &VALUE, 0);
    let count = |fixture: &Fixture, start, end| {
        let mut range = Range::new(KeyRange::Between(key(start), key(end)));
        range.limit = Some(10);
        fixture.try_page(range).unwrap().count
    };
    assert_eq!(count(&fixture, 0, 100), 100);
    assert_eq!(count(&fixture, 10, 50), 40, "another end");
    assert_eq!(count(&fixture, 5, 100), 95, "an earlier start");
    assert_eq!(count(&fixture, 120, 100), 0, "a start after the end");
    fixture.must(txn(&[delete(KeyRange::Key(key(99)))]));
    assert_eq!(count(&fixture, 10, 100), 89, "another revision");
}

fn read_at(fixture: &Fixture, revision: Revision, is_descending: bool) -> (Vec<KeyValue>, u64) {
    let mut range = Range::new(KeyRange::ALL);
    (range.revision, range.sort.is_descending) = (Some(revision), is_descending);
    fixture.take_reads();
    (
        fixture.try_page(range).unwrap().items,
        fixture.take_reads().0,
    )
}

#[test]
fn old_version_is_found_without_walking_every_later_one() {
    let mut fixture = Fixture::new(Settings::default());
    for _ in 0..5_000 {
        fixture.must(txn(&[put(0, &VALUE, 0)]));
    }
    for version in (1..=5_000).step_by(7) {
        let (items, records) = read_at(&fixture, version + 1, false);
        assert_eq!(
            (items[0].version, items[0].mod_revision),
            (version, version + 1)
        );
        assert!(records <= 50, "{records} records for version {version}");
    }
}

#[test]
fn shortcuts_lead_to_no_swept_change() {
    let mut fixture = Fixture::new(Settings::default());
    for _ in 0..600 {
        fixture.must(txn(&[put(0, &VALUE, 0)]));
    }
    for compacted in [17, 18, 257, 258, 530] {
        fixture.must(Write::Compact(compacted));
        fixture.record.timestamp.0 += 60_000;
        assert!(fixture.maintain() > 0);
        assert_eq!(
            read_at(&fixture, compacted, false).0[0].mod_revision,
            compacted
        );
    }
}

#[test]
fn old_generation_is_found_without_walking_every_other_one() {
    let mut fixture = Fixture::new(Settings::default());
    for _ in 0..2_000 {
        fixture.must(txn(&[put(0, &VALUE, 0), put(1, &VALUE, 0)]));
        fixture.must(txn(&[delete(KeyRange::ALL)]));
    }
    for revision in (2..=4_001).step_by(13) {
        for is_descending in [false, true] {
            let (items, records) = read_at(&fixture, revision, is_descending);
            let created = Vec::from_iter(items.iter().map(|item| item.create_revision));
            let count = if revision % 2 == 0 { 2 } else { 0 };
            assert_eq!(created, std::vec![revision; count]);
            assert!(records <= 70, "{records} records at revision {revision}");
        }
    }
}

/// Replaces the oldest of 20 keys every second, without ever compacting. Returns the most records that were
/// stored in each half of the run.
fn peak_records(settings: Settings) -> [usize; 2] {
    let mut fixture = Fixture::new(settings);
    let mut peaks = [0; 2];
    for second in 0..4_000 {
        fixture.record.timestamp = WallMs(second * 1_000);
        let oldest = delete(KeyRange::Key(key(second)));
        fixture.must(txn(&[oldest, put(second + 20, &VALUE, 0)]));
        fixture.maintain();
        let peak = &mut peaks[usize::from(second >= 2_000)];
        *peak = fixture.stored.0.len().max(*peak);
    }
    fixture.take_reads();
    let list = fixture.try_page(Range::new(KeyRange::ALL)).unwrap();
    assert_eq!((list.count, fixture.take_reads()), (20, (40, 20)));
    peaks
}

#[test]
fn history_stops_growing_for_a_client_that_never_compacts() {
    for settings in [settings(1 << 30, 200_000), settings(32 << 10, u64::MAX)] {
        let [early, late] = peak_records(settings);
        assert!(late <= early && late < 2_000, "{early}, then {late}");
    }
}

#[test]
fn idle_namespace_sweeps_its_history_and_then_needs_no_entry() {
    let mut fixture = Fixture::new(Settings::default());
    for _ in 0..10 {
        fixture.must(txn(&[put(0, &VALUE, 0)]));
    }
    let entries = [1, 2, 3, 4, 5, 6].map(|hour| {
        fixture.record.timestamp = WallMs(hour * 3_600_000);
        fixture.maintain()
    });
    assert_eq!(entries[3..], [0, 0, 0], "{entries:?}");
    let status = fixture.status();
    assert_eq!(status.stored_bytes, status.live_bytes);
}

#[test]
fn sweep_reads_nothing() {
    let mut fixture = Fixture::new(settings(1 << 30, 1));
    fixture.fill(0..10, &VALUE, 0);
    fixture.must(txn(&[delete(KeyRange::ALL)]));
    fixture.must(txn(&[put(0, &VALUE, 0)]));
    fixture.must(Write::Compact(4));
    let sweep = fixture.plan().unwrap();
    fixture.take_reads();
    // Each key has left a put, a deletion and a deletion record.
    assert_eq!(fixture.run(sweep.clone()), (Ok(Reply::Done), 30));
    assert_eq!(fixture.take_reads(), (0, 0));
    assert_eq!(fixture.run(sweep), (Err(Rejection::Outdated), 0));
}
