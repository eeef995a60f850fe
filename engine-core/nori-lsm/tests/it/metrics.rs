//! The series that a store records in a meter.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use nori_env::{BlockStore, Clock, ObjectId, ObjectKind};
use nori_lsm::nori_observe::{Meter, Value};
use nori_lsm::{Error, Log, Lsm, Mono, Options, WallMs, WriteBatch};
use norikv_testkit::{SimEntropy, VirtualClock};

use crate::support::{disk, mem, open, separated, small, work};

/// Advances by a millisecond each time it is read.
#[derive(Debug, Default)]
struct Ticking(AtomicU64);

impl Clock for Ticking {
    fn now(&self) -> Mono {
        Mono::ZERO + Duration::from_millis(self.0.fetch_add(1, Ordering::Relaxed))
    }

    fn wall(&self) -> WallMs {
        WallMs(0)
    }
}

fn values(meter: &Meter, name: &str) -> Vec<Value> {
    let samples = meter.snapshot().into_iter();
    let named = samples.filter(|sample| sample.name() == name);
    named.map(|sample| sample.value().clone()).collect()
}

/// The value of the only series `name`, or the count of a histogram.
fn read(meter: &Meter, name: &str) -> u64 {
    match &values(meter, name)[..] {
        [Value::Counter(count)] => *count,
        [Value::Gauge(level)] => u64::try_from(*level).unwrap(),
        [Value::Histogram(times)] => times.count(),
        other => panic!("{name}: {other:?}"),
    }
}

fn fill(lsm: &Lsm) {
    for number in 0..300_u32 {
        lsm.put(&(number * 7 % 100).to_be_bytes(), &[7; 100])
            .unwrap();
    }
}

fn file_bytes(store: &dyn BlockStore) -> u64 {
    let ids = store.list().unwrap().into_iter();
    let files = ids.filter(|id| matches!(id.kind, ObjectKind::Table | ObjectKind::Values));
    files.map(|id| store.open(id).unwrap().len().unwrap()).sum()
}

#[test]
fn series_agree_with_the_statistics_and_the_disk() {
    let (store, meter) = (mem(), Meter::new());
    let lsm = open(&store, separated(small(Log::Inside)), 1).unwrap();
    lsm.set_meter(&meter).unwrap();
    fill(&lsm);
    lsm.put(b"last", b"value").unwrap();
    lsm.rotate();
    let debt = lsm.pressure().debt_bytes;
    assert!(debt > 0);
    assert_eq!(read(&meter, "norikv_compaction_debt_bytes"), debt);
    let mut ingestion = lsm.ingest().unwrap();
    ingestion.put(b"ingested", b"value").unwrap();
    ingestion.finish().unwrap();
    lsm.settle().unwrap();
    let stats = lsm.stats();
    for (name, expected) in [
        ("norikv_flushes", stats.flushes),
        ("norikv_flush_written_bytes", stats.flush_bytes),
        ("norikv_compactions", stats.compactions),
        ("norikv_compaction_written_bytes", stats.compaction_bytes),
        ("norikv_write_stalls", stats.stalls),
        ("norikv_write_stall_seconds", stats.stalls),
        ("norikv_table_bytes", file_bytes(&*store)),
    ] {
        assert!(expected > 0, "{name}");
        assert_eq!(read(&meter, name), expected, "{name}");
    }
    assert_eq!(read(&meter, "norikv_compaction_debt_bytes"), 0);
    assert!(read(&meter, "norikv_log_sync_seconds") >= 300);

    lsm.get(b"last").unwrap();
    let hits = read(&meter, "norikv_block_cache_hits");
    lsm.get(b"last").unwrap();
    assert!(read(&meter, "norikv_block_cache_hits") > hits);
}

#[test]
fn stalls_and_delays_are_timed_by_the_clock_of_the_store() {
    let options = Options {
        memtables_waiting_max: 4,
        ..small(Log::External)
    };
    let (clock, entropy) = (Arc::new(Ticking::default()), Arc::new(SimEntropy::new(1)));
    let (lsm, meter) = (
        Lsm::open_in(mem(), clock, entropy, options).unwrap(),
        Meter::new(),
    );
    lsm.set_meter(&meter).unwrap();
    let mut batch = WriteBatch::new();
    batch.put(b"key", &[7; 100 << 10]);
    // Each batch fills a memtable, and nothing flushes them.
    for _ in 0..4 {
        lsm.write(batch.clone()).unwrap();
    }
    assert_eq!(lsm.try_write(batch.clone()), Err(Error::Stalled));
    assert_eq!(read(&meter, "norikv_write_stalls"), 1);
    lsm.write(batch).unwrap();
    assert_eq!(read(&meter, "norikv_write_stalls"), 2);
    for name in ["norikv_write_stall_seconds", "norikv_write_delay_seconds"] {
        let [Value::Histogram(times)] = &values(&meter, name)[..] else {
            panic!("{name} is not a histogram");
        };
        assert!(times.sum() > 0 && times.sum() % 1_000_000 == 0, "{name}");
    }
}

#[test]
fn reopened_store_continues_its_series() {
    let (store, meter) = (mem(), Meter::new());
    let mut closed = Vec::new();
    for round in 1..=3 {
        let lsm = open(&store, small(Log::Inside), round).unwrap();
        lsm.set_meter(&meter).unwrap();
        lsm.set_meter(&meter).unwrap();
        assert_eq!(read(&meter, "norikv_table_bytes"), file_bytes(&*store));
        lsm.put(b"key", b"value").unwrap();
        lsm.flush().unwrap();
        work(&lsm).unwrap();
        assert_eq!(read(&meter, "norikv_flushes"), round);
        // Closing and dropping both give up the store's part of a gauge.
        if round == 1 {
            lsm.close().unwrap();
            closed.push(lsm);
        }
    }
    assert_eq!(read(&meter, "norikv_table_bytes"), 0);
}

