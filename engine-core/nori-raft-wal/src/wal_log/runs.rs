//! The entries of one group, collected while the log is read back.
//!
//! **Invariant: entries are sorted by index, and each index occurs once.** Nearly all arrive in
//! order, so they are kept in runs without gaps, which take little more room than the entries
//! themselves.

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use nori_raft::{Entry, IndexRange};
use nori_wal::Lsn;
use norikv_types::{LogIndex, Threshold};

/// Entries of one group and the position of each in the log; indexes may be missing.
#[derive(Debug, Default)]
pub(super) struct Runs {
    /// The runs, keyed by their first index. No run is empty or longer than [`RUN_MAX`].
    runs: BTreeMap<LogIndex, Vec<(Lsn, Entry)>>,
}

impl Runs {
    /// Inserts an entry, in place of the one with the same index.
    pub(super) fn insert(&mut self, lsn: Lsn, entry: Entry) {
        let index = entry.index;
        if let Some((first, run)) = self.runs.range_mut(..=index).next_back() {
            let at = offset(*first, index);
            if let Some(slot) = run.get_mut(at) {
                *slot = (lsn, entry);
                return;
            }
            if at == run.len() && at < RUN_MAX.get() {
                run.push((lsn, entry));
                return;
            }
        }
        self.runs.insert(index, vec![(lsn, entry)]);
    }

    /// Drops the entries at and above `from`.
    pub(super) fn cut(&mut self, from: LogIndex) {
        while let Some(mut last) = self.runs.last_entry() {
            let keep = offset(*last.key(), from);
            if keep > 0 {
                last.get_mut().truncate(keep);
                return;
            }
            last.remove();
        }
    }

    /// Drops the entries at and below `up_to`.
    pub(super) fn release(&mut self, up_to: LogIndex) {
        while let Some(oldest) = self.runs.first_entry()
            && *oldest.key() <= up_to
        {
            let (first, mut run) = oldest.remove_entry();
            let gone = offset(first, up_to.next());
            if gone < run.len() {
                run.drain(..gone);
                self.runs.insert(up_to.next(), run);
            }
        }
    }

    /// Drops the entries in `range`. Takes time linear in the number of entries.
    pub(super) fn remove(&mut self, range: IndexRange) {
        let before = core::mem::take(&mut self.runs);
        for (lsn, entry) in before.into_values().flatten() {
            if !(range.from..=range.up_to).contains(&entry.index) {
                self.insert(lsn, entry);
            }
        }
    }

    /// Drops everything.
    pub(super) fn clear(&mut self) {
        self.runs.clear();
    }

    pub(super) fn get(&self, index: LogIndex) -> Option<&Entry> {
        let (first, run) = self.runs.range(..=index).next_back()?;
        run.get(offset(*first, index)).map(|(_, entry)| entry)
    }

    pub(super) fn len(&self) -> usize {
        self.runs.values().map(Vec::len).sum()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &(Lsn, Entry)> {
        self.runs.values().flatten()
    }

    /// The entries in `from..=up_to`. The range must not be empty.
    pub(super) fn range(
        &self,
        IndexRange { from, up_to }: IndexRange,
    ) -> impl DoubleEndedIterator<Item = &Entry> {
        let first = self.runs.range(..=from).next_back();
        let first = first.map_or(from, |(first, _)| *first);
        let runs = self.runs.range(first..=up_to);
        runs.flat_map(move |(first, run)| {
            let end = offset(*first, up_to.next()).min(run.len());
            let part = run.get(offset(*first, from)..end);
            part.unwrap_or_default().iter().map(|(_, entry)| entry)
        })
    }

    /// The entries alone.
    pub(super) fn into_entries(self) -> Vec<Entry> {
        let mut entries = Vec::with_capacity(self.len());
        for run in self.runs.into_values() {
            entries.extend(run.into_iter().map(|(_, entry)| entry));
        }
        entries
    }
}

/// The offset of `index` in a run that begins at `first`; 0 if `index` is lower.
fn offset(first: LogIndex, index: LogIndex) -> usize {
    usize::try_from(index.0.saturating_sub(first.0)).unwrap_or(usize::MAX)
}

/// The maximum number of entries in a run.
const RUN_MAX: Threshold<usize> = Threshold::new("log_run_entries", 1_024);

#[cfg(test)]
mod tests;
