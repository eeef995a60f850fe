//! Opening a store on a disk without room.

use nori_env::{IoErrorKind, IoOp, ObjectId, ObjectKind};
use nori_lsm::{Error, Log, Lsm, Options};
use norikv_testkit::FailPoint;
use norikv_types::Prng;

use crate::support::{disk, mem, open, small};

fn keys(lsm: &Lsm) -> Result<Vec<u8>, Error> {
    lsm.range(..).map(|entry| Ok(entry?.0[0])).collect()
}

fn put_synced(lsm: &Lsm, key: u8) -> Result<(), Error> {
    let mut batch = nori_lsm::WriteBatch::new();
    batch.put(&[key], &[key; 300]);
    lsm.write_synced(batch).map(drop)
}

#[test]
fn store_opens_on_a_full_disk_and_resumes_once_there_is_room() {
    for log in [Log::Inside, Log::External] {
        // So each write of an opening is once the first that fails.
        for (round, room) in (0..4_000).step_by(50).enumerate() {
            let (sim, store) = disk();
            let lsm = open(&store, small(log.clone()), 1).unwrap();
            put_synced(&lsm, 1).unwrap();
            lsm.flush().unwrap();
            put_synced(&lsm, 2).unwrap();
            if round % 2 == 0 {
                lsm.close().unwrap();
            }
            let reopen = |lsm: Lsm, seed| {
                drop(lsm);
                sim.crash(&mut Prng::new(room + seed));
                open(&store, small(log.clone()), seed).unwrap()
            };
            sim.set_capacity(Some(sim.used() + room));
            let lsm = reopen(reopen(lsm, 2), 3);
            assert_eq!(keys(&lsm).unwrap(), [1, 2], "{log:?} {room}");
            let written = put_synced(&lsm, 3);
            assert!(written.err().map_or(room > 0, |error| error.is_no_space()));

            sim.set_capacity(None);
            put_synced(&lsm, 3).unwrap();
            lsm.keyspace("new").unwrap();
            let lsm = reopen(lsm, 4);
            assert_eq!(keys(&lsm).unwrap(), [1, 2, 3], "{log:?} {room}");
            assert_eq!(lsm.keyspaces().len(), 2);
        }
    }
}

#[test]
fn refused_writes_and_openings_leave_no_files() {
    let (sim, store) = disk();
    put_synced(&open(&store, small(Log::Inside), 1).unwrap(), 1).unwrap();
    sim.set_capacity(Some(sim.used()));
    let before = store.list().unwrap();
    for seed in 2..5 {
        let lsm = open(&store, small(Log::Inside), seed).unwrap();
        assert!(put_synced(&lsm, 2).unwrap_err().is_no_space());
        assert!(lsm.keyspace("new").unwrap_err().is_no_space());
    }
    assert_eq!(store.list().unwrap(), before);
}

#[test]
fn store_frees_the_unfinished_table_that_filled_its_disk() {
    let (sim, store) = disk();
    put_synced(&open(&store, small(Log::Inside), 1).unwrap(), 1).unwrap();
    let orphan = store.create(ObjectId::table(9), None).unwrap();
    orphan.append(0, &[&[0; 50_000]]).unwrap();
    drop(orphan);
    sim.set_capacity(Some(sim.used()));
    let lsm = open(&store, small(Log::Inside), 2).unwrap();
    lsm.settle().unwrap();
    put_synced(&lsm, 2).unwrap();
}

#[test]
fn store_builds_nothing_on_an_edit_that_may_not_be_durable() {
    let (sim, store) = disk();
    // The log has room, so only the manifest can refuse a write.
    let options = Options {
        manifest_bytes: 1 << 20,
        ..small(Log::Own(mem()))
    };
    let lsm = open(&store, options.clone(), 1).unwrap();
    sim.fail(FailPoint::next(IoOp::Sync, IoErrorKind::SyncFailed).on(ObjectKind::Manifest));
    lsm.keyspace("unproven").unwrap_err();
    drop(lsm);
    sim.restart();
    let orphan = store.create(ObjectId::table(9), None).unwrap().id();
    sim.set_capacity(Some(sim.used()));
    let lsm = open(&store, options.clone(), 2).unwrap();
    let keyspace = lsm.keyspace("unproven").unwrap();
    assert!(keyspace.put(b"key", b"value").unwrap_err().is_no_space());
    // The job that deletes the orphan needs the same proof.
    assert!(lsm.settle().unwrap_err().is_no_space());
    assert!(store.open(orphan).is_ok());

    sim.set_capacity(None);
    keyspace.put(b"key", b"value").unwrap();
    lsm.settle().unwrap();
    assert!(store.open(orphan).is_err());
    drop((keyspace, lsm));
    sim.crash(&mut Prng::new(1));
    assert_eq!(open(&store, options, 3).unwrap().keyspaces().len(), 2);
}
