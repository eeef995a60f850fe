//! Cuts the records of a text into chunks, and each chunk into one part for each lane.
//!
//! **Invariant: the chunks of a file depend only on the file, the cluster's number of groups and
//! where the first one begins.** Progress is saved between chunks, so a continued run sends the same
//! batches under the same names. **All records of a key are in one lane, and all keys of a lane in
//! one group.**

use std::collections::BTreeMap;

use norikv_api::batch::group_of;
use norikv_placement::shard_of;
use xxhash_rust::xxh3::xxh3_64;

use super::frame::Place;
use super::text::Held;

/// Consecutive records.
#[derive(Debug)]
pub(super) struct Chunk {
    groups: usize,
    /// The records of each lane, in their order.
    pub(super) parts: BTreeMap<usize, Vec<Placed>>,
    /// Records that could not be read.
    pub(super) unreadable: u64,
    /// The position after the last record; `None` while there is none.
    pub(super) end: Option<Place>,
    records: usize,
    bytes: usize,
}

/// A record, and where it is in the text.
#[derive(Debug)]
pub(super) struct Placed {
    /// The line in which it begins.
    pub(super) line: u64,
    /// Its end, which identifies it within a run.
    pub(super) offset: u64,
    pub(super) held: Held,
}

impl Chunk {
    /// An empty chunk for a cluster of `groups` groups.
    pub(super) fn new(groups: usize) -> Self {
        Self {
            groups: groups.max(1),
            parts: BTreeMap::new(),
            unreadable: 0,
            end: None,
            records: 0,
            bytes: 0,
        }
    }

    /// Adds the record that begins in `line` and ends before `end`; `None` if it is unreadable.
    pub(super) fn add(&mut self, line: u64, end: Place, held: Option<Held>) {
        self.end = Some(end);
        self.records += 1;
        let Some(held) = held else {
            self.unreadable += 1;
            return;
        };
        let (key, offset) = (&held.record.key, end.offset);
        self.bytes += key.len() + held.record.value.len();
        let each = self.lanes() / self.groups;
        let own = usize::try_from(xxh3_64(key) % each as u64).unwrap_or(0);
        let lane = group_of(shard_of(key), self.groups) * each + own;
        let part = self.parts.entry(lane).or_default();
        part.push(Placed { line, offset, held });
    }

    /// Returns the records so far, and begins the next chunk.
    pub(super) fn take(&mut self) -> Self {
        std::mem::replace(self, Self::new(self.groups))
    }

    /// Whether the next record belongs to the next chunk.
    pub(super) fn is_full(&self) -> bool {
        self.records >= self.lanes() * RECORDS_A_LANE || self.bytes >= BYTES
    }

    /// The number of lanes: the same for each group.
    pub(super) fn lanes(&self) -> usize {
        LANES_MIN.next_multiple_of(self.groups)
    }
}

/// Lanes are written concurrently, so a group has several entries under way.
const LANES_MIN: usize = 64;
/// Records of a full chunk for each lane. The parts vary, and nearly all stay within the 128 writes
/// of a log entry.
const RECORDS_A_LANE: usize = 100;
/// Bytes of keys and values that fill a chunk. With the longest record they are far below what the
/// reader may hold, or it would wait for a chunk that waits for it.
const BYTES: usize = 8 << 20;
