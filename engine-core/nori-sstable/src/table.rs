//! Reads a table.
//!
//! **Invariant: an open table holds a verified footer, top index, filter and properties; every
//! other block is verified against its parent before the first byte of it is used.** Blocks from
//! the cache were verified when they were put there.

use alloc::boxed::Box;
use alloc::sync::Arc;
use core::fmt;

use bytes::Bytes;
use nori_env::sync::{AtomicU64, Ordering};
use nori_env::{BlockObject, ObjectId};

use crate::{
    BlockCache, Damage, Error, InternalKeyRef, IterOptions, Properties, RangeTombstones, SeqNo,
    TableIter, TableMeta, ValueKind,
    block::Block,
    cache::CacheKey,
    filter::{self, Filter},
    footer::{FOOTER_BYTES, Footer},
    frame::{self, BlockKind},
    handle::BlockHandle,
    range_tombstones::codec,
    table::top::TopIndex,
};

mod cached;
pub(crate) mod load;
pub(crate) mod remains;
mod sample;
pub(crate) mod top;

/// An open table. Any number of readers can share it, and dropping the last handle closes it.
pub struct Table {
    object: Arc<dyn BlockObject>,
    cache: Arc<BlockCache>,
    meta: TableMeta,
    properties: Properties,
    footer: Footer,
    /// None if there are no entries.
    top: Option<TopIndex>,
    /// The filter of the whole table.
    filter: Option<Filter>,
    range_tombstones: RangeTombstones,
    /// Bytes taken off the cache's budget.
    pinned: AtomicU64,
    /// Why it is [`unreadable`](Self::unreadable).
    open_error: Option<Box<Error>>,
}

/// A version of a key, returned by [`Table::get`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    /// The sequence number of the write.
    pub seqno: SeqNo,
    /// The kind of the write.
    pub kind: ValueKind,
    /// The value. It shares the memory of its block, and keeps the block alive.
    pub value: Bytes,
}

impl Table {
    /// Opens the table that `meta` describes.
    ///
    /// Reads and verifies the footer, the top-level index, the filter, the range tombstones and the
    /// properties. These stay in memory: see [`resident_bytes`](Self::resident_bytes).
    ///
    /// # Errors
    /// Nothing stays in memory after an error.
    ///
    /// - [`Error::Corrupt`] if any of these parts fails verification or does not match `meta`.
    /// - [`Error::Unsupported`] if the table has a different format version.
    /// - [`Error::Io`] if a read fails.
    pub fn open(
        object: Arc<dyn BlockObject>,
        meta: &TableMeta,
        cache: Arc<BlockCache>,
    ) -> Result<Arc<Self>, Error> {
        let id = object.id();
        let corrupt = |offset, what| Error::Corrupt {
            object: id,
            offset,
            what,
        };
        let footer = load::read_footer(&*object, meta)?;
        let same = footer.entries == meta.entries
            && footer.range_tombstones.is_some() == (meta.range_tombstones > 0)
            && footer.top_index.is_some() == (meta.entries > 0);
        if !same {
            return Err(corrupt(
                meta.size - FOOTER_BYTES as u64,
                Damage::NotTheTable,
            ));
        }

        let load = |handle: BlockHandle, kind| {
            let framed = load::read_block(&*object, handle)?;
            frame::open(meta.uid, handle, kind, framed).map_err(|what| corrupt(handle.offset, what))
        };
        let at = |handle: BlockHandle| move |what| corrupt(handle.offset, what);
        let top = match footer.top_index {
            Some(handle) => Some(
                Block::new(load(handle, BlockKind::TopIndex)?)
                    .and_then(|block| TopIndex::new(block, handle.offset))
                    .map_err(at(handle))?,
            ),
            None => None,
        };
        let range_tombstones = match footer.range_tombstones {
            Some(handle) => {
                codec::decode(&load(handle, BlockKind::RangeTombstones)?).map_err(at(handle))?
            }
            None => RangeTombstones::default(),
        };
        let filter = match footer.filter {
            Some(handle) => {
                Some(Filter::new(load(handle, BlockKind::Filter)?).map_err(at(handle))?)
            }
            None => None,
        };
        let properties = Properties::decode(&load(footer.properties, BlockKind::Properties)?)
            .map_err(at(footer.properties))?;
        let pinned = top.as_ref().map_or(0, TopIndex::weight)
            + filter.as_ref().map_or(0, |filter| filter.len() as u64)
            + range_tombstones.bytes();
        cache.pin(pinned);
        Ok(Arc::new(Self {
            cache,
            meta: meta.clone(),
            properties,
            footer,
            top,
            filter,
            range_tombstones,
            pinned: AtomicU64::new(pinned),
            object,
            open_error: None,
        }))
    }

