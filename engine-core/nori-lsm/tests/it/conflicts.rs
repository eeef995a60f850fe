//! Writes that depend on reads, beside tables that are installed directly.

mod expiry;
mod starvation;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::thread;

use bytes::Bytes;
use nori_env::sync::Mutex;
use nori_env::{MemStore, ObjectKind};
use nori_lsm::{Error, JobState, Keyspace, Log, Lsm, Options, Transaction};
use norikv_testkit::{StoreStep, WatchedStore};

use crate::support::{entries, mem, open, tiny};

fn pairs(value: &'static str) -> Vec<(Bytes, Bytes)> {
    ["r1", "r2", "r3"]
        .map(|key| (Bytes::from(key), Bytes::from(value)))
        .to_vec()
}

fn ingest(lsm: &Lsm, value: &'static str) -> nori_lsm::Ingestion {
    let mut ingestion = lsm.ingest().unwrap();
    for (key, value) in pairs(value) {
        ingestion.put(&key, &value).unwrap();
    }
    ingestion
}

#[test]
fn transaction_conflicts_with_replacement_that_has_an_earlier_seqno() {
    for log in [Log::External, Log::Own(mem())] {
        let lsm = open(&mem(), tiny(log), 1).unwrap();
        lsm.put(b"r1", b"old").unwrap();
        let mut begun = None;
        let mut new = entries(pairs("new"));
        let range = [Bytes::from("r")..Bytes::from("s")];
        lsm.replace_ranges(&range, &mut || {
            let mut transaction = lsm.transaction();
            assert_eq!(transaction.get(b"r1")?.unwrap(), "old");
            begun = Some(transaction);
            new()
        })
        .unwrap();
        let mut transaction = begun.unwrap();
        transaction.put(b"other", b"because r1 was old");
        assert_eq!(transaction.commit(), Err(Error::Conflict));
    }
}

/// A function to call at the next sync of the store's manifest.
type SyncHook = Arc<Mutex<Option<Box<dyn FnOnce() + Send>>>>;

fn watched(log: Log) -> (Lsm, SyncHook) {
    let on_sync = SyncHook::default();
    let store = WatchedStore::new(MemStore::new(), {
        let on_sync = Arc::clone(&on_sync);
        move |step| {
            if let StoreStep::Syncing(id) = step
                && id.kind == ObjectKind::Manifest
            {
                let now = on_sync.lock().take();
                now.into_iter().for_each(|now| now());
            }
        }
    });
    let options = Options {
        log,
        ..tiny(Log::External)
    };
    let store: Arc<dyn nori_env::BlockStore> = store;
    (open(&store, options, 1).unwrap(), on_sync)
}

#[test]
fn compare_and_set_conflicts_with_ingestion_being_installed() {
    for log in [Log::External, Log::Own(mem())] {
        let (lsm, on_sync) = watched(log);
        let version = lsm.put(b"r2", b"old").unwrap();
        lsm.flush().unwrap();
        let ingestion = ingest(&lsm, "ingested");
        let result = Arc::new(Mutex::new(None));
        *on_sync.lock() = Some(Box::new({
            let (lsm, result) = (lsm.clone(), Arc::clone(&result));
            move || {
                let set = lsm.compare_and_set(b"r2", Some(version), Some(b"because it was old"));
                *result.lock() = Some(set);
            }
        }));
        ingestion.finish().unwrap();
        assert_eq!(*result.lock(), Some(Err(Error::Conflict)));
        assert_eq!(lsm.get(b"r2").unwrap().unwrap(), "ingested");
        // Writes to other keys do not conflict.
        lsm.compare_and_set(b"q", None, Some(b"1")).unwrap();
    }
}

#[test]
fn ingestion_is_ordered_after_concurrent_compare_and_set() {
    for log in [Log::External, Log::Own(mem())] {
        let lsm = open(&mem(), tiny(log), 1).unwrap();
        let version = lsm.put(b"r2", b"old").unwrap();
        let ingestion = ingest(&lsm, "ingested");
        let set = lsm.compare_and_set(b"r2", Some(version), Some(b"because it was old"));
        set.unwrap();
        ingestion.finish().unwrap();
        assert_eq!(lsm.get(b"r2").unwrap().unwrap(), "ingested");
        let mut transaction = lsm.transaction();
        assert_eq!(transaction.get(b"r1").unwrap().unwrap(), "ingested");
        transaction.put(b"r1", b"later");
        transaction.commit().unwrap();
    }
}

