//! Stores that are opened read-only.

use std::sync::Arc;

use bytes::Bytes;
use nori_env::{BlockStore, Owner};
use nori_lsm::{Error, Log, Lsm, OpenMode, Options, WriteBatch};

use norikv_types::Prng;

use crate::support::{disk, dump, entries, open, tiny, work};

fn with_own_log(store: &Arc<dyn BlockStore>) -> Options {
    tiny(Log::Own(Arc::clone(store)))
}

fn read_only_options(store: &Arc<dyn BlockStore>) -> Options {
    Options {
        mode: OpenMode::ReadOnly,
        ..with_own_log(store)
    }
}

#[test]
fn read_only_store_reads_tables_and_log_without_writing() {
    for cut in (0..200).step_by(7) {
        let (sim, store) = disk();
        let lsm = open(&store, with_own_log(&store), cut).unwrap();
        for number in 0..8_u8 {
            lsm.put(&[number], b"first").unwrap();
        }
        sim.power_off_after(cut);
        for number in 0..40_u8 {
            if lsm
                .put(&[number], &[number; 40])
                .and_then(|_| work(&lsm))
                .is_err()
            {
                break;
            }
        }
        drop(lsm);
        sim.crash(&mut Prng::new(cut));
        // Readers ignore a writer's lock, and take none themselves.
        store.acquire(Owner(9)).unwrap();
        let before = sim.counters().mutations;
        let reader = open(&store, read_only_options(&store), 1).unwrap();
        let read = dump(&reader, &reader.snapshot()).unwrap();
        assert!(read.len() >= 8, "cut {cut}");
        assert!(reader.next_job().is_none());
        assert_eq!(
            sim.counters().mutations,
            before,
            "cut {cut}: nothing is written"
        );
        sim.restart();
        let lsm = open(&store, with_own_log(&store), 2).unwrap();
        assert_eq!(dump(&lsm, &lsm.snapshot()).unwrap(), read, "cut {cut}");
    }
}

#[test]
fn all_writes_are_refused() {
    let store = crate::support::mem();
    let lsm = open(&store, with_own_log(&store), 1).unwrap();
    lsm.keyspace("users").unwrap();
    for number in 0..60_u8 {
        lsm.put(&[number], &[number; 40]).unwrap();
    }
    drop(lsm);
    let before = store.list().unwrap();
    let options = Options {
        // The log fills more memtables than a writer may have waiting.
        memtable_bytes: 100,
        ..read_only_options(&store)
    };
    let lsm = open(&store, options, 2).unwrap();
    let mut batch = WriteBatch::new();
    batch.put(b"key", b"value");
    let range = [Bytes::from("a")..Bytes::from("b")];
    lsm.rotate();
    for refused in [
        lsm.write(batch.clone()).map(|_| ()),
        lsm.try_write(batch).map(|_| ()),
        lsm.delete(b"key").map(|_| ()),
        lsm.keyspace("new").map(|_| ()),
        lsm.drop_keyspace("users").map(|_| ()),
        lsm.compare_and_set(b"key", None, Some(b"value"))
            .map(|_| ()),
        lsm.flush(),
        lsm.settle(),
        lsm.replace_ranges(&range, &mut entries(Vec::new()))
            .map(|_| ()),
    ] {
        assert!(matches!(refused, Err(Error::ReadOnly)), "{refused:?}");
    }
    lsm.close().unwrap();
    assert_eq!(dump(&lsm, &lsm.snapshot()).unwrap().len(), 60);
    assert_eq!(store.list().unwrap(), before);
}

#[test]
fn read_only_open_does_not_create_a_store() {
    let store = crate::support::mem();
    let refused = open(&store, read_only_options(&store), 1).unwrap_err();
    assert_eq!(refused, Error::NoStore);
    let dir = tempfile::tempdir().unwrap();
    let options = || Options {
        mode: OpenMode::ReadOnly,
        ..Options::default()
    };
    assert!(Lsm::open(dir.path().join("missing"), options()).is_err());
    assert_eq!(
        Lsm::open(dir.path(), options()).unwrap_err(),
        Error::NoStore
    );
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
}

#[test]
fn several_readers_share_a_directory() {
    let dir = tempfile::tempdir().unwrap();
    let lsm = Lsm::open(dir.path(), Options::default()).unwrap();
    lsm.put(b"key", b"value").unwrap();
    drop(lsm);
    let options = || Options {
        mode: OpenMode::ReadOnly,
        ..Options::default()
    };
    let readers = [0; 3].map(|_| Lsm::open(dir.path(), options()).unwrap());
    for reader in readers {
        assert_eq!(reader.get(b"key").unwrap().unwrap(), "value");
    }
}

#[test]
fn read_only_store_has_checkpoints_once_it_is_flushed() {
    let dir = tempfile::tempdir().unwrap();
    let [store, copy] = ["store", "copy"].map(|name| dir.path().join(name));
    let writer = || Lsm::open(&store, Options::default()).unwrap();
    let reader = || {
        let options = Options {
            mode: OpenMode::ReadOnly,
            ..Options::default()
        };
        Lsm::open(&store, options).unwrap()
    };
    let written = writer().put(b"key", b"value").unwrap();
    assert_eq!(reader().checkpoint(&copy), Err(Error::NeedsFlush));

    writer().flush().unwrap();
    let lsm = reader();
    assert_eq!(lsm.checkpoint(&copy), Ok(written));
    #[cfg(unix)]
    {
        let table = nori_env::ObjectId::table(lsm.layout().tables[0].number);
        let table = copy.join(table.to_string()).metadata().unwrap();
        assert_eq!(std::os::unix::fs::MetadataExt::nlink(&table), 2);
    }
    lsm.close().unwrap();
    let closed = lsm.checkpoint(dir.path().join("closed"));
    assert!(matches!(closed, Err(Error::Log(_))));
    let copy = Lsm::open(copy, Options::default()).unwrap();
    assert_eq!(copy.get(b"key").unwrap().unwrap(), "value");
    assert!(copy.put(b"key", b"newer").unwrap() > written);
}