    /// Returns the newest version of `user_key` whose sequence number is at most `at`. That version
    /// may be a tombstone.
    ///
    /// Range tombstones are not applied, so the caller must also check
    /// [`range_tombstones`](Self::range_tombstones).
    ///
    /// When everything is cached, a call costs one filter lookup, two index searches and one data
    /// block access, and does not allocate.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`] if a block cannot be read. The table is
    /// unchanged, and other keys may still be readable.
    pub fn get(&self, user_key: &[u8], at: SeqNo) -> Result<Option<Found>, Error> {
        let hash = filter::hash(user_key);
        if let Some(filter) = &self.filter
            && !filter.may_contain(hash)
        {
            return Ok(None);
        }
        let Some(top) = &self.top else {
            return Ok(None);
        };
        let bound = at.bound();
        let number = top
            .search(user_key, bound)
            .map_err(|what| self.corrupt(top.offset(), what))?;
        let Some(partition) = top.partition(number) else {
            return Ok(None);
        };
        if let Some(filter) = partition.filter
            && !self.filter_block(filter)?.may_contain(hash)
        {
            return Ok(None);
        }
        let fill_cache = true;
        let index = self.partition_block(partition, fill_cache)?;
        let in_index = |what| self.corrupt(partition.index.offset, what);
        let slot = index.search_index(user_key, bound).map_err(in_index)?;
        #[cfg(feature = "mutants")]
        let slot = crate::mutants::slot_past_boundary(&index, user_key)
            .map_err(in_index)?
            .unwrap_or(slot);
        let (block, offset) = match self.linked_block(partition, slot) {
            Some(linked) => linked,
            None => {
                let Some(handle) = self.child(&index, slot).map_err(in_index)? else {
                    return Ok(None);
                };
                let block = self.data_block(handle, fill_cache)?;
                self.link(partition, slot, handle);
                (block, handle.offset)
            }
        };
        // The key may lie between the block's last key and its separator. Then it is in no block.
        let entry = block
            .find(user_key, hash, bound)
            .map_err(|what| self.corrupt(offset, what))?;
        let Some(entry) = entry else {
            return Ok(None);
        };
        let (seqno, kind) = InternalKeyRef::split_trailer(entry.trailer)
            .ok_or_else(|| self.corrupt(offset, Damage::Entry))?;
        Ok(Some(Found {
            seqno,
            kind,
            value: block.slice(entry.value_start..entry.value_end),
        }))
    }

    /// Returns whether the table may contain `user_key`, according to its filter. Returns `true` if
    /// the filter cannot be read.
    #[must_use]
    pub fn may_contain(&self, user_key: &[u8]) -> bool {
        let hash = filter::hash(user_key);
        let table_filter = self.filter.as_ref();
        table_filter.is_none_or(|filter| filter.may_contain(hash))
            && self
                .partitions_may_contain(user_key, hash, |separator| separator > user_key)
                .unwrap_or(true)
    }

    /// Returns whether the table may contain a user key that begins with `prefix`, according to its
    /// filter.
    ///
    /// `false` means that there is no such key. The result is always `true` if the table has no
    /// [`prefix_extractor`](crate::TableOptions::prefix_extractor), if the extractor finds no
    /// prefix in `prefix`, or if the filter cannot be read.
    #[must_use]
    pub fn may_contain_prefix(&self, prefix: &[u8]) -> bool {
        let extractor = self.properties.prefix_extractor;
        let Some(known) = extractor.and_then(|extractor| extractor.extract(prefix)) else {
            return true;
        };
        let hash = filter::prefix_hash(known);
        let table_filter = self.filter.as_ref();
        table_filter.is_none_or(|filter| filter.may_contain(hash))
            && self
                .partitions_may_contain(prefix, hash, |separator| {
                    separator > prefix && !separator.starts_with(prefix)
                })
                .unwrap_or(true)
    }

