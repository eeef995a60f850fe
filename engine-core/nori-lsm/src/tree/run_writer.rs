//! Writes sorted entries as the tables of one run.
//!
//! **Invariant: nothing refers to the tables and their value files until they are installed.** A
//! job that is given up hands them to the garbage; after a crash they are orphans, which the next
//! open deletes.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use nori_env::ObjectId;
use nori_sstable::{InternalKeyRef, RangeTombstones, SeqNo, TableBuilder, TableMeta};

use crate::base::keys;
use crate::base::options::Options;
use crate::tree::guards::Slots;
use crate::tree::levels::Levels;
use crate::tree::table_file::TableFile;
use crate::tree::value_file::ValueFiles;
use crate::tree::value_writer::{self, Refs, ValueWriter};
use crate::tree::{Tree, horizon};
use crate::{Error, LEVEL_MAX};

/// Tables under construction.
pub(crate) struct RunWriter {
    /// A table is cut once it reaches this.
    cut_bytes: u64,
    /// No table crosses one of these.
    guards: Slots,
    /// A table of at least `border_bytes` ends at these keys, so that it overlaps only one slot of
    /// the level below. It also ends where its keyspace ends.
    borders: Slots,
    border_bytes: u64,
    /// The first key that the table under construction may not hold, and the first border in it.
    guard: Option<Bytes>,
    border: Option<Bytes>,
    /// Bits of a filter for each key, where they differ from the options'.
    filter_bits: Option<u32>,
    /// The [horizon] of all its tables, if one is known.
    horizon: Option<SeqNo>,
    /// Range tombstones of the whole run; each table gets its part.
    ranges: RangeTombstones,
    /// Where the table under construction begins: after everything in the tables before.
    from: Vec<u8>,
    values: ValueWriter,
    builder: Option<Box<TableBuilder>>,
    /// The numbers of all tables so far, the one under construction included.
    numbers: Vec<u64>,
    done: Vec<(u64, TableMeta, Refs)>,
}

impl RunWriter {
    pub(crate) fn new(cut_bytes: u64) -> Self {
        Self {
            cut_bytes,
            guards: Slots::default(),
            borders: Slots::default(),
            border_bytes: (cut_bytes / BORDER_FRACTION).max(1),
            guard: None,
            border: None,
            filter_bits: None,
            horizon: None,
            ranges: RangeTombstones::default(),
            from: Vec::new(),
            values: ValueWriter::default(),
            builder: None,
            numbers: Vec::new(),
            done: Vec::new(),
        }
    }

    /// Cuts tables at the guards of `level`, which is not level 0. Tables of at least
    /// `border_bytes` are also cut at the guards of the level below.
    pub(crate) fn for_level(mut self, levels: &Levels, level: u8) -> Self {
        self.guards = levels.slots(level).clone();
        if level < LEVEL_MAX {
            self.borders = levels.slots(level + 1).clone();
        }
        self
    }

    /// Cuts tables at the guards of `level`, which is not level 0, unless the table would be too
    /// small.
    pub(crate) fn above_level(mut self, levels: &Levels, level: u8, options: &Options) -> Self {
        self.borders = levels.slots(level).clone();
        let least = u64::from(options.table.block_bytes);
        self.border_bytes = (options.table_bytes / BORDER_FRACTION).max(least);
        self
    }

    /// Takes `bits` for each key in the filter.
    pub(crate) const fn with_filter(mut self, bits: u32) -> Self {
        self.filter_bits = Some(bits);
        self
    }

    /// Gives the tables a [horizon].
    pub(crate) const fn with_horizon(mut self, horizon: SeqNo) -> Self {
        self.horizon = Some(horizon);
        self
    }

    /// `files` are the value files of the sources; values in `reclaimed` are moved to other files.
    pub(crate) fn with_values(mut self, files: Arc<ValueFiles>, reclaimed: BTreeSet<u64>) -> Self {
        self.values = ValueWriter::new(files, reclaimed);
        self
    }

    /// Gives the tables these range tombstones too.
    pub(crate) fn with_ranges(mut self, ranges: RangeTombstones) -> Self {
        self.ranges = ranges;
        self
    }

