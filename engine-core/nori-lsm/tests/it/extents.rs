//! The whole store on raw devices, unchanged.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use nori_env::{BlockDevice, BlockStore, Clock, ExtentStore, FileDevice, MemDevice, SystemClock};
use nori_lsm::{Log, Lsm, Options};
use norikv_testkit::{CrashDevice, CrashFault, UnitFate};

use crate::support::{open, tiny, work};
use crate::workload::Workload;

fn options() -> Options {
    Options {
        batch_bytes_max: 1 << 10,
        log_segment_bytes: 4 << 10,
        ..tiny(Log::Inside)
    }
}

fn store(device: &Arc<dyn BlockDevice>) -> Arc<dyn BlockStore> {
    Arc::new(ExtentStore::open_or_format(Arc::clone(device)).unwrap())
}

fn check_workload_survives_reopen(device: &Arc<dyn BlockDevice>) {
    for seed in 0..4 {
        let mut workload = Workload::new(seed, 60);
        {
            let store = store(device);
            for id in store.list().unwrap() {
                store.delete(id).unwrap();
            }
            store.barrier().unwrap();
            let lsm = open(&store, options(), seed).unwrap();
            workload.run(&lsm, 0).1.unwrap();
            work(&lsm).unwrap();
            assert!(lsm.stats().compactions > 0);
        }
        let store = store(device);
        let lsm = open(&store, options(), seed + 1).unwrap();
        assert_eq!(
            workload.state_of(&lsm).unwrap(),
            workload.len(),
            "seed {seed}"
        );
    }
}

#[test]
fn the_store_runs_on_a_device_in_memory() {
    check_workload_survives_reopen(&(Arc::new(MemDevice::new(2_048)) as _));
}

#[test]
fn the_store_runs_on_a_device_in_a_file() {
    let root = tempfile::tempdir().unwrap();
    let device = FileDevice::create(root.path().join("device"), 1_024).unwrap();
    check_workload_survives_reopen(&(Arc::new(device) as _));
}

#[test]
fn store_on_a_device_flushes_in_background() {
    let device: Arc<dyn BlockDevice> = Arc::new(MemDevice::new(2_048));
    let lsm = Lsm::open_on(store(&device), options()).unwrap();
    let written = lsm.put(b"k", b"v").unwrap();
    lsm.rotate();
    let start = SystemClock.now();
    while lsm.flushed_seqno() < written {
        let waited = SystemClock.now().since(start);
        assert!(waited < Duration::from_secs(60), "nobody flushes");
        thread::yield_now();
    }
    drop(lsm);
    let lsm = Lsm::open_on(store(&device), options()).unwrap();
    assert_eq!(lsm.get(b"k").unwrap().as_deref(), Some(&b"v"[..]));
}

/// Does not try every subset of blocks: the tests of `nori-env` do that for the extent store.
#[test]
fn the_store_survives_every_crash_point_of_its_device() {
    let run = |device: &CrashDevice, workload: &mut Workload| {
        let store = store(&(Arc::new(device.clone()) as _));
        open(&store, options(), 1).map_or(0, |lsm| workload.run(&lsm, 0).0)
    };
    let fault_free = CrashDevice::new(512, 1_024, true);
    run(&fault_free, &mut Workload::new(9, 16));
    // The first ten operations format the device.
    for op in 10..fault_free.ops() {
        let device = CrashDevice::new(512, 1_024, true);
        device.arm(op, CrashFault::PowerCut);
        let mut workload = Workload::new(9, 16);
        let acknowledged = run(&device, &mut workload);
        for fate in [UnitFate::Lost, UnitFate::Kept, UnitFate::Torn] {
            let fates = vec![fate; device.undecided()];
            let store = store(&(Arc::new(device.crash_as(&fates)) as _));
            let lsm = open(&store, options(), 2);
            let lsm = lsm.unwrap_or_else(|error| panic!("cut at {op}, {fate:?}: {error}"));
            let recovered = workload.state_of(&lsm).unwrap();
            assert!(
                (acknowledged..=acknowledged + 1).contains(&recovered),
                "cut at {op}, {fate:?}: {recovered} where {acknowledged} were acknowledged"
            );
        }
    }
}
