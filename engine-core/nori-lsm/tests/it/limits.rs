//! What bounds a store: its memory, and how fast it compacts.

use std::sync::Arc;
use std::time::Duration;

use nori_env::{BlockStore, Clock};
use nori_lsm::{
    Compaction, Compression, Error, Event, JobKind, JobState, Log, Lsm, Options, SyncPolicy,
    TableOptions, VALUE_BYTES_MAX, WriteBatch,
};
use norikv_testkit::{SimEntropy, VirtualClock};
use norikv_types::WallMs;

use crate::support::{mem, small, work};

fn fill(lsm: &Lsm, keys: u32) -> Result<(), Error> {
    for key in 0..keys {
        let key = (key.wrapping_mul(7919) % keys).to_be_bytes();
        lsm.put(&key, &[key[3]; 100])?;
    }
    Ok(())
}

#[test]
fn memory_stays_within_budget_for_much_larger_store() {
    let bytes = 256 << 10;
    let options = Options {
        // The top index and the filter of every open table stay in memory.
        table_bytes: 32 << 10,
        ..small(Log::Inside)
    };
    let lsm = crate::support::open(&mem(), options.with_memory(bytes), 1).unwrap();
    for round in 0..40_u32 {
        for key in 0..300_u32 {
            lsm.put(&(key * 40 + round).to_be_bytes(), &[7; 100])
                .unwrap();
        }
        let memory = lsm.stats().memtable_bytes + lsm.stats().cache_bytes;
        // A memtable may exceed its limit by the batch that fills it.
        assert!(memory <= bytes + 1_000, "{memory} of {bytes} bytes");
    }
    for key in 0..12_000_u32 {
        assert!(lsm.get(&key.to_be_bytes()).unwrap().is_some(), "key {key}");
        let memory = lsm.stats().memtable_bytes + lsm.stats().cache_bytes;
        assert!(memory <= bytes + 1_000, "{memory} of {bytes} bytes");
    }
}

#[test]
fn filters_do_not_outgrow_the_cache() {
    let cache_bytes = 384 << 10;
    let options = Options {
        log: Log::External,
        memtable_bytes: 512 << 10,
        table_bytes: 128 << 10,
        cache_bytes,
        ..Options::default()
    };
    let lsm = crate::support::open(&mem(), options, 1).unwrap();
    // Whole filters for these keys would take 500 kB.
    for key in 0..400_000_u32 {
        lsm.put(&key.to_be_bytes(), b"").unwrap();
    }
    work(&lsm).unwrap();
    assert!(lsm.get(&300_000_u32.to_be_bytes()).unwrap().is_some());
    assert!(lsm.stats().cache_bytes <= cache_bytes, "{:?}", lsm.stats());
}

#[test]
fn store_works_with_minimum_memory_budget() {
    let options = small(Log::Inside).with_memory(Options::MEMORY_BYTES_MIN);
    let lsm = crate::support::open(&mem(), options, 1).unwrap();
    fill(&lsm, 3_000).unwrap();
    work(&lsm).unwrap();
    assert!(lsm.get(&5_u32.to_be_bytes()).unwrap().is_some());
}

#[test]
#[should_panic(expected = "MEMORY_BYTES_MIN")]
fn memory_budget_below_minimum_panics() {
    let _options = Options::default().with_memory(Options::MEMORY_BYTES_MIN - 1);
}

/// A store on a clock of its own, with compactions at `rate` bytes a second.
fn limited(store: Arc<dyn BlockStore>, rate: u64) -> (Lsm, Arc<VirtualClock>) {
    let clock = Arc::new(VirtualClock::new(WallMs(0)));
    let options = Options {
        compaction_bytes_per_second: rate,
        compaction: Compaction::Leveled,
        table: TableOptions {
            compression: Compression::None,
            ..TableOptions::default()
        },
        ..small(Log::Inside)
    };
    let time = Arc::clone(&clock) as Arc<dyn Clock>;
    let lsm = Lsm::open_in(store, time, Arc::new(SimEntropy::new(1)), options).unwrap();
    (lsm, clock)
}

#[test]
fn compactions_obey_rate_limit() {
    let rate = 10_000;
    let (lsm, clock) = limited(mem(), rate);
    let start = clock.now();
    let mut steps = 0;
    let mut run_jobs = || {
        let mut has_compacted = false;
        while let Some(mut job) = lsm.next_job() {
            has_compacted |= job.kind() == JobKind::Compaction;
            loop {
                if let Some(due) = job.due() {
                    assert_eq!(job.kind(), JobKind::Compaction);
                    clock.advance(due.since(clock.now()));
                    steps += 1;
                }
                if job.step(64).unwrap() == JobState::Done {
                    break;
                }
            }
        }
        has_compacted
    };
    let mut idle = Duration::ZERO;
    for round in 0..20_u32 {
        for key in 0..10_u32 {
            lsm.put(&(key * 100 + round).to_be_bytes(), &[1; 100])
                .unwrap();
        }
        run_jobs();
        if let Some(due) = lsm.next_due() {
            let pause = due.since(clock.now());
            clock.advance(pause);
            // The pause before a survey holds up no compaction.
            if !run_jobs() {
                idle += pause;
            }
        }
    }
    // The rate counts keys and values; these stats count whole tables, which are larger.
    let read: u64 = lsm
        .stats()
        .levels
        .iter()
        .map(|level| level.read_bytes)
        .sum();
    assert!(steps > 10, "only {steps} steps waited");
    let took = clock.now().since(start).saturating_sub(idle);
    assert!(took > Duration::from_secs(1), "{took:?}");
    assert!(
        took <= Duration::from_secs(read / rate + 1),
        "{took:?} for {read} bytes"
    );
}