#[test]
fn snapshot_includes_every_write_up_to_its_seqno() {
    let options = Options {
        memtable_bytes: 1,
        memtables_waiting_max: 64,
        ..tiny(Log::External)
    };
    let lsm = open(&mem(), options, 1).unwrap();
    lsm.put(b"key", b"value").unwrap();
    let stop = AtomicBool::new(false);
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                while !stop.load(Ordering::Relaxed) {
                    // Transactions detect conflicts by this number.
                    let snapshot = lsm.snapshot();
                    let mut key = lsm.cursor(&snapshot);
                    assert!(key.first().unwrap());
                    assert_eq!(key.version(), snapshot.seqno());
                }
            });
        }
        // Each write begins a memtable.
        for _ in 0..20_000 {
            lsm.put(b"key", b"value").unwrap();
            if let Some(mut job) = lsm.next_job() {
                while job.step(64).unwrap() == JobState::More {}
            }
        }
        stop.store(true, Ordering::Relaxed);
    });
}

/// A store without a cache whose keyspace `jobs` fills several tables, and a function to call at
/// each read of a table.
fn with_jobs(on_read: impl Fn() + Send + Sync + 'static) -> (Lsm, Keyspace) {
    let store = WatchedStore::new(MemStore::new(), move |step| {
        if matches!(step, StoreStep::Reading(id) if id.kind == ObjectKind::Table) {
            on_read();
        }
    });
    let options = Options {
        log: Log::External,
        table_bytes: 8 << 10,
        cache_bytes: 0,
        ..Options::default()
    };
    let store: Arc<dyn nori_env::BlockStore> = store;
    let lsm = open(&store, options, 1).unwrap();
    let jobs = lsm.keyspace("jobs").unwrap();
    let mut ingestion = jobs.ingest().unwrap();
    for number in 0..20_000_u32 {
        ingestion.put(&number.to_be_bytes(), b"job").unwrap();
    }
    ingestion.finish().unwrap();
    (lsm, jobs)
}

fn take_first(lsm: &Lsm, jobs: &Keyspace) -> Transaction {
    let mut transaction = lsm.transaction();
    let (first, _) = transaction.iter_in(jobs, ..).next().unwrap().unwrap();
    transaction.delete_in(jobs, &first);
    transaction
}

#[test]
fn commit_does_not_read_unchanged_tables() {
    let reads = Arc::new(AtomicU32::new(0));
    let counted = Arc::clone(&reads);
    let (lsm, jobs) = with_jobs(move || _ = counted.fetch_add(1, Ordering::Relaxed));
    let transaction = take_first(&lsm, &jobs);
    lsm.put(b"other", b"keyspace").unwrap();
    lsm.flush().unwrap();
    reads.store(0, Ordering::Relaxed);
    transaction.commit().unwrap();
    assert_eq!(reads.load(Ordering::Relaxed), 0);
}

#[test]
fn commit_reads_few_blocks_when_a_new_table_only_spans_its_range() {
    let reads = Arc::new(AtomicU32::new(0));
    let counted = Arc::clone(&reads);
    let (lsm, jobs) = with_jobs(move || _ = counted.fetch_add(1, Ordering::Relaxed));
    take_first(&lsm, &jobs).commit().unwrap();
    let transaction = take_first(&lsm, &jobs);
    lsm.keyspace("later").unwrap().put(b"key", b"").unwrap();
    lsm.flush().unwrap();
    reads.store(0, Ordering::Relaxed);
    transaction.commit().unwrap();
    assert!(reads.load(Ordering::Relaxed) < 20, "{reads:?}");
}

#[test]
fn writes_during_commit_validation_proceed_and_can_conflict() {
    for (written, expected) in [("other", Ok(())), ("jobs", Err(Error::Conflict))] {
        let each = Arc::new(Mutex::new(None::<(Lsm, Keyspace)>));
        let called = Arc::clone(&each);
        let (lsm, jobs) = with_jobs(move || {
            // The flush reads tables too. The put would wait for ever if the reader held a lock.
            let taken = called.lock().take();
            if let Some((lsm, keyspace)) = taken {
                keyspace.put(b"late", b"write").unwrap();
                if lsm.stats().flushes < 3 {
                    lsm.flush().unwrap();
                }
                *called.lock() = Some((lsm, keyspace));
            }
        });
        let transaction = take_first(&lsm, &jobs);
        // These writes change nothing that the transaction sees, but a table comes over the range.
        jobs.delete(b"absent").unwrap();
        jobs.delete(b"").unwrap();
        lsm.flush().unwrap();
        *each.lock() = Some((lsm.clone(), lsm.keyspace(written).unwrap()));
        assert_eq!(transaction.commit().map(drop), expected);
        assert!(each.lock().take().is_some() && lsm.stats().flushes == 3);
    }
}

#[test]
fn delete_conflicts_even_after_its_tombstone_is_compacted_away() {
    let lsm = open(&mem(), tiny(Log::External), 1).unwrap();
    lsm.put(b"job", b"1").unwrap();
    let mut transaction = lsm.transaction();
    assert!(transaction.iter(..).next().unwrap().is_some());
    transaction.put(b"taken", b"job");
    lsm.delete(b"job").unwrap();
    lsm.compact_range(b"", None).unwrap();
    assert!(lsm.stats().levels.iter().all(|level| level.tables == 0));
    assert_eq!(transaction.commit(), Err(Error::Conflict));
}
