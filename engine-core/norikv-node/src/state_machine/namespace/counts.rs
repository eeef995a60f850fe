//! Remembers how many keys follow a page of a list.
//!
//! etcd's API gives each page the number of keys from its start to the end of the range. Counting them anew
//! would make a paged list quadratic. A page instead counts the keys since an earlier page, and subtracts them.
//! That earlier page need not be the previous one, so a client may spread its pages over the nodes.
//!
//! **Invariant: a remembered count never changes.** The keys of a revision are fixed, and no namespace uses a
//! revision twice. Only a discard or a rebuild changes a group outside its log, so their number is part of a list.

use alloc::collections::VecDeque;

use bytes::Bytes;
use nori_env::sync::Mutex;
use norikv_protocol::namespace::{Name, Range, RangePage, Revision, Sort};
use norikv_types::{GroupId, LogIndex};

/// The counts of the latest pages at this node, oldest first.
#[derive(Debug, Default)]
pub(crate) struct KnownCounts(Mutex<VecDeque<(List, KnownCount)>>);

/// What the pages of one list have in common.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct List {
    pub(super) group: GroupId,
    pub(super) discards: u64,
    pub(super) name: Name,
    /// The index of the namespace's `Create`.
    pub(super) id: LogIndex,
    pub(super) revision: Revision,
    pub(super) end: Option<Bytes>,
}

/// A list has this many keys at or above `from`.
#[derive(Debug, Clone)]
pub(super) struct KnownCount {
    pub(super) from: Bytes,
    pub(super) count: u64,
}

impl KnownCounts {
    /// The count from the nearest key at or below `start`.
    pub(super) fn find(&self, list: &List, start: &Bytes) -> Option<KnownCount> {
        let counts = self.0.lock();
        let earlier = (counts.iter()).filter(|(of, known)| of == list && known.from <= start);
        let nearest = earlier.min_by_key(|(_, known)| known.count);
        nearest.map(|(_, known)| known.clone())
    }

    /// Remembers the count from the last key of `page`, if more pages follow.
    pub(super) fn note(&self, list: List, page: &RangePage) {
        let Some(last) = page.items.last().filter(|_| page.has_more) else {
            return;
        };
        let known = KnownCount {
            // The item may share the memory of its value.
            from: Bytes::copy_from_slice(&last.key),
            count: page.count - page.items.len() as u64 + 1,
        };
        let mut counts = self.0.lock();
        if counts.len() == COUNTS_MAX {
            counts.pop_front();
        }
        counts.push_back((list, known));
    }
}

/// Whether `range` may be a page of a list: it takes a limited number of keys in their order.
pub(super) fn is_page(range: &Range) -> bool {
    range.limit.is_some()
        && range.sort == Sort::default()
        && !(range.keys.is_single() || range.count_only || range.has_filters())
}

/// With more lists in progress, some pages count all their keys again.
const COUNTS_MAX: usize = 256;
