//! Log segments that another program has deleted or emptied.

use std::sync::Arc;

use nori_env::{BlockStore, ObjectId, ObjectKind};
use nori_lsm::{Error, Log, Lsm, OpenMode, Options, verify_store};
use nori_wal::Wal;
use norikv_testkit::{SimDisk, SimEntropy};

use crate::support::{disk, dump, open, small};

fn open_with(disk: &SimDisk, log: Log, mode: OpenMode) -> Result<Lsm, Error> {
    let store: Arc<dyn BlockStore> = Arc::new(disk.clone());
    // Opening does not merge segments with so little unused space.
    let options = Options {
        mode,
        log_segment_bytes: 16 << 10,
        batch_bytes_max: 1 << 10,
        ..small(log)
    };
    open(&store, options, disk.digest())
}

fn segments(disk: &SimDisk) -> Vec<ObjectId> {
    let mut ids = disk.list().unwrap();
    ids.retain(|id| id.kind == ObjectKind::Log);
    ids
}

/// A store with a flushed key, and an unflushed key from each of three
/// openings. No link leads from one opening's segments to those of the next.
fn written() -> SimDisk {
    let (disk, _) = disk();
    let lsm = open_with(&disk, Log::Inside, OpenMode::ReadWrite).unwrap();
    lsm.put(b"flushed", b"value").unwrap();
    lsm.flush().unwrap();
    lsm.put(b"first", b"value").unwrap();
    drop(lsm);
    for key in [b"second", b"newest"] {
        let lsm = open_with(&disk, Log::Inside, OpenMode::ReadWrite).unwrap();
        lsm.put(key, b"value").unwrap();
    }
    disk
}

fn key_count(lsm: &Lsm) -> usize {
    dump(lsm, &lsm.snapshot()).unwrap().len()
}

#[test]
fn every_subset_of_the_log_opens_in_full_or_is_rejected() {
    let intact = written();
    let all = segments(&intact);
    assert!((4..=6).contains(&all.len()), "{all:?}");
    for (subset, is_emptied) in (0..1 << all.len()).flat_map(|set| [(set, false), (set, true)]) {
        let case = format!("subset {subset:b}, emptied: {is_emptied}");
        let disk = intact.fork();
        for bit in (0..all.len()).filter(|bit| subset >> bit & 1 == 1) {
            disk.delete(all[bit]).unwrap();
            if is_emptied {
                disk.create(all[bit], None).unwrap();
            }
        }
        let before = segments(&disk);
        let verified = verify_store(&disk, Some(&disk), &mut |_| ()).unwrap();
        // The first attempt replaces the manifest, which must not forget how far the log reached.
        for mode in [OpenMode::ReadWrite, OpenMode::ReadWrite, OpenMode::ReadOnly] {
            match open_with(&disk, Log::Inside, mode) {
                Ok(lsm) => assert_eq!(key_count(&lsm), 4, "{case}"),
                Err(error) => {
                    assert!(
                        subset != 0 && matches!(error, Error::Log(_)),
                        "{case}: {error}"
                    );
                    assert!(!verified.findings.is_empty(), "{case}");
                    assert_eq!(segments(&disk), before, "{case}");
                }
            }
        }
    }
}

#[test]
fn opening_without_a_log_accepts_the_loss_and_keeps_the_tables() {
    let disk = written();
    for id in segments(&disk) {
        disk.delete(id).unwrap();
    }
    for log in [Log::External, Log::Inside, Log::Inside] {
        assert_eq!(
            key_count(&open_with(&disk, log, OpenMode::ReadWrite).unwrap()),
            1
        );
    }
}

#[test]
fn external_log_is_rejected_until_the_own_log_is_flushed() {
    let disk = written();
    let before = disk.list().unwrap();
    let rejected = open_with(&disk, Log::External, OpenMode::ReadWrite);
    assert_eq!(rejected.unwrap_err(), Error::UnflushedLog);
    assert_eq!(disk.list().unwrap(), before);
    let read_only = open_with(&disk, Log::External, OpenMode::ReadOnly).unwrap();
    assert_eq!(key_count(&read_only), 1);

    let lsm = open_with(&disk, Log::Inside, OpenMode::ReadWrite).unwrap();
    lsm.flush().unwrap();
    drop(lsm);
    for value in ["loaded", "loaded again"] {
        let lsm = open_with(&disk, Log::External, OpenMode::ReadWrite).unwrap();
        lsm.put(b"newest", value.as_bytes()).unwrap();
        lsm.flush().unwrap();
    }
    let lsm = open_with(&disk, Log::Inside, OpenMode::ReadWrite).unwrap();
    assert_eq!(key_count(&lsm), 4);
    assert_eq!(lsm.get(b"newest").unwrap().unwrap(), "loaded again");
}

#[test]
fn external_log_is_rejected_over_the_rest_of_a_lost_log() {
    let intact = written();
    for lost in segments(&intact) {
        let disk = intact.fork();
        disk.delete(lost).unwrap();
        let rejected = open_with(&disk, Log::External, OpenMode::ReadWrite);
        assert_eq!(rejected.unwrap_err(), Error::UnflushedLog, "{lost}");
    }
}

#[test]
fn external_log_may_share_the_store() {
    let (disk, store) = disk();
    drop(open_with(&disk, Log::External, OpenMode::ReadWrite).unwrap());
    disk.restart();
    let entropy = Arc::new(SimEntropy::new(1));
    let (wal, _) = Wal::open(store, entropy, nori_wal::Options::default(), &mut |_| ()).unwrap();
    wal.stage(&[b"a record of the caller"]).unwrap();
    wal.commit().unwrap();
    drop(wal);
    disk.restart();
    open_with(&disk, Log::External, OpenMode::ReadWrite).unwrap();
}
