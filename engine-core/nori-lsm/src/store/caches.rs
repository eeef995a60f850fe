//! Discards the state that reads leave behind for later reads.

use crate::Lsm;

impl Lsm {
    /// Empties the block cache, and forgets the ranges of deleted keys that iterators have found.
    /// Later reads return the same results, and rebuild both.
    ///
    /// Call this after catching a panic in a read, which may have left them inconsistent. It takes
    /// time in proportion to the size of the cache.
    pub fn clear_caches(&self) {
        self.engine.tree.cache.clear();
        self.engine.current.view().levels.gaps.clear();
    }
}
