//! Tables that share threads or a cache.

use std::sync::Arc;

use nori_env::{BlockStore, MemStore, ObjectId};
use nori_sstable::{
    BlockCache, Compression, SeqNo, Table, TableOptions, ValueFile, ValueFileBuilder, ValueKind,
};
use norikv_types::Prng;

use crate::common::{self, Version};

#[test]
fn concurrent_reads_through_an_undersized_cache_are_correct() {
    let entries: Vec<Version> = (0..5_000u32)
        .map(|n| {
            (
                n.to_be_bytes().to_vec(),
                1,
                ValueKind::Put,
                vec![n.to_le_bytes()[0]; 80],
            )
        })
        .collect();
    let store = MemStore::new();
    let meta = common::build(&store, &entries, TableOptions::default());
    let table = common::open(&store, &meta, 60_000);
    std::thread::scope(|scope| {
        for seed in 0..4 {
            let (table, entries) = (Arc::clone(&table), &entries);
            scope.spawn(move || {
                let mut prng = Prng::new(seed);
                for _ in 0..3_000 {
                    let pick = usize::try_from(prng.below(entries.len() as u64)).unwrap();
                    let found = table.get(&entries[pick].0, SeqNo::MAX).unwrap().unwrap();
                    assert_eq!(*found.value, *entries[pick].3, "seed {seed}");
                }
                assert_eq!(common::scan(&table).unwrap(), *entries, "seed {seed}");
            });
        }
    });
}

#[test]
fn tables_with_one_uid_in_one_cache_read_their_own_blocks() {
    let cache = BlockCache::new(1 << 20);
    for value in [b"one", b"two"] {
        let entries = vec![(b"key".to_vec(), 1, ValueKind::Put, value.to_vec())];
        let store = MemStore::new();
        let meta = common::build(&store, &entries, TableOptions::default());
        let object = store.open(common::ID).unwrap();
        let table = Table::open(object, &meta, Arc::clone(&cache)).unwrap();
        let found = table.get(b"key", SeqNo::MAX).unwrap().unwrap();
        assert_eq!(*found.value, *value);
        assert_eq!(common::scan(&table).unwrap(), entries);
    }
}

#[test]
fn value_files_with_one_uid_in_one_cache_read_their_own_values() {
    let cache = BlockCache::new(1 << 20);
    for value in [b"one", b"two"] {
        let object = MemStore::new().create(ObjectId::values(1), None).unwrap();
        let mut builder =
            ValueFileBuilder::new(Arc::clone(&object), common::UID, Compression::None);
        let pointer = builder.add(value).unwrap();
        let meta = builder.finish().unwrap();
        let file = ValueFile::open(object, &meta, Arc::clone(&cache)).unwrap();
        assert_eq!(*file.read(&pointer, true).unwrap(), *value);
    }
}

#[test]
fn values_of_a_mebibyte_and_more_are_read_back() {
    let entries: Vec<Version> = [0u32, 1, 65_535, 65_536, 1 << 20, (1 << 20) + 4096, 16 << 20]
        .iter()
        .map(|bytes| {
            let mixed = |n: u32| n.wrapping_mul(0x9E37_79B1).to_le_bytes()[3];
            let user = format!("{bytes:010}").into_bytes();
            (user, 1, ValueKind::Put, (0..*bytes).map(mixed).collect())
        })
        .collect();
    let table = common::table(&entries, TableOptions::default());
    for (user, _, _, value) in &entries {
        assert!(table.get(user, SeqNo(1)).unwrap().unwrap().value == value);
    }
    assert!(common::scan(&table).unwrap() == entries);
    assert!(common::scan_back(&table).unwrap().len() == entries.len());
}

#[test]
fn the_longest_key_is_found() {
    let key = |last: u8| {
        let mut key = vec![b'k'; 65_534];
        key.push(last);
        key
    };
    let entries: Vec<Version> = (0..20)
        .map(|last| (key(last), 1, ValueKind::Put, vec![last]))
        .collect();
    let table = common::table(&entries, TableOptions::default());
    for (user, _, _, value) in &entries {
        assert_eq!(table.get(user, SeqNo(1)).unwrap().unwrap().value, value);
    }
    assert_eq!(common::scan(&table).unwrap(), entries);
}
