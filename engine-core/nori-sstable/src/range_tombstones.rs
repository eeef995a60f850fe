//! Deletions of ranges of user keys. Overlapping ranges are split into fragments.
//!
//! **Invariant: fragments ascend and are disjoint, none is empty, and the sequence numbers of each
//! strictly descend.** So the tombstones over one key are in one fragment, which a binary search
//! finds.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Reverse;

use bytes::Bytes;

use crate::SeqNo;

pub(crate) mod codec;

/// A deletion of all versions older than `seqno` of the user keys in `start..end`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RangeTombstone {
    /// The inclusive start of the range.
    pub start: Bytes,
    /// The exclusive end of the range.
    pub end: Bytes,
    /// The sequence number of the deletion.
    pub seqno: SeqNo,
}

/// An immutable set of range tombstones, split into non-overlapping fragments. Clones share the
/// same memory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RangeTombstones {
    fragments: Arc<[RangeFragment]>,
    /// Sequence numbers over all fragments.
    count: u64,
}

/// A key range in which every key is covered by the same range tombstones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RangeFragment {
    start: Bytes,
    end: Bytes,
    seqnos: Arc<[SeqNo]>,
}

impl RangeTombstones {
    /// Builds a set from the tombstones in `list`, which may be in any order. Empty ranges delete
    /// nothing and are ignored.
    ///
    /// This takes O(n log n) comparisons, and stores a tombstone's sequence number once for each
    /// fragment that it covers. If all ranges overlap, that is O(n²) numbers.
    /// [`newest`](Self::newest) avoids this worst case.
    #[must_use]
    pub fn new(list: impl IntoIterator<Item = RangeTombstone>) -> Self {
        sweep(list, |active| {
            active.keys().map(|Reverse(seqno)| *seqno).collect()
        })
    }

    /// Like [`new`](Self::new), but keeps only the newest tombstone that covers each key. Use this
    /// only if no reader needs to read at an earlier sequence number.
    #[must_use]
    pub fn newest(list: impl IntoIterator<Item = RangeTombstone>) -> Self {
        sweep(list, |active| {
            let newest = active.keys().next();
            newest.map(|Reverse(seqno)| *seqno).into_iter().collect()
        })
    }

    /// Returns the union of several sets.
    #[must_use]
    pub fn merge<'a>(sets: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut sets = sets.into_iter().filter(|set| !set.is_empty());
        let Some(first) = sets.next() else {
            return Self::default();
        };
        match sets.next() {
            None => first.clone(),
            Some(second) => {
                let all = [first, second].into_iter().chain(sets);
                Self::new(all.flat_map(Self::iter))
            }
        }
    }

    /// Returns the sequence number of the newest tombstone that covers `user_key` and is visible at
    /// `at`. All older versions of the key are deleted.
    #[must_use]
    #[inline]
    pub fn covering(&self, user_key: &[u8], at: SeqNo) -> Option<SeqNo> {
        self.fragment_of(user_key)?.newest(at)
    }

    /// Returns the lowest result of [`covering`](Self::covering) for any key in the inclusive range
    /// `from..=to`. All older versions in the range are deleted.
    ///
    /// Returns `None` if any key in the range is not covered.
    #[must_use]
    pub fn covering_range(&self, from: &[u8], to: &[u8], at: SeqNo) -> Option<SeqNo> {
        let mut reached = from;
        let mut oldest = None;
        for fragment in self.fragments.get(self.locate(from)..)? {
            if *fragment.start > *reached {
                return None;
            }
            let newest = fragment.newest(at)?;
            oldest = Some(oldest.map_or(newest, |oldest: SeqNo| oldest.min(newest)));
            if *fragment.end > *to {
                return oldest;
            }
            reached = &fragment.end;
        }
        None
    }

    /// Returns the fragment that contains `user_key`, if any.
    #[must_use]
    #[inline]
    pub fn fragment_of(&self, user_key: &[u8]) -> Option<&RangeFragment> {
        if self.fragments.is_empty() {
            return None;
        }
        let fragment = self.fragments.get(self.locate(user_key))?;
        (*fragment.start <= *user_key).then_some(fragment)
    }

    /// Returns all fragments in ascending key order.
    #[must_use]
    pub fn fragments(&self) -> &[RangeFragment] {
        &self.fragments
    }

    /// Returns an iterator that yields one tombstone for each sequence number of each fragment, in
    /// ascending order of start key and then newest first.
    pub fn iter(&self) -> impl Iterator<Item = RangeTombstone> + '_ {
        self.fragments.iter().flat_map(|fragment| {
            fragment.seqnos.iter().map(|seqno| RangeTombstone {
                start: fragment.start.clone(),
                end: fragment.end.clone(),
                seqno: *seqno,
            })
        })
    }

    /// Returns the part of the set within `from..to`. A bound of `None` leaves that side unbounded.
    #[must_use]
    pub fn clip(&self, from: Option<&[u8]>, to: Option<&[u8]>) -> Self {
        let first = from.map_or(0, |from| self.locate(from));
        let mut kept = Vec::new();
        for fragment in self.fragments.get(first..).unwrap_or(&[]) {
            let mut fragment = fragment.clone();
            if let Some(from) = from.filter(|from| **from > *fragment.start) {
                fragment.start = Bytes::copy_from_slice(from);
            }
            if let Some(to) = to.filter(|to| **to < *fragment.end) {
                fragment.end = Bytes::copy_from_slice(to);
            }
            if fragment.start >= fragment.end {
                break;
            }
            kept.push(fragment);
        }
        Self::from_fragments(kept)
    }

    /// Returns whether the set contains no tombstones.
    #[must_use]
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.fragments.is_empty()
    }

    /// Returns the number of tombstones that [`iter`](Self::iter) yields.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.count
    }

    /// Returns the start of the first fragment and the exclusive end of the last, or `None` if the
    /// set is empty.
    #[must_use]
    pub fn bounds(&self) -> Option<(&Bytes, &Bytes)> {
        Some((&self.fragments.first()?.start, &self.fragments.last()?.end))
    }

    /// Returns the size in bytes of the keys and sequence numbers, for memory accounting.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        let bytes = |fragment: &RangeFragment| {
            (fragment.start.len() + fragment.end.len() + 8 * fragment.seqnos.len()) as u64
        };
        self.fragments.iter().map(bytes).sum()
    }

    /// The first fragment that ends after `user_key`.
    #[inline]
    fn locate(&self, user_key: &[u8]) -> usize {
        self.fragments
            .partition_point(|fragment| *fragment.end <= *user_key)
    }

    /// Builds a set from fragments that already satisfy the invariant.
    fn from_fragments(fragments: Vec<RangeFragment>) -> Self {
        debug_assert!(
            fragments.iter().all(|fragment| {
                fragment.start < fragment.end
                    && !fragment.seqnos.is_empty()
                    && fragment.seqnos.is_sorted_by(|a, b| a > b)
            }) && fragments.is_sorted_by(|a, b| a.end <= b.start),
            "fragments ascend and their seqnos descend"
        );
        Self {
            count: fragments.iter().map(|f| f.seqnos.len() as u64).sum(),
            fragments: fragments.into(),
        }
    }
}

