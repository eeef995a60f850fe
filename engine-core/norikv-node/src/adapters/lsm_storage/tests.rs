use std::format;
use std::vec;

use nori_lsm::TableOptions;
use nori_raft::Payload;
use norikv_placement::shard_of;
use norikv_protocol::{Check, Compare, Expect, Item, Response, Step, Transaction};
use norikv_testkit::{DiskOptions, SimDisk, SimEntropy, VirtualClock};
use norikv_types::{NodeId, Prng, Term, WallMs};

use super::*;
use crate::command::{Command, Operation, Outcome};

const GROUP: GroupId = GroupId(3);
const CHUNK_BYTES: u32 = 2_000;

/// One node's disk and the storage on it.
struct Replica {
    disk: SimDisk,
    clock: Arc<VirtualClock>,
    storage: LsmStorage,
    starts: u64,
}

impl Replica {
    fn new() -> Self {
        let disk = SimDisk::new(DiskOptions::default());
        let clock = Arc::new(VirtualClock::new(WallMs(0)));
        let storage = open_at(&disk, &clock, 1).unwrap();
        Self {
            disk,
            clock,
            storage,
            starts: 1,
        }
    }

    /// Cuts the power and starts again.
    fn crash(&mut self, prng: &mut Prng) {
        self.disk.crash(prng);
        self.reopen();
    }

    fn reopen(&mut self) {
        self.disk.restart();
        self.starts += 1;
        self.storage = open_at(&self.disk, &self.clock, self.starts).unwrap();
    }

    fn maintain(&self) {
        while self.storage.maintain(4_096).unwrap() == Maintenance::More {}
    }

    fn flush(&self) {
        self.storage.flush();
        self.maintain();
    }

    fn applied(&self) -> Version {
        self.storage.applied(GROUP).unwrap()
    }

    /// Exports the whole group, as for a transfer.
    fn export(&self) -> (Version, Vec<Bytes>) {
        let mut export = self.storage.export(GROUP).unwrap();
        let mut chunks = Vec::new();
        loop {
            let chunk = export.next_chunk(CHUNK_BYTES).unwrap();
            chunks.push(chunk.bytes);
            if chunk.last {
                return (export.at(), chunks);
            }
        }
    }

    fn install(&self, at: Version, chunks: &[Bytes]) -> Result<(), PortError> {
        let mut staging = self.storage.stage(GROUP)?;
        for chunk in chunks {
            staging.chunk(chunk)?;
        }
        staging.install(at)
    }

    fn query(&self, query: &Query) -> Result<Response, PortError> {
        self.storage.query(query).map(QueryResult::into_response)
    }

    fn get(&self, key: &Bytes) -> Response {
        let (group, key) = (GROUP, key.clone());
        self.query(&Query::Get { group, key }).unwrap()
    }

    fn scan_all(&self) -> Vec<Item> {
        match self.query(&Query::List {
            group: GROUP,
            prefix: Bytes::new(),
            listing: Box::default(),
            after: None,
            limit: u32::MAX,
            bytes_max: u32::MAX,
        }) {
            Ok(Response::Page(page)) => page.items,
            other => panic!("{other:?}"),
        }
    }

    fn incoming(&self) -> usize {
        let listed = self.disk.list().unwrap();
        let incoming = listed.iter().filter(|id| id.kind == ObjectKind::Incoming);
        incoming.count()
    }
}

fn open(disk: &SimDisk, seed: u64) -> Result<LsmStorage, PortError> {
    open_at(disk, &Arc::new(VirtualClock::new(WallMs(0))), seed)
}

fn open_at(disk: &SimDisk, clock: &Arc<VirtualClock>, seed: u64) -> Result<LsmStorage, PortError> {
    let options = nori_lsm::Options {
        memtable_bytes: 16 << 10,
        level_base_bytes: 64 << 10,
        table_bytes: 16 << 10,
        cache_bytes: 64 << 10,
        table: TableOptions {
            block_bytes: 512,
            ..TableOptions::default()
        },
        ..nori_lsm::Options::default()
    };
    LsmStorage::open(
        Arc::new(disk.clone()),
        Arc::<VirtualClock>::clone(clock),
        Arc::new(SimEntropy::new(seed)),
        options,
        Placement::new(&[NodeId(1)], 8, 1).unwrap(),
    )
}

