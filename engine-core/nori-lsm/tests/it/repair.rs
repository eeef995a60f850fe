//! Damaged tables that the caller sets aside, replaces and discards.

use std::sync::Arc;

use bytes::Bytes;
use nori_env::{BlockStore, ObjectKind};
use nori_lsm::{Log, Lsm, Options};
use norikv_testkit::{DiskOptions, SimDisk};

use crate::support::{open, separated, small};

const KEYS: u32 = 120;

fn key(number: u32) -> Bytes {
    Bytes::copy_from_slice(&number.to_be_bytes())
}

/// Overwrites every key, and sets aside what a job fails on.
fn overwrite(lsm: &Lsm, round: u8) {
    for number in 0..KEYS {
        while let Err(error) = lsm.put(&key(number * 7 % KEYS), &[round; 30]) {
            assert!(lsm.set_aside(&error), "{error}");
        }
    }
}

fn is_repaired(options: &Options, kind: ObjectKind, nth: usize) {
    let disk = SimDisk::new(DiskOptions::default());
    let store: Arc<dyn BlockStore> = Arc::new(disk.clone());
    let lsm = open(&store, options.clone(), 1).unwrap();
    (0..3).for_each(|round| overwrite(&lsm, round));
    lsm.flush().unwrap();
    lsm.settle().unwrap();
    let mut objects = store.list().unwrap();
    objects.retain(|object| object.kind == kind);
    let damaged = objects[nth % objects.len()];
    assert_eq!(lsm.verify_object(damaged), Ok(()));
    assert!(disk.flip_bit(damaged, 8 * 40));
    let error = lsm.verify_object(damaged).unwrap_err();
    assert!(lsm.set_aside(&error));

    // Far more than level 0 takes without a stall.
    (3..12).for_each(|round| overwrite(&lsm, round));
    lsm.settle().unwrap();
    let tables = lsm.damaged_tables();
    assert!(!tables.is_empty() && store.list().unwrap().contains(&damaged));

    let mut copy = (0..KEYS).map(|number| (key(number), Bytes::from_static(b"copy")));
    let all = [key(0)..key(KEYS)];
    lsm.replace_ranges(&all, &mut || Ok(copy.next())).unwrap();
    for table in tables {
        assert_eq!(table.error.damaged_object(), Some(damaged));
        lsm.discard(table.object);
    }
    lsm.settle().unwrap();
    assert_eq!(lsm.damaged_tables(), []);
    assert!(!store.list().unwrap().contains(&damaged));

    drop(lsm);
    let lsm = open(&store, options.clone(), 2).unwrap();
    lsm.compact_range(&[], None).unwrap();
    for number in 0..KEYS {
        assert_eq!(lsm.get(&key(number)).unwrap().unwrap(), "copy");
    }
}

#[test]
fn writes_pass_a_damaged_table_which_goes_once_it_is_replaced() {
    for nth in 0..6 {
        is_repaired(&small(Log::External), ObjectKind::Table, nth);
    }
}

#[test]
fn a_damaged_value_file_goes_with_the_tables_that_point_into_it() {
    for nth in 0..3 {
        is_repaired(&separated(small(Log::External)), ObjectKind::Values, nth);
    }
}

#[test]
fn a_replaced_range_is_read_while_the_rest_of_its_table_is_still_needed() {
    let disk = SimDisk::new(DiskOptions::default());
    let store: Arc<dyn BlockStore> = Arc::new(disk.clone());
    let lsm = open(&store, Options::default(), 1).unwrap();
    for number in 0..KEYS {
        lsm.put(&key(number), &[7; 500]).unwrap();
    }
    lsm.flush().unwrap();
    let mut objects = store.list().unwrap().into_iter();
    let damaged = objects.find(|it| it.kind == ObjectKind::Table).unwrap();
    assert!(disk.flip_bit(damaged, 8 * 40));
    assert!(lsm.set_aside(&lsm.verify_object(damaged).unwrap_err()));
    let count = || lsm.range(key(0)..).collect::<Result<Vec<_>, _>>();
    count().unwrap_err();

    let mut copy = (0..KEYS - 1).map(|number| (key(number), Bytes::from_static(b"copy")));
    let most = [key(0)..key(KEYS - 1)];
    lsm.replace_ranges(&most, &mut || Ok(copy.next())).unwrap();
    assert_eq!(count().unwrap().len(), KEYS as usize);
}
