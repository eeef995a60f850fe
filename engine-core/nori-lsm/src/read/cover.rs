//! Looks up the range tombstones of one source for a moving cursor.
//!
//! **Invariant: consecutive calls with keys in the same span need only one search.** A span is the
//! range of a fragment, or the gap between two fragments.

use alloc::vec::Vec;

use bytes::Bytes;
use nori_sstable::{RangeTombstones, SeqNo};

/// Range tombstones at one point in time, with the span that was found last.
#[derive(Debug)]
pub(crate) struct Cover {
    /// Each set is newer than those after it.
    sets: Vec<RangeTombstones>,
    at: SeqNo,
    span: Option<Span>,
}

/// A range of keys with the same newest tombstone, or with none.
#[derive(Debug, Clone, Default)]
struct Span {
    /// The first key; `None`: no lower bound.
    start: Option<Bytes>,
    /// The end of the span (excluded); `None`: no upper bound.
    end: Option<Bytes>,
    newest: Option<SeqNo>,
}

impl Cover {
    pub(crate) const fn new(sets: Vec<RangeTombstones>, at: SeqNo) -> Self {
        Self {
            sets,
            at,
            span: None,
        }
    }

    /// The newest tombstone over `key`.
    pub(crate) fn newest(&mut self, key: &[u8]) -> Option<SeqNo> {
        let span = match self.span.take().filter(|span| span.contains(key)) {
            Some(span) => span,
            None => self.find(key),
        };
        self.span.insert(span).newest
    }

    /// The start (included) and the end (excluded) of the span that was found last.
    pub(crate) fn bounds(&self) -> Option<(Bytes, Bytes)> {
        let span = self.span.as_ref()?;
        Some((span.start.clone()?, span.end.clone()?))
    }

    /// The span of `key` in the newest set that covers it, less what newer sets cover.
    fn find(&self, key: &[u8]) -> Span {
        let mut span = Span::default();
        for set in &self.sets {
            let within = Span::around(key, set, self.at);
            span = Span {
                start: span.start.max(within.start),
                end: span.end.into_iter().chain(within.end).min(),
                newest: within.newest,
            };
            if span.newest.is_some() {
                break;
            }
        }
        span
    }
}

/// The end of the tombstone over `key` that a reader at `at` sees.
pub(super) fn covered_until(key: &[u8], set: &RangeTombstones, at: SeqNo) -> Option<Bytes> {
    let span = Span::around(key, set, at);
    span.newest.and(span.end)
}

impl Span {
    fn around(key: &[u8], set: &RangeTombstones, at: SeqNo) -> Self {
        let fragments = set.fragments();
        let index = fragments.partition_point(|fragment| **fragment.end() <= *key);
        match fragments.get(index) {
            Some(over) if **over.start() <= *key => Self {
                start: Some(over.start().clone()),
                end: Some(over.end().clone()),
                newest: over.newest(at),
            },
            next => Self {
                start: index
                    .checked_sub(1)
                    .map(|before| fragments[before].end().clone()),
                end: next.map(|next| next.start().clone()),
                newest: None,
            },
        }
    }

    fn contains(&self, key: &[u8]) -> bool {
        self.start.as_ref().is_none_or(|start| **start <= *key)
            && self.end.as_ref().is_none_or(|end| *key < **end)
    }
}