#[test]
fn stalled_writer_bypasses_compaction_rate_limit() {
    // At one byte a second, compactions would take hours, and this clock stands still.
    let (lsm, _clock) = limited(mem(), 1);
    fill(&lsm, 2_000).unwrap();
    assert!(lsm.stats().compactions > 0);
    assert!(lsm.get(&7_u32.to_be_bytes()).unwrap().is_some());
}

#[test]
fn flushes_bypass_compaction_rate_limit() {
    let (lsm, _clock) = limited(mem(), 1);
    fill(&lsm, 500).unwrap();
    work(&lsm).unwrap();
    lsm.rotate();
    let kinds: Vec<_> = std::iter::from_fn(|| lsm.next_job())
        .map(|mut job| {
            while job.step(1 << 20).unwrap() == JobState::More {}
            job.kind()
        })
        .collect();
    assert!(!kinds.contains(&JobKind::Compaction), "{kinds:?}");
    assert_eq!(lsm.stats().memtables_waiting, 0);
}

#[test]
fn events_are_reported_in_order() {
    let lsm = crate::support::open(&mem(), small(Log::Inside), 1).unwrap();
    lsm.put(b"a", b"1").unwrap();
    lsm.rotate();
    work(&lsm).unwrap();
    let events = lsm.drain_events();
    assert!(
        matches!(
            events[..],
            [Event::Rotated { bytes }, Event::Flushed { tables: 1, .. }] if bytes > 0
        ),
        "{events:?}"
    );
    fill(&lsm, 300).unwrap();
    work(&lsm).unwrap();
    let events = lsm.drain_events();
    let at = |wanted: fn(&Event) -> bool| events.iter().position(wanted);
    let rotated = at(|event| matches!(event, Event::Rotated { .. })).unwrap();
    let flushed = at(|event| matches!(event, Event::Flushed { .. })).unwrap();
    let compacted = at(|event| {
        matches!(
            event,
            Event::Compacted {
                from: 0,
                to: 1..,
                ..
            }
        )
    })
    .unwrap();
    let deleted = at(|event| matches!(event, Event::Deleted(_))).unwrap();
    assert!(rotated < flushed && flushed < compacted && compacted < deleted);
    assert_eq!(lsm.drain_events(), []);
}

#[test]
fn overflowing_events_are_dropped_and_counted() {
    let lsm = crate::support::open(&mem(), small(Log::Inside), 1).unwrap();
    fill(&lsm, 3_000).unwrap();
    let events = lsm.drain_events();
    assert!(matches!(events[0], Event::Forgotten(more) if more > 0));
    assert_eq!(events.len(), 257);
}

#[test]
fn largest_value_and_large_batch_survive_with_small_log_segments() {
    let value = vec![7; VALUE_BYTES_MAX as usize];
    for sync in [SyncPolicy::Group, SyncPolicy::Never] {
        let folder = tempfile::tempdir().unwrap();
        let options = Options {
            sync,
            log_segment_bytes: 1 << 20,
            ..Options::default()
        };
        let lsm = Lsm::open(folder.path(), options.clone()).unwrap();
        lsm.put(b"long", &value).unwrap();
        let mut transaction = lsm.transaction();
        for key in 0..200_000_u64 {
            transaction.put(&key.to_be_bytes(), &[0; 40]);
        }
        transaction.commit().unwrap();
        drop(lsm);
        let lsm = Lsm::open(folder.path(), options).unwrap();
        assert!(lsm.get(b"long").unwrap().unwrap() == value);
        assert_eq!(lsm.range(..).count(), 200_001);
        let files = std::fs::read_dir(folder.path()).unwrap();
        let bytes: u64 = files
            .map(|file| file.unwrap().metadata().unwrap().len())
            .sum();
        assert!(bytes < 64 << 20, "{bytes}");
    }
}

#[test]
fn oversized_batch_reports_refusal_and_stops_growing() {
    let (mut batch, value) = (WriteBatch::new(), vec![0; VALUE_BYTES_MAX as usize]);
    for puts in 1..=20 {
        batch.put(b"key", &value);
        let is_refused = matches!(batch.refusal(), Some(Error::BatchTooLarge { .. }));
        assert_eq!((is_refused, batch.len()), (puts >= 16, puts.min(16)));
    }
    let lsm = crate::support::open(&mem(), small(Log::External), 1).unwrap();
    assert!(matches!(lsm.write(batch), Err(Error::BatchTooLarge { .. })));
    assert_eq!(lsm.get(b"key").unwrap(), None);
}

#[test]
#[cfg(target_os = "linux")]
fn a_store_of_many_tables_keeps_few_files_open() {
    let folder = tempfile::tempdir().unwrap();
    let options = Options {
        open_files_max: Some(8),
        table_bytes: 1 << 10,
        cache_bytes: 0,
        threads: 0,
        ..Options::default()
    };
    let lsm = Lsm::open(folder.path(), options).unwrap();
    let mut ingestion = lsm.ingest().unwrap();
    for key in 0..1_000_u32 {
        ingestion.put(&key.to_be_bytes(), &[1; 100]).unwrap();
    }
    ingestion.finish().unwrap();
    assert_eq!(lsm.range(..).map(Result::unwrap).count(), 1_000);
    let open = std::fs::read_dir("/proc/self/fd").unwrap().flatten();
    let open = open.filter_map(|descriptor| std::fs::read_link(descriptor.path()).ok());
    let open = open.filter(|path| path.starts_with(folder.path())).count();
    // The directory, its lock, the manifest and the log come on top.
    assert!(lsm.stats().levels[0].tables > 50 && open <= 14, "{open}");
}
