//! Tracks one group's entries in the log, and the segments that hold them.
//!
//! **Invariant: the spans are disjoint, ascend, and cover exactly the entries above `start`,** so
//! each live entry is in exactly one segment.

use alloc::vec::Vec;

use nori_raft::{Entry, HardState};
use nori_wal::Lsn;
use norikv_types::{GroupId, LogIndex, Term, Threshold, Version};

#[cfg(feature = "mutants")]
use super::mutants;
use super::record::WalRecordRef;
use super::table::Row;
use crate::{GroupLog, ReplicaOrigin};

/// One group's part of the log.
#[derive(Debug, Clone, Default)]
pub(super) struct GroupState {
    pub(super) hard_state: HardState,
    /// Entries at or below this position are no longer needed.
    pub(super) start: Version,
    /// The newest `start` that is written in the log.
    pub(super) logged_start: Version,
    spans: Vec<Span>,
    /// If damage destroyed the end of the log: the former last index, with the term of the hard
    /// state at that time.
    pub(super) lost: Option<Version>,
    /// Damage may have destroyed a newer hard state.
    pub(super) is_doubtful: bool,
    pub(super) origin: Option<ReplicaOrigin>,
    /// Where each term begins, ascending.
    terms: Vec<Version>,
}

/// A run of entries in one segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Span {
    pub(super) segment: u64,
    pub(super) low: LogIndex,
    pub(super) high: LogIndex,
    /// About how many bytes they take.
    pub(super) bytes: u64,
    /// Reading the log from this position finds all of them.
    pub(super) at: Lsn,
}

/// The location of a record in the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) segment: u64,
    /// The record is at this position or after it.
    pub(super) lsn: Lsn,
}

/// A span ends after this many bytes of log, which roughly bounds the bytes read to find an entry.
const SPAN_BYTES: Threshold<u64> = Threshold::new("log_span_bytes", 64 << 10);

impl GroupState {
    /// The state of a group that has no known earlier records.
    pub(super) fn new(is_doubtful: bool) -> Self {
        Self {
            is_doubtful,
            ..Self::default()
        }
    }

    /// Applies a record that was written at `place` to the state.
    pub(super) fn apply(&mut self, record: &WalRecordRef<'_>, place: Place) {
        match record {
            WalRecordRef::Append { entry, .. } => self.append(entry.version(), entry.size(), place),
            WalRecordRef::Rewrite { entry, .. } => {
                self.rewrite(entry.version(), entry.size(), place);
            }
            WalRecordRef::HardState { hard_state, .. } => self.hard_state = *hard_state,
            WalRecordRef::Reset { at, .. } => {
                self.spans.clear();
                self.terms.clear();
                self.lost = None;
                if *at == Version::default() {
                    (self.is_doubtful, self.origin) = (false, None);
                }
                self.start = *at;
                self.logged_start = *at;
            }
            WalRecordRef::Release { up_to, .. } => self.logged_start = *up_to,
            WalRecordRef::Origin { origin, .. } => self.origin = Some(*origin),
            WalRecordRef::State { .. } => {}
        }
    }

    /// The group's log, if it has no entries and has lost none.
    pub(super) fn empty_log(&self) -> Option<GroupLog> {
        (self.spans.is_empty() && self.lost.is_none()).then(|| GroupLog {
            hard_state: self.hard_state,
            start: self.start,
            entries: Vec::new(),
            damaged: Vec::new(),
            is_doubtful: self.is_doubtful,
        })
    }

    /// The group's row in a table.
    pub(super) fn row(&self, group: GroupId) -> Row {
        let Self {
            hard_state, start, ..
        } = *self;
        #[cfg(feature = "mutants")]
        let hard_state = mutants::without_vote(hard_state).unwrap_or(hard_state);
        Row {
            group,
            hard_state,
            start,
            last: match self.lost {
                Some(lost) => Version {
                    term: Term(0),
                    index: lost.index,
                },
                None => Version {
                    term: self.term_of(self.last()).unwrap_or_default(),
                    index: self.last(),
                },
            },
            is_doubtful: self.is_doubtful,
            origin: self.origin,
        }
    }

