//! A store that has filled its disk gets the space back when keys are deleted.

use std::sync::Arc;
use std::time::Duration;

use nori_env::{BlockStore, ObjectId};
use nori_lsm::{Clock, Compaction, Error, Lsm, Options, Owner, SyncPolicy, WallMs, WriteBatch};
use norikv_test_support::budget;
use norikv_testkit::{DiskOptions, SimDisk, SimEntropy, VirtualClock};
use norikv_types::Prng;

use crate::support::work;

/// A store without threads, alone on its disk.
struct Host {
    lsm: Lsm,
    disk: SimDisk,
    clock: Arc<VirtualClock>,
    value_bytes: usize,
}

impl Host {
    fn new(disk_bytes: u64, value_bytes: usize, options: Options) -> Self {
        let disk = SimDisk::new(DiskOptions::default());
        disk.set_capacity(Some(disk_bytes));
        Self::open(disk, value_bytes, options)
    }

    fn open(disk: SimDisk, value_bytes: usize, options: Options) -> Self {
        let clock = Arc::new(VirtualClock::new(WallMs(0)));
        let entropy = Arc::new(SimEntropy::new(disk.counters().mutations));
        let lsm = Lsm::open_in(Arc::new(disk.clone()), clock.clone(), entropy, options).unwrap();
        Self {
            lsm,
            disk,
            clock,
            value_bytes,
        }
    }

    /// A value that cannot be compressed.
    fn value(&self, number: u64) -> Vec<u8> {
        let mut prng = Prng::new(number);
        let words = (0..self.value_bytes / 8).map(|_| prng.below(u64::MAX).to_le_bytes());
        words.collect::<Vec<_>>().concat()
    }

    fn put(&self, number: u64) -> Result<(), Error> {
        self.lsm.put(&key(number), &self.value(number)).map(drop)
    }

    /// Stores the keys from `first` on until the disk is full, and returns their number.
    fn fill(&self, first: u64) -> u64 {
        let refusals = (first..).map(|number| self.put(number).err());
        let mut refusals = (0..).zip(refusals);
        let (count, error) = (refusals.find_map(|(count, error)| Some((count, error?)))).unwrap();
        assert!(error.is_no_space(), "{error}");
        count
    }

    fn delete(&self, numbers: impl Iterator<Item = u64>) -> Result<(), Error> {
        numbers
            .map(key)
            .try_for_each(|key| self.lsm.delete(&key).map(drop))
    }

    fn count(&self) -> u64 {
        let entries = self.lsm.range(..).map(Result::unwrap);
        entries.fold(0, |count, _| count + 1)
    }
}

/// Consecutive numbers are spread over all tables.
const fn key(number: u64) -> [u8; 8] {
    number.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes()
}

/// The defaults, with sizes of a 1,024th.
fn options() -> Options {
    Options {
        memtable_bytes: 64 << 10,
        table_bytes: 64 << 10,
        level_base_bytes: 256 << 10,
        log_segment_bytes: 32 << 10,
        manifest_bytes: 4 << 10,
        batch_bytes_max: 24 << 10,
        owner: Some(Owner(1)),
        ..Options::default()
    }
}

