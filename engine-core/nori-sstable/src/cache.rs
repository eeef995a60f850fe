//! The block cache that all tables share.
//!
//! **Invariant: every cached block was verified, and cached and pinned bytes together stay within
//! the budget.** If the pinned bytes alone exceed it, nothing is cached. The key of a block is
//! (table uid, offset, checksum), so a deleted table's blocks need no removal: they age out.
//! Eviction depends only on the order of look-ups.

use alloc::boxed::Box;
use alloc::sync::Arc;
use core::fmt;

use bytes::Bytes;
use nori_env::sync::{AtomicU64, Ordering, RwLock};
use nori_observe::Meter;
use norikv_types::Threshold;
use spin::Once;

use crate::cache::{metrics::Metrics, shard::Shard};
use crate::{block::Block, filter::Filter};

mod links;
mod metrics;
mod shard;

pub(crate) use links::Links;

/// A block cache with a budget in bytes, which any number of tables and value files can share.
///
/// The cache is sharded and uses S3-FIFO eviction. A block that is read only once never displaces
/// blocks that have been read repeatedly, so a scan uses only a tenth of the space.
pub struct BlockCache {
    shards: Box<[RwLock<Shard>]>,
    capacity: u64,
    /// Bytes that open tables hold outside the cache, for filters and indexes.
    pinned: AtomicU64,
    linked_hits: AtomicU64,
    /// Set once, so that a lookup reads it without a lock.
    metrics: Once<Metrics>,
}

/// Statistics of a [`BlockCache`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CacheStats {
    /// The number of lookups that found their block.
    pub hits: u64,
    /// The number of lookups that did not find their block.
    pub misses: u64,
    /// The number of blocks that have been evicted.
    pub evicted: u64,
    /// The number of blocks currently in the cache.
    pub blocks: u64,
    /// The number of bytes currently in the cache, including overhead.
    pub bytes: u64,
    /// The number of bytes that open tables keep outside the cache. They count towards its budget.
    pub pinned: u64,
}

/// A cached item; clones share it.
#[derive(Debug, Clone)]
pub(crate) enum Cached {
    /// A data block or an index partition.
    Block(Arc<Block>),
    /// The filter of an index partition.
    Filter(Arc<Filter>),
    /// A value of a value file.
    Value(Bytes),
}

/// Identifies a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CacheKey {
    pub(crate) uid: u64,
    pub(crate) offset: u64,
    /// The checksum that the block's parent stores. It distinguishes the blocks of two files if a
    /// caller gave both the same uid. That is rare, so the hash leaves it out.
    pub(crate) checksum: u32,
}

/// Bytes a shard should have at least, so that one large block does not empty it.
const SHARD_BYTES_MIN: Threshold<u64> = Threshold::new("table_cache_shard_bytes", 512 << 10);
const SHARDS_MAX: u64 = 64;

impl BlockCache {
    /// Creates a cache with a budget of `bytes`. With a budget of 0, every lookup misses.
    #[must_use]
    pub fn new(bytes: u64) -> Arc<Self> {
        let count = (bytes / SHARD_BYTES_MIN.get()).clamp(1, SHARDS_MAX);
        // A power of two, rounded down.
        let count = 1 << count.ilog2();
        let shards = (0..count)
            .map(|_| RwLock::new(Shard::new(bytes / count)))
            .collect();
        Arc::new(Self {
            shards,
            capacity: bytes,
            pinned: AtomicU64::new(0),
            linked_hits: AtomicU64::new(0),
            metrics: Once::new(),
        })
    }

    /// Records the cache's metrics in `meter` from now on.
    ///
    /// | series | type | meaning |
    /// |---|---|---|
    /// | `norikv_block_cache_hits` | counter | Lookups that found their block. |
    /// | `norikv_block_cache_misses` | counter | Blocks that were read from storage for the cache. Reads that do not fill the cache, such as compactions, do not count. |
    /// | `norikv_block_cache_evictions` | counter | Blocks evicted. |
    /// | `norikv_block_cache_bytes` | gauge | Bytes in the cache, including overhead. |
    /// | `norikv_block_cache_pinned_bytes` | gauge | Bytes of indexes and filters that open tables take from the budget. |
    ///
    /// Use [`Meter::with_labels`] to tell two caches apart. Caches with the same labels add up, so
    /// a new cache continues the series of a dropped one. A cache keeps its first meter, and later
    /// calls do nothing.
    ///
    /// # Errors
    /// Returns an error if `meter` has a different metric with one of these names. The cache then
    /// continues without a meter.
    pub fn set_meter(&self, meter: &Meter) -> Result<(), nori_observe::Error> {
        let metrics = self.metrics.try_call_once(|| Metrics::register(meter))?;
        // The gauges include what the cache already holds.
        metrics.report_pinned(&self.pinned);
        for shard in &self.shards {
            self.update(shard, |_| {});
        }
        Ok(())
    }

    /// Returns the budget in bytes.
    #[must_use]
    pub fn capacity(&self) -> u64 {
        self.capacity
    }

