//! Remembers how many keys follow a page of a list.
//!
//! etcd's API gives each page the number of keys from its start to the end of the range. Counting them anew
//! would make a paged list quadratic. A page instead counts the keys since an earlier page, and subtracts them.
//! That earlier page need not be the previous one, so a client may spread its pages over the nodes.
//!
//! **Invariant: a remembered count never changes.** The keys of a revision are fixed, and no namespace uses a
//! revision twice. Only a discard or a rebuild changes a group outside its log, so their number is part of a list.

use alloc::collections::VecDeque;
use core::ops::ControlFlow::{Break, Continue};

use bytes::Bytes;
use nori_env::sync::Mutex;
use norikv_protocol::namespace::{KeyRange, Name, Range, RangePage, Revision, Sort};
use norikv_types::{GroupId, LogIndex};

use super::Namespace;
use super::generations::Bookmark;
use super::store::{Abort, Direction};
use crate::state_machine::view::StateView;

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
struct KnownCount {
    from: Bytes,
    count: u64,
}

/// What the steps of a page's count have found so far.
#[derive(Debug)]
pub(super) struct Counting {
    known: KnownCount,
    /// The keys from the known one up to the page.
    gap: Tally,
    /// The page's range, if the gap is too long.
    range: Tally,
}

#[derive(Debug, Default)]
struct Tally {
    count: u64,
    bookmark: Bookmark,
    is_complete: bool,
}

impl KnownCounts {
    /// Begins with the count from the nearest key at or below `start`.
    pub(super) fn find(&self, list: &List, start: &Bytes) -> Option<Counting> {
        let counts = self.0.lock();
        let earlier = (counts.iter()).filter(|(of, known)| of == list && known.from <= start);
        let nearest = earlier.min_by_key(|(_, known)| known.count);
        nearest.map(|(_, known)| Counting {
            known: known.clone(),
            gap: Tally::default(),
            range: Tally::default(),
        })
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

impl<V: StateView> Namespace<'_, V> {
    /// The keys of `range`, which has more than its limit.
    pub(super) fn count_with(
        &self,
        counting: &mut Counting,
        range: &Range,
        revision: Revision,
    ) -> Result<u64, Abort> {
        // The known key may be far away, and few keys may be left. So the gap may cost only a few pages.
        let gap_max = range.limit.unwrap_or(0).saturating_mul(GAP_PAGES_MAX);
        let gap = KeyRange::Between(counting.known.from.clone(), range.keys.start().clone());
        match self.tally((&gap, revision), gap_max, &mut counting.gap)? {
            skipped if skipped <= gap_max => Ok(counting.known.count.saturating_sub(skipped)),
            _ => self.tally((&range.keys, revision), u64::MAX, &mut counting.range),
        }
    }

    /// Counts `keys`, but stops above `max`.
    fn tally(
        &self,
        (keys, revision): (&KeyRange, Revision),
        max: u64,
        tally: &mut Tally,
    ) -> Result<u64, Abort> {
        if !tally.is_complete {
            let keys = (keys, revision, Direction::Ascending);
            self.visit_keys(keys, &mut tally.bookmark, |_| {
                tally.count += 1;
                Ok(if tally.count > max {
                    Break(())
                } else {
                    Continue(())
                })
            })?;
            tally.is_complete = true;
        }
        Ok(tally.count)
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
/// Enough for a client that spreads its pages over nine nodes.
const GAP_PAGES_MAX: u64 = 32;
