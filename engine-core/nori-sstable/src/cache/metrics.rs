//! The metrics of a block cache.
//!
//! **Invariant: a cache only adds to its gauges, and subtracts its part when it is dropped.** So
//! caches with the same labels add up, and a new cache can continue the series of an old one.

use nori_env::sync::{AtomicU64, Mutex, Ordering};
use nori_observe::{Counter, Error, Gauge, GaugeShare, Meter};

/// The series of one cache.
#[derive(Debug)]
pub(super) struct Metrics {
    pub(super) hits: Counter,
    pub(super) misses: Counter,
    pub(super) evictions: Counter,
    /// Each shard has a share of it.
    pub(super) bytes: Gauge,
    pinned: Mutex<GaugeShare>,
}

impl Metrics {
    pub(super) fn register(meter: &Meter) -> Result<Self, Error> {
        let meter = meter.sharing_series();
        let counter = |name, help| meter.counter(name, help, &[]);
        let gauge = |name, help| meter.gauge(name, help, &[]);
        let pinned = gauge(
            "norikv_block_cache_pinned_bytes",
            "Bytes of indexes and filters that open tables take from the block cache's budget.",
        )?;
        Ok(Self {
            hits: counter(
                "norikv_block_cache_hits",
                "Block cache lookups that found their block.",
            )?,
            misses: counter(
                "norikv_block_cache_misses",
                "Blocks that were read from storage for the block cache.",
            )?,
            evictions: counter(
                "norikv_block_cache_evictions",
                "Blocks evicted from the block cache.",
            )?,
            bytes: gauge(
                "norikv_block_cache_bytes",
                "Bytes in the block cache, including overhead.",
            )?,
            pinned: Mutex::new(pinned.share()),
        })
    }

    pub(super) fn report_pinned(&self, pinned: &AtomicU64) {
        // Loading under the lock keeps an older value from overwriting a newer one.
        let mut share = self.pinned.lock();
        share.set(pinned.load(Ordering::Relaxed));
    }
}
