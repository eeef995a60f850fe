//! Finds the watchers of a key without visiting all the others.
//!
//! Every key in a range begins with the common prefix of the range's bounds. So each watcher is filed under
//! that prefix, and a key is looked up once for each length that any such prefix has.

use alloc::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::WatcherId;
use crate::namespace::KeyRange;

#[derive(Debug, Default)]
pub(super) struct Index {
    /// No map or set in it is empty.
    by_length: BTreeMap<usize, BTreeMap<Bytes, BTreeSet<WatcherId>>>,
}

impl Index {
    pub(super) fn insert(&mut self, keys: &KeyRange, id: WatcherId) {
        let prefix = common_prefix(keys);
        let prefixes = self.by_length.entry(prefix.len()).or_default();
        prefixes.entry(prefix).or_default().insert(id);
    }

    pub(super) fn remove(&mut self, keys: &KeyRange, id: WatcherId) {
        const FILED: &str = "a synced watcher is in the index";
        let prefix = common_prefix(keys);
        let prefixes = self.by_length.get_mut(&prefix.len()).expect(FILED);
        let watchers = prefixes.get_mut(&prefix).expect(FILED);
        assert!(watchers.remove(&id), "{FILED}");
        if watchers.is_empty() {
            prefixes.remove(&prefix);
        }
        if prefixes.is_empty() {
            self.by_length.remove(&prefix.len());
        }
    }

    /// Visits every watcher whose range contains `key`, and some with a similar range.
    pub(super) fn for_each_candidate(&self, key: &[u8], mut visit: impl FnMut(WatcherId)) {
        for (length, prefixes) in self.by_length.range(..=key.len()) {
            let watchers = prefixes.get(&key[..*length]);
            watchers.into_iter().flatten().copied().for_each(&mut visit);
        }
    }
}

fn common_prefix(keys: &KeyRange) -> Bytes {
    let (start, end) = (keys.start(), keys.end().unwrap_or_default());
    let pairs = start.iter().zip(&end);
    start.slice(..pairs.take_while(|(left, right)| left == right).count())
}