    /// Adds an entry that was read back. Entries before it may be missing. If `after_damage` is
    /// set, damage separates it from the previous entry, so it starts a new span.
    pub(super) fn add_replayed(&mut self, entry: &Entry, place: Place, after_damage: bool) {
        let (at, bytes) = (entry.version(), entry.size());
        let reached = self.last().next() == at.index && !after_damage;
        match self.spans.last_mut() {
            Some(last) if reached && last.segment == place.segment && last.is_near(place.lsn) => {
                last.high = at.index;
                last.bytes += bytes;
            }
            _ => self.spans.push(Span {
                segment: place.segment,
                low: at.index,
                high: at.index,
                bytes,
                at: place.lsn,
            }),
        }
        if self.terms.last().is_none_or(|begin| begin.term != at.term) {
            self.terms.push(at);
        }
    }

    /// Releases the entries up to `up_to`, or all entries if `up_to` is above the last one.
    pub(super) fn release(&mut self, up_to: LogIndex) {
        let up_to = up_to.min(self.last());
        if up_to <= self.start.index {
            return;
        }
        let Some(term) = self.term_of(up_to) else {
            return;
        };
        self.start = Version { term, index: up_to };
        self.spans.retain(|span| span.high > up_to);
        if let Some(first) = self.spans.first_mut()
            && first.low <= up_to
        {
            first.shrink(up_to.next(), first.high);
        }
        let begun = self
            .terms
            .iter()
            .rposition(|begin| begin.index <= up_to.next());
        self.terms.drain(..begun.unwrap_or(0));
    }

    /// Makes the log begin after `at`, whether or not its entries up to there can be read.
    pub(super) fn begin_behind(&mut self, at: Version) {
        if at.index <= self.start.index {
            return;
        }
        let first = self.spans.iter().find(|span| span.high > at.index);
        let first = first.map(|span| span.low.max(at.index.next()));
        let term = first.and_then(|first| self.term_of(first));
        self.start = at;
        self.logged_start = at;
        self.spans.retain(|span| span.high > at.index);
        if let Some(first) = self.spans.first_mut()
            && first.low <= at.index
        {
            first.shrink(at.index.next(), first.high);
        }
        self.terms.retain(|begin| begin.index > at.index);
        // The term of the first remaining entry may have begun at an earlier index.
        if let (Some(index), Some(term)) = (first, term)
            && self.terms.first().is_none_or(|begin| begin.index > index)
        {
            self.terms.insert(0, Version { term, index });
        }
        self.lost = self.lost.filter(|lost| lost.index > at.index);
    }

    /// The index of the last entry, or the index of `start` if no entry follows it.
    pub(super) fn last(&self) -> LogIndex {
        self.spans.last().map_or(self.start.index, |span| span.high)
    }

    /// The oldest segment with a live entry.
    pub(super) fn oldest_segment(&self) -> Option<u64> {
        self.spans.iter().map(|span| span.segment).min()
    }

    /// The spans in `segment`.
    pub(super) fn spans_in(&self, segment: u64) -> impl Iterator<Item = &Span> {
        self.spans
            .iter()
            .filter(move |span| span.segment == segment)
    }

    /// The span that holds `index`.
    pub(super) fn span_of(&self, index: LogIndex) -> Option<Span> {
        let after = self.spans.partition_point(|span| span.high < index);
        self.spans
            .get(after)
            .filter(|span| span.low <= index)
            .copied()
    }

    /// Whether `segment` has the live copy of the entry at `index`.
    pub(super) fn is_live_in(&self, segment: u64, index: LogIndex) -> bool {
        self.spans_in(segment)
            .any(|span| (span.low..=span.high).contains(&index))
    }

    fn append(&mut self, at: Version, bytes: u64, place: Place) {
        let Place { segment, lsn } = place;
        assert!(
            at.index > self.start.index && at.index <= self.last().next(),
            "an append at {} leaves a gap behind {}, or cuts what was released up to {}",
            at.index,
            self.last(),
            self.start.index
        );
        // An entry that replaces others begins a new span: their records are still in the old span.
        let cuts = at.index <= self.last();
        if cuts {
            self.cut(at.index);
        }
        match self.spans.last_mut() {
            Some(last) if !cuts && last.segment == segment && last.is_near(lsn) => {
                last.high = at.index;
                last.bytes += bytes;
            }
            _ => self.spans.push(Span {
                segment,
                low: at.index,
                high: at.index,
                bytes,
                at: lsn,
            }),
        }
        if self.terms.last().is_none_or(|begin| begin.term != at.term) {
            self.terms.push(at);
        }
        // The lost end no longer matters once the log has regained its former length or has a later
        // term.
        if self
            .lost
            .is_some_and(|lost| at.index >= lost.index || at.term > lost.term)
        {
            self.lost = None;
        }
    }