#[test]
fn labels_tell_two_stores_apart() {
    let meter = Meter::new();
    let [_idle, busy] = ["a", "b"].map(|name| {
        let lsm = open(&mem(), small(Log::Inside), 1).unwrap();
        lsm.set_meter(&meter.with_labels(&[("store", name)]).unwrap())
            .unwrap();
        lsm
    });
    busy.put(b"key", b"value").unwrap();
    busy.flush().unwrap();
    assert_eq!(values(&meter, "norikv_flushes"), [0, 1].map(Value::Counter));
}

#[test]
fn conflicting_metric_is_an_error() {
    let (lsm, meter) = (open(&mem(), small(Log::Inside), 1).unwrap(), Meter::new());
    meter
        .gauge("norikv_flushes", "Something else.", &[])
        .unwrap();
    assert!(lsm.set_meter(&meter).is_err());
    let other = Meter::new();
    lsm.set_meter(&other).unwrap();
    lsm.put(b"key", b"value").unwrap();
    lsm.flush().unwrap();
    assert_eq!(read(&other, "norikv_flushes"), 1);
}

#[test]
fn second_meter_gets_all_series_after_the_first_was_rejected() {
    for name in ["norikv_block_cache_hits", "norikv_log_batch"] {
        let lsm = open(&mem(), small(Log::Inside), 1).unwrap();
        let (conflicting, meter) = (Meter::new(), Meter::new());
        conflicting.gauge(name, "Mine.", &[]).unwrap();
        lsm.set_meter(&conflicting).unwrap_err();
        lsm.set_meter(&meter).unwrap();
        fill(&lsm);
        lsm.flush().unwrap();
        lsm.get(&0_u32.to_be_bytes()).unwrap().unwrap();
        assert!(read(&meter, "norikv_block_cache_bytes") > 0, "{name}");
        assert!(read(&meter, "norikv_log_written_bytes") > 0, "{name}");
    }
}

#[test]
fn compactions_cause_no_cache_misses() {
    let (lsm, meter) = (open(&mem(), small(Log::Inside), 1).unwrap(), Meter::new());
    lsm.set_meter(&meter).unwrap();
    fill(&lsm);
    lsm.compact_range(b"", None).unwrap();
    assert!(read(&meter, "norikv_compactions") > 0);
    assert_eq!(read(&meter, "norikv_block_cache_misses"), 0);
    lsm.get(&0_u32.to_be_bytes()).unwrap().unwrap();
    assert!(read(&meter, "norikv_block_cache_misses") > 0);
}

#[test]
fn meter_does_not_change_what_is_stored() {
    let [plain, metered] = [None, Some(Meter::new())].map(|meter| {
        let (sim, store) = disk();
        let lsm = open(&store, small(Log::Inside), 1).unwrap();
        if let Some(meter) = &meter {
            lsm.set_meter(meter).unwrap();
        }
        fill(&lsm);
        sim.digest()
    });
    assert_eq!(plain, metered);
}

#[test]
fn corrupt_table_counts_once_whoever_finds_it() {
    let (sim, store) = disk();
    let lsm = open(&store, small(Log::External), 1).unwrap();
    for _ in 0..2 {
        lsm.put(b"key", b"value").unwrap();
        lsm.flush().unwrap();
    }
    let table = ObjectId::table(lsm.layout().tables[0].number);
    drop(lsm);
    assert!(sim.flip_bit(table, 0));
    let scrubbing = Options {
        scrub_bytes_per_second: u64::MAX,
        // No compaction is due, so that only the finder reads the table.
        fresh_runs_min: 8,
        fresh_runs_max: 9,
        ..small(Log::External)
    };
    let finders: [fn(&Lsm); 4] = [
        |lsm| assert!(lsm.compact_range(b"", None).is_err()),
        |lsm| lsm.find_all_damage().unwrap(),
        |lsm| assert!(!lsm.verify(&mut |_| {}).unwrap().findings.is_empty()),
        |lsm| {
            while lsm.scrubbed().findings.is_empty() {
                lsm.next_job().unwrap().step(1 << 20).unwrap();
            }
        },
    ];
    for (index, find) in finders.into_iter().enumerate() {
        let (clock, meter) = (Arc::new(Ticking::default()), Meter::new());
        let entropy = Arc::new(SimEntropy::new(2));
        let lsm = Lsm::open_in(Arc::clone(&store), clock, entropy, scrubbing.clone()).unwrap();
        lsm.set_meter(&meter).unwrap();
        find(&lsm);
        assert_eq!(read(&meter, "norikv_store_corruptions"), 1, "{index}");
        assert_eq!(read(&meter, "norikv_job_failures"), u64::from(index == 0));
        lsm.find_all_damage().unwrap();
        assert_eq!(read(&meter, "norikv_store_corruptions"), 1, "{index}");
    }

    store.delete(table).unwrap();
    let (clock, meter) = (Arc::new(VirtualClock::new(WallMs(0))), Meter::new());
    let lsm = Lsm::open_for_repair(store, clock, Arc::new(SimEntropy::new(3)), scrubbing).unwrap();
    lsm.set_meter(&meter).unwrap();
    assert_eq!(read(&meter, "norikv_store_corruptions"), 1);
}