    /// Queries the partition filters, starting with the partition of `from`. Stops after the first
    /// partition whose last separator is past the searched keys, as decided by `is_past`.
    fn partitions_may_contain(
        &self,
        from: &[u8],
        hash: u64,
        is_past: impl Fn(&[u8]) -> bool,
    ) -> Result<bool, Error> {
        let Some(top) = &self.top else {
            return Ok(false);
        };
        let at_top = |what| self.corrupt(top.offset(), what);
        let mut number = top.search(from, u64::MAX).map_err(at_top)?;
        while let Some(partition) = top.partition(number) {
            match partition.filter {
                None => return Ok(true),
                Some(filter) if self.filter_block(filter)?.may_contain(hash) => return Ok(true),
                Some(_) => {}
            }
            if is_past(top.separator(number).map_err(at_top)?) {
                break;
            }
            number += 1;
        }
        Ok(false)
    }

    /// Returns the approximate number of stored data bytes before `user_key`.
    ///
    /// This is the offset of the block that contains or would contain the key. Reads at most one
    /// index partition.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`] if the index cannot be read. The table is
    /// unchanged.
    pub fn offset_of(&self, user_key: &[u8]) -> Result<u64, Error> {
        let Some(top) = &self.top else {
            return Ok(0);
        };
        let number = top
            .search(user_key, u64::MAX)
            .map_err(|what| self.corrupt(top.offset(), what))?;
        let Some(partition) = top.partition(number) else {
            return Ok(top.data_end());
        };
        let index = self.partition_block(partition, true)?;
        let handle = index
            .search_index(user_key, u64::MAX)
            .and_then(|slot| self.child(&index, slot))
            .map_err(|what| self.corrupt(partition.index.offset, what))?;
        Ok(handle.map_or_else(|| top.data_end(), |handle| handle.offset))
    }

    /// Returns an iterator, which keeps the table open. It is invalid until one of its seek methods
    /// is called.
    #[must_use]
    pub fn iter(self: &Arc<Self>) -> TableIter {
        self.iter_with(IterOptions::default())
    }

    /// Like [`iter`](Self::iter), but with the given options for caching and read-ahead.
    #[must_use]
    pub fn iter_with(self: &Arc<Self>, options: IterOptions) -> TableIter {
        TableIter::new(Arc::clone(self), options)
    }

    /// Returns the metadata with which the table was opened.
    #[must_use]
    pub fn meta(&self) -> &TableMeta {
        &self.meta
    }

    /// Returns the table's range tombstones, which are kept in memory.
    #[must_use]
    pub fn range_tombstones(&self) -> &RangeTombstones {
        &self.range_tombstones
    }

    /// Returns the properties that were collected while the table was built.
    #[must_use]
    pub fn properties(&self) -> &Properties {
        &self.properties
    }

    /// Returns the ID of the object that stores the table.
    #[must_use]
    pub fn object_id(&self) -> ObjectId {
        self.object.id()
    }

    /// Returns the number of bytes that the table currently keeps in memory outside the cache. They
    /// count towards the cache's budget.
    #[must_use]
    pub fn resident_bytes(&self) -> u64 {
        self.pinned.load(Ordering::Relaxed)
    }

    pub(crate) fn footer(&self) -> &Footer {
        &self.footer
    }

    /// The footer as it is on disk now.
    pub(crate) fn reread_footer(&self) -> Result<Footer, Error> {
        self.check_opened()?;
        load::read_footer(&*self.object, &self.meta)
    }

    fn check_opened(&self) -> Result<(), Error> {
        self.open_error.as_deref().cloned().map_or(Ok(()), Err)
    }

    pub(crate) fn top(&self) -> Option<&TopIndex> {
        self.top.as_ref()
    }

    pub(crate) fn object(&self) -> &dyn BlockObject {
        &*self.object
    }

    pub(crate) fn corrupt(&self, offset: u64, what: Damage) -> Error {
        Error::Corrupt {
            object: self.object.id(),
            offset,
            what,
        }
    }

    fn cache_key(&self, handle: BlockHandle) -> CacheKey {
        CacheKey {
            uid: self.meta.uid,
            offset: handle.offset,
            checksum: handle.checksum,
        }
    }
}

impl Drop for Table {
    fn drop(&mut self) {
        self.cache.unpin(*self.pinned.get_mut());
    }
}

impl fmt::Debug for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Table")
            .field("object", &self.object.id())
            .field("meta", &self.meta)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;

#[cfg(test)]
mod forged;