/// Keys that `GROUP` serves.
fn keys(count: usize) -> Vec<Bytes> {
    keys_of(GROUP, count)
}

fn keys_of(group: GroupId, count: usize) -> Vec<Bytes> {
    let placement = Placement::new(&[NodeId(1)], 8, 1).unwrap();
    (0_u32..)
        .map(|number| Bytes::from(format!("key-{number}")))
        .filter(|key| placement.group_of(shard_of(key)) == group)
        .take(count)
        .collect()
}

fn entry(index: u64, payload: Payload) -> Entry {
    Entry {
        term: Term(1 + index / 50),
        index: LogIndex(index),
        payload,
    }
}

fn put(index: u64, key: &Bytes, value: &[u8]) -> Entry {
    put_until(index, 0, key, value, None)
}

/// A write with the time `timestamp`, of a value that expires after `ttl_ms`.
fn put_until(index: u64, timestamp: u64, key: &Bytes, value: &[u8], ttl_ms: Option<u64>) -> Entry {
    let operation = Operation::Put {
        key: key.clone(),
        value: Bytes::copy_from_slice(value),
        expect: Expect::Any,
        ttl_ms,
    };
    let command = Command {
        timestamp: WallMs(timestamp),
        ..Command::new(operation, None)
    };
    entry(index, Payload::Command(command.encode()))
}

/// A write of some key that `group` serves.
fn put_in(group: GroupId, index: u64) -> Entry {
    put(index, &keys_of(group, 1)[0], b"elsewhere")
}

/// A log of writes of every sort; the same for the same seed.
fn random_log(seed: u64, len: u64) -> Vec<Entry> {
    let mut prng = Prng::new(seed);
    let keys = keys(40);
    (1..=len)
        .map(|index| {
            if prng.chance_ppm(20_000) {
                return entry(index, Payload::Noop);
            }
            let key = keys[usize::try_from(prng.below(40)).unwrap()].clone();
            let expect = match prng.below(4) {
                0 => Expect::Absent,
                1 => Expect::Version(entry(index.saturating_sub(5), Payload::Noop).version()),
                _ => Expect::Any,
            };
            let operation = match prng.below(6) {
                0 => Operation::Delete { key, expect },
                1 => Operation::Increment { key, by: 3 },
                2 => Operation::Transaction(Transaction {
                    compares: vec![Compare {
                        key: key.clone(),
                        check: Check::Exists,
                    }],
                    then: vec![Step::Get { key: key.clone() }, Step::Delete { key }],
                    otherwise: vec![Step::Put {
                        key: keys[0].clone(),
                        value: Bytes::from_static(b"7"),
                        ttl_ms: Some(900),
                    }],
                }),
                _ => {
                    let bytes = usize::try_from(prng.below(200)).unwrap();
                    let byte = u8::try_from(prng.below(256)).unwrap();
                    let ttl_ms = prng.chance_ppm(300_000).then(|| 1 + prng.below(2_000));
                    Operation::Put {
                        key,
                        value: vec![byte; bytes].into(),
                        expect,
                        ttl_ms,
                    }
                }
            };
            let idempotency_key = prng
                .chance_ppm(500_000)
                .then(|| Bytes::from(format!("name-{}", prng.below(100))));
            let command = Command {
                // The timestamps of leaders whose clocks differ.
                timestamp: WallMs(index * 20 + prng.below(200)),
                ..Command::new(operation, idempotency_key)
            };
            entry(index, Payload::Command(command.encode()))
        })
        .collect()
}

