//! `update` beside writers that change what it reads.

use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use nori_lsm::{Error, Log, Lsm, SeqNo, WallMs, WriteBatch};
use norikv_testkit::{SimEntropy, VirtualClock};

use crate::support::{mem, open, small};

fn try_put(lsm: &Lsm, key: &[u8]) -> Result<SeqNo, Error> {
    let mut batch = WriteBatch::new();
    batch.put(key, b"tried");
    lsm.try_write(batch)
}

#[test]
fn writer_of_its_reads_waits_for_a_starving_update() {
    let clock = Arc::new(VirtualClock::new(WallMs(0)));
    let entropy = Arc::new(SimEntropy::new(1));
    let lsm = &Lsm::open_in(mem(), clock.clone(), entropy, small(Log::Inside)).unwrap();
    let mut runs = 0;
    thread::scope(|scope| {
        let updated = lsm.update(|tx| {
            runs += 1;
            assert!(runs <= 5, "it starves");
            // The reservation of such a slow attempt cannot time out during the test.
            clock.advance(Duration::from_secs(3_600));
            tx.range("a".."c").count();
            tx.put(b"b", b"updated");
            try_put(lsm, b"unread")?;
            if try_put(lsm, b"a") == Err(Error::Stalled) {
                let (starts, started) = mpsc::channel();
                scope.spawn(move || {
                    starts.send(()).unwrap();
                    lsm.put(b"b", b"waited").unwrap();
                });
                started.recv().unwrap();
                thread::yield_now();
            }
            Ok::<_, Error>(())
        });
        updated.unwrap();
    });
    assert_eq!(lsm.get(b"b").unwrap().unwrap(), "waited");
}

#[test]
fn update_that_writes_its_reserved_key_does_not_deadlock() {
    let lsm = open(&mem(), small(Log::Inside), 1).unwrap();
    let mut runs = 0;
    let updated = lsm.update(|tx| {
        runs += 1;
        tx.get(b"key")?;
        tx.put(b"key", b"updated");
        match runs {
            ..=5 => lsm.put(b"key", b"direct"),
            _ => try_put(&lsm, b"key"),
        }
    });
    assert_eq!((updated, runs), (Err(Error::Stalled), 6));
    try_put(&lsm, b"key").expect("the failed update has ended its reservation");
}
