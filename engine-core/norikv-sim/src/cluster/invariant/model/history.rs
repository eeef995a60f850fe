//! The content of a group at every index of its log.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::{Bound, RangeInclusive};

use bytes::Bytes;
use norikv_protocol::Bounds;
use norikv_types::{LogIndex, Version, WallMs};
use xxhash_rust::xxh3::xxh3_64;

/// All events of a group. Each list is sorted by index.
#[derive(Debug, Default)]
pub(crate) struct History {
    events: Vec<(LogIndex, Bytes, Event)>,
    /// The places of each key's events in `events`.
    by_key: BTreeMap<Bytes, Vec<usize>>,
    /// The group's time after each command.
    times: Vec<(LogIndex, WallMs)>,
}

/// What happened to a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Event {
    Put(Stored),
    Delete,
    Expiry,
}

/// A value, with a fingerprint in place of its bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Stored {
    pub(crate) version: Version,
    fingerprint: u64,
    pub(crate) expires_at: Option<WallMs>,
}

impl History {
    pub(super) fn advance(&mut self, index: LogIndex, now: WallMs) {
        self.times.push((index, now));
    }

    pub(super) fn add(&mut self, index: LogIndex, key: Bytes, event: Event) {
        self.by_key
            .entry(key.clone())
            .or_default()
            .push(self.events.len());
        self.events.push((index, key, event));
    }

    /// The index of the newest command.
    pub(crate) fn last_index(&self) -> LogIndex {
        self.times.last().map_or(LogIndex(0), |(index, _)| *index)
    }

    pub(crate) fn events_after(&self, index: LogIndex) -> &[(LogIndex, Bytes, Event)] {
        &self.events[self.events.partition_point(|(own, ..)| *own <= index)..]
    }

    /// The keys of a range that had a value at the index `at`, in byte order.
    pub(crate) fn live_at(
        &self,
        at: LogIndex,
        prefix: &[u8],
        bounds: &Bounds,
    ) -> Vec<(&Bytes, Stored)> {
        self.by_key
            .range::<[u8], _>((Bound::Included(prefix), Bound::Unbounded))
            .take_while(|(key, _)| key.starts_with(prefix))
            .filter(|(key, _)| bounds.from.as_ref().is_none_or(|from| *key >= from))
            .filter(|(key, _)| bounds.to.as_ref().is_none_or(|to| *key < to))
            .filter_map(|(key, places)| Some((key, self.live_value(at, places)?)))
            .collect()
    }

    /// The value of one key at the index `at`.
    pub(crate) fn value_at(&self, at: LogIndex, key: &Bytes) -> Option<Stored> {
        self.live_value(at, self.by_key.get(key)?)
    }

    /// The keys with this prefix that were ever written.
    pub(crate) fn keys(&self, prefix: &[u8]) -> impl Iterator<Item = &Bytes> {
        self.by_key
            .range::<[u8], _>((Bound::Included(prefix), Bound::Unbounded))
            .map(|(key, _)| key)
            .take_while(move |key| key.starts_with(prefix))
    }

    /// The puts and deletes of one key.
    pub(crate) fn writes_of(
        &self,
        key: &Bytes,
    ) -> impl Iterator<Item = (LogIndex, Option<Stored>)> {
        let places = self.by_key.get(key).into_iter().flatten();
        places.filter_map(|place| match self.events[*place] {
            (index, _, Event::Put(stored)) => Some((index, Some(stored))),
            (index, _, Event::Delete) => Some((index, None)),
            (_, _, Event::Expiry) => None,
        })
    }

    /// The last entry up to `at` that puts or deletes a key, and the first one after it.
    pub(crate) fn writes_around(&self, at: LogIndex) -> (Option<LogIndex>, Option<LogIndex>) {
        let (before, after) =
            (self.events).split_at(self.events.partition_point(|(index, ..)| *index <= at));
        let index_of_write = |(index, _, event): &(LogIndex, Bytes, Event)| {
            (*event != Event::Expiry).then_some(*index)
        };
        (
            before.iter().rev().find_map(index_of_write),
            after.iter().find_map(index_of_write),
        )
    }

    /// The earliest time from `time_min` on that the group had at one of `indexes`.
    pub(crate) fn first_time_from(
        &self,
        time_min: WallMs,
        indexes: RangeInclusive<LogIndex>,
    ) -> Option<WallMs> {
        let first = self.time_at(*indexes.start());
        if first >= time_min {
            return Some(first);
        }
        let (index, time) =
            (self.times).get(self.times.partition_point(|(_, time)| *time < time_min))?;
        indexes.contains(index).then_some(*time)
    }

    fn time_at(&self, at: LogIndex) -> WallMs {
        let times = &self.times[..self.times.partition_point(|(index, _)| *index <= at)];
        times.last().map_or(WallMs(0), |(_, now)| *now)
    }

    fn live_value(&self, at: LogIndex, places: &[usize]) -> Option<Stored> {
        let now = self.time_at(at);
        let past = &places[..places.partition_point(|place| self.events[*place].0 <= at)];
        match self.events[*past.last()?].2 {
            Event::Put(stored) if stored.expires_at.is_none_or(|end| end > now) => Some(stored),
            _ => None,
        }
    }
}

impl Stored {
    pub(crate) fn new(version: Version, value: &[u8], expires_at: Option<WallMs>) -> Self {
        Self {
            version,
            fingerprint: xxh3_64(value),
            expires_at,
        }
    }

    /// Whether a client that got these fields saw this value.
    pub(crate) fn matches(
        &self,
        version: Version,
        value: Option<&Bytes>,
        expires_at: Option<WallMs>,
    ) -> bool {
        self.version == version
            && value.is_none_or(|value| xxh3_64(value) == self.fingerprint)
            && is_shown_as(self.expires_at, expires_at)
    }
}

/// Whether a client may see the expiry time `stored` as `shown`. If a group's time is two seconds or
/// more ahead of the time of day, a node subtracts the lead in whole seconds.
pub(crate) fn is_shown_as(stored: Option<WallMs>, shown: Option<WallMs>) -> bool {
    let lead_ms = stored
        .zip(shown)
        .and_then(|(stored, shown)| stored.0.checked_sub(shown.0));
    stored == shown || lead_ms.is_some_and(|ms| ms >= 2_000 && ms.is_multiple_of(1_000))
}
