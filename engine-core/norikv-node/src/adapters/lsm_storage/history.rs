//! The latest events of a group, for watchers.
//!
//! **Invariant: a watch gets every event after its position, or is rejected.** Events are evicted in
//! the order of the log, an index at a time; those of the newest index always stay. A restart or an
//! installed snapshot drops all events, unless it comes with [a copy](super::history_copies).

mod evicted;

use alloc::collections::{BTreeSet, VecDeque};
use alloc::vec::Vec;

use norikv_protocol::WatchEvent;
use norikv_types::LogIndex;
use serde::{Deserialize, Serialize};

use self::evicted::Evicted;
#[cfg(feature = "mutants")]
use super::mutants;
use crate::ports::PrefixSet;
use crate::ports::inspection::KeySet;
use crate::response::event_bytes;

/// The latest events of one group.
#[derive(Debug, Serialize, Deserialize)]
#[serde(from = "Stored")]
pub(super) struct History {
    events: VecDeque<WatchEvent>,
    /// The bytes of `events`.
    #[serde(skip)]
    bytes: u64,
    /// The bytes of the events with the newest index.
    #[serde(skip)]
    newest_bytes: u64,
    /// The indexes whose events are expiries.
    expiries: BTreeSet<LogIndex>,
    evicted: Evicted,
    /// Apart from the others, since only a watch that asks for them has lost them.
    evicted_expiries: Evicted,
    seen: LogIndex,
}

/// A serialised [`History`], which lacks the sizes.
#[derive(Deserialize)]
struct Stored {
    events: Vec<WatchEvent>,
    expiries: BTreeSet<LogIndex>,
    evicted: Evicted,
    evicted_expiries: Evicted,
    seen: LogIndex,
}

impl From<Stored> for History {
    fn from(stored: Stored) -> Self {
        let mut history = Self {
            expiries: stored.expiries,
            evicted: stored.evicted,
            evicted_expiries: stored.evicted_expiries,
            ..Self::new(LogIndex(0))
        };
        history.add(stored.events, stored.seen);
        history
    }
}

/// The events that a watch asks for.
#[derive(Debug, Clone, Copy)]
pub(super) struct Filter<'a> {
    pub(super) keys: Keys<'a>,
    pub(super) expiries: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Keys<'a> {
    Prefix(&'a [u8]),
    Set(&'a PrefixSet),
    OfRead(&'a KeySet),
}

impl Keys<'_> {
    fn contains(self, key: &[u8]) -> bool {
        match self {
            Self::Prefix(prefix) => key.starts_with(prefix),
            Self::Set(set) => set.contains(key),
            Self::OfRead(set) => set.contains(key),
        }
    }

    /// Whether any of the keys begins with `other`.
    fn overlaps(self, other: &[u8]) -> bool {
        match self {
            Self::Prefix(prefix) => other.starts_with(prefix) || prefix.starts_with(other),
            Self::Set(set) => set.overlaps(other),
            Self::OfRead(set) => set.overlaps(other),
        }
    }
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
    pub(super) fn new(applied: LogIndex) -> Self {
        Self {
            events: VecDeque::new(),
            bytes: 0,
            newest_bytes: 0,
            expiries: BTreeSet::new(),
            evicted: Evicted::new(applied),
            evicted_expiries: Evicted::new(applied),
            seen: applied,
        }
    }

    /// Drops everything: a snapshot replaced the entries up to `at`.
    pub(super) fn reset(&mut self, at: LogIndex) {
        self.replace(Self::new(at));
    }

    pub(super) fn replace(&mut self, other: Self) {
        #[cfg(feature = "mutants")]
        if mutants::watches_over_snapshot() {
            self.seen = other.seen;
            return;
        }
        *self = other;
    }

    /// The last index that it covers.
    pub(super) const fn end(&self) -> LogIndex {
        self.seen
    }

    /// Adds the events of the entries up to `applied`.
    pub(super) fn add(&mut self, events: impl IntoIterator<Item = WatchEvent>, applied: LogIndex) {
        for event in events {
            if self
                .events
                .back()
                .is_some_and(|last| last.version != event.version)
            {
                self.newest_bytes = 0;
            }
            self.bytes += cost(&event);
            self.newest_bytes += cost(&event);
            self.events.push_back(event);
        }
        self.seen = applied;
    }

    /// Notes which of the added events are expiries.
    pub(super) fn mark_expiries(&mut self, indexes: BTreeSet<LogIndex>) {
        self.expiries.extend(indexes);
    }

    /// Evicts at least `bytes` of the oldest events, or all that may go.
    pub(super) fn evict(&mut self, bytes: u64) {
        let target = self.evictable_bytes().saturating_sub(bytes);
        while self.evictable_bytes() > target
            && let Some(oldest) = self.events.front().map(|event| event.version.index)
        {
            let evicted = if self.expiries.remove(&oldest) {
                &mut self.evicted_expiries
            } else {
                &mut self.evicted
            };
            while let Some(event) = self
                .events
                .pop_front_if(|event| event.version.index == oldest)
            {
                self.bytes -= cost(&event);
                evicted.add(&event.key, oldest);
            }
        }
        // Otherwise every group that was busy once would keep room for the whole budget.
        if self.events.len() < self.events.capacity() / 3 {
            self.events.shrink_to(self.events.len() * 3 / 2);
        }
    }

    pub(super) fn is_expiry(&self, index: LogIndex) -> bool {
        self.expiries.contains(&index)
    }

    /// The size of all events but those of the newest index.
    pub(super) const fn evictable_bytes(&self) -> u64 {
        self.bytes - self.newest_bytes
    }

    /// Whether it can tell that no entry after `since`, up to `until`, has written one of `keys`. An expiry is no write.
    pub(super) fn is_unchanged(&self, keys: &KeySet, since: LogIndex, until: LogIndex) -> bool {
        let position = |index| (self.events).partition_point(|event| event.version.index <= index);
        #[cfg(feature = "mutants")]
        let until = mutants::without_newest_events(until);
        let is_write =
            |event: &WatchEvent| keys.contains(&event.key) && !self.is_expiry(event.version.index);
        self.evicted.last_of(Keys::OfRead(keys)) <= since
            && !self
                .events
                .range(position(since)..position(until.max(since)))
                .any(is_write)
    }

    /// Returns the events after `after` that pass the filter. `limit` and `bytes_max` are
    /// approximate bounds, because the events of one index are never split across pages.
    ///
    /// # Errors
    /// The oldest position from which `keys` can be watched, if `after` is older.
    pub(super) fn events_after(
        &self,
        after: LogIndex,
        Filter { keys, expiries }: Filter<'_>,
        limit: usize,
        bytes_max: u64,
    ) -> Result<EventPage, LogIndex> {
        let mut oldest = self.evicted.last_of(keys);
        if expiries {
            oldest = oldest.max(self.evicted_expiries.last_of(keys));
        }
        if after < oldest {
            return Err(oldest);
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
            if !keys.contains(&event.key) || !expiries && self.is_expiry(event.version.index) {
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
const fn cost(event: &WatchEvent) -> u64 {
    event_bytes(event) as u64 + EVENT_BYTES
}

/// The fixed overhead charged for each event.
const EVENT_BYTES: u64 = 128;

#[cfg(test)]
mod tests;
