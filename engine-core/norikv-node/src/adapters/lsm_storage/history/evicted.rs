//! A summary of evicted events, so that a busy prefix ends no watch of another prefix.
//!
//! **Invariant: every evicted event is at or below `floor`, or has a listed prefix of its key with an
//! index at or above its own.** So the summary may report a loss that did not happen, but hides none.

use alloc::vec::Vec;

use norikv_types::{LogIndex, Threshold};
use serde::{Deserialize, Serialize};

use super::Keys;

/// The prefixes of a group's evicted events.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Evicted {
    floor: LogIndex,
    /// Prefixes only get shorter, so the summary starts anew from time to time.
    older: Prefixes,
    newer: Prefixes,
    /// The index at which `newer` was started.
    started: LogIndex,
}

/// Sorted prefixes with the last index of each. None begins with another.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Prefixes(Vec<(Vec<u8>, LogIndex)>);

impl Evicted {
    /// A summary that knows nothing of the events up to `floor`.
    pub(super) fn new(floor: LogIndex) -> Self {
        Self {
            floor,
            older: Prefixes::default(),
            newer: Prefixes::default(),
            started: floor,
        }
    }

    /// Adds an event. Indexes never descend.
    pub(super) fn add(&mut self, key: &[u8], index: LogIndex) {
        if index.0.saturating_sub(self.started.0) > GENERATION_ENTRIES.get() {
            self.floor = self.floor.max(self.older.last_of(Keys::Prefix(&[])));
            self.older = core::mem::take(&mut self.newer);
            self.started = index;
        }
        self.newer
            .add(key.get(..PREFIX_BYTES_MAX.get()).unwrap_or(key), index);
    }

    /// No event of `keys` was evicted after this index.
    pub(super) fn last_of(&self, keys: Keys<'_>) -> LogIndex {
        let listed = self.older.last_of(keys).max(self.newer.last_of(keys));
        listed.max(self.floor)
    }
}

impl Prefixes {
    fn add(&mut self, key: &[u8], index: LogIndex) {
        let at = self.0.partition_point(|(prefix, _)| **prefix <= *key);
        if let Some((prefix, last)) = self.0[..at].last_mut()
            && key.starts_with(prefix)
        {
            *last = index;
            return;
        }
        self.cover(key.to_vec(), index);
        if self.0.len() > PREFIXES_MAX.get() {
            // Merging the closest neighbours loses the least.
            let shared = self
                .0
                .windows(2)
                .map(|pair| common_prefix(&pair[0].0, &pair[1].0));
            let longest = shared.max_by_key(|prefix| prefix.len()).unwrap_or_default();
            self.cover(longest.to_vec(), self.last_of(Keys::Prefix(longest)));
        }
    }

    /// Replaces the prefixes that begin with `prefix`.
    fn cover(&mut self, prefix: Vec<u8>, index: LogIndex) {
        self.0.retain(|(own, _)| !own.starts_with(&prefix));
        let at = self.0.partition_point(|(own, _)| *own < prefix);
        self.0.insert(at, (prefix, index));
    }

    fn last_of(&self, keys: Keys<'_>) -> LogIndex {
        let overlapping = self.0.iter().filter(|(prefix, _)| keys.overlaps(prefix));
        overlapping.map(|(_, last)| *last).max().unwrap_or_default()
    }
}

fn common_prefix<'a>(one: &'a [u8], other: &[u8]) -> &'a [u8] {
    &one[..one.iter().zip(other).take_while(|(a, b)| a == b).count()]
}

const PREFIXES_MAX: Threshold<usize> = Threshold::new("node_evicted_prefixes", 16);
const PREFIX_BYTES_MAX: Threshold<usize> = Threshold::new("node_evicted_prefix_bytes", 64);
/// The summary covers at least this many log entries.
const GENERATION_ENTRIES: Threshold<u64> =
    Threshold::new("node_evicted_generation_entries", 1 << 18);
