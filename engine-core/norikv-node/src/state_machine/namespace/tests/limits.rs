//! A request past a limit is rejected whole, even if its first steps have run.

use norikv_protocol::Relation;
use norikv_protocol::namespace::{Comparison, Operand, SortTarget, limits};

use super::*;

#[track_caller]
fn assert_rejected(fixture: &mut Fixture, late_step: Step, rejection: Rejection) {
    let before = fixture.stored.clone();
    let early_step = Step::Put(Put::new(Bytes::from_static(b"early"), Bytes::new()));
    let (result, _) = fixture.run(NamespaceOp::Write(txn(&[early_step, late_step])));
    assert_eq!(result, Err(rejection));
    assert!(fixture.stored == before, "it has changed a record");
}

fn all_numbered() -> KeyRange {
    KeyRange::From(key(0))
}

#[test]
fn write_visits_at_most_100_000_keys_and_so_does_the_end_of_a_lease() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.must(Write::Grant { lease: 7, ttl: 60 });
    fixture.fill(0..limits::VISITS, &VALUE, 7);
    assert_rejected(
        &mut fixture,
        put(limits::VISITS, &VALUE, 7),
        Rejection::LeaseFull,
    );

    fixture.must(txn(&[put(limits::VISITS, &VALUE, 0)]));
    assert_rejected(&mut fixture, delete(all_numbered()), Rejection::TooMuchWork);
    fixture.must(Write::Revoke(7));
    assert_eq!(fixture.status().keys, 1);
}

#[test]
fn only_a_range_in_key_order_may_exceed_the_largest_response() {
    let mut fixture = Fixture::new(Settings::default());
    let value = Bytes::from(std::vec![7; 1 << 20]);
    for number in 0..9 {
        fixture.must(txn(&[put(number, &value, 0)]));
    }
    let mut range = Range::new(all_numbered());
    let too_large = Rejection::ResponseTooLarge;
    assert_rejected(&mut fixture, Step::Range(range.clone()), too_large);
    let page = fixture.try_page(range.clone()).unwrap();
    assert_eq!((page.items.len(), page.remaining), (1, 8));
    range.sort.target = SortTarget::Version;
    assert_eq!(fixture.try_page(range), Err(too_large));
}

#[test]
fn namespace_above_its_quota_can_only_shrink() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.fill(0..10, &VALUE, 0);
    fixture.must(Write::Configure(settings(1, 1)));
    assert_rejected(&mut fixture, put(10, &VALUE, 0), Rejection::QuotaExceeded);
    fixture.must(txn(&[put(0, &Bytes::new(), 0)]));
    fixture.must(txn(&[delete(all_numbered())]));
    assert_eq!(fixture.status().live_bytes, 0);
}

#[test]
fn overlapping_deletions_count_each_key_again() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.fill(0..1_000, &VALUE, 0);
    let nested = |count| {
        Txn::new(
            Vec::new(),
            std::vec![delete(all_numbered()); count],
            Vec::new(),
        )
    };
    assert_rejected(&mut fixture, Step::Txn(nested(101)), Rejection::TooMuchWork);
    fixture.must(Write::Txn(nested(100)));
}

#[test]
fn transaction_that_reads_many_values_is_limited_and_not_taken_for_cheap() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.must(txn(&[put(0, &std::vec![7; 1 << 20].into(), 0)]));
    let operand = Operand::Value(Bytes::new());
    let comparison = Comparison::new(KeyRange::Key(key(0)), Relation::NotEqual, operand);
    let nested = Step::Txn(Txn::new(std::vec![comparison; 64], Vec::new(), Vec::new()));
    assert!(NamespaceOp::Write(txn(&[nested.clone(), put(1, &VALUE, 0)])).is_wide());
    let read = Read::Txn(nested.into());
    assert!(!read.is_point());
    let response = fixture.try_read(read).unwrap();
    assert_eq!(response.result, Err(Rejection::TooMuchWork));
}

#[test]
fn puts_wait_while_sweeps_are_far_behind() {
    let mut fixture = Fixture::new(settings(2 << 20, u64::MAX));
    let write = txn(&[put(0, &std::vec![7; 1 << 20].into(), 0)]);
    let rejection = (0..80).find_map(|_| fixture.run(NamespaceOp::Write(write.clone())).0.err());
    assert_eq!(rejection, Some(Rejection::HistoryFull));
    fixture.maintain();
    fixture.must(write);
}