    /// Returns the cache's current statistics.
    #[must_use]
    pub fn stats(&self) -> CacheStats {
        let mut sum = CacheStats {
            pinned: self.pinned.load(Ordering::Relaxed),
            hits: self.linked_hits.load(Ordering::Relaxed),
            ..CacheStats::default()
        };
        for shard in &self.shards {
            let one = shard.read().stats();
            sum.hits += one.hits;
            sum.misses += one.misses;
            sum.evicted += one.evicted;
            sum.blocks += one.blocks;
            sum.bytes += one.bytes;
        }
        sum
    }

    /// Evicts every block. Pinned bytes and the counters are kept.
    pub fn clear(&self) {
        for shard in &self.shards {
            self.update(shard, Shard::clear);
        }
    }

    /// Looks a block up. Readers of one shard do not wait for each other.
    #[inline]
    pub(crate) fn find(&self, key: CacheKey) -> Option<Cached> {
        let hash = key.hash();
        let found = self.shard(hash)?.read().find(key, hash);
        if let (Some(metrics), Some(_)) = (self.metrics.get(), &found) {
            metrics.hits.add(1);
        }
        found
    }

    /// As [`find`](Self::find), but counts neither as a hit nor as a use.
    pub(crate) fn peek(&self, key: CacheKey) -> Option<Cached> {
        let hash = key.hash();
        self.shard(hash)?.read().peek(key, hash)
    }

    /// The block that a link leads to, and its offset.
    #[inline]
    pub(crate) fn follow(&self, links: &Links, slot: u32) -> Option<(Arc<Block>, u64)> {
        let found = links.follow(slot)?;
        self.linked_hits.fetch_add(1, Ordering::Relaxed);
        if let Some(metrics) = self.metrics.get() {
            metrics.hits.add(1);
        }
        Some(found)
    }

    /// Makes a link lead to the block `key` for as long as it is cached.
    pub(crate) fn link(&self, key: CacheKey, links: &Links, slot: u32) {
        let hash = key.hash();
        if let Some(shard) = self.shard(hash) {
            shard.write().link(key, hash, links, slot);
        }
    }

    /// Inserts a block, unless another thread has inserted it already.
    pub(crate) fn insert(&self, key: CacheKey, cached: Cached) {
        // Counted here, so that compactions, which do not fill the cache, do not lower the hit ratio.
        if let Some(metrics) = self.metrics.get() {
            metrics.misses.add(1);
        }
        let hash = key.hash();
        if let Some(shard) = self.shard(hash) {
            self.update(shard, |shard| shard.insert(key, hash, cached));
        }
    }

    /// Subtracts `bytes` from the budget: an open table holds them outside the cache.
    pub(crate) fn pin(&self, bytes: u64) {
        self.pinned.fetch_add(bytes, Ordering::Relaxed);
        self.resize();
    }

    /// As [`pin`](Self::pin), but returns false and pins nothing if the pinned bytes would exceed
    /// half the budget.
    pub(crate) fn try_pin(&self, bytes: u64) -> bool {
        let limit = self.capacity / 2;
        let pinned = self
            .pinned
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |pinned| {
                pinned.checked_add(bytes).filter(|sum| *sum <= limit)
            });
        if pinned.is_ok() {
            self.resize();
        }
        pinned.is_ok()
    }

    /// Gives pinned bytes back to the budget.
    pub(crate) fn unpin(&self, bytes: u64) {
        let before = self.pinned.fetch_sub(bytes, Ordering::Relaxed);
        assert!(before >= bytes, "what is unpinned was pinned");
        self.resize();
    }

    /// Divides the unpinned part of the budget among the shards.
    fn resize(&self) {
        let left = self
            .capacity
            .saturating_sub(self.pinned.load(Ordering::Relaxed));
        for shard in &self.shards {
            self.update(shard, |shard| shard.resize(left / self.shards.len() as u64));
        }
        if let Some(metrics) = self.metrics.get() {
            metrics.report_pinned(&self.pinned);
        }
    }

    fn update(&self, shard: &RwLock<Shard>, change: impl FnOnce(&mut Shard)) {
        // Locking first means that either this call or `set_meter` reports the change.
        let mut shard = shard.write();
        shard.update(self.metrics.get(), change);
    }

    fn shard(&self, hash: u64) -> Option<&RwLock<Shard>> {
        // The table inside a shard uses the low and the top bits.
        let index = usize::try_from(hash >> 40 & (SHARDS_MAX - 1)).ok()?;
        self.shards.get(index & (self.shards.len() - 1))
    }
}

impl Cached {
    fn weight(&self) -> u64 {
        match self {
            Self::Block(block) => block.weight(),
            Self::Filter(filter) => filter.len() as u64,
            Self::Value(value) => value.len() as u64,
        }
    }
}

impl CacheKey {
    /// A 64×64→128-bit multiplication, folded: each bit of uid and offset affects the whole hash.
    #[inline]
    fn hash(self) -> u64 {
        let a = self.uid ^ 0x9E37_79B9_7F4A_7C15;
        let b = self.offset ^ 0xD1B5_4A32_D192_ED03;
        let wide = u128::from(a) * u128::from(b);
        let [low, high] =
            [wide, wide >> 64].map(|half| u64::try_from(half & u128::from(u64::MAX)).unwrap_or(0));
        (low ^ high).wrapping_mul(0x9FB2_1C65_1E98_DF25) ^ (high >> 29)
    }
}

impl fmt::Debug for BlockCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BlockCache")
            .field("capacity", &self.capacity)
            .field("shards", &self.shards.len())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