#[test]
fn applied_writes_are_visible_to_get_and_scan() {
    let replica = Replica::new();
    let keys = keys(3);
    assert_eq!(replica.applied(), Version::default());
    let entries = [
        entry(1, Payload::Noop),
        put(2, &keys[0], b"a"),
        put(3, &keys[1], b"b"),
        put(4, &keys[0], b"c"),
    ];
    let decided = replica.storage.apply(GROUP, &entries).unwrap();
    let outcomes: Vec<_> = decided.iter().map(|decided| &decided.outcome).collect();
    let written = |index: usize| Outcome::Written {
        version: entries[index].version(),
    };
    assert_eq!(
        outcomes,
        [&Outcome::Noop, &written(1), &written(2), &written(3)]
    );
    assert_eq!(replica.applied(), entries[3].version());
    assert_eq!(
        replica.get(&keys[0]),
        Response::Value {
            value: Bytes::from_static(b"c"),
            version: entries[3].version(),
            expires_at: None,
        }
    );
    assert_eq!(replica.get(&keys[2]), Response::Absent);
    let mut expected = vec![
        (keys[0].clone(), Bytes::from_static(b"c")),
        (keys[1].clone(), Bytes::from_static(b"b")),
    ];
    expected.sort();
    let items = replica.scan_all().into_iter();
    assert_eq!(
        items.map(|item| (item.key, item.value)).collect::<Vec<_>>(),
        expected
    );
}

#[test]
fn map_group_keys_are_separate_from_client_keys() {
    let mut replica = Replica::new();
    let key = keys(1).remove(0);
    for (group, value) in [(GROUP, b"a client's"), (GroupId::MAP, b"the map's ")] {
        let decided = replica
            .storage
            .apply(group, &[put(1, &key, value)])
            .unwrap();
        assert!(matches!(decided[0].outcome, Outcome::Written { .. }));
    }
    replica.flush();
    replica.reopen();
    let (group, stored) = (GroupId::MAP, key.clone());
    let query = Query::Get { group, key: stored };
    let Response::Value { value, .. } = replica.query(&query).unwrap() else {
        panic!("it is gone");
    };
    assert_eq!(value[..], *b"the map's ");
    replica.storage.clear(group, Origin::Invited).unwrap();
    assert_eq!(replica.query(&query).unwrap(), Response::Absent);
    assert!(matches!(replica.get(&key), Response::Value { .. }));
}

#[test]
fn an_entry_is_never_executed_twice() {
    let replica = Replica::new();
    let keys = keys(1);
    let first = [put(1, &keys[0], b"a"), put(2, &keys[0], b"b")];
    replica.storage.apply(GROUP, &first).unwrap();
    let again = [
        put(1, &keys[0], b"a"),
        put(2, &keys[0], b"b"),
        put(3, &keys[0], b"c"),
    ];
    let decided = replica.storage.apply(GROUP, &again).unwrap();
    assert_eq!(decided[0].outcome, Outcome::Skipped);
    assert_eq!(decided[1].outcome, Outcome::Skipped);
    assert_eq!(
        decided[2].outcome,
        Outcome::Written {
            version: again[2].version()
        }
    );
    assert_eq!(replica.storage.apply(GROUP, &again[..2]).unwrap().len(), 2);
    assert_eq!(replica.applied(), again[2].version());
}

#[test]
#[should_panic(expected = "without gaps")]
fn gap_between_entries_panics() {
    let replica = Replica::new();
    let _ = replica.storage.apply(GROUP, &[put(2, &keys(1)[0], b"a")]);
}

#[test]
fn the_flushed_index_follows_the_flushes_and_survives_reopening() {
    let mut replica = Replica::new();
    let log = random_log(5, 400);
    let mut flushed = LogIndex(0);
    for entries in log.chunks(7) {
        replica.storage.apply(GROUP, entries).unwrap();
        replica.storage.maintain(1 << 10).unwrap();
        let now = replica.storage.flushed(GROUP);
        assert!(now >= flushed, "{now} after {flushed}");
        assert!(now <= replica.applied().index);
        flushed = now;
    }
    assert!(flushed > LogIndex(0), "memtables of 16 KiB were flushed");
    assert!(flushed < LogIndex(400), "the last entries are in memory");
    replica.flush();
    assert_eq!(replica.storage.flushed(GROUP), LogIndex(400));
    assert_eq!(replica.storage.flushed(GroupId(0)), LogIndex(0));
    replica.reopen();
    assert_eq!(replica.storage.flushed(GROUP), LogIndex(400));
    assert_eq!(replica.applied(), log[399].version());
}

