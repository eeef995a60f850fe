//! Dead data goes away by itself.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use nori_lsm::{
    Bytes, Clock, Compaction, CompactionFilter, DEFAULT_KEYSPACE, Event, Expiry, FilterDecision,
    JobState, KeyspaceOptions, Log, Lsm, Options, Owner, WallMs,
};
use norikv_testkit::{SimDisk, SimEntropy, VirtualClock};
use norikv_types::Prng;

use crate::support::{disk, entries, work};

const TABLE_BYTES: u64 = 64 << 10;
const VALUE_BYTES: u64 = 1_000;
const KEYS: u64 = 600;
const MINUTE: Duration = Duration::from_secs(60);

/// A host without threads.
struct Host {
    lsm: Lsm,
    disk: SimDisk,
    clock: Arc<VirtualClock>,
}

impl Host {
    fn new(options: Options) -> Self {
        Self::open(disk().0, Arc::new(VirtualClock::new(WallMs(0))), options, 1)
    }

    fn open(disk: SimDisk, clock: Arc<VirtualClock>, options: Options, seed: u64) -> Self {
        let entropy = Arc::new(SimEntropy::new(seed));
        let lsm = Lsm::open_in(Arc::new(disk.clone()), clock.clone(), entropy, options).unwrap();
        Self { lsm, disk, clock }
    }

    fn reopen(self, options: Options) -> Self {
        drop(self.lsm);
        Self::open(self.disk, self.clock, options, 2)
    }

    /// A store with [`KEYS`] values in its last level.
    fn loaded(options: Options) -> Self {
        let host = Self::new(options);
        for number in 0..KEYS {
            host.lsm.put(&key(number), &value(number)).unwrap();
        }
        host.lsm.compact_range(b"", None).unwrap();
        host.wait(MINUTE);
        host
    }

    /// Lets time pass, and looks for jobs only when the store asks for it. Jobs may fail.
    fn wait(&self, time: Duration) {
        let end = self.clock.now() + time;
        for _ in 0..10_000 {
            if let Some(mut job) = self.lsm.next_job() {
                while job.step(1 << 20) == Ok(JobState::More) {}
                continue;
            }
            let Some(due) = self.lsm.next_due().filter(|due| *due <= end) else {
                return self.clock.set(end);
            };
            assert!(due > self.clock.now(), "the host would spin");
            self.clock.set(due);
        }
        panic!("the jobs do not end");
    }

    fn bytes(&self) -> u64 {
        let stats = self.lsm.stats();
        stats.levels.iter().map(|level| level.bytes).sum::<u64>() + stats.values.bytes
    }

    /// Within a minute the tables shrink to `percent` of the load, and the store comes to rest.
    #[track_caller]
    fn shrinks_to(&self, percent: u64) {
        self.wait(MINUTE);
        let bytes = self.bytes();
        assert!(bytes <= KEYS * VALUE_BYTES * percent / 100, "{bytes} bytes");
        self.wait(MINUTE);
        assert_eq!(self.lsm.next_due(), None);
    }

    fn delete(&self, numbers: impl Iterator<Item = u64>) {
        for number in numbers {
            self.lsm.delete(&key(number)).unwrap();
        }
    }

    fn count(&self) -> u64 {
        self.lsm
            .range(..)
            .map(Result::unwrap)
            .fold(0, |count, _| count + 1)
    }
}

/// The defaults, with sizes of a 1,024th.
fn options() -> Options {
    Options {
        log: Log::External,
        memtable_bytes: TABLE_BYTES,
        table_bytes: TABLE_BYTES,
        level_base_bytes: 4 * TABLE_BYTES,
        owner: Some(Owner(1)),
        ..Options::default()
    }
}

fn key(number: u64) -> [u8; 8] {
    number.to_be_bytes()
}

/// A value that cannot be compressed.
fn value(seed: u64) -> Vec<u8> {
    let mut prng = Prng::new(seed);
    let words = (0..VALUE_BYTES / 8).map(|_| prng.below(u64::MAX).to_le_bytes());
    words.collect::<Vec<_>>().concat()
}

/// All values expire at 100. Only the lower half of the keys follows `now`.
#[derive(Debug, Default)]
struct Timed {
    now: AtomicU64,
    keeps_all: bool,
}

