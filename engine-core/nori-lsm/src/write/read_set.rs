//! The keys and ranges that a transaction has read, and whether two snapshots differ in them.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use core::ops::Bound::{Excluded, Included, Unbounded};

use bytes::Bytes;
use nori_sstable::SeqNo;
use norikv_types::WallMs;

use crate::Error;
use crate::base::keys;
use crate::memory::batch::{self, Batch, WriteKind};
use crate::read::cursor::Cursor;
use crate::read::snapshot::Snapshot;
use crate::read::view::View;
use crate::tree::levels::Levels;
use crate::tree::table_file::TableFile;

/// The keys and ranges of the tree that were read.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReadSet {
    keys: BTreeSet<Bytes>,
    /// The end of each range by its start; disjoint.
    ranges: BTreeMap<Bytes, Bytes>,
    /// When the first of the values that were read expires.
    pub(crate) expires_at: Option<WallMs>,
}

impl ReadSet {
    pub(crate) fn add_key(&mut self, key: Bytes) {
        if !self.is_in_range(&key) {
            self.keys.insert(key);
        }
    }

    /// Adds the keys from `start` on and before `end`.
    pub(crate) fn add_range(&mut self, mut start: Bytes, mut end: Bytes) {
        if start >= end {
            return;
        }
        // Merge it with the ranges that it touches.
        while let Some((from, to)) = self.ranges.range(..=end.clone()).next_back()
            && *to >= start
        {
            let from = from.clone();
            let to = self.ranges.remove(&from).expect("it was just found");
            start = start.min(from);
            end = end.max(to);
        }
        self.ranges.insert(start, end);
    }

