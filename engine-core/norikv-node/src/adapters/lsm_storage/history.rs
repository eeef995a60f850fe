//! The latest events of a group, for watchers.
//!
//! **Invariant: every event with an index above `floor` and up to `seen` is here**, in the order of
//! the log. Older events are dropped, an index at a time, to keep within the bound; those of the
//! newest index always stay. A restart or an installed snapshot drops all events. A watch that asks
//! for dropped events gets the oldest position that it can ask for.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use norikv_protocol::WatchEvent;
use norikv_types::LogIndex;

#[cfg(feature = "mutants")]
use super::mutants;

/// The latest events of one group.
#[derive(Debug)]
pub(super) struct History {
    events: VecDeque<WatchEvent>,
    /// The bytes of `events`.
    bytes: u64,
    bytes_max: u64,
    floor: LogIndex,
    seen: LogIndex,
}

/// One page of the events after a position.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct EventPage {
    pub(super) events: Vec<WatchEvent>,
    /// The page has all matching events up to this index.
    pub(super) up_to: LogIndex,
    /// The size of the events.
    pub(super) bytes: u64,
}

impl History {
    /// The empty history of a group that has applied everything up to `applied`.
    pub(super) const fn new(applied: LogIndex, bytes_max: u64) -> Self {
        Self {
            events: VecDeque::new(),
            bytes: 0,
            bytes_max,
            floor: applied,
            seen: applied,
        }
    }

    /// Drops everything: a snapshot replaced the entries up to `at`.
    pub(super) fn reset(&mut self, at: LogIndex) {
        #[cfg(feature = "mutants")]
        if mutants::watches_over_snapshot() {
            self.seen = at;
            return;
        }
        *self = Self::new(at, self.bytes_max);
    }

    /// Adds the events of the entries up to `applied`.
    pub(super) fn add(&mut self, events: Vec<WatchEvent>, applied: LogIndex) {
        for event in events {
            self.bytes += cost(&event);
            self.events.push_back(event);
        }
        self.seen = applied;
        let newest = self.events.back().map(|event| event.version.index);
        while self.bytes > self.bytes_max
            && let Some(oldest) = self.events.front()
            && Some(oldest.version.index) != newest
        {
            self.floor = oldest.version.index;
            while let Some(evicted) = self
                .events
                .pop_front_if(|event| event.version.index == self.floor)
            {
                self.bytes -= cost(&evicted);
            }
        }
    }

    /// Returns the events after `after` whose keys begin with `prefix`. `limit` and `bytes_max` are
    /// approximate bounds, because the events of one index are never split across pages.
    ///
    /// # Errors
    /// The oldest position that can be asked for, if `after` is older than that position.
    pub(super) fn events_after(
        &self,
        after: LogIndex,
        prefix: &[u8],
        limit: usize,
        bytes_max: u64,
    ) -> Result<EventPage, LogIndex> {
        if after < self.floor {
            return Err(self.floor);
        }
        let mut page = EventPage {
            events: Vec::new(),
            up_to: after.max(self.seen),
            bytes: 0,
        };
        let first = self
            .events
            .partition_point(|event| event.version.index <= after);
        #[cfg(feature = "mutants")]
        let first = mutants::first_repeated(&self.events, after).unwrap_or(first);
        for event in self.events.range(first..) {
            if !event.key.starts_with(prefix) {
                continue;
            }
            let last = page.events.last().map(|event| event.version.index);
            let full = page.events.len() >= limit.max(1) || page.bytes >= bytes_max;
            if full
                && let Some(last) = last
                && last != event.version.index
            {
                page.up_to = last;
                break;
            }
            page.bytes += cost(event);
            page.events.push(event.clone());
        }
        #[cfg(feature = "mutants")]
        mutants::drop_last_event(&mut page.events);
        Ok(page)
    }
}

/// The size that an event is charged against the history's limit.
fn cost(event: &WatchEvent) -> u64 {
    let value = match &event.change {
        norikv_protocol::Change::Put { value, .. } => value.len(),
        norikv_protocol::Change::Delete => 0,
    };
    (event.key.len() + value) as u64 + EVENT_BYTES
}

/// The fixed overhead charged for each event.
const EVENT_BYTES: u64 = 128;

#[cfg(test)]
mod tests;