impl Timed {
    fn options(self: &Arc<Self>) -> Options {
        let keyspace = KeyspaceOptions {
            compaction_filter: Some(self.clone()),
            ..KeyspaceOptions::default()
        };
        Options {
            keyspaces: [(DEFAULT_KEYSPACE.into(), keyspace)].into(),
            ..options()
        }
    }
}

impl CompactionFilter for Timed {
    fn filter(&self, key: &[u8], _: &[u8]) -> FilterDecision {
        if self.keeps_all || self.expired_until(key, key) < WallMs(100) {
            FilterDecision::Keep
        } else {
            FilterDecision::Remove
        }
    }

    fn expires_at(&self, _: &[u8], _: &[u8]) -> Option<WallMs> {
        Some(WallMs(100))
    }

    fn expired_until(&self, _: &[u8], last: &[u8]) -> WallMs {
        let follows = *last < key(KEYS / 2)[..];
        WallMs(u64::from(follows) * self.now.load(Ordering::Relaxed))
    }
}

#[test]
fn store_without_garbage_does_nothing_while_idle() {
    let host = Host::loaded(options()).reopen(options());
    host.lsm.put(b"new", b"").unwrap();
    let before = host.disk.counters();
    host.wait(60 * MINUTE);
    assert_eq!((host.disk.counters(), host.lsm.next_due()), (before, None));
}

#[test]
fn deletes_in_the_memtable_free_tables_and_value_files() {
    for (compaction, value_separation) in [
        (Compaction::Adaptive, None),
        (Compaction::Leveled, Some(100)),
        (Compaction::Tiered { last: true }, None),
    ] {
        let host = Host::loaded(Options {
            compaction,
            value_separation,
            ..options()
        });
        host.delete(0..KEYS);
        host.shrinks_to(0);
    }
}

/// Each purge leaves garbage in value files, so compactions rewrite the other tables that point there.
#[test]
fn compactions_between_purges_do_not_restart_their_wait() {
    let host = Host::new(Options {
        value_separation: Some(100),
        table_bytes: 4 << 10,
        memtable_bytes: 16 << 10,
        ..options()
    });
    for number in 0..KEYS {
        host.lsm
            .put(&key(number * 7 % KEYS), &value(number))
            .unwrap();
    }
    host.wait(MINUTE);
    host.lsm.clear(..).unwrap();
    host.lsm.flush().unwrap();
    host.wait(Duration::from_secs(25));
    assert_eq!(host.bytes(), 0);
}

#[test]
fn collection_speeds_up_when_obsolete_files_pile_up_behind_it() {
    let host = Host::new(Options {
        table_bytes: 2 << 10,
        ..options()
    });
    let [first, second, _current] = [1, 2, 3].map(|round| {
        for number in 0..100 {
            host.lsm
                .put(&key(number), &value(100 * round + number))
                .unwrap();
        }
        host.lsm.compact_range(b"", None).unwrap();
        work(&host.lsm).unwrap();
        host.lsm.snapshot()
    });
    drop(first);
    let (mut job, files) = (host.lsm.next_job().unwrap(), host.disk.objects());
    assert_eq!(job.step(1).unwrap(), JobState::More);
    assert_eq!(host.disk.objects(), files - 8);
    drop(second);
    assert_eq!(job.step(1).unwrap(), JobState::Done);
}

#[test]
fn range_deletion_in_the_log_frees_space_after_a_reopen() {
    let options = Options {
        log: Log::Inside,
        ..options()
    };
    let host = Host::loaded(options.clone());
    host.lsm.clear(..).unwrap();
    host.reopen(options).shrinks_to(0);
}

#[test]
fn dropped_keyspace_frees_its_space() {
    let host = Host::new(options());
    let old = host.lsm.keyspace("old").unwrap();
    for number in 0..KEYS {
        old.put(&key(number), &value(number)).unwrap();
    }
    old.compact_range(b"", None).unwrap();
    host.lsm.drop_keyspace("old").unwrap();
    host.shrinks_to(0);
}

#[test]
fn replaced_range_frees_its_space() {
    let host = Host::loaded(options());
    let new = vec![(Bytes::from("a"), Bytes::from("b"))];
    let range = Bytes::new()..Bytes::from("z");
    host.lsm
        .replace_ranges(&[range], &mut entries(new))
        .unwrap();
    host.shrinks_to(1);
    assert_eq!(host.count(), 1);
}

