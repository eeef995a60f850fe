//! Where a store keeps its data, for tools that draw or explain it.

use alloc::vec::Vec;
use core::ops::RangeInclusive;

use bytes::Bytes;
use nori_sstable::SeqNo;

use crate::Error;
use crate::base::keys;

/// The memtables, tables and slots of a store at one moment; see [`Lsm::layout`](crate::Lsm::layout).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Layout {
    /// The active memtable, then those that wait for their flush, the newest first.
    pub memtables: Vec<MemtableLayout>,
    /// The live tables, level 0 first.
    pub tables: Vec<TableLayout>,
    /// The slots of the last level, ascending.
    pub slots: Vec<SlotLayout>,
}

/// A memtable.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemtableLayout {
    /// Keys, values and a fixed overhead per entry.
    pub bytes: u64,
    /// Its writes; `None` if it is empty.
    pub seqnos: Option<RangeInclusive<SeqNo>>,
}

/// A live table.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct TableLayout {
    /// The number in its object's name.
    pub number: u64,
    /// Its level.
    pub level: u8,
    /// How many runs of its level are older than its own.
    pub lane: u32,
    /// Its size.
    pub bytes: u64,
    /// Its entries, tombstones included.
    pub entries: u64,
    /// Its first key.
    pub smallest: TreeKey,
    /// Its last key, or the end of a deleted range.
    pub largest: TreeKey,
    /// Its newest write.
    pub newest: SeqNo,
}

/// The keys from one guard to the next, and their heat. The counts are halved as they age.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct SlotLayout {
    /// Its guard; the empty key for the first slot.
    pub from: TreeKey,
    /// The guard cuts this level and all below it.
    pub level: u8,
    /// Bytes flushed into it.
    pub written_bytes: u64,
    /// Look-ups that reached its tables, estimated from a sample.
    pub gets: u64,
}

/// A key and its keyspace, in the order of the tree.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct TreeKey {
    /// The number of the keyspace; 0 is the default one.
    pub keyspace: u16,
    /// The key as its writer named it.
    pub key: Bytes,
}

/// How far a flush or a compaction has come; see [`Job::progress`](crate::Job::progress).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct JobProgress {
    /// The numbers of the tables that it replaces. A flush has none.
    pub inputs: Vec<u64>,
    /// The level that it writes.
    pub level: u8,
    /// The key that it reads next. A compaction has none before its first step.
    pub next: Option<TreeKey>,
}

/// One place in which a read looks; see [`Lsm::explain`](crate::Lsm::explain).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Probe {
    /// The number of the table; `None` for a memtable.
    pub table: Option<u64>,
    /// The offset of the block for the key. `None` for a memtable, if the table's filter rules the
    /// key out, and if its index cannot be read.
    pub block: Option<u64>,
    /// The newest entry for the key in this place.
    pub found: Result<Option<SeqNo>, Error>,
}

impl TreeKey {
    pub(crate) fn of(stored: &[u8]) -> Self {
        Self {
            keyspace: keys::id_of(stored),
            key: Bytes::copy_from_slice(keys::user_key(stored)),
        }
    }
}
