//! Separates what is readable in a corrupt table from what is lost.
//!
//! **Invariant: every key of the table is in its remains or in a lost range.** The remains are the same
//! file under a new index, which exists only in memory and omits the unreadable blocks.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use nori_env::sync::AtomicU64;
use nori_env::{BlockObject, IoErrorKind};

use super::top::TopIndex;
use crate::block::Block;
use crate::block_builder::BlockBuilder;
use crate::cache::Links;
use crate::cursor::Cursor;
use crate::footer::Footer;
use crate::handle::BlockHandle;
use crate::{
    BlockCache, Damage, Error, InternalKeyRef, Properties, RangeTombstones, Table, TableMeta,
    ValueKind,
};

/// The readable part of a corrupt table and the key ranges that were lost, returned by
/// [`Table::remains`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Remains {
    /// A table that contains only the readable entries. **In this table, a lost key appears to be
    /// absent.**
    pub table: Arc<Table>,
    /// The key ranges that may be missing from `table`, in ascending order.
    pub lost: Vec<Range<Bytes>>,
    /// The errors that the original table returns for its unreadable blocks.
    pub errors: Vec<Error>,
    /// Whether the filter is also unreadable. If it is readable, the original table can still rule
    /// out most absent keys in a lost range.
    pub is_filter_lost: bool,
}

/// A pass over the blocks of a table.
struct Survey {
    index: BlockBuilder,
    lost: Vec<Range<Bytes>>,
    errors: Vec<Error>,
    /// The lowest key whose value may depend on the next block.
    next_start: Bytes,
}

impl Table {
    /// Creates a placeholder for a table that [`open`](Self::open) rejected.
    ///
    /// Reading any key in the table's range fails with `error`. Its range tombstones are unknown.
    #[must_use]
    pub fn unreadable(
        object: Arc<dyn BlockObject>,
        meta: &TableMeta,
        cache: Arc<BlockCache>,
        error: Error,
    ) -> Arc<Self> {
        Arc::new(Self {
            object,
            cache,
            meta: meta.clone(),
            properties: Properties::default(),
            footer: Footer {
                uid: meta.uid,
                size: meta.size,
                top_index: None,
                filter: None,
                range_tombstones: None,
                properties: no_block(0),
                entries: meta.entries,
            },
            top: Some(single_partition(&meta.largest, 0, 0)),
            filter: None,
            range_tombstones: RangeTombstones::default(),
            pinned: AtomicU64::new(0),
            open_error: Some(error.into()),
        })
    }

    /// Reads every data block from the object, and separates the readable entries from the lost key
    /// ranges.
    ///
    /// # Errors
    /// Returns [`Error::Io`] for an I/O error that does not indicate a corrupt block. Corruption is
    /// reported in the result, not as an error.
    pub fn remains(&self) -> Result<Remains, Error> {
        let mut survey = Survey {
            index: BlockBuilder::new(1),
            lost: Vec::new(),
            errors: Vec::new(),
            next_start: self.meta.smallest.clone(),
        };
        let mut is_filter_lost = self.open_error.is_some();
        let in_index = |what| self.corrupt(self.data_end(), what);
        let mut number = 0;
        while let Some(top) = &self.top
            && let Some(partition) = top.partition(number)
        {
            if let Some(filter) = partition.filter {
                is_filter_lost |= survey.check(self.filter_block(filter))?.is_none();
            }
            if let Some(index) = survey.check(self.partition_block(partition, false))? {
                for slot in 0..index.restart_count() {
                    let handle = self
                        .child(&index, slot)
                        .and_then(|child| child.ok_or(Damage::Index))
                        .map_err(in_index)?;
                    let is_intact = survey.check(self.read_entries(handle))?.is_some();
                    survey.pass(&index, slot, is_intact).map_err(in_index)?;
                }
            } else {
                survey.pass(top.block(), number, false).map_err(in_index)?;
            }
            number += 1;
        }
        if let Some(last) = survey.lost.last_mut()
            && self.meta.largest_is_exclusive
        {
            last.end = last.end.clone().min(self.meta.largest.clone());
        }
        let table = self.with_index(survey.index).map_err(in_index)?;
        Ok(Remains {
            table: Arc::new(table),
            lost: survey.lost,
            errors: survey.errors,
            is_filter_lost,
        })
    }

