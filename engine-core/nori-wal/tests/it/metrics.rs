//! The series that a log records in a meter.
#![expect(clippy::unwrap_used, reason = "what fails here fails the test")]

use std::sync::Arc;

use nori_wal::nori_observe::{self, Meter, Value};
use nori_wal::{MemStore, Options, SyncPolicy, Wal};

use crate::support::{Seeded, open, small};

fn metered(store: &MemStore, seed: u64, options: &Options, meter: &Meter) -> Wal {
    let (wal, ..) = open(Arc::new(store.clone()), &Seeded::new(seed), options).unwrap();
    wal.set_meter(meter).unwrap();
    wal
}

fn values(meter: &Meter, name: &str) -> Vec<Value> {
    let samples = meter.snapshot();
    let named = samples.iter().filter(|sample| sample.name() == name);
    named.map(|sample| sample.value().clone()).collect()
}

fn count_and_sum(meter: &Meter, name: &str) -> (u64, u64) {
    match values(meter, name).as_slice() {
        [Value::Histogram(recorded)] => (recorded.count(), recorded.sum()),
        other => panic!("{name} is {other:?}"),
    }
}

fn size(meter: &Meter) -> u64 {
    match values(meter, "norikv_log_stored_bytes").as_slice() {
        [Value::Gauge(bytes)] => u64::try_from(*bytes).unwrap(),
        other => panic!("the size is {other:?}"),
    }
}

#[test]
fn group_commit_records_its_duration_records_and_bytes() {
    let meter = Meter::new();
    let wal = metered(&MemStore::new(), 1, &small(), &meter);
    let start = wal.written_lsn();
    wal.stage(&[b"a", b"b"]).unwrap();
    wal.append(&[b"c"]).unwrap();
    wal.append(&[b"d"]).unwrap();
    assert_eq!(count_and_sum(&meter, "norikv_log_batch"), (2, 4));
    assert_eq!(count_and_sum(&meter, "norikv_log_sync_seconds").0, 2);
    let written = Value::Counter(wal.written_lsn().0 - start.0);
    assert_eq!(values(&meter, "norikv_log_written_bytes"), [written]);
}

#[test]
fn deferred_sync_counts_all_records_since_the_previous_sync() {
    let (meter, mut options) = (Meter::new(), small());
    options.sync = SyncPolicy::Never;
    let wal = metered(&MemStore::new(), 1, &options, &meter);
    for round in 0..2 {
        for _ in 0..3 {
            wal.append(&[b"a"]).unwrap();
        }
        assert_eq!(count_and_sum(&meter, "norikv_log_sync_seconds").0, round);
        wal.sync().unwrap();
    }
    assert_eq!(count_and_sum(&meter, "norikv_log_batch"), (2, 6));
    assert_eq!(size(&meter), wal.stored_bytes());
}

#[test]
fn size_follows_rotations_and_releases() {
    let meter = Meter::new();
    let wal = metered(&MemStore::new(), 1, &small(), &meter);
    assert_eq!(size(&meter), wal.stored_bytes());
    for _ in 0..5 {
        wal.append(&[&[7; 900]]).unwrap();
        wal.rotate(&[]).unwrap();
        assert_eq!(size(&meter), wal.stored_bytes());
    }
    let peak = size(&meter);
    wal.release_before(wal.end_lsn()).unwrap();
    assert_eq!(size(&meter), wal.stored_bytes());
    wal.delete_spares().unwrap();
    assert_eq!(size(&meter), wal.stored_bytes());
    assert!(size(&meter) < peak);
}

#[test]
fn size_of_a_log_that_never_syncs_is_at_most_one_mebibyte_behind() {
    let (meter, mut options) = (Meter::new(), Options::default());
    options.sync = SyncPolicy::Never;
    let wal = metered(&MemStore::new(), 1, &options, &meter);
    for _ in 0..300 {
        wal.append(&[&[7; 10_000]]).unwrap();
        assert!(wal.stored_bytes() - size(&meter) <= 1 << 20);
    }
}

#[test]
fn reopened_log_continues_its_series() {
    let (meter, store) = (Meter::new(), MemStore::new());
    for round in 1..=2 {
        let wal = metered(&store, round, &small(), &meter);
        assert_eq!(size(&meter), wal.stored_bytes());
        wal.append(&[b"a"]).unwrap();
        assert_eq!(count_and_sum(&meter, "norikv_log_batch").0, round);
        wal.close().unwrap();
    }
    assert_eq!(size(&meter), 0);
}

#[test]
fn labels_tell_two_logs_apart() {
    let meter = Meter::new();
    let [_idle, busy] = ["a", "b"].map(|name| {
        let meter = meter.with_labels(&[("log", name)]).unwrap();
        metered(&MemStore::new(), 1, &small(), &meter)
    });
    busy.append(&[b"a"]).unwrap();
    let written = values(&meter, "norikv_log_written_bytes");
    assert!(matches!(
        written[..],
        [Value::Counter(0), Value::Counter(1..)]
    ));
}

#[test]
fn log_keeps_the_first_meter_that_accepts_its_series() {
    let (wal, ..) = open(Arc::new(MemStore::new()), &Seeded::new(1), &small()).unwrap();
    let [conflicting, first, second] = [(); 3].map(|()| Meter::new());
    conflicting.gauge("norikv_log_batch", "", &[]).unwrap();
    let rejected = wal.set_meter(&conflicting);
    assert!(matches!(
        rejected,
        Err(nori_observe::Error::KindMismatch { .. })
    ));
    wal.set_meter(&first).unwrap();
    wal.set_meter(&second).unwrap();
    wal.append(&[b"a"]).unwrap();
    assert_eq!(count_and_sum(&first, "norikv_log_batch"), (1, 1));
    assert_eq!(second.snapshot(), []);
}
