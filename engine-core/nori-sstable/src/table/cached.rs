//! Tells whether a lookup needs the disk, without counting as a use of any block.

use alloc::sync::Arc;

use crate::cache::Cached;
use crate::handle::BlockHandle;
use crate::{SeqNo, Table, filter};

impl Table {
    /// Returns whether [`get`](Self::get) could currently complete without I/O.
    ///
    /// This method reads nothing from the object. The result is only a hint, because another thread
    /// may evict a block at any time.
    #[must_use]
    pub fn is_cached(&self, user_key: &[u8], at: SeqNo) -> bool {
        self.walk_cached(user_key, at).is_some()
    }

    /// Visits the blocks that `get` would read; `None` at the first block that is not in memory or
    /// is corrupt.
    fn walk_cached(&self, user_key: &[u8], at: SeqNo) -> Option<()> {
        let hash = filter::hash(user_key);
        let may_contain = (self.filter.as_ref()).is_none_or(|filter| filter.may_contain(hash));
        let Some(top) = self.top.as_ref().filter(|_| may_contain) else {
            return Some(());
        };
        let Some(partition) = top.partition(top.search(user_key, at.bound()).ok()?) else {
            return Some(());
        };
        if let Some(handle) = partition.filter
            && let Cached::Filter(filter) = self.peek(handle)?
            && !filter.may_contain(hash)
        {
            return Some(());
        }
        let index = match partition.pinned.get() {
            Some((block, _)) => Arc::clone(block),
            None => match self.peek(partition.index)? {
                Cached::Block(block) => block,
                Cached::Filter(_) | Cached::Value(_) => return None,
            },
        };
        let slot = index.search_index(user_key, at.bound()).ok()?;
        match self.child(&index, slot).ok()? {
            Some(handle) => self.peek(handle).map(drop),
            None => Some(()),
        }
    }

    fn peek(&self, handle: BlockHandle) -> Option<Cached> {
        self.cache.peek(self.cache_key(handle))
    }
}
