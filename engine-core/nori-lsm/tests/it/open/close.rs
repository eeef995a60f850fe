//! The end of a store's lock.

use std::sync::Barrier;
use std::thread;

use nori_env::{ObjectId, Owner};
use nori_lsm::{Error, JobKind, Log, Lsm, Options};

use super::options;
use crate::support::{disk, mem, open, small};

#[test]
fn close_beside_a_writer_unlocks_the_directory_and_keeps_acknowledged_writes() {
    let dir = tempfile::tempdir().unwrap();
    let old = Lsm::open(dir.path(), small(Log::Inside)).unwrap();
    let busy = Barrier::new(2);
    let put = |key: &u32| {
        if *key == 50 {
            busy.wait();
        }
        old.put(&key.to_be_bytes(), &[7; 100]).is_ok()
    };
    thread::scope(|scope| {
        let writer = scope.spawn(|| (0..).take_while(put).count());
        busy.wait();
        old.close().unwrap();
        let new = Lsm::open(dir.path(), options()).unwrap();
        assert!(new.range(..).map(Result::unwrap).count() >= writer.join().unwrap());
    });
    assert_eq!(
        old.put(b"key", b""),
        Err(Error::Log(nori_wal::Error::Closed))
    );
    let _new = Lsm::open(dir.path(), options()).unwrap();
    drop(old);
    assert!(Lsm::open(dir.path(), options()).is_err());
}

#[test]
fn jobs_and_ingestions_change_nothing_after_close() {
    for log in [Log::Inside, Log::External] {
        let (sim, store) = disk();
        let lsm = open(&store, small(log), 1).unwrap();
        let [mut ingestion, abandoned] = [0; 2].map(|_| {
            let mut ingestion = lsm.ingest().unwrap();
            ingestion.put(b"a", b"1").unwrap();
            ingestion
        });
        drop(abandoned);
        lsm.put(b"key", b"value").unwrap();
        lsm.rotate();
        let mut jobs: Vec<_> = std::iter::from_fn(|| lsm.next_job()).collect();
        jobs.retain(|job| matches!(job.kind(), JobKind::Flush | JobKind::Collect));
        assert_eq!(jobs.len(), 2);

        lsm.close().unwrap();
        let before = sim.digest();
        for mut job in jobs {
            assert!(job.step(u64::MAX).is_err());
        }
        assert!(ingestion.put(b"b", &[7; 8_000]).is_err() || ingestion.finish().is_err());
        assert!(lsm.flush().is_err() && lsm.keyspace("new").is_err());
        assert!(lsm.next_job().is_none() && lsm.next_due().is_none());
        assert_eq!(lsm.get(b"key").unwrap().unwrap(), "value");
        drop(lsm);
        assert_eq!(sim.digest(), before);
    }
}

#[test]
fn block_store_is_unlocked_by_failed_open_by_drop_and_by_close() {
    let store = mem();
    store.create(ObjectId::table(1), None).unwrap();
    assert!(matches!(
        open(&store, options(), 1),
        Err(Error::Corrupt { .. })
    ));
    store.delete(ObjectId::table(1)).unwrap();
    drop(open(&store, options(), 2).unwrap());
    let closed = open(&store, options(), 3).unwrap();
    closed.close().unwrap();
    open(&store, options(), 4).unwrap();
}

#[test]
fn host_keeps_its_own_lock_after_close() {
    let store = mem();
    store.acquire(Owner(7)).unwrap();
    let options = Options {
        owner: Some(Owner(7)),
        ..options()
    };
    open(&store, options, 1).unwrap().close().unwrap();
    assert!(store.acquire(Owner(8)).is_err());
}