#[test]
fn few_tombstones_weigh_as_much_as_the_values_that_they_hide() {
    for value_separation in [None, Some(100)] {
        let host = Host::new(Options {
            value_separation,
            ..options()
        });
        for number in 0..KEYS {
            let count = if number % 30 == 0 { 30 } else { 0 };
            let parts: Vec<_> = (number..number + count).map(value).collect();
            host.lsm.put(&key(number), &parts.concat()).unwrap();
        }
        host.lsm.compact_range(b"", None).unwrap();
        host.delete((0..KEYS).step_by(30));
        for number in KEYS..KEYS + 200 {
            host.lsm.put(&key(number), b"").unwrap();
        }
        host.shrinks_to(5);
        assert_eq!(host.count(), KEYS - 20 + 200);
    }
}

#[test]
fn overwritten_values_free_their_space() {
    for (length, percent) in [(1, 5), (1_000, 120)] {
        let host = Host::loaded(options());
        for number in 0..KEYS {
            host.lsm
                .put(&key(number), &value(number)[..length])
                .unwrap();
        }
        host.shrinks_to(percent);
        assert_eq!(host.count(), KEYS);
    }
}

#[test]
fn hot_key_causes_no_flushes() {
    let host = Host::loaded(options());
    host.lsm.put(b"hot", b"").unwrap();
    host.lsm.flush().unwrap();
    let flushes = host.lsm.stats().flushes;
    host.lsm.put(b"hot", b"").unwrap();
    host.wait(MINUTE);
    assert_eq!(
        (host.lsm.stats().flushes, host.lsm.next_due()),
        (flushes, None)
    );
}

#[test]
fn purge_keeps_what_only_a_memtable_hides() {
    let host = Host::loaded(options());
    host.delete((0..KEYS).step_by(2));
    host.lsm.flush().unwrap();
    host.delete((1..KEYS).step_by(2));
    host.lsm.settle().unwrap();
    assert!(host.bytes() < KEYS * VALUE_BYTES * 6 / 10);
    assert_eq!(host.reopen(options()).count(), KEYS / 2);
}

#[test]
fn snapshot_holds_dead_tables_until_it_is_dropped() {
    let host = Host::loaded(options());
    let snapshot = host.lsm.snapshot();
    host.delete(0..KEYS);
    host.shrinks_to(0);
    assert!(host.disk.used() > KEYS * VALUE_BYTES);
    drop(snapshot);
    work(&host.lsm).unwrap();
    assert!(host.disk.used() < KEYS * VALUE_BYTES / 10);
}

#[test]
fn cache_stays_within_twice_its_live_data_and_empties_itself() {
    const SCATTER: u64 = 0x9e37_79b9_7f4a_7c15;
    for (factor, seconds) in [(1, 6), (SCATTER, 6), (SCATTER, 300)] {
        let (host, ttl) = (Host::new(options()), Duration::from_secs(seconds));
        let mut peak = 0;
        for number in 0..5 * KEYS {
            let key = key(number.wrapping_mul(factor));
            host.lsm.put_with_ttl(&key, &value(number), ttl).unwrap();
            host.wait(Duration::from_millis(seconds * 1_000 / KEYS));
            peak = peak.max(host.bytes());
        }
        assert!(peak <= 2 * KEYS * VALUE_BYTES, "{peak} with {ttl:?}");
        host.clock.advance(ttl);
        host.shrinks_to(0);
    }
}

/// A store with values in its last level, of which one in `one_in` expires after a minute.
fn stamped(one_in: u64) -> Host {
    let host = Host::new(Options {
        expiry: Expiry::Stamp,
        ..options()
    });
    for number in 0..KEYS {
        let ttl = MINUTE * if number % one_in == 0 { 1 } else { 2 };
        host.lsm
            .put_with_ttl(&key(number), &value(number), ttl)
            .unwrap();
    }
    host.lsm.compact_range(b"", None).unwrap();
    host
}

#[test]
fn stamped_values_go_by_the_time_of_the_host() {
    let host = stamped(1);
    host.wait(10 * MINUTE);
    assert_eq!((host.count(), host.lsm.next_due()), (KEYS, None));
    host.lsm.advance_expiry(WallMs(60_000));
    host.shrinks_to(0);
}

#[test]
fn compact_range_drops_expired_values_of_the_last_level() {
    let host = stamped(20);
    host.lsm.advance_expiry(WallMs(60_000));
    host.lsm.compact_range(b"", None).unwrap();
    let entries: u64 = host.lsm.layout().tables.iter().map(|it| it.entries).sum();
    assert_eq!(entries, KEYS - KEYS / 20);
}

