//! The newest entries of a log, in memory.
//!
//! **Invariant: the batches follow one another without a gap, and entries appended since the last
//! batch follow in `open`.** A batch holds entries that were appended or arrived together. It is
//! written, sent, stored and applied as it is, and shared by all outputs that carry it. Entries are
//! copied only when a requested range is not exactly one batch. Batches are dropped whole, the
//! oldest first.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use norikv_types::{LogIndex, Threshold};

use crate::protocol::{Buffers, Entries, Entry};

/// Consecutive entries up to the end of the log.
#[derive(Debug, Default)]
pub(crate) struct Recent {
    batches: VecDeque<Batch>,
    /// Entries that were appended locally and are not in a batch yet.
    open: Vec<Entry>,
    /// The size of the entries in `open`.
    open_bytes: u64,
    /// The size of all entries.
    bytes: u64,
    buffers: Buffers,
}

/// One or more entries that were appended or received together.
#[derive(Debug)]
struct Batch {
    first: LogIndex,
    last: LogIndex,
    bytes: u64,
    entries: Entries,
    /// Whether the buffer is one of `buffers`.
    own: bool,
}

impl Batch {
    fn new(entries: Entries, bytes: u64, own: bool) -> Self {
        let (first, last) = match (entries.first(), entries.last()) {
            (Some(first), Some(last)) => (first.index, last.index),
            _ => unreachable!("a batch has an entry"),
        };
        Self {
            first,
            last,
            bytes,
            entries,
            own,
        }
    }

    /// The batch's entries that are within `from..=to`.
    fn part(&self, from: LogIndex, to: LogIndex) -> &[Entry] {
        part(&self.entries, self.first, from, to)
    }
}

impl Recent {
    /// The entries that a log begins with.
    pub(crate) fn new(entries: Vec<Entry>) -> Self {
        let mut recent = Self::default();
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for entry in entries {
            bytes += entry.size();
            batch.push(entry);
            if bytes >= PIECE_BYTES.get() {
                // `collect` allocates exactly the capacity that the batch needs.
                recent.append(batch.drain(..).collect(), false);
                bytes = 0;
            }
        }
        if !batch.is_empty() {
            recent.append(batch.drain(..).collect(), false);
        }
        recent
    }

    /// Appends one entry.
    pub(crate) fn push(&mut self, entry: Entry) {
        let size = entry.size();
        self.open_bytes += size;
        self.bytes += size;
        self.open.push(entry);
    }

    /// Appends a batch.
    fn append(&mut self, entries: Entries, own: bool) {
        let bytes = entries.iter().map(Entry::size).sum();
        self.bytes += bytes;
        self.batches.push_back(Batch::new(entries, bytes, own));
    }

    /// Appends a non-empty batch of received entries as it is.
    pub(crate) fn extend(&mut self, entries: Entries) {
        self.close();
        self.append(entries, false);
    }

    /// Drops the entries above `keep`.
    pub(crate) fn truncate(&mut self, keep: LogIndex) {
        self.close();
        while let Some(batch) = self.batches.pop_back_if(|batch| batch.last > keep) {
            self.bytes -= batch.bytes;
            let kept = batch.part(batch.first, keep);
            if !kept.is_empty() {
                let kept = self.buffers.fill(kept.len(), kept.iter().cloned());
                self.append(kept, true);
            }
            self.recycle(batch);
        }
    }

    /// Drops the oldest batches while more than `bytes_max` bytes are held. Only batches that end
    /// at or below `settled` are dropped.
    pub(crate) fn evict(&mut self, settled: LogIndex, bytes_max: u64) {
        while self.bytes > bytes_max
            && let Some(batch) = self.batches.pop_front_if(|batch| batch.last <= settled)
        {
            self.bytes -= batch.bytes;
            self.recycle(batch);
        }
    }

    /// Drops the batches that end at or below `index`.
    pub(crate) fn compact(&mut self, index: LogIndex) {
        self.close();
        self.evict(index, 0);
    }

    /// Drops everything.
    pub(crate) fn clear(&mut self) {
        self.batches.clear();
        self.open.clear();
        (self.open_bytes, self.bytes) = (0, 0);
    }

    /// Frees spare capacity.
    pub(crate) fn trim(&mut self) {
        self.batches.shrink_to_fit();
        self.open.shrink_to_fit();
        self.buffers = Buffers::default();
    }

    /// Clears buffers that are no longer in use.
    pub(crate) fn sweep(&mut self) {
        self.buffers.sweep();
    }

    /// The first entry.
    pub(crate) fn first(&self) -> Option<LogIndex> {
        match self.batches.front() {
            Some(batch) => Some(batch.first),
            None => self.open.first().map(|entry| entry.index),
        }
    }

    /// The entries `from..=to`.
    pub(crate) fn iter(&self, from: LogIndex, to: LogIndex) -> impl Iterator<Item = &Entry> {
        let batches = self.batches.range(self.position(from)..);
        let open_from = self.open.first().map_or(from, |entry| entry.index);
        batches
            .take_while(move |batch| batch.first <= to)
            .flat_map(move |batch| batch.part(from, to))
            .chain(part(&self.open, open_from, from, to))
    }

