//! Finds the watches whose prefix matches a key.
//!
//! **Invariant: a lookup takes about as many steps as the key has watched prefixes**, however many
//! watches there are.

use alloc::collections::{BTreeMap, BTreeSet};
use core::ops::Bound;

use bytes::Bytes;
use nori_raft::{Entry, Payload};
use norikv_types::GroupId;

use crate::base::ids::WatchId;
use crate::command::Command;
use crate::wire::StreamedEvent;

/// Watches by their group, `None` for those of several groups, and by their prefix.
#[derive(Debug, Default)]
pub(crate) struct Interest(BTreeMap<Option<GroupId>, Prefixes>);

type Prefixes = BTreeMap<Bytes, BTreeSet<WatchId>>;

impl Interest {
    pub(crate) fn add(&mut self, group: Option<GroupId>, prefix: &Bytes, id: WatchId) {
        let prefixes = self.0.entry(group).or_default();
        prefixes.entry(prefix.clone()).or_default().insert(id);
    }

    pub(crate) fn remove(&mut self, group: Option<GroupId>, prefix: &Bytes, id: WatchId) {
        let Some(prefixes) = self.0.get_mut(&group) else {
            return;
        };
        if let Some(watches) = prefixes.get_mut(prefix) {
            watches.remove(&id);
            if watches.is_empty() {
                prefixes.remove(prefix);
            }
        }
        if prefixes.is_empty() {
            self.0.remove(&group);
        }
    }

    /// The watches that may match a key in the entries applied to a group.
    pub(super) fn in_entries(&self, group: GroupId, entries: &[Entry]) -> BTreeSet<WatchId> {
        let mut found = BTreeSet::new();
        for prefixes in self.of_group(group) {
            for entry in entries {
                if let Payload::Command(command) = &entry.payload {
                    Command::for_each_key(command, |key| collect(prefixes, key, &mut found));
                    if let Some(prefix) = Command::prefix_of(command) {
                        collect(prefixes, prefix, &mut found);
                        let above =
                            prefixes.range::<[u8], _>((Bound::Excluded(prefix), Bound::Unbounded));
                        let inside = above.take_while(|(watched, _)| watched.starts_with(prefix));
                        found.extend(inside.flat_map(|(_, watches)| watches));
                    }
                }
            }
        }
        found
    }

    /// The watches that match one of a group's `events`.
    pub(super) fn in_events(&self, group: GroupId, events: &[StreamedEvent]) -> BTreeSet<WatchId> {
        let mut found = BTreeSet::new();
        for prefixes in self.of_group(group) {
            for streamed in events {
                collect(prefixes, &streamed.event.key, &mut found);
            }
        }
        found
    }

    fn of_group(&self, group: GroupId) -> impl Iterator<Item = &Prefixes> {
        [None, Some(group)]
            .into_iter()
            .filter_map(|scope| self.0.get(&scope))
    }
}

/// Adds the watches whose prefix matches `key`.
fn collect(prefixes: &Prefixes, mut key: &[u8], found: &mut BTreeSet<WatchId>) {
    // Every watched prefix of the key is also a prefix of the greatest entry up to the key. So the
    // search can continue with the common prefix of that entry and the key.
    while let Some((prefix, watches)) = prefixes
        .range::<[u8], _>((Bound::Unbounded, Bound::Included(key)))
        .next_back()
    {
        let both = key.iter().zip(prefix);
        let mut shared = both.take_while(|(own, other)| own == other).count();
        if shared == prefix.len() {
            // Each watch has one prefix, so an earlier key has added all of these or none.
            if watches.first().is_some_and(|first| !found.contains(first)) {
                found.extend(watches);
            }
            match shared.checked_sub(1) {
                Some(shorter) => shared = shorter,
                None => return,
            }
        }
        key = key.get(..shared).unwrap_or_default();
    }
}

#[cfg(test)]
mod tests;