impl RangeFragment {
    /// Returns the inclusive start of the fragment.
    #[must_use]
    pub fn start(&self) -> &Bytes {
        &self.start
    }

    /// Returns the exclusive end of the fragment.
    #[must_use]
    pub fn end(&self) -> &Bytes {
        &self.end
    }

    /// Returns the sequence numbers of the tombstones that cover the fragment, newest first.
    #[must_use]
    pub fn seqnos(&self) -> &[SeqNo] {
        &self.seqnos
    }

    /// Returns the highest of the fragment's sequence numbers that is at most `at`.
    #[must_use]
    #[inline]
    pub fn newest(&self, at: SeqNo) -> Option<SeqNo> {
        let later = self.seqnos.partition_point(|seqno| *seqno > at);
        self.seqnos.get(later).copied()
    }
}

impl FromIterator<RangeTombstone> for RangeTombstones {
    fn from_iter<T: IntoIterator<Item = RangeTombstone>>(list: T) -> Self {
        Self::new(list)
    }
}

/// Visits all bounds in order, and tracks which tombstones cover the keys after each; `keep`
/// selects those that are stored. Neighbours with equal tombstones become one fragment.
fn sweep(
    list: impl IntoIterator<Item = RangeTombstone>,
    keep: impl Fn(&BTreeMap<Reverse<SeqNo>, u32>) -> Vec<SeqNo>,
) -> RangeTombstones {
    let mut bounds: Vec<(Bytes, SeqNo, bool)> = Vec::new();
    for tombstone in list {
        if tombstone.start < tombstone.end {
            bounds.push((tombstone.start, tombstone.seqno, true));
            bounds.push((tombstone.end, tombstone.seqno, false));
        }
    }
    bounds.sort_unstable();
    let mut active: BTreeMap<Reverse<SeqNo>, u32> = BTreeMap::new();
    let mut fragments: Vec<RangeFragment> = Vec::new();
    let mut groups = bounds.chunk_by(|a, b| a.0 == b.0).peekable();
    while let Some(group) = groups.next() {
        for (_, seqno, begins) in group {
            let depth = active.entry(Reverse(*seqno)).or_default();
            if *begins {
                *depth += 1;
            } else if *depth > 1 {
                *depth -= 1;
            } else {
                // The range began at an earlier key, so the depth is 1 here.
                active.remove(&Reverse(*seqno));
            }
        }
        let (Some((start, ..)), Some((end, ..))) =
            (group.first(), groups.peek().and_then(|next| next.first()))
        else {
            break;
        };
        let seqnos = keep(&active);
        if seqnos.is_empty() {
            continue;
        }
        match fragments.last_mut() {
            Some(last) if last.end == *start && *last.seqnos == *seqnos => last.end = end.clone(),
            _ => fragments.push(RangeFragment {
                start: start.clone(),
                end: end.clone(),
                seqnos: seqnos.into(),
            }),
        }
    }
    RangeTombstones::from_fragments(fragments)
}

#[cfg(test)]
mod tests;