    /// Forgets everything at and above `index`.
    fn cut(&mut self, index: LogIndex) {
        self.spans.retain(|span| span.low < index);
        if let Some(last) = self.spans.last_mut()
            && last.high >= index
        {
            last.shrink(last.low, index.prev());
        }
        self.terms.retain(|begin| begin.index < index);
    }

    /// Moves the entry at `index` to the segment of `place`, which has its live copy from now on.
    fn rewrite(&mut self, at: Version, bytes: u64, place: Place) {
        let (Place { segment, lsn }, index) = (place, at.index);
        if index <= self.start.index {
            return;
        }
        let place = self
            .spans
            .iter()
            .position(|span| (span.low..=span.high).contains(&index));
        let Some(place) = place else {
            self.fill(at, bytes, Place { segment, lsn });
            return;
        };
        let old = self.spans.remove(place);
        let mut parts = Vec::with_capacity(3);
        if old.low < index {
            parts.push(old.shrunk(old.low, index.prev()));
        }
        parts.push(Span {
            segment,
            low: index,
            high: index,
            bytes,
            at: lsn,
        });
        if index < old.high {
            parts.push(old.shrunk(index.next(), old.high));
        }
        self.spans.splice(place..place, parts);
        self.merge_around(place);
    }

    /// Adds an entry in place of a damaged one.
    fn fill(&mut self, at: Version, bytes: u64, place: Place) {
        let after = self.spans.partition_point(|span| span.high < at.index);
        let span = Span {
            segment: place.segment,
            low: at.index,
            high: at.index,
            bytes,
            at: place.lsn,
        };
        self.spans.insert(after, span);
        self.merge_around(after);
        let after = self.terms.partition_point(|begin| begin.index <= at.index);
        let below = after.checked_sub(1).and_then(|below| self.terms.get(below));
        if below.is_none_or(|begin| begin.term != at.term) {
            match self.terms.get_mut(after) {
                Some(above) if above.term == at.term => above.index = at.index,
                _ => self.terms.insert(after, at),
            }
        }
    }

    /// Merges adjacent spans of the same segment around `place`, so that a rewritten run of entries
    /// becomes one span.
    fn merge_around(&mut self, place: usize) {
        let mut at = place.saturating_sub(1);
        while at + 1 < self.spans.len() && at <= place + 1 {
            let (left, right) = (self.spans[at], self.spans[at + 1]);
            let is_adjacent = left.segment == right.segment && left.high.next() == right.low;
            if is_adjacent && left.is_near(right.at) {
                self.spans[at] = Span {
                    high: right.high,
                    bytes: left.bytes + right.bytes,
                    ..left
                };
                self.spans.remove(at + 1);
            } else {
                at += 1;
            }
        }
    }

    pub(super) fn term_of(&self, index: LogIndex) -> Option<Term> {
        if index == self.start.index {
            return Some(self.start.term);
        }
        self.terms
            .iter()
            .rfind(|begin| begin.index <= index)
            .map(|begin| begin.term)
    }
}

impl Span {
    /// Whether a record at `lsn` is near enough to the first entry of the span.
    fn is_near(&self, lsn: Lsn) -> bool {
        self.at <= lsn && lsn.0 - self.at.0 < SPAN_BYTES.get()
    }

    /// Shrinks the span to `low..=high`, and scales its byte count in proportion.
    fn shrink(&mut self, low: LogIndex, high: LogIndex) {
        *self = self.shrunk(low, high);
    }

    fn shrunk(self, low: LogIndex, high: LogIndex) -> Self {
        let before = self.high.0 - self.low.0 + 1;
        let after = high.0 - low.0 + 1;
        Self {
            low,
            high,
            bytes: self.bytes / before * after,
            ..self
        }
    }
}
