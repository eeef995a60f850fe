//! Iterates over a table, in both directions.
//!
//! **Invariant: a valid iterator points to an entry of a verified block; after an error it is
//! invalid until the next seek.** A block is loaded when the iterator enters it. After two uncached
//! blocks in one direction, the iterator reads ahead in growing ranges.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::Threshold;

use crate::{
    Damage, Error, InternalKeyRef, SeqNo, Table, ValueKind, block::Block, cursor::Cursor,
    handle::BlockHandle, table::top::Partition,
};

/// Caching and read-ahead options for a [`TableIter`] or a [`ValueReader`](crate::ValueReader).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IterOptions {
    /// Whether to insert the blocks that are read into the cache. Use `false` for compactions.
    pub fill_cache: bool,
    /// The maximum read-ahead in bytes. Read-ahead starts once the reads are found to be
    /// sequential.
    pub read_ahead_bytes: u32,
}

/// A bidirectional cursor over the entries of a table.
///
/// It keeps the table open, so it may outlive every other handle to the table.
#[derive(Debug)]
pub struct TableIter {
    table: Arc<Table>,
    options: IterOptions,
    /// The number of the current index partition; `index` is its block.
    partition: u32,
    index: Option<Arc<Block>>,
    /// The partition's entry for the current data block.
    slot: u32,
    data: Cursor,
    data_offset: u64,
    kind: ValueKind,
    ahead: ReadAhead,
}

/// A range of data blocks that was read at once.
#[derive(Debug, Default)]
struct ReadAhead {
    start: u64,
    bytes: Vec<u8>,
    /// Bytes to read the next time; 0 until two blocks in a row were not cached.
    next_bytes: u32,
    /// The block that was read last, on its own or in a range.
    last: Option<BlockHandle>,
}

const READ_AHEAD_FIRST: Threshold<u32> = Threshold::new("table_read_ahead_bytes", 16 << 10);

impl Default for IterOptions {
    fn default() -> Self {
        Self {
            fill_cache: true,
            read_ahead_bytes: 128 << 10,
        }
    }
}

impl TableIter {
    pub(crate) fn new(table: Arc<Table>, options: IterOptions) -> Self {
        Self {
            table,
            options,
            partition: 0,
            index: None,
            slot: 0,
            data: Cursor::new(),
            data_offset: 0,
            kind: ValueKind::Put,
            ahead: ReadAhead::default(),
        }
    }

    /// Moves to the first entry at or after (`user_key`, `at`).
    ///
    /// That is the newest version of `user_key` that is visible at `at` or, if there is none, the
    /// newest version of the next user key.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`], and leaves the iterator invalid.
    pub fn seek(&mut self, user_key: &[u8], at: SeqNo) -> Result<(), Error> {
        let result = self.seek_inner(user_key, at.bound());
        self.settle(result)
    }