#[test]
fn compact_range_runs_the_filter_on_the_last_level() {
    let filter = Arc::new(Timed::default());
    let host = Host::loaded(filter.options());
    filter.now.store(100, Ordering::Relaxed);
    host.lsm.compact_range(b"", None).unwrap();
    assert_eq!(host.count(), KEYS / 2);
}

#[test]
fn tables_written_without_the_filter_become_due_by_its_time() {
    let filter = Arc::new(Timed::default());
    let host = Host::loaded(options()).reopen(filter.options());
    host.wait(MINUTE);
    assert_eq!(host.lsm.expiring_ranges(WallMs(99)), []);
    let due_at = |number| {
        let mut ranges = host.lsm.expiring_ranges(WallMs(200)).into_iter();
        let key = Bytes::copy_from_slice(&key(number));
        ranges.find_map(|(range, at)| range.contains(&key).then_some(at.0))
    };
    assert_eq!((due_at(0), due_at(KEYS - 1)), (Some(100), Some(100)));
    filter.now.store(100, Ordering::Relaxed);
    assert_eq!((due_at(0), due_at(KEYS - 1)), (None, Some(100)));
    host.wait(MINUTE);
    assert!((KEYS / 2..KEYS * 55 / 100).contains(&host.count()));
}

#[test]
fn filter_that_keeps_what_it_calls_expired_causes_no_endless_work() {
    let filter = Arc::new(Timed {
        now: 100.into(),
        keeps_all: true,
    });
    let host = Host::loaded(filter.options());
    let compactions = host.lsm.stats().compactions;
    host.wait(MINUTE);
    assert_eq!(host.lsm.stats().compactions, compactions);
}

#[test]
fn hundreds_of_small_tables_are_merged() {
    let host = Host::new(options());
    for number in 0..200 {
        host.lsm.put(&key(number), b"").unwrap();
        host.lsm.flush().unwrap();
        work(&host.lsm).unwrap();
    }
    host.wait(MINUTE);
    assert!(host.lsm.layout().tables.len() < 8);
    assert_eq!(host.count(), 200);
}

#[test]
fn requested_compaction_goes_slot_by_slot_and_reports_its_progress() {
    let host = Host::loaded(options());
    host.delete((0..KEYS).step_by(20));
    drop(host.lsm.drain_events());
    host.disk
        .set_capacity(Some(host.disk.used() + 3 * TABLE_BYTES));
    let progress = host.lsm.request_compaction().unwrap();
    assert!(progress.total_bytes() > host.bytes());
    let mut remaining = vec![progress.remaining_bytes()];
    while !progress.is_done() {
        let mut job = host.lsm.next_job().unwrap();
        while job.step(1 << 20).unwrap() == JobState::More {}
        remaining.push(progress.remaining_bytes());
    }
    remaining.dedup();
    assert!(remaining.len() > 4 && remaining.iter().rev().is_sorted());
    let entries: u64 = host.lsm.layout().tables.iter().map(|it| it.entries).sum();
    assert_eq!(entries, KEYS - KEYS / 20);
}

#[test]
fn flush_without_space_does_not_starve_the_purges_that_make_room() {
    let host = Host::loaded(Options {
        memtable_bytes: 4 * TABLE_BYTES,
        ..options()
    });
    host.delete((0..KEYS).step_by(2));
    host.lsm.flush().unwrap();
    for number in KEYS..KEYS + 200 {
        host.lsm.put(&key(number), &value(number)).unwrap();
    }
    host.lsm.rotate();
    host.disk.set_capacity(Some(host.disk.used() + TABLE_BYTES));
    host.shrinks_to(90);
    let events = host.lsm.drain_events();
    assert!(events.iter().any(|it| matches!(it, Event::Failed { .. })));
    assert_eq!(host.lsm.flushed_seqno(), host.lsm.visible_seqno());
    assert_eq!(host.count(), KEYS / 2 + 200);
}

