//! Writes that depend on a value which expires before they commit.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use nori_env::Clock;
use nori_lsm::{
    Error, Expiry, KeyspaceOptions, Log, Lsm, MergeOperator, MergeRefused, Options, Transaction,
};
use norikv_testkit::SimEntropy;
use norikv_types::{Mono, WallMs};

use crate::support::{backward, forward, mem, open, separated, small};

#[derive(Debug)]
struct Append;

impl MergeOperator for Append {
    fn merge(&self, _: &[u8], older: Option<&[u8]>, newer: &[u8]) -> Result<Vec<u8>, MergeRefused> {
        Ok([older.unwrap_or_default(), newer].concat())
    }
}

fn store(log: Log) -> Lsm {
    let options = Options {
        expiry: Expiry::Stamp,
        ..separated(small(log))
    };
    let lsm = open(&mem(), options, 1).unwrap();
    let options = KeyspaceOptions {
        merge_operator: Some(Arc::new(Append)),
        ..KeyspaceOptions::default()
    };
    lsm.keyspace_with("default", options).unwrap();
    lsm
}

fn put_lease(lsm: &Lsm) {
    lsm.put_expiring(b"lease", b"holder", WallMs(10)).unwrap();
}

#[test]
fn commit_conflicts_once_a_value_that_was_read_has_expired() {
    let reads: [fn(&mut Transaction) -> bool; 5] = [
        |tx| tx.get(b"lease").unwrap().is_some(),
        |tx| tx.first(..).unwrap().is_some(),
        |tx| forward(tx.iter(..)).unwrap().len() == 1,
        |tx| backward(tx.iter(..)).unwrap().len() == 1,
        |tx| tx.cursor(..).seek(b"lease").unwrap(),
    ];
    let forms: [fn(&Lsm); 4] = [
        put_lease,
        |lsm| (0..40).for_each(|_| put_lease(lsm)),
        |lsm| {
            put_lease(lsm);
            lsm.flush().unwrap();
        },
        |lsm| {
            put_lease(lsm);
            lsm.merge(b"lease", b" and deputy").unwrap();
        },
    ];
    for (nth_read, read) in reads.into_iter().enumerate() {
        for (nth_form, form) in forms.into_iter().enumerate() {
            for (log, now) in [(Log::Inside, 9), (Log::Inside, 10), (Log::External, 10)] {
                let lsm = store(log);
                form(&lsm);
                let mut transaction = lsm.transaction();
                assert!(read(&mut transaction));
                transaction.put(b"seat", b"taken");
                lsm.advance_expiry(WallMs(now));
                assert_eq!(
                    transaction.commit().err(),
                    (now == 10).then_some(Error::Conflict),
                    "read {nth_read}, form {nth_form}, at {now}"
                );
            }
        }
    }
}

#[test]
fn expiry_of_values_that_were_not_read_is_no_conflict() {
    let lsm = store(Log::External);
    lsm.put_expiring(b"expired", b"", WallMs(1)).unwrap();
    lsm.put_expiring(b"shadowed", b"", WallMs(10)).unwrap();
    lsm.put(b"shadowed", b"").unwrap();
    lsm.put_expiring(b"unread", b"", WallMs(10)).unwrap();
    lsm.advance_expiry(WallMs(1));
    let mut transaction = lsm.transaction();
    transaction.put_expiring(b"own", b"", WallMs(10));
    assert_eq!(transaction.range(.."t").count(), 2);
    assert_eq!(transaction.range(.."t").rev().count(), 2);
    let unrecorded = lsm.get_at(b"unread", transaction.snapshot());
    assert!(unrecorded.unwrap().is_some());
    lsm.advance_expiry(WallMs(10));
    transaction.commit().unwrap();
}

#[test]
fn update_retries_after_an_expiry_but_not_forever() {
    for (expiring, expected) in [(3, Ok(0)), (100, Err(Error::Conflict))] {
        let lsm = store(Log::External);
        for at in 1..=expiring {
            lsm.put_expiring(&[at], b"", WallMs(at.into())).unwrap();
        }
        let mut now = 0;
        let counted = lsm.update(|tx| {
            let count = tx.range(..).count();
            tx.put(b"count", count.to_string().as_bytes());
            now += 1;
            lsm.advance_expiry(WallMs(now));
            Ok::<_, Error>(count)
        });
        assert_eq!(counted, expected);
    }
}

/// Advances by a millisecond whenever it is read.
#[derive(Debug, Default)]
struct RunningClock(AtomicU64);

impl Clock for RunningClock {
    fn now(&self) -> Mono {
        Mono::default()
    }

    fn wall(&self) -> WallMs {
        WallMs(self.0.fetch_add(1, Ordering::Relaxed))
    }
}

#[test]
fn compare_and_set_fails_if_the_value_expires_during_the_call() {
    let (clock, entropy) = (Arc::new(RunningClock::default()), SimEntropy::new(1));
    let lsm = Lsm::open_in(mem(), clock.clone(), Arc::new(entropy), Options::default()).unwrap();
    let version = lsm.put_expiring(b"lease", b"ann", WallMs(1_000)).unwrap();
    clock.0.store(999, Ordering::Relaxed);
    let renewed = lsm.compare_and_set(b"lease", Some(version), Some(b"ann"));
    assert_eq!(renewed, Err(Error::Conflict));
}