fn all_options() -> [(&'static str, Options); 4] {
    let with = |change: fn(&mut Options)| {
        let mut options = options();
        change(&mut options);
        options
    };
    [
        ("default", options()),
        ("unsynced", with(|it| it.sync = SyncPolicy::Never)),
        ("leveled", with(|it| it.compaction = Compaction::Leveled)),
        ("separated", with(|it| it.value_separation = Some(500))),
    ]
}

/// Fills a disk, deletes keys and fills it again, for 96 combinations of sizes.
#[test]
fn deletes_give_the_space_back() {
    let mut cases = Vec::new();
    for (name, options) in all_options() {
        for (disk_kib, smallest) in [(400, 8), (700, 48), (1_500, 96)] {
            for value_bytes in [smallest, 200, 3_000, 20_000] {
                let case = |percent| (name, options.clone(), disk_kib << 10, value_bytes, percent);
                cases.extend([60, 100].map(case));
            }
        }
    }
    for (name, options, disk_bytes, value_bytes, percent) in budget::sample(cases) {
        let case = format!("{name}, disk {disk_bytes}, value {value_bytes}, {percent}%");
        let host = Host::new(disk_bytes, value_bytes, options);
        let first = host.fill(0);
        let stored_bytes = first * (value_bytes as u64 + 24);
        assert!(stored_bytes >= disk_bytes / 8, "{case}: {first} fit");
        let deleted = first * percent / 100;
        assert_eq!(host.delete(0..deleted), Ok(()), "{case}");
        let second = host.fill(first);
        assert!(second >= deleted / 3, "{case}: {second} after {first}");
        assert_eq!(host.count(), first - deleted + second, "{case}");
    }
}

#[test]
fn default_sizes_leave_most_of_a_small_disk_to_the_data() {
    for disk_bytes in [12 << 20, 40 << 20] {
        let host = Host::new(disk_bytes, 100_000, Options::default());
        let first = host.fill(0);
        assert!(first * 100_000 > disk_bytes / 3, "{first} in {disk_bytes}");
        host.delete(0..first).unwrap();
        host.lsm.compact_range(b"", None).unwrap();
        let second = host.fill(first);
        assert!(second * 100_000 > disk_bytes / 3, "{second} after {first}");
    }
}

/// The runs of level 0 then hold more than the disk has free, and each value file is mostly live.
#[test]
fn deleting_a_third_lets_compactions_and_writes_go_on() {
    let cases = [
        (512 << 10, 5, None),
        (64 << 20, 2, None),
        (512 << 10, 1, Some(500)),
        (64 << 20, 3, Some(500)),
    ];
    for (memtable_bytes, keyspaces, value_separation) in cases {
        let case = format!("{memtable_bytes}, {keyspaces}, {value_separation:?}");
        let options = Options {
            memtable_bytes,
            value_separation,
            ..Options::default()
        };
        let host = Host::new(24 << 20, 30_000, options);
        let spaces = (0..keyspaces).map(|it| host.lsm.keyspace(&format!("k{it}")).unwrap());
        let spaces = Vec::from_iter(spaces);
        let space = |number: u64| &spaces[usize::try_from(number % keyspaces).unwrap()];
        let fill = |first: u64| {
            let put = |number: &u64| space(*number).put(&key(*number), &host.value(*number));
            (first..).find(|it| put(it).is_err()).unwrap() - first
        };
        let first = fill(0);
        assert!(first * 30_000 > 12 << 20, "{case}: {first} fit");
        let is_deleted = |number: &u64| (number / keyspaces).is_multiple_of(3);
        for number in (0..first).filter(is_deleted) {
            space(number).delete(&key(number)).unwrap();
        }
        for space in &spaces {
            assert_eq!(space.compact_range(b"", None), Ok(()), "{case}");
        }
        let second = fill(first);
        assert!(second > first / 6, "{case}: {second} after {first}");
        for number in 0..first {
            let expected = (!is_deleted(&number)).then(|| host.value(number).into());
            assert!(
                space(number).get(&key(number)).unwrap() == expected,
                "{case}: {number}"
            );
        }
    }
}

#[test]
fn space_comes_back_after_a_restart_and_by_every_kind_of_delete() {
    let kinds: [fn(&Lsm, u64); 3] = [
        |lsm, _| lsm.clear(..).map(drop).unwrap(),
        |lsm, count| {
            let mut batch = WriteBatch::new();
            for number in 0..count {
                batch.delete(&key(number));
            }
            lsm.try_write(batch).unwrap();
        },
        |lsm, count| {
            for number in 0..count {
                let mut transaction = lsm.transaction();
                transaction.get(&key(number)).unwrap().unwrap();
                transaction.delete(&key(number));
                transaction.commit().unwrap();
            }
        },
    ];
    for delete_all in kinds {
        let host = Host::new(1 << 20, 3_000, options());
        let first = host.fill(0);
        delete_all(&host.lsm, first);
        drop(host.lsm);
        host.disk.crash(&mut Prng::new(1));
        let host = Host::open(host.disk, 3_000, options());
        let second = host.fill(first);
        assert!(second > first / 2, "{second} after {first}");
    }
}

#[test]
fn repeated_refusals_do_not_touch_the_disk() {
    let host = Host::new(1 << 20, 3_000, options());
    let count = host.fill(0);
    let before = host.disk.counters().mutations;
    for _ in 0..100 {
        assert!(matches!(host.put(count), Err(Error::Reserve { .. })));
    }
    assert_eq!(host.disk.counters().mutations, before);
}

#[test]
fn host_that_steps_the_jobs_itself_gets_the_space_back() {
    let host = Host::new(1 << 20, 0, options());
    let fill = |first: u64| {
        let mut number = first;
        loop {
            let mut batch = WriteBatch::new();
            let mut prng = Prng::new(number);
            let words = (0..400).map(|_| prng.below(u64::MAX).to_le_bytes());
            batch.put(&key(number), &words.collect::<Vec<_>>().concat());
            match host.lsm.try_write(batch) {
                Ok(_) => number += 1,
                Err(Error::Stalled) => drop(work(&host.lsm)),
                Err(error) if error.is_no_space() => return number - first,
                Err(error) => panic!("{error}"),
            }
        }
    };
    let first = fill(0);
    host.lsm.clear(..).unwrap();
    let second = fill(first);
    assert!(first > 100 && second > first / 2, "{second} after {first}");
}

#[test]
fn sync_completes_a_write_that_found_no_room_in_the_log() {
    let options = Options {
        sync: SyncPolicy::Never,
        ..options()
    };
    let host = Host::new(4 << 20, 3_000, options);
    host.put(0).unwrap();
    let others = host.disk.available_bytes().unwrap();
    host.disk.create(ObjectId::meta(1), Some(others)).unwrap();
    let mut batch = WriteBatch::new();
    for number in 0..1_000 {
        batch.delete(&key(number));
    }
    assert!(host.lsm.write(batch).unwrap_err().is_no_space());
    assert!(host.lsm.staged_seqno() > host.lsm.visible_seqno());
    assert_eq!(host.count(), 1);
    host.disk.delete(ObjectId::meta(1)).unwrap();
    assert_eq!(host.lsm.sync(), Ok(host.lsm.staged_seqno()));
    assert_eq!(host.count(), 0);
}

/// As after an earlier release, or another program, has filled the disk.
#[test]
fn deletes_overtake_memtables_that_no_longer_fit() {
    let options = Options {
        log_segment_bytes: 1 << 20,
        ..options()
    };
    let host = Host::new(4 << 20, 3_000, options);
    (0..70).for_each(|number| host.put(number).unwrap());
    assert!(host.lsm.pressure().memtables_waiting >= 2);
    let others = host.disk.available_bytes().unwrap() - (20 << 10);
    host.disk.create(ObjectId::meta(1), Some(others)).unwrap();
    assert!(host.lsm.flush().unwrap_err().is_no_space());
    host.delete(0..70).unwrap();
    for _ in 0..10 {
        drop(work(&host.lsm));
        host.clock.set(host.clock.now() + Duration::from_secs(20));
    }
    assert_eq!(host.lsm.flushed_seqno(), host.lsm.visible_seqno());
}