#[test]
fn wide_compaction_without_space_goes_slot_by_slot() {
    // These tables hold too much to be split in any case, and the compaction is not huge.
    let host = Host::loaded(Options {
        table_bytes: 3 * TABLE_BYTES / 2,
        ..options()
    });
    for run in 0..8 {
        let mut ingestion = host.lsm.ingest().unwrap();
        for number in (run..KEYS).step_by(50) {
            ingestion.put(&key(number), &value(run + number)).unwrap();
        }
        ingestion.finish().unwrap();
    }
    host.disk
        .set_capacity(Some(host.disk.used() + 9 * TABLE_BYTES / 2));
    assert!(host.lsm.settle().is_err());
    host.lsm.settle().unwrap();
    assert!(host.lsm.pressure().fresh_runs < 4);
    assert_eq!(host.count(), KEYS);
}

#[test]
fn emptied_store_gives_back_its_log() {
    let options = Options {
        log: Log::Inside,
        memtable_bytes: 1 << 20,
        ..options()
    };
    let host = Host::new(options.clone());
    for number in 0..4_000 {
        host.lsm.put(&key(number), &value(number)).unwrap();
    }
    host.lsm.compact_range(b"", None).unwrap();
    host.delete(1..4_000);
    host.wait(MINUTE);
    assert!(host.disk.used() < 2 << 20, "{}", host.disk.used());
    host.lsm.put(&key(1), &value(1)).unwrap();
    assert_eq!(host.reopen(options).count(), 2);
}

#[test]
fn dead_data_that_is_only_in_the_log_goes_too() {
    let host = Host::new(Options::default());
    for number in 0..4_000 {
        host.lsm
            .put_with_ttl(&key(number), &value(number), MINUTE)
            .unwrap();
    }
    host.wait(2 * MINUTE);
    assert!(host.disk.used() < 2 << 20, "{}", host.disk.used());
    assert_eq!(host.lsm.next_due(), None);
}

#[test]
fn store_that_has_filled_its_disk_can_be_emptied() {
    for is_range in [false, true] {
        let host = Host::new(Options {
            log: Log::Own(Arc::new(disk().0)),
            memtable_bytes: 512 << 10,
            ..options()
        });
        for number in 0..2_600 {
            host.lsm.put(&key(number), &value(number)).unwrap();
        }
        host.disk.set_capacity(Some(host.disk.used() + (200 << 10)));
        let is_refused = |number: &u64| host.lsm.put(&key(*number), &value(*number)).is_err();
        let count = (2_600..10_000).find(is_refused).unwrap();
        if is_range {
            host.lsm.clear(..).unwrap();
        } else {
            host.delete(0..count);
        }
        host.wait(2 * MINUTE);
        assert_eq!((host.count(), host.bytes()), (0, 0));
        host.lsm.put(&key(0), &value(0)).unwrap();
    }
}

/// Opens the store `runs` times, as a command-line tool does: for one write and a tenth of a second.
fn run_briefly(mut host: Host, options: &Options, runs: u64) -> Host {
    for run in 0..runs {
        drop(host.lsm);
        host = Host::open(host.disk, host.clock, options.clone(), 2 + run);
        host.lsm.put(b"runs", &key(run)).unwrap();
        host.wait(Duration::from_millis(100));
    }
    host
}

#[test]
fn short_runs_free_the_space_of_deleted_keys() {
    let options = Options {
        log: Log::Inside,
        ..options()
    };
    let deletions: [fn(&Host); 2] = [
        |host| host.delete(0..KEYS),
        |host| _ = host.lsm.clear(..).unwrap(),
    ];
    for delete in deletions {
        let host = Host::loaded(options.clone());
        delete(&host);
        let host = run_briefly(host, &options, 1);
        assert!(host.bytes() < KEYS * VALUE_BYTES / 10, "{}", host.bytes());
        assert_eq!(host.count(), 1);
    }
}

#[test]
fn short_runs_free_the_space_of_the_log() {
    let options = Options {
        owner: Some(Owner(1)),
        ..Options::default()
    };
    let host = Host::new(options.clone());
    for number in 0..4_000 {
        host.lsm.put(&key(number), &value(number)).unwrap();
    }
    host.delete(0..4_000);
    let host = run_briefly(host, &options, 3);
    assert!(host.disk.used() < 2 << 20, "{}", host.disk.used());
    assert_eq!(host.count(), 1);
}

#[test]
fn short_runs_that_overwrite_one_key_cause_no_flushes() {
    let options = Options {
        log: Log::Inside,
        ..options()
    };
    let host = run_briefly(Host::loaded(options.clone()), &options, 1);
    host.lsm.flush().unwrap();
    let before = host.bytes();
    assert_eq!(run_briefly(host, &options, 5).bytes(), before);
}
