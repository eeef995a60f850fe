//! Flips every byte of every object of a store: reads give the right value, or an error that names
//! the place.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use nori_env::{BlockStore, ObjectId, ObjectKind};
use nori_lsm::{Error, Log, Lsm, Options, verify_store};
use norikv_test_support::budget;
use norikv_testkit::CrashDisk;

use crate::support::{dump, open, separated, tiny, work};

type State = BTreeMap<Bytes, Bytes>;

fn options() -> Options {
    Options {
        memtable_bytes: 500,
        log_segment_bytes: 1 << 10,
        batch_bytes_max: 256,
        ..tiny(Log::Inside)
    }
}

fn reopen(disk: &CrashDisk, separates: bool) -> Result<Lsm, Error> {
    let store: Arc<dyn BlockStore> = Arc::new(disk.clone());
    let options = if separates {
        separated(options())
    } else {
        options()
    };
    open(&store, options, 7)
}

/// A store with tables on several levels, edits in its manifest and groups in its log, and its state
/// after each write since the last flush.
fn built(psow: bool, closed: bool, separates: bool) -> (CrashDisk, Vec<State>) {
    let disk = CrashDisk::new(128, psow, psow);
    let lsm = reopen(&disk, separates).unwrap();
    let mut state = State::new();
    let mut put = |number: u32| {
        let key = Bytes::from(format!("k{:02}", number * 7 % 10));
        let value = Bytes::from(format!("{number} {}", "v".repeat(20)));
        lsm.put(&key, &value).unwrap();
        state.insert(key, value);
        state.clone()
    };
    for number in 0..40 {
        put(number);
        if number % 8 == 7 {
            lsm.rotate();
            work(&lsm).unwrap();
        }
    }
    let states = (40..45).map(put).collect();
    if closed {
        lsm.close().unwrap();
    }
    (disk, states)
}

/// The object and the first damaged byte that an error names.
fn error_location(error: &Error) -> Option<(ObjectId, u64)> {
    match error {
        Error::Corrupt { object, offset, .. }
        | Error::Table(nori_sstable::Error::Corrupt { object, offset, .. }) => {
            Some((*object, *offset))
        }
        Error::Log(nori_wal::Error::Corrupt(range)) => Some((range.object, range.start)),
        Error::Log(nori_wal::Error::Version { object, .. })
        | Error::Table(nori_sstable::Error::Unsupported { object, .. })
        | Error::Unsupported { object, .. } => Some((*object, 0)),
        _ => None,
    }
}

/// Opens the store and reads everything in every way.
fn read(disk: &CrashDisk, separates: bool, allowed: &[State], context: &str) -> Result<(), Error> {
    let lsm = reopen(disk, separates)?;
    let last = allowed.last().unwrap();
    let mut failed = Ok(());
    for key in last.keys() {
        match lsm.get(key) {
            Ok(got) => {
                let known = allowed.iter().any(|state| got.as_ref() == state.get(key));
                assert!(known, "{context}: {key:?} is {got:?}");
            }
            Err(error) => failed = Err(error),
        }
    }
    let found: State = dump(&lsm, &lsm.snapshot())?.into_iter().collect();
    assert!(allowed.contains(&found), "{context}: {found:?}");
    failed
}

/// Flips a bit of every byte. Damage to objects of each of `kinds` must be noticed often.
fn flip_all(separates: bool, kinds: &[ObjectKind]) {
    for (psow, closed) in [(true, true), (true, false), (false, true), (false, false)] {
        let (disk, states) = built(psow, closed, separates);
        // Nothing proves the last group of a log that was not closed: it may be taken for torn.
        let allowed = if closed {
            &states[states.len() - 1..]
        } else {
            &states[states.len() - 2..]
        };
        let last = &allowed[allowed.len() - 1..];
        read(&disk.restart(), separates, last, "whole").unwrap();
        let mut detected = BTreeMap::new();
        for id in disk.list().unwrap() {
            let len = disk.open(id).unwrap().len().unwrap();
            for byte in budget::sample(0..len) {
                let context = format!("psow {psow}, closed {closed}, byte {byte} of {id}");
                let copy = disk.restart();
                assert!(copy.flip_bit(id, byte * 8 + byte % 8), "{context}");
                let store: Arc<dyn BlockStore> = Arc::new(copy.restart());
                let found = verify_store(&*store, Some(&*store), &mut |_| {}).unwrap();
                for finding in &found.findings {
                    let Some((object, _)) = error_location(&finding.error) else {
                        panic!("{context}: {:?}", finding.error);
                    };
                    assert_eq!(object, id, "{context}: {:?}", finding.error);
                }
                let Err(error) = read(&copy, separates, allowed, &context) else {
                    continue;
                };
                *detected.entry(id.kind).or_insert(0) += 1;
                let Some((object, start)) = error_location(&error) else {
                    panic!("{context}: {error:?}");
                };
                assert_eq!(object, id, "{context}: {error:?}");
                assert!(start <= byte, "{context}: {error:?}");
                assert!(
                    !found.findings.is_empty(),
                    "{context}: verify sees nothing of {error}"
                );
            }
        }
        for kind in kinds {
            assert!(detected[kind] > budget::cases(100), "{detected:?}");
        }
    }
}

#[test]
fn every_flipped_byte_gives_the_right_value_or_an_error_that_names_object_and_range() {
    use ObjectKind::{Log, Manifest, Table};
    flip_all(false, &[Manifest, Table, Log]);
}

#[test]
fn every_flipped_byte_of_a_store_with_value_files_gives_the_right_value_or_an_error() {
    use ObjectKind::{Log, Manifest, Table, Values};
    flip_all(true, &[Manifest, Table, Log, Values]);
}