    /// Adds the versions of one key, the newest first, all to one table. Keys ascend, and none
    /// comes twice.
    pub(crate) fn add_versions<'a>(
        &mut self,
        tree: &Tree,
        mut versions: impl Iterator<Item = (InternalKeyRef<'a>, &'a [u8])>,
    ) -> Result<(), Error> {
        let Some((newest, value)) = versions.next() else {
            return Ok(());
        };
        self.cut_before(tree, newest.user)?;
        self.put(tree, newest, value)?;
        for (key, value) in versions {
            self.put(tree, key, value)?;
        }
        self.cut_if_full(newest.user)
    }

    /// Adds an entry; keys ascend, and no user key comes twice.
    pub(crate) fn add(
        &mut self,
        tree: &Tree,
        key: &InternalKeyRef<'_>,
        value: &[u8],
    ) -> Result<(), Error> {
        self.cut_before(tree, key.user)?;
        self.put(tree, *key, value)?;
        self.cut_if_full(key.user)
    }

    fn put(&mut self, tree: &Tree, key: InternalKeyRef<'_>, value: &[u8]) -> Result<(), Error> {
        self.builder(tree)?;
        let (key, stored) = self.values.place(tree, key, value)?;
        let builder = self.builder.as_mut().expect("it was just made");
        Ok(builder.add(&key, stored)?)
    }

    /// Ends the table under construction if `key` does not belong in it.
    fn cut_before(&mut self, tree: &Tree, key: &[u8]) -> Result<(), Error> {
        let is_past = |border: &Option<Bytes>| border.as_ref().is_some_and(|at| **at <= *key);
        if let Some(builder) = &self.builder {
            if is_past(&self.guard) {
                self.end_slots(tree, Some(key))?;
            } else if is_past(&self.border) {
                if builder.size_estimate() >= self.border_bytes {
                    // Range tombstones after the border belong to the next table.
                    let border = self.border.take();
                    self.cut(border.as_deref())?;
                } else {
                    self.border = self.border_after(key);
                }
            }
        } else {
            self.end_slots(tree, Some(key))?;
        }
        if self.builder.is_none() {
            self.guard = self.guards.guards().get(self.guards.of(key)).cloned();
            self.border = self.border_after(key);
        }
        Ok(())
    }

    /// The first border after `key`: of a slot below, or of its keyspace.
    fn border_after(&self, key: &[u8]) -> Option<Bytes> {
        let end = keys::end_of(keys::id_of(key));
        let slot = self.borders.guards().get(self.borders.of(key));
        slot.into_iter().cloned().chain([end]).min()
    }

    /// Ends the table under construction. Each later slot before that of `to` gets a table of its
    /// own if it has range tombstones.
    fn end_slots(&mut self, tree: &Tree, to: Option<&[u8]>) -> Result<(), Error> {
        if self.ranges.is_empty() {
            return self.cut(None);
        }
        loop {
            let guard = self.guards.guards().get(self.guards.of(&self.from));
            let guard = guard.filter(|guard| to.is_none_or(|to| **guard <= *to));
            let guard = guard.cloned();
            let bound = guard.as_deref().or(to);
            let is_empty = self.ranges.clip(Some(&self.from), bound).is_empty();
            match guard {
                Some(guard) => {
                    if !is_empty {
                        self.builder(tree)?;
                    }
                    self.cut(Some(&guard))?;
                    self.from.clear();
                    self.from.extend_from_slice(&guard);
                }
                None if to.is_some() => return Ok(()),
                None => {
                    if !is_empty {
                        self.builder(tree)?;
                    }
                    return self.cut(None);
                }
            }
        }
    }

    fn cut_if_full(&mut self, last: &[u8]) -> Result<(), Error> {
        let size = self.builder.as_ref().map(|builder| builder.size_estimate());
        if size.is_some_and(|size| size >= self.cut_bytes) {
            self.cut(Some(&keys::successor(last)))
        } else {
            Ok(())
        }
    }

    /// The table under construction.
    fn builder(&mut self, tree: &Tree) -> Result<&mut TableBuilder, Error> {
        let builder = match self.builder.take() {
            Some(builder) => builder,
            None => {
                let number = tree.next_table_number();
                self.numbers.push(number);
                let mut builder = Box::new(tree.build_table(number, self.filter_bits)?);
                if let Some(seqno) = self.horizon {
                    horizon::store(&mut builder, seqno)?;
                }
                builder
            }
        };
        Ok(self.builder.insert(builder))
    }

    /// Finishes the table under construction; all that is in it lies before `to`.
    fn cut(&mut self, to: Option<&[u8]>) -> Result<(), Error> {
        if let Some(mut builder) = self.builder.take() {
            for tombstone in self.ranges.clip(Some(&self.from), to).iter() {
                builder.add_range_tombstone(&tombstone)?;
            }
            if let Some(to) = to {
                self.from.clear();
                self.from.extend_from_slice(to);
            }
            let number = *self.numbers.last().expect("a builder has a number");
            self.done
                .push((number, builder.finish()?, self.values.take_refs()));
        }
        Ok(())
    }

    /// Finishes and opens all tables; they are durable now.
    pub(crate) fn finish(&mut self, tree: &Tree) -> Result<Vec<Arc<TableFile>>, Error> {
        self.end_slots(tree, None)?;
        let files = self.values.finish(tree)?;
        self.done
            .iter()
            .map(|(number, meta, refs)| {
                tree.open_table(*number, meta, value_writer::resolve(refs, &files))
            })
            .collect()
    }

    /// All tables and value files.
    pub(crate) fn objects(&self) -> Vec<ObjectId> {
        let tables = self.numbers.iter().map(|number| ObjectId::table(*number));
        tables.chain(self.values.objects()).collect()
    }

    /// Whether it has begun no table.
    pub(crate) const fn is_empty(&self) -> bool {
        self.numbers.is_empty()
    }

    /// Bytes of all tables and value files that are finished.
    pub(crate) fn bytes(&self) -> u64 {
        let tables = self.done.iter().map(|(_, meta, _)| meta.size);
        tables.sum::<u64>() + self.values.bytes()
    }

    /// What was written to value files.
    pub(crate) const fn values(&self) -> &ValueWriter {
        &self.values
    }

    /// A writer for the same entries in other tables. It takes over the value files of `tables`,
    /// which this one has written.
    pub(crate) fn successor(&mut self, tables: &[Arc<TableFile>]) -> Self {
        let refs = tables.iter().flat_map(|table| table.refs.iter().cloned());
        let values = self.values.successor(refs);
        Self {
            values,
            ..Self::new(self.cut_bytes)
        }
    }
}

impl fmt::Debug for RunWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RunWriter")
            .field("numbers", &self.numbers)
            .finish_non_exhaustive()
    }
}

/// A table is cut at a border once it has reached its target size divided by this number.
const BORDER_FRACTION: u64 = 32;
