//! Tracks which of a group's log entries are still needed, and their size.
//!
//! **Invariant: an entry is released only when it is applied and flushed**, so a restart replays
//! whatever the storage lost. Slow followers may need the newest of these entries, so the log keeps
//! as many as the bounds allow.

use alloc::collections::VecDeque;

use nori_raft::Entry;
use norikv_types::{LogIndex, Version};

#[cfg(feature = "mutants")]
use crate::base::mutants;

/// Sizes of the entries that the log holds of one group.
#[derive(Debug)]
pub(crate) struct Retention {
    /// The last entry released.
    released: LogIndex,
    /// For each entry after `released`: the running total of bytes at its end.
    ends: VecDeque<u64>,
    /// The running total of bytes at the end of `released`.
    base: u64,
    flushed: LogIndex,
    /// What was flushed when the replica started.
    flushed_at_start: LogIndex,
}

impl Retention {
    pub(crate) fn new(start: LogIndex, flushed: LogIndex, entries: &[Entry]) -> Self {
        let mut retention = Self {
            released: start,
            ends: VecDeque::new(),
            base: 0,
            flushed,
            flushed_at_start: flushed,
        };
        // Damaged entries count as 0 bytes until they are appended again.
        let mut next = start.next();
        for entry in entries {
            while next < entry.index {
                retention
                    .ends
                    .push_back(retention.ends.back().copied().unwrap_or(0));
                next = next.next();
            }
            retention.append(core::slice::from_ref(entry));
            next = entry.index.next();
        }
        retention
    }

    pub(crate) const fn released(&self) -> LogIndex {
        self.released
    }

    pub(crate) const fn flushed(&self) -> LogIndex {
        self.flushed
    }

    /// Frees unused capacity.
    pub(crate) fn trim(&mut self) {
        self.ends.shrink_to_fit();
    }

    /// Records appended entries. The first one truncates the log at its index.
    pub(crate) fn append(&mut self, entries: &[Entry]) {
        let Some(first) = entries.first() else {
            return;
        };
        let keep = first.index.0.saturating_sub(self.released.0 + 1);
        self.ends
            .truncate(usize::try_from(keep).unwrap_or(usize::MAX));
        let mut end = self.ends.back().copied().unwrap_or(self.base);
        for entry in entries {
            end += entry.size();
            self.ends.push_back(end);
        }
    }

    /// Records that the log was reset to begin after `at`.
    pub(crate) fn reset(&mut self, at: Version) {
        self.base = 0;
        self.ends.clear();
        self.released = at.index;
        self.flushed = self.flushed.max(at.index);
    }

    /// The storage holds everything up to `index` durably.
    pub(super) fn flush(&mut self, index: LogIndex) {
        self.flushed = self.flushed.max(index);
    }

    /// Bytes of entries that are not flushed.
    pub(super) fn unflushed_bytes(&self) -> u64 {
        self.bytes_after(self.flushed)
    }

    /// Bytes of the entries that were flushed since the start, and are now kept only for followers. A restart
    /// finds all entries of a segment again, so it cannot tell which of the older ones were already released.
    pub(crate) fn flushed_bytes_since_start(&self) -> u64 {
        (self.end_of(self.flushed)).saturating_sub(self.end_of(self.flushed_at_start))
    }

    /// Bytes of entries after `index`.
    pub(super) fn bytes_after(&self, index: LogIndex) -> u64 {
        let last = self.ends.back().copied().unwrap_or(self.base);
        last.saturating_sub(self.end_of(index))
    }

    /// The last entry that was appended.
    pub(crate) fn last_index(&self) -> LogIndex {
        LogIndex(self.released.0 + self.ends.len() as u64)
    }

    /// The index up to which the log may be released now, if it is higher than before. The log
    /// keeps at most `keep_bytes` and `keep_entries` of the applied and flushed entries, but all
    /// entries above `hold`.
    pub(super) fn releasable(
        &self,
        applied: LogIndex,
        keep_bytes: u64,
        keep_entries: u64,
        hold: Option<LogIndex>,
    ) -> Option<LogIndex> {
        let floor = self.flushed.min(applied);
        #[cfg(feature = "mutants")]
        let floor = mutants::unflushed_floor(applied).unwrap_or(floor);
        let floor_end = self.end_of(floor);
        // The first index after which no more than `keep_bytes` follow.
        let by_bytes = if floor_end.saturating_sub(self.base) <= keep_bytes {
            self.released.0
        } else {
            let too_far = self
                .ends
                .partition_point(|end| floor_end.saturating_sub(*end) > keep_bytes);
            self.released.0 + 1 + too_far as u64
        };
        let by_entries = floor.0.saturating_sub(keep_entries);
        let mut index = by_bytes.max(by_entries).min(floor.0);
        if let Some(hold) = hold {
            index = index.min(hold.0);
        }
        (index > self.released.0).then_some(LogIndex(index))
    }

    /// Records that the entries up to `index` are released.
    pub(crate) fn release(&mut self, index: LogIndex) {
        while self.released < index {
            let Some(end) = self.ends.pop_front() else {
                self.released = index;
                return;
            };
            self.base = end;
            self.released = self.released.next();
        }
    }

    fn end_of(&self, index: LogIndex) -> u64 {
        let Some(offset) = index.0.checked_sub(self.released.0 + 1) else {
            return self.base;
        };
        let offset = usize::try_from(offset).unwrap_or(usize::MAX);
        self.ends
            .get(offset)
            .or_else(|| self.ends.back())
            .copied()
            .unwrap_or(self.base)
    }
}

#[cfg(test)]
mod tests;
