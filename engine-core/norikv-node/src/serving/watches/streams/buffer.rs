//! The latest streamed events of one group.
//!
//! **Invariant: between [`Buffer::start_for`] and [`Buffer::end`], the buffer has every event that the
//! given version of the filter passes.** Batches join without a gap, and their versions never decrease.

use alloc::collections::VecDeque;

use norikv_types::{LogIndex, Threshold};

#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::response::event_bytes;
use crate::wire::{Batch, FilterVersion, StreamedEvent};

#[derive(Debug, Default)]
pub(in crate::serving::watches) struct Buffer {
    events: VecDeque<StreamedEvent>,
    bytes: usize,
    /// Events up to this index may have been evicted.
    evicted: LogIndex,
    /// The index after which each version of the filter was in force. Both ascend.
    versions: VecDeque<(FilterVersion, LogIndex)>,
    end: Option<LogIndex>,
}

impl Buffer {
    /// Whether `batch` continues the buffer, and so may be appended.
    pub(super) fn is_continued_by(&self, batch: &Batch, filter: FilterVersion) -> bool {
        self.end.is_none_or(|end| end == batch.after)
            && self.versions.back().is_none_or(|(last, _)| *last <= filter)
    }

    pub(super) fn append(&mut self, batch: Batch, filter: FilterVersion) {
        assert!(
            self.is_continued_by(&batch, filter),
            "a gap would lose events"
        );
        match self.versions.back_mut() {
            // If the earlier version has filtered no entry, the later one takes its place.
            Some((last, since)) if *last == filter || *since == batch.after => *last = filter,
            _ => self.versions.push_back((filter, batch.after)),
        }
        if self.versions.len() > VERSIONS_MAX.get() {
            // The watches of this version now start at the next one, which only serves them less.
            self.versions.remove(1);
        }
        self.bytes += batch.events.iter().map(cost).sum::<usize>();
        self.events.extend(batch.events);
        self.end = Some(batch.up_to);
    }

    /// Drops the older half of the bytes.
    pub(super) fn evict(&mut self) {
        let target = self.bytes / 2;
        while self.bytes > target
            && let Some(oldest) = self.events.pop_front()
        {
            self.bytes -= cost(&oldest);
            self.evicted = oldest.event.version.index;
        }
        self.events.shrink_to_fit();
    }

    /// The lowest position from which a watch may read, if `filter` is the first version with its
    /// prefix. `None` until a batch has used that version.
    pub(in crate::serving::watches) fn start_for(&self, filter: FilterVersion) -> Option<LogIndex> {
        let first = self
            .versions
            .partition_point(|(version, _)| *version < filter);
        #[cfg(feature = "mutants")]
        let first = if mutants::stream_ignores_filter_version() {
            0
        } else {
            first
        };
        self.versions
            .get(first)
            .map(|(_, since)| self.evicted.max(*since))
    }

    /// `None` before the first batch.
    pub(in crate::serving::watches) const fn end(&self) -> Option<LogIndex> {
        self.end
    }

    pub(in crate::serving::watches) fn events_after(
        &self,
        index: LogIndex,
    ) -> impl Iterator<Item = &StreamedEvent> {
        assert!(index >= self.evicted, "the reader would miss events");
        let first = self
            .events
            .partition_point(|streamed| streamed.event.version.index <= index);
        self.events.range(first..)
    }

    pub(super) const fn bytes(&self) -> usize {
        self.bytes
    }
}

/// The memory of an event.
pub(in crate::serving::watches) const fn cost(streamed: &StreamedEvent) -> usize {
    event_bytes(&streamed.event) + 128
}

const VERSIONS_MAX: Threshold<usize> = Threshold::new("node_stream_filter_versions", 64);