    /// Returns [`Remains`] that have no entries and report the table's entire key range as lost.
    ///
    /// Use this when `errors` outside the table make all of its entries unusable.
    #[must_use]
    pub fn empty_remains(&self, errors: Vec<Error>) -> Remains {
        let end = if self.meta.largest_is_exclusive {
            self.meta.largest.clone()
        } else {
            [&self.meta.largest, &[0][..]].concat().into()
        };
        let table = self.with_index(BlockBuilder::new(1));
        Remains {
            table: Arc::new(table.expect("an empty index is not decoded")),
            lost: Vec::from([self.meta.smallest.clone()..end]),
            errors,
            is_filter_lost: true,
        }
    }

    fn read_entries(&self, handle: BlockHandle) -> Result<(), Error> {
        let mut cursor = Cursor::new();
        cursor.enter(self.read_data_block(handle, false)?);
        let mut moved = cursor.seek_to_first();
        while moved.is_ok() && cursor.is_valid() {
            moved = cursor.next();
        }
        moved.map_err(|what| self.corrupt(handle.offset, what))
    }

    /// The same file with only the data blocks in `index`.
    fn with_index(&self, mut index: BlockBuilder) -> Result<Self, Damage> {
        let top = if index.is_empty() {
            None
        } else {
            let index = Block::new(index.finish(Bytes::copy_from_slice))?;
            let count = index.restart_count();
            let top = single_partition(
                index.restart_key(count - 1)?,
                index.restart_trailer(count - 1)?,
                self.data_end(),
            );
            let partition = top.partition(0).expect("it has one");
            partition
                .pinned
                .call_once(|| (Arc::new(index), Links::new(count)));
            Some(top)
        };
        Ok(Self {
            object: Arc::clone(&self.object),
            cache: Arc::clone(&self.cache),
            meta: self.meta.clone(),
            properties: self.properties.clone(),
            footer: self.footer.clone(),
            top,
            filter: None,
            range_tombstones: self.range_tombstones.clone(),
            pinned: AtomicU64::new(0),
            open_error: None,
        })
    }
}

impl Survey {
    /// `None` if the block that was `read` is corrupt.
    fn check<T>(&mut self, read: Result<T, Error>) -> Result<Option<T>, Error> {
        match read {
            Ok(block) => Ok(Some(block)),
            Err(Error::Io(error)) if error.kind != IoErrorKind::Media => Err(Error::Io(error)),
            Err(error) => {
                self.errors.push(error);
                Ok(None)
            }
        }
    }

    /// Moves past the child of entry `slot` in `parent`.
    fn pass(&mut self, parent: &Block, slot: u32, is_intact: bool) -> Result<(), Damage> {
        let (separator, trailer) = (parent.restart_key(slot)?, parent.restart_trailer(slot)?);
        let end = Bytes::from([separator, &[0]].concat());
        if is_intact {
            self.index
                .add(separator, trailer, parent.index_value(slot)?);
        } else if let Some(last) = self.lost.last_mut()
            && last.end >= self.next_start
        {
            last.end = end.clone();
        } else if self.next_start < end {
            self.lost.push(self.next_start.clone()..end.clone());
        }
        // A merge operand needs the older versions of its key, which may be in the next block.
        let is_operand = matches!(
            InternalKeyRef::split_trailer(trailer),
            Some((_, ValueKind::Merge))
        );
        self.next_start = if is_operand {
            end.slice(..separator.len())
        } else {
            end
        };
        Ok(())
    }
}

/// A top index with one partition, which is not stored anywhere.
fn single_partition(separator: &[u8], trailer: u64, data_end: u64) -> TopIndex {
    let mut handle = Vec::new();
    no_block(data_end).put(&mut handle);
    let mut top = BlockBuilder::new(1);
    top.add(separator, trailer, &handle);
    Block::new(top.finish(Bytes::copy_from_slice))
        .and_then(|block| TopIndex::new(block, data_end))
        .expect("it was just built")
}

const fn no_block(offset: u64) -> BlockHandle {
    BlockHandle {
        offset,
        length: 0,
        checksum: 0,
    }
}
