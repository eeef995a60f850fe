//! Discards the state that reads leave behind for later reads.

use crate::Lsm;

impl Lsm {
    /// Clears the block cache, and the cache of deleted key ranges that iterators have found. Later
    /// reads return the same results and refill both caches.
    ///
    /// Call this after catching a panic in a read, which may have left the caches inconsistent. It
    /// takes time proportional to the size of the block cache.
    pub fn clear_caches(&self) {
        self.engine.tree.cache.clear();
        self.engine.current.view().levels.gaps.clear();
    }
}
