//! A trailer ends each memtable.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use nori_lsm::{Log, WriteBatch};
use norikv_types::Prng;

use crate::support::{disk, entries, open, small, work};

#[test]
fn trailer_counts_exactly_the_writes_that_survive_a_crash() {
    let mut survived = 0;
    for seed in 0..20 {
        let ((disk, store), mut prng) = (disk(), Prng::new(seed));
        let lsm = open(&store, small(Log::External), seed).unwrap();
        let written = Arc::new(AtomicU64::new(0));
        let count = Arc::clone(&written);
        lsm.set_trailer(move || {
            let mut batch = WriteBatch::new();
            batch.put(b"count", &count.load(Ordering::Relaxed).to_be_bytes());
            batch
        });
        for number in 1..=50 + prng.below(200) {
            let mut batch = WriteBatch::new();
            batch.put(format!("key {number}").as_bytes(), &[7; 20]);
            let note = |_| written.store(number, Ordering::Relaxed);
            lsm.write_noting(batch, note).unwrap();
            let other = Bytes::from("x")..Bytes::from("y");
            match prng.below(60) {
                0 => lsm.rotate(),
                1 => lsm.flush().unwrap(),
                2 => _ = lsm.replace_ranges(&[other], &mut entries(vec![])).unwrap(),
                3 => drop(lsm.ingest().unwrap()),
                4..10 => work(&lsm).unwrap(),
                _ => {}
            }
        }
        disk.crash(&mut prng);
        drop(lsm);
        disk.restart();
        let lsm = open(&store, small(Log::External), seed).unwrap();
        let count = lsm.get(b"count").unwrap();
        let count = count.map_or(0, |count| u64::from_be_bytes(count[..].try_into().unwrap()));
        assert_eq!(lsm.prefix(b"key").count() as u64, count, "seed {seed}");
        survived += count;
    }
    assert!(survived > 1_000, "only {survived} writes were flushed");
}
