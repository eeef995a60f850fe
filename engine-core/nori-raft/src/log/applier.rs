//! Entries that were handed out and are not applied yet.
//!
//! **Invariant: after the batch that is being applied, at most [`Config::unapplied_bytes_max`]
//! bytes of entries are handed out, and one batch more.** Later committed entries wait in the log,
//! which keeps few of them in memory and reads the others back when their turn comes. So a slow
//! state machine costs a replica no more memory, however far it falls behind.

use alloc::collections::VecDeque;

use norikv_types::{LogIndex, Mutant, breaks};

use crate::protocol::{Config, Entries, Entry};

/// Batches that were handed out and are not applied: the last entry of each, and the bytes up to its end.
#[derive(Debug, Default)]
pub(crate) struct Applier(VecDeque<(LogIndex, u64)>);

impl Applier {
    /// Whether the next batch has to wait until something is applied.
    pub(crate) fn is_full(&self, config: &Config) -> bool {
        let (Some((_, first)), Some((_, last))) = (self.0.front(), self.0.back()) else {
            return false;
        };
        last - first >= config.unapplied_bytes_max && !breaks(Mutant::ApplierFlooded)
    }

    /// A batch is handed out.
    pub(crate) fn hand_out(&mut self, entries: &Entries) {
        if let Some(last) = entries.last() {
            let before = self.0.back().map_or(0, |(_, end)| *end);
            let bytes: u64 = entries.iter().map(Entry::size).sum();
            self.0.push_back((last.index, before + bytes));
        }
    }

    /// Everything up to `index` is applied.
    pub(crate) fn applied(&mut self, index: LogIndex) {
        while self.0.pop_front_if(|(last, _)| *last <= index).is_some() {}
    }

    /// Frees the buffer for batches, which is empty.
    pub(crate) fn trim(&mut self) {
        self.0.shrink_to_fit();
    }
}