    /// Bytes of the commands in `from..=to`.
    pub(crate) fn command_bytes(&self, from: LogIndex, to: LogIndex) -> u64 {
        match self.batches.get(self.position(from)) {
            Some(batch) if batch.first == from && batch.last == to => {
                batch.bytes - batch.entries.len() as u64 * Entry::OVERHEAD
            }
            _ => self.iter(from, to).map(|entry| entry.payload.size()).sum(),
        }
    }

    /// The entries `from..=to`, which must be in memory.
    pub(crate) fn share(&mut self, from: LogIndex, to: LogIndex) -> Entries {
        self.close();
        match self.batches.get(self.position(from)) {
            Some(batch) if batch.first == from && batch.last == to => batch.entries.clone(),
            _ => self.gather(from, to),
        }
    }

    /// The last index of the first chunk of `from..=to`, which must be in memory. A chunk ends at
    /// the first batch boundary after about [`PIECE_BYTES`], or at `to`.
    pub(crate) fn piece_end(&self, from: LogIndex, to: LogIndex) -> LogIndex {
        let mut bytes = 0;
        let batches = self.batches.range(self.position(from)..);
        for batch in batches.take_while(|batch| batch.last < to) {
            bytes += batch.bytes;
            if bytes >= PIECE_BYTES.get() {
                return batch.last;
            }
        }
        to
    }

    /// Returns the entries `from..=to`, which must be in memory and no longer needed there. Drops
    /// their batches and all earlier batches.
    pub(crate) fn release(&mut self, from: LogIndex, to: LogIndex) -> Entries {
        let is_exact_batch =
            |batch: &mut Batch| batch.first == from && batch.last == to && !batch.own;
        if let Some(batch) = self.batches.pop_front_if(is_exact_batch) {
            self.bytes -= batch.bytes;
            return batch.entries;
        }
        let entries = self.share(from, to);
        self.evict(to, 0);
        entries
    }

    /// Returns the longest prefix of `from..=to` that fits in `bytes_max`, and its size. The prefix
    /// has at least one entry. The entries must be in memory.
    pub(crate) fn share_prefix(
        &mut self,
        from: LogIndex,
        to: LogIndex,
        bytes_max: u64,
    ) -> (Entries, u64) {
        self.close();
        if let Some(batch) = self.batches.get(self.position(from))
            && batch.first == from
            && batch.last == to
            && batch.bytes <= bytes_max
        {
            return (batch.entries.clone(), batch.bytes);
        }
        let (mut bytes, mut end) = (0, from.prev());
        for entry in self.iter(from, to) {
            if bytes > 0 && bytes + entry.size() > bytes_max {
                break;
            }
            bytes += entry.size();
            end = entry.index;
        }
        (self.share(from, end), bytes)
    }

    /// Turns the open entries into a batch.
    fn close(&mut self) {
        if !self.open.is_empty() {
            let entries = self.buffers.fill(self.open.len(), self.open.drain(..));
            let bytes = core::mem::take(&mut self.open_bytes);
            self.batches.push_back(Batch::new(entries, bytes, true));
        }
    }

    /// A copy of entries that are not exactly one batch.
    fn gather(&mut self, from: LogIndex, to: LogIndex) -> Entries {
        let count = usize::try_from(to.next().0 - from.0).unwrap_or(usize::MAX);
        let batches = self.batches.range(self.position(from)..);
        let parts = batches
            .take_while(|batch| batch.first <= to)
            .flat_map(|batch| batch.part(from, to));
        let entries = self.buffers.fill(count, parts.cloned());
        self.buffers.give_back(entries.clone());
        entries
    }

    /// The position of the batch that contains `index`, or the number of batches if `index` is
    /// above all of them. Checks the newest batches first, because most lookups are for them.
    fn position(&self, index: LogIndex) -> usize {
        let newer = self.batches.iter().rev();
        let newer = newer
            .take_while(|batch| batch.last >= index)
            .take(LINEAR_SCAN_MAX);
        match newer.count() {
            LINEAR_SCAN_MAX => self.batches.partition_point(|batch| batch.last < index),
            count => self.batches.len() - count,
        }
    }

    fn recycle(&mut self, batch: Batch) {
        if batch.own {
            self.buffers.give_back(batch.entries);
        }
    }
}

/// The entries `from..=to` of `entries`, whose first index is `first`.
fn part(entries: &[Entry], first: LogIndex, from: LogIndex, to: LogIndex) -> &[Entry] {
    let offset = |index: LogIndex| {
        let offset = usize::try_from(index.0.saturating_sub(first.0)).unwrap_or(usize::MAX);
        offset.min(entries.len())
    };
    entries.get(offset(from)..offset(to.next())).unwrap_or(&[])
}

/// The number of newest batches that are scanned linearly before the rest is searched.
const LINEAR_SCAN_MAX: usize = 4;

/// The chunk size for long runs of entries. It splits restored entries into batches, and entries
/// that are committed at once into chunks to apply.
const PIECE_BYTES: Threshold<u64> = Threshold::new("raft_piece_bytes", 512 << 10);

#[cfg(test)]
mod tests;
