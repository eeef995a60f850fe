//! A model of a Raft log that stores only the term of each entry. The checks need nothing else.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;

use norikv_types::{LogIndex, Term, Version};

/// The terms of the entries after `base`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TermLog {
    base: Version,
    terms: VecDeque<Term>,
    /// The index and former term of each entry that can no longer be read.
    lost: BTreeMap<LogIndex, Term>,
}

impl TermLog {
    /// Builds a log that starts after `base`. An index that `entries` skips is a lost entry, whose
    /// term is looked up in the earlier log `had`.
    pub(crate) fn new(
        base: Version,
        entries: impl IntoIterator<Item = Version>,
        had: &Self,
    ) -> Self {
        let mut log = Self {
            base,
            ..Self::default()
        };
        for entry in entries {
            for index in log.last().index.0 + 1..entry.index.0 {
                let index = LogIndex(index);
                let term = had.lost.get(&index).copied().or_else(|| had.term_at(index));
                log.lost.insert(index, term.unwrap_or_default());
                log.terms.push_back(term.unwrap_or_default());
            }
            log.terms.push_back(entry.term);
        }
        log
    }

    pub(crate) fn base(&self) -> Version {
        self.base
    }

    pub(crate) fn last(&self) -> Version {
        self.terms.back().map_or(self.base, |term| Version {
            term: *term,
            index: LogIndex(self.base.index.0 + self.terms.len() as u64),
        })
    }

    /// The term at `index`. `None` if the index is before the base, past the end or lost.
    pub(crate) fn term_at(&self, index: LogIndex) -> Option<Term> {
        if index == self.base.index {
            return Some(self.base.term);
        }
        let nth = index.0.checked_sub(self.base.index.0 + 1)?;
        let term = self.terms.get(usize::try_from(nth).ok()?).copied();
        term.filter(|_| !self.lost.contains_key(&index))
    }

    /// The first lost entry after `applied`.
    pub(crate) fn first_lost_after(&self, applied: LogIndex) -> Option<LogIndex> {
        let mut lost = self.lost.range(applied.next()..);
        lost.next().map(|(index, _)| *index)
    }

    /// The term that the entry at `index` had before it was lost.
    pub(crate) fn lost_term(&self, index: LogIndex) -> Option<Term> {
        self.lost.get(&index).copied()
    }

    /// Truncates the log at the first of `entries`, then appends them.
    pub(crate) fn append(&mut self, entries: impl IntoIterator<Item = Version>) {
        for (nth, entry) in entries.into_iter().enumerate() {
            if nth == 0 {
                let keep = entry.index.0.saturating_sub(self.base.index.0 + 1);
                self.terms.truncate(usize::try_from(keep).unwrap_or(0));
                self.lost.split_off(&entry.index);
            }
            self.terms.push_back(entry.term);
        }
    }

    /// Restores a repaired entry at its index.
    pub(crate) fn rewrite(&mut self, entry: Version) {
        let nth = entry.index.0.checked_sub(self.base.index.0 + 1);
        let nth = nth.and_then(|nth| usize::try_from(nth).ok());
        if let Some(term) = nth.and_then(|nth| self.terms.get_mut(nth)) {
            *term = entry.term;
            self.lost.remove(&entry.index);
        }
    }

    /// Empties the log and restarts it after `base`.
    pub(crate) fn reset(&mut self, base: Version) {
        self.base = base;
        self.terms.clear();
        self.lost.clear();
    }

    /// Forgets entries at or below `up_to`.
    pub(crate) fn release(&mut self, up_to: LogIndex) {
        while self.base.index < up_to {
            let Some(term) = self.terms.pop_front() else {
                return;
            };
            self.base = Version {
                term,
                index: self.base.index.next(),
            };
            self.lost.remove(&self.base.index);
        }
    }

    pub(crate) fn tail(&self, count: usize) -> Vec<(LogIndex, Term)> {
        let skip = self.terms.len().saturating_sub(count);
        let first = self.base.index.0 + 1;
        (first..)
            .map(LogIndex)
            .zip(self.terms.iter().copied())
            .skip(skip)
            .collect()
    }
}
