//! Where a store keeps its data, for tools that draw or explain it.

use alloc::vec::Vec;
use core::ops::RangeInclusive;

use bytes::Bytes;
use nori_sstable::SeqNo;

use crate::Error;
use crate::base::keys;

/// A point-in-time description of a store's memtables, tables and slots, as returned by
/// [`Lsm::layout`](crate::Lsm::layout).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Layout {
    /// The active memtable, followed by the memtables that are waiting to be flushed, newest first.
    pub memtables: Vec<MemtableLayout>,
    /// The live tables, level 0 first.
    pub tables: Vec<TableLayout>,
    /// The slots of the last level, in key order.
    pub slots: Vec<SlotLayout>,
}

/// A memtable in a [`Layout`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemtableLayout {
    /// The size in bytes: keys, values and a fixed overhead per entry.
    pub bytes: u64,
    /// The sequence numbers of the memtable's writes, or `None` if it is empty.
    pub seqnos: Option<RangeInclusive<SeqNo>>,
}

/// A live table in a [`Layout`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct TableLayout {
    /// The table number, which is part of its object name.
    pub number: u64,
    /// The level that contains the table.
    pub level: u8,
    /// The index of the table's sorted run within the level, where 0 is the oldest run.
    pub lane: u32,
    /// The size of the table in bytes.
    pub bytes: u64,
    /// The number of entries, including tombstones.
    pub entries: u64,
    /// The smallest key.
    pub smallest: TreeKey,
    /// The largest key, or the end of a range deletion.
    pub largest: TreeKey,
    /// The sequence number of the newest write in the table.
    pub newest: SeqNo,
}

/// A slot in a [`Layout`], with its access counters.
///
/// A slot is the key range between two adjacent boundary keys, called guards. The counters are
/// halved as they age.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct SlotLayout {
    /// The guard at which the slot starts. For the first slot, this is the empty key.
    pub from: TreeKey,
    /// The topmost level that the guard divides. It also divides all lower levels.
    pub level: u8,
    /// The number of bytes flushed into the slot.
    pub written_bytes: u64,
    /// The number of lookups that reached the slot's tables, estimated by sampling.
    pub gets: u64,
}

/// A key together with its keyspace. Keys sort as they do in the LSM tree: by keyspace, then by
/// key.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct TreeKey {
    /// The ID of the keyspace. The default keyspace has ID 0.
    pub keyspace: u16,
    /// The user key.
    pub key: Bytes,
}

/// The progress of a flush or a compaction, as returned by [`Job::progress`](crate::Job::progress).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct JobProgress {
    /// The numbers of the tables that the job replaces. Empty for a flush.
    pub inputs: Vec<u64>,
    /// The level that the job writes to.
    pub level: u8,
    /// The next key that the job will read. For a compaction, this is `None` before the first step.
    pub next: Option<TreeKey>,
}

/// A memtable or table that a lookup searches, as returned by
/// [`Lsm::explain`](crate::Lsm::explain).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Probe {
    /// The table number, or `None` for a memtable.
    pub table: Option<u64>,
    /// The offset of the block that may contain the key. `None` for a memtable, or if the table's
    /// filter excludes the key or its index cannot be read.
    pub block: Option<u64>,
    /// The sequence number of the key's newest entry in this memtable or table, if it has one.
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
