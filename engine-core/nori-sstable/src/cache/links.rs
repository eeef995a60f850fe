//! Direct links from a pinned index partition to its cached data blocks.
//!
//! **Invariant: a link leads to a block only while the cache holds it.** The block's shard sets and
//! clears the link under its lock. A read through a link skips the index entry and the shard's hash
//! table, which cost two memory accesses each.

use alloc::sync::Arc;

use nori_env::sync::{AtomicU32, Ordering, RwLock};

use crate::block::Block;

/// One link for each entry of a partition.
#[derive(Debug, Clone)]
pub(crate) struct Links(Arc<[Link]>);

#[derive(Debug, Default)]
struct Link {
    /// The block and its offset in the table.
    target: RwLock<Option<(Arc<Block>, u64)>>,
    /// Reads that the shard has not counted yet; an estimate.
    reads: AtomicU32,
}

/// The link that leads to a cached block. Dropping this clears it.
#[derive(Debug)]
pub(super) struct Linked(Links, usize);

impl Links {
    pub(crate) fn new(count: u32) -> Self {
        Self((0..count).map(|_| Link::default()).collect())
    }

    /// Bytes that `count` links take.
    pub(crate) const fn weight(count: u32) -> u64 {
        40 * count as u64
    }

    #[inline]
    pub(super) fn follow(&self, slot: u32) -> Option<(Arc<Block>, u64)> {
        let link = self.0.get(slot as usize)?;
        let target = link.target.read().clone()?;
        let reads = link.reads.load(Ordering::Relaxed);
        link.reads.store(reads.saturating_add(1), Ordering::Relaxed);
        Some(target)
    }

    pub(super) fn set(&self, slot: u32, target: (Arc<Block>, u64)) -> Option<Linked> {
        *self.0.get(slot as usize)?.target.write() = Some(target);
        Some(Linked(self.clone(), slot as usize))
    }
}

impl Linked {
    /// Reads through the link since the last call.
    pub(super) fn take_reads(&self) -> u32 {
        self.0.0[self.1].reads.swap(0, Ordering::Relaxed)
    }
}

impl Drop for Linked {
    fn drop(&mut self) {
        *self.0.0[self.1].target.write() = None;
    }
}