    pub(crate) fn extend(&mut self, other: Self) {
        self.keys.extend(other.keys);
        for (start, end) in other.ranges {
            self.add_range(start, end);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.keys.is_empty() && self.ranges.is_empty()
    }

    fn is_in_range(&self, key: &[u8]) -> bool {
        let mut before = self.ranges.range::<[u8], _>((Unbounded, Included(key)));
        before.next_back().is_some_and(|(_, end)| *key < **end)
    }

    fn contains(&self, key: &[u8]) -> bool {
        self.keys.contains(key) || self.is_in_range(key)
    }

    /// Whether any key of it lies at or after `start` and before `end`.
    fn overlaps(&self, start: &[u8], end: &[u8]) -> bool {
        let key = self
            .keys
            .range::<[u8], _>((Included(start), Unbounded))
            .next();
        let range = self
            .ranges
            .range::<[u8], _>((Unbounded, Excluded(end)))
            .next_back();
        key.is_some_and(|key| **key < *end) || range.is_some_and(|(_, to)| *start < **to)
    }

    /// Whether `later` and `earlier` differ in this set. Ranges are compared only where tables or
    /// memtables were added or removed. Comparing seqnos is not enough: ingested tables may have an
    /// older seqno, and compactions drop tombstones.
    pub(crate) fn differs(&self, earlier: &Snapshot, later: &Snapshot) -> Result<bool, Error> {
        let (old, new) = (&earlier.pin.view(), &later.pin.view());
        if self.is_written_in(new, earlier.seqno) {
            return Ok(true);
        }
        // Both the flush of a memtable and an ingestion change the levels.
        if Arc::ptr_eq(&old.levels, &new.levels) {
            return Ok(false);
        }
        for key in &self.keys {
            if earlier.version(key)? != later.version(key)? {
                return Ok(true);
            }
        }
        if self.ranges.is_empty() {
            return Ok(false);
        }
        for range in self.rewritten(old, new)?.ranges {
            if differs_in(range, earlier, later)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The parts of its ranges in which `new` lacks a table or memtable of `old`, or has a further
    /// table.
    fn rewritten(&self, old: &View, new: &View) -> Result<Self, Error> {
        let mut parts = Self::default();
        let (before, after) = (tables(&old.levels), tables(&new.levels));
        let removed = before
            .iter()
            .filter(|(number, _)| !after.contains_key(number));
        let added = after
            .iter()
            .filter(|(number, _)| !before.contains_key(number));
        for (_, file) in removed.chain(added) {
            let meta = file.meta();
            let table_end = keys::successor(&meta.largest);
            let ranges = self.ranges.range(..table_end.clone()).rev();
            for (start, end) in ranges.take_while(|(_, end)| **end > meta.smallest) {
                let (start, end) = (start.max(&meta.smallest), end.min(&table_end));
                if let Some((start, end)) = affected_range(file, start, end)? {
                    parts.add_range(start, end);
                }
            }
        }
        let flushed = |id| new.memtables().all(|kept| kept.id != id);
        for memtable in old.memtables().filter(|memtable| flushed(memtable.id)) {
            for (start, end) in &self.ranges {
                if let Some((first, last)) = memtable.keys_in(start, end) {
                    parts.add_range(Bytes::copy_from_slice(first), keys::successor(last));
                }
            }
        }
        Ok(parts)
    }

    /// Whether a range of `ranges` holds any key of this set.
    pub(crate) fn overlaps_any(&self, ranges: &Self) -> bool {
        let mut ranges = ranges.ranges.iter();
        ranges.any(|(start, end)| self.overlaps(start, end))
    }

    /// Whether the memtables of `view` hold a write to this set after `since`.
    pub(crate) fn is_written_in(&self, view: &View, since: SeqNo) -> bool {
        let memtables = || view.memtables().filter(|memtable| memtable.last() > since);
        let is_new = |seqno: Option<SeqNo>| seqno.is_some_and(|seqno| seqno > since);
        memtables().any(|memtable| {
            let covering = |key: &[u8]| memtable.ranges().covering(key, SeqNo::MAX);
            let newest = |key: &[u8]| memtable.newest(key).map(|it| it.seqno);
            self.keys
                .iter()
                .any(|key| is_new(newest(key)) || is_new(covering(key)))
                || self
                    .ranges
                    .iter()
                    .any(|(start, end)| memtable.is_written_in(start, end, since))
        })
    }

    /// Whether a staged batch writes to this set.
    pub(crate) fn is_written_by(&self, sealed: &[u8]) -> bool {
        let mut is_written = false;
        batch::for_each(sealed, |_, kind, key, value| {
            is_written |= self.is_hit(kind, key, value);
        });
        is_written
    }

    /// Whether a batch that is not staged yet writes to this set.
    pub(crate) fn would_be_written_by(&self, batch: &Batch) -> bool {
        batch.any(|kind, key, value| self.is_hit(kind, key, value))
    }

    fn is_hit(&self, kind: WriteKind, key: &[u8], value: &[u8]) -> bool {
        match kind {
            WriteKind::Version(_) => self.contains(key),
            WriteKind::RangeDelete => self.overlaps(key, value),
        }
    }
}

/// The tables of `levels` by number.
fn tables(levels: &Levels) -> BTreeMap<u64, &TableFile> {
    let tables = levels.runs().flat_map(|run| &run.tables);
    tables.map(|table| (table.number, &**table)).collect()
}

/// The part of `start..end` on which `file` has an effect. A small table may span several keyspaces
/// and have one key in each.
fn affected_range(
    file: &TableFile,
    start: &Bytes,
    end: &Bytes,
) -> Result<Option<(Bytes, Bytes)>, Error> {
    if file.meta().range_tombstones > 0 {
        return Ok(Some((start.clone(), end.clone())));
    }
    let mut iter = file.table.iter();
    iter.seek(start, SeqNo::MAX)?;
    if !iter.is_valid() || *iter.key().user >= **end {
        return Ok(None);
    }
    let first = Bytes::copy_from_slice(iter.key().user);
    iter.seek_before(end, SeqNo::MAX)?;
    Ok(Some((first, keys::successor(iter.key().user))))
}

fn differs_in(range: (Bytes, Bytes), earlier: &Snapshot, later: &Snapshot) -> Result<bool, Error> {
    let mut before = Cursor::new(earlier, range.clone());
    let mut after = Cursor::new(later, range);
    let (mut is_before, mut is_after) = (before.first()?, after.first()?);
    while is_before && is_after {
        if before.tree_key() != after.tree_key() || before.version() != after.version() {
            return Ok(true);
        }
        (is_before, is_after) = (before.next()?, after.next()?);
    }
    Ok(is_before || is_after)
}
