//! The queries by which a [consistent read](crate::reads) checks its keys, and reads its snapshot.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::fmt;

use bytes::Bytes;
use norikv_protocol::{Bounds, Listing};
use norikv_types::{GroupId, LogIndex, Version, WallMs};
use serde::{Deserialize, Serialize};

use crate::group_map::position_of;

/// A look at the positions, locks and recent changes of some groups. It reads no value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Inspection {
    /// Ascending. The result omits those that cannot be read.
    pub(crate) groups: Vec<GroupId>,
    /// At least one. The result has the view and the lock holders of the first.
    pub(crate) checks: Vec<Check>,
    /// For each group, a time up to which its due timers are reported. Empty to report none.
    pub(crate) timers_until: Vec<(GroupId, WallMs)>,
    /// Whether the result keeps its view.
    pub(crate) pins: bool,
}

/// A page of a pinned view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PinnedQuery {
    #[serde(skip)]
    pub(crate) view: PinnedView,
    /// The groups, ascending, each with the time by which its values expire.
    pub(crate) groups: Vec<GroupTime>,
    pub(crate) prefix: Bytes,
    pub(crate) listing: Listing,
    pub(crate) after: Option<Bytes>,
    /// If not empty, the page lists these keys instead of the prefix.
    pub(crate) keys: Vec<Bytes>,
    pub(crate) limit: u32,
    pub(crate) bytes_max: u32,
}

/// The keys that a read covers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum KeySet {
    Range(Bounds),
    /// Ascending.
    Keys(Vec<Bytes>),
}

/// Asks whether `keys` are locked, or were written after a group's index in `since`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Check {
    pub(crate) keys: KeySet,
    /// Ascending. The writes of other groups do not count.
    pub(crate) since: Vec<(GroupId, LogIndex)>,
}

/// The result of an [`Inspection`].
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Inspected {
    /// Ascending by group.
    pub(crate) views: Vec<GroupView>,
    /// The positions of the checks that have failed.
    pub(crate) conflicts: Vec<u32>,
    /// The groups in which a value should have expired, but the replicated time is still too early.
    pub(crate) overdue: Vec<GroupId>,
    pub(crate) pinned: Option<PinnedView>,
}

/// A group in one view of the storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GroupView {
    pub(crate) clock: GroupTime,
    pub(crate) applied: Version,
    /// Whether a lock blocks the keys of the first check.
    pub(crate) is_locked: bool,
}

/// The replicated time of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GroupTime {
    pub(crate) group: GroupId,
    pub(crate) time: WallMs,
    /// How far that is ahead of the time of day. The storage leaves it at 0.
    pub(crate) offset_ms: u64,
}

/// A view that the storage keeps until its last clone is dropped.
#[derive(Debug, Clone)]
pub(crate) struct PinnedView(pub(crate) Arc<dyn Pinned>);

/// The storage's side of a [`PinnedView`].
pub(crate) trait Pinned: Any + Send + Sync + fmt::Debug {
    /// The size of the files that the store would have deleted without its views.
    fn retained_bytes(&self) -> u64;
}

impl KeySet {
    pub(crate) fn contains(&self, key: &[u8]) -> bool {
        match self {
            Self::Range(bounds) => bounds.contains(key),
            Self::Keys(keys) => keys.binary_search_by(|listed| (**listed).cmp(key)).is_ok(),
        }
    }

    /// Whether one of the keys may begin with `prefix`.
    pub(crate) fn overlaps(&self, prefix: &[u8]) -> bool {
        match self {
            Self::Range(bounds) => {
                let is_reached = |from: &[u8]| from <= prefix || from.starts_with(prefix);
                bounds.from.as_deref().is_none_or(is_reached)
                    && bounds.to.as_deref().is_none_or(|to| prefix < to)
            }
            Self::Keys(keys) => {
                let first = keys.partition_point(|key| **key < *prefix);
                keys.get(first).is_some_and(|key| key.starts_with(prefix))
            }
        }
    }
}

impl Check {
    /// A check that no write fails.
    pub(crate) const fn of_locks(keys: KeySet) -> Self {
        let since = Vec::new();
        Self { keys, since }
    }
}

impl GroupView {
    pub(crate) const fn group(&self) -> GroupId {
        self.clock.group
    }
}

impl GroupTime {
    pub(crate) const fn time_of_day(self, time: WallMs) -> WallMs {
        WallMs(time.0.saturating_sub(self.offset_ms))
    }
}

impl PartialEq for PinnedView {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for PinnedView {}

/// The item of `group` in a list that ascends by `group_of`.
pub(crate) fn find<T>(list: &[T], group: GroupId, group_of: impl Fn(&T) -> GroupId) -> Option<&T> {
    list.get(position_of(list, group, group_of).ok()?)
}

#[test]
fn a_key_set_overlaps_exactly_the_prefixes_of_its_keys() {
    let words = ["", "a", "aa", "ab", "b", "ba", "bb", "c"].map(Bytes::from);
    for (from, to) in words
        .iter()
        .flat_map(|from| words.iter().map(move |to| (from, to)))
    {
        let range = KeySet::Range(Bounds::new(Some(from.clone()), Some(to.clone())));
        let inside = Vec::from_iter(words.iter().filter(|key| range.contains(key)).cloned());
        for prefix in words.iter().filter(|_| from < to) {
            let expected = inside.iter().any(|key| key.starts_with(prefix));
            assert_eq!(range.overlaps(prefix), expected, "{range:?} {prefix:?}");
            assert_eq!(KeySet::Keys(inside.clone()).overlaps(prefix), expected);
        }
    }
}