    /// Moves to the last entry before (`user_key`, `at`).
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`], and leaves the iterator invalid.
    pub fn seek_before(&mut self, user_key: &[u8], at: SeqNo) -> Result<(), Error> {
        self.seek(user_key, at)?;
        if self.is_valid() {
            self.prev()
        } else {
            self.seek_to_last()
        }
    }

    /// Moves to the first entry.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`], and leaves the iterator invalid.
    pub fn seek_to_first(&mut self) -> Result<(), Error> {
        let result = self.seek_to_first_inner();
        self.settle(result)
    }

    /// Moves to the last entry.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`], and leaves the iterator invalid.
    pub fn seek_to_last(&mut self) -> Result<(), Error> {
        let result = self.seek_to_last_inner();
        self.settle(result)
    }

    /// Moves to the next entry. The iterator becomes invalid if there is none.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`], and leaves the iterator invalid.
    ///
    /// # Panics
    /// Panics if the iterator is invalid.
    #[expect(
        clippy::should_implement_trait,
        reason = "a cursor that moves both ways and can fail is no Iterator"
    )]
    #[inline]
    pub fn next(&mut self) -> Result<(), Error> {
        assert!(self.is_valid(), "`next` called on an invalid iterator");
        let result = self.next_inner();
        self.settle(result)
    }

    /// Moves to the previous entry. The iterator becomes invalid if there is none.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] or [`Error::Io`], and leaves the iterator invalid.
    ///
    /// # Panics
    /// Panics if the iterator is invalid.
    pub fn prev(&mut self) -> Result<(), Error> {
        assert!(self.is_valid(), "`prev` called on an invalid iterator");
        let result = self.prev_inner();
        self.settle(result)
    }

    /// Returns whether the iterator points to an entry.
    #[must_use]
    #[inline]
    pub fn is_valid(&self) -> bool {
        self.data.is_valid()
    }

    /// Returns the key of the current entry.
    ///
    /// # Panics
    /// Panics if the iterator is invalid.
    #[must_use]
    #[inline]
    pub fn key(&self) -> InternalKeyRef<'_> {
        assert!(self.is_valid(), "`key` called on an invalid iterator");
        InternalKeyRef {
            user: self.data.key(),
            seqno: SeqNo(self.data.trailer() >> 8),
            kind: self.kind,
        }
    }

    /// Returns the value of the current entry. The result shares the memory of its block.
    ///
    /// # Panics
    /// Panics if the iterator is invalid.
    #[must_use]
    #[inline]
    pub fn value(&self) -> Bytes {
        assert!(self.is_valid(), "value read from an invalid iterator");
        self.data.value_bytes()
    }

    /// Returns the value of the current entry as a borrowed slice.
    ///
    /// # Panics
    /// Panics if the iterator is invalid.
    #[must_use]
    #[inline]
    pub fn value_ref(&self) -> &[u8] {
        assert!(self.is_valid(), "value read from an invalid iterator");
        self.data.value()
    }

    /// Returns the table that this iterator reads.
    #[must_use]
    pub fn table(&self) -> &Arc<Table> {
        &self.table
    }

    fn seek_inner(&mut self, user: &[u8], bound: u64) -> Result<(), Error> {
        self.data.leave();
        let Some(top) = self.table.top() else {
            return Ok(());
        };
        let number = top
            .search(user, bound)
            .map_err(|what| self.table.corrupt(top.offset(), what))?;
        if !self.enter_partition(number)? {
            return Ok(());
        }
        let Some(index) = &self.index else {
            return Ok(());
        };
        let slot = index
            .search_index(user, bound)
            .map_err(|what| self.index_damage(what))?;
        if !self.enter_slot(slot, Direction::Forward)? {
            // The top index has the partition's last separator, so an entry must be found.
            return Err(self.index_damage(Damage::Index));
        }
        let moved = self.data.seek(user, bound);
        self.at(self.data_offset, moved)?;
        if self.data.is_valid() {
            return Ok(());
        }
        // The target lies between the block's last key and its separator.
        self.next_block()
    }

    fn seek_to_first_inner(&mut self) -> Result<(), Error> {
        self.data.leave();
        if self.enter_partition(0)? {
            self.enter_slot(0, Direction::Forward)?;
            let moved = self.data.seek_to_first();
            self.at(self.data_offset, moved)?;
        }
        Ok(())
    }

    fn seek_to_last_inner(&mut self) -> Result<(), Error> {
        self.data.leave();
        let partitions = self.table.top().map_or(0, |top| top.len());
        match partitions.checked_sub(1) {
            Some(last) => self.enter_last_of(last),
            None => Ok(()),
        }
    }

    #[inline]
    fn next_inner(&mut self) -> Result<(), Error> {
        let moved = self.data.next();
        self.at(self.data_offset, moved)?;
        if self.data.is_valid() {
            return Ok(());
        }
        self.next_block()
    }

    /// Moves to the first entry of the next block, if there is one.
    #[inline(never)]
    fn next_block(&mut self) -> Result<(), Error> {
        let entered = self.enter_slot(self.slot + 1, Direction::Forward)?
            || (self.enter_partition(self.partition + 1)?
                && self.enter_slot(0, Direction::Forward)?);
        if !entered {
            self.data.leave();
            return Ok(());
        }
        let moved = self.data.seek_to_first();
        self.at(self.data_offset, moved)
    }

    fn prev_inner(&mut self) -> Result<(), Error> {
        let moved = self.data.prev();
        self.at(self.data_offset, moved)?;
        if self.data.is_valid() {
            return Ok(());
        }
        match (self.slot.checked_sub(1), self.partition.checked_sub(1)) {
            (Some(slot), _) => {
                self.enter_slot(slot, Direction::Backward)?;
                let moved = self.data.seek_to_last();
                self.at(self.data_offset, moved)
            }
            (None, Some(partition)) => self.enter_last_of(partition),
            (None, None) => {
                self.data.leave();
                Ok(())
            }
        }
    }

    /// Moves to the last entry of a partition.
    fn enter_last_of(&mut self, partition: u32) -> Result<(), Error> {
        self.enter_partition(partition)?;
        let slots = self.index.as_ref().map_or(0, |index| index.restart_count());
        self.enter_slot(slots.saturating_sub(1), Direction::Backward)?;
        let moved = self.data.seek_to_last();
        self.at(self.data_offset, moved)
    }

    /// Enters a partition; false if there is none of this number.
    fn enter_partition(&mut self, number: u32) -> Result<bool, Error> {
        if self.index.is_some() && self.partition == number {
            return Ok(true);
        }
        let partition = self.table.top().and_then(|top| top.partition(number));
        let Some(partition) = partition else {
            return Ok(false);
        };
        let block = self
            .table
            .partition_block(partition, self.options.fill_cache)?;
        self.index = Some(block);
        self.partition = number;
        Ok(true)
    }

    /// Enters the data block under an entry of the partition; false if there is none of this number.
    fn enter_slot(&mut self, slot: u32, direction: Direction) -> Result<bool, Error> {
        let linked = (self.current_partition()).and_then(|it| self.table.linked_block(it, slot));
        let (block, offset) = match linked {
            Some(linked) => linked,
            None => match self.load_slot(slot, direction)? {
                Some(loaded) => loaded,
                None => return Ok(false),
            },
        };
        self.slot = slot;
        self.data_offset = offset;
        self.data.enter(block);
        Ok(true)
    }

    /// The data block under an entry of the partition, and its offset.
    fn load_slot(
        &mut self,
        slot: u32,
        direction: Direction,
    ) -> Result<Option<(Arc<Block>, u64)>, Error> {
        let Some(index) = &self.index else {
            return Ok(None);
        };
        let handle = self.table.child(index, slot);
        let Some(handle) = handle.map_err(|what| self.index_damage(what))? else {
            return Ok(None);
        };
        let block = match self.table.cached_block(handle) {
            Some(block) => block,
            None => self.read_block(handle, direction)?,
        };
        if let Some(partition) = self.current_partition().filter(|_| self.options.fill_cache) {
            self.table.link(partition, slot, handle);
        }
        Ok(Some((block, handle.offset)))
    }

    fn current_partition(&self) -> Option<&Partition> {
        self.table.top()?.partition(self.partition)
    }

    fn index_damage(&self, what: Damage) -> Error {
        let partition = self.current_partition();
        let offset = partition.map_or(0, |partition| partition.index.offset);
        self.table.corrupt(offset, what)
    }

    /// Loads an uncached data block from the read-ahead buffer or from the device.
    fn read_block(
        &mut self,
        handle: BlockHandle,
        direction: Direction,
    ) -> Result<Arc<Block>, Error> {
        let fill = self.options.fill_cache;
        let ahead = &mut self.ahead;
        let adjacent = ahead.last.is_some_and(|last| match direction {
            Direction::Forward => last.end() == Some(handle.offset),
            Direction::Backward => handle.end() == Some(last.offset),
        });
        ahead.last = Some(handle);
        if let Some(framed) = ahead.find(handle) {
            return self.table.data_block_from(handle, framed, fill);
        }
        if !adjacent {
            ahead.next_bytes = 0;
            return self.table.read_data_block(handle, fill);
        }
        ahead.next_bytes = (ahead.next_bytes * 2)
            .max(READ_AHEAD_FIRST.get())
            .min(self.options.read_ahead_bytes);
        if ahead.next_bytes <= handle.length || !ahead.load(&self.table, handle, direction) {
            return self.table.read_data_block(handle, fill);
        }
        match ahead.find(handle) {
            Some(framed) => self.table.data_block_from(handle, framed, fill),
            None => self.table.read_data_block(handle, fill),
        }
    }

    /// Adds the block's offset to the error of a cursor.
    #[inline]
    fn at(&self, offset: u64, moved: Result<(), Damage>) -> Result<(), Error> {
        moved.map_err(|what| self.table.corrupt(offset, what))
    }

    /// Runs after every move. Afterwards the iterator points to an entry of a known kind, or is
    /// invalid.
    #[inline]
    fn settle(&mut self, result: Result<(), Error>) -> Result<(), Error> {
        let settled = result.and_then(|()| {
            if !self.data.is_valid() {
                return Ok(());
            }
            let (_, kind) = InternalKeyRef::split_trailer(self.data.trailer())
                .ok_or_else(|| self.table.corrupt(self.data_offset, Damage::Entry))?;
            self.kind = kind;
            Ok(())
        });
        if settled.is_err() {
            self.data.leave();
        }
        settled
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Direction {
    Forward,
    Backward,
}

impl ReadAhead {
    /// The framed bytes of a block, if the range has all of them.
    fn find(&self, handle: BlockHandle) -> Option<&[u8]> {
        let from = usize::try_from(handle.offset.checked_sub(self.start)?).ok()?;
        self.bytes
            .get(from..from.checked_add(handle.length as usize)?)
    }

    /// Reads the range that begins (or, going back, ends) with `handle`. False if that fails: the
    /// caller then reads the block alone and reports the error of that read.
    fn load(&mut self, table: &Table, handle: BlockHandle, direction: Direction) -> bool {
        let Some(block_end) = handle.end() else {
            return false;
        };
        let bytes = u64::from(self.next_bytes);
        let (start, end) = match direction {
            Direction::Forward => (
                handle.offset,
                (handle.offset.saturating_add(bytes)).min(table.data_end()),
            ),
            Direction::Backward => (block_end.saturating_sub(bytes), block_end),
        };
        let length = usize::try_from(end.saturating_sub(start)).unwrap_or(0);
        self.start = start;
        if self.bytes.len() < length {
            self.bytes = vec![0; length];
        }
        self.bytes.truncate(length);
        let read = table.object().read_at(start, &mut self.bytes).is_ok();
        if !read {
            self.bytes.clear();
        }
        read
    }
}

#[cfg(test)]
mod tests;