#[test]
fn replicas_that_apply_the_same_log_export_identical_bytes() {
    for seed in 0..8 {
        let log = random_log(seed, 300);
        let steady = Replica::new();
        let together = steady.storage.apply(GROUP, &log).unwrap();
        let mut crashing = Replica::new();
        let mut prng = Prng::new(seed);
        let mut decided = Vec::new();
        while crashing.applied().index < LogIndex(300) {
            let from = usize::try_from(crashing.applied().index.0).unwrap();
            let count = usize::try_from(1 + prng.below(9)).unwrap();
            let entries = &log[from..log.len().min(from + count)];
            // Entries that a crash took back are applied again, with the same outcomes.
            decided.truncate(from);
            decided.extend(crashing.storage.apply(GROUP, entries).unwrap());
            crashing.storage.maintain(prng.below(8_192)).unwrap();
            if prng.chance_ppm(50_000) {
                let survives = crashing.storage.flushed(GROUP);
                crashing.crash(&mut prng);
                assert!(crashing.applied().index >= survives, "seed {seed}");
                assert_eq!(crashing.storage.flushed(GROUP), crashing.applied().index);
            }
        }
        assert_eq!(decided, together, "seed {seed}");
        assert_eq!(crashing.export(), steady.export(), "seed {seed}");
    }
}

#[test]
fn crash_loses_only_unflushed_writes_and_replay_restores_them() {
    let mut replica = Replica::new();
    let keys = keys(2);
    replica
        .storage
        .apply(GROUP, &[put(1, &keys[0], b"kept")])
        .unwrap();
    replica.flush();
    let lost = [put(2, &keys[0], b"lost"), put(3, &keys[1], b"lost too")];
    replica.storage.apply(GROUP, &lost).unwrap();
    assert_eq!(replica.storage.flushed(GROUP), LogIndex(1));
    replica.crash(&mut Prng::new(3));
    assert_eq!(replica.applied().index, LogIndex(1));
    assert_eq!(replica.get(&keys[1]), Response::Absent);
    replica.storage.apply(GROUP, &lost).unwrap();
    assert_eq!(
        replica.get(&keys[1]),
        Response::Value {
            value: Bytes::from_static(b"lost too"),
            version: lost[1].version(),
            expires_at: None,
        }
    );
}

#[test]
fn lone_put_makes_two_inserts_and_a_flush_adds_two_for_each_group() {
    let replica = Replica::new();
    let inserts = || replica.storage.stats().visible_seqno.0;
    for (index, key) in (1..).zip(keys(50)) {
        replica
            .storage
            .apply(GROUP, &[put(index, &key, b"v")])
            .unwrap();
    }
    assert_eq!(inserts(), 100);
    replica.flush();
    // The seven empty groups get their marks once. The last insert is the checkpoint.
    assert_eq!(inserts(), 100 + 2 + 7 + 1);
}

#[test]
fn every_view_has_the_position_of_its_values_while_another_thread_applies() {
    let (replica, key) = (Replica::new(), &keys(1)[0]);
    let storage = &replica.storage;
    std::thread::scope(|scope| {
        let applier = scope.spawn(|| {
            for index in 1..=3_000 {
                storage.apply(GROUP, &[put(index, key, b"v")]).unwrap();
            }
        });
        let query = Query::List {
            group: GROUP,
            prefix: Bytes::new(),
            listing: Box::default(),
            after: None,
            limit: 9,
            bytes_max: u32::MAX,
        };
        while !applier.is_finished() {
            let Ok(Response::Page(page)) = storage.query(&query).map(QueryResult::into_response)
            else {
                panic!("no page");
            };
            let written = page.items.first().map(|item| item.version.index);
            assert_eq!(page.cursor, [(GROUP, written.unwrap_or_default())]);
        }
    });
}

mod damage;
mod digests;
mod endings;
mod in_memory;
mod indexes;
mod inspections;
mod repair;
mod snapshots;
mod space;
mod timers;
mod watching;
