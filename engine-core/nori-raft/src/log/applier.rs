//! Hands committed entries and snapshots to the state machine.
//!
//! **Invariant: beyond the batch that is being applied, at most [`Config::unapplied_bytes_max`]
//! bytes of entries plus one batch are handed out.** Later committed entries wait in the log, which
//! keeps few of them in memory and reads the others back when their turn comes. So a slow state
//! machine costs a replica no more memory, however far it falls behind.

use alloc::collections::VecDeque;

use norikv_types::LogIndex;

use super::Log;
#[cfg(feature = "mutants")]
use super::mutants;
use crate::protocol::{Config, Entries, Entry, Outbox, Output, Reader, SnapshotMeta};

/// Tracks which entries were handed to the state machine and which it has applied.
#[derive(Debug)]
pub(crate) struct Applier {
    /// Handed out in `Apply`; at or below the commit index and the durable index.
    handed_out_index: LogIndex,
    /// Applied, as the host reported; at or below `handed_out_index`.
    applied_index: LogIndex,
    /// Batches that were handed out but not yet applied. Each item holds the batch's last index and
    /// the cumulative byte count up to that index.
    batches: VecDeque<(LogIndex, u64)>,
    /// The first of the committed entries that are being read back.
    fetching: Option<LogIndex>,
    /// The snapshot that the host is installing. No entry is handed out meanwhile.
    installing: Option<SnapshotMeta>,
}

impl Applier {
    pub(crate) const fn new(applied_index: LogIndex) -> Self {
        Self {
            handed_out_index: applied_index,
            applied_index,
            batches: VecDeque::new(),
            fetching: None,
            installing: None,
        }
    }

    /// Hands out the entries up to `to`, or asks the host to read them back. Entries up to
    /// `replicated_by_all` are dropped from memory.
    #[inline]
    pub(crate) fn hand_out(
        &mut self,
        to: LogIndex,
        replicated_by_all: LogIndex,
        log: &mut Log,
        config: &Config,
        outbox: &mut Outbox,
    ) {
        let waits = self.installing.is_some() || self.fetching.is_some();
        if waits || to <= self.handed_out_index || self.is_full(config) {
            return;
        }
        let from = self.handed_out_index.next();
        let recent_from = log.recent_from();
        if from < recent_from {
            self.fetching = Some(from);
            outbox.push(Output::FetchEntries {
                reader: Reader::Apply,
                from,
                up_to: to.min(recent_from.prev()),
                bytes_max: u64::from(config.append_bytes_max),
            });
            return;
        }
        while self.handed_out_index < to && !self.is_full(config) {
            let from = self.handed_out_index.next();
            // After a restart a long log may be committed at once. Apply it in chunks, so that each
            // chunk can be freed once it is applied.
            let end = log.piece_end(from, to);
            let entries = if end <= replicated_by_all {
                log.release(from, end)
            } else {
                log.share(from, end)
            };
            self.push(entries, end, outbox);
        }
    }

    /// Handles the result of a read from the host's log. Hands the entries out if they are the next
    /// to apply and end at or below `to`.
    pub(crate) fn fetched(
        &mut self,
        from: LogIndex,
        entries: Option<Entries>,
        to: LogIndex,
        outbox: &mut Outbox,
    ) {
        if self.fetching != Some(from) {
            return;
        }
        self.fetching = None;
        let Some(entries) = entries else {
            return;
        };
        let last = entries.last().map_or(from, |entry| entry.index);
        if self.installing.is_none() && from == self.handed_out_index.next() && last <= to {
            self.push(entries, last, outbox);
        }
    }

    /// Everything up to `index` is applied.
    #[inline]
    pub(crate) fn applied(&mut self, index: LogIndex) {
        assert!(
            index <= self.handed_out_index,
            "the host reported an entry as applied that it was not asked to apply"
        );
        self.applied_index = self.applied_index.max(index);
        while self
            .batches
            .pop_front_if(|(last, _)| *last <= index)
            .is_some()
        {}
    }

    /// Asks the host to install `snapshot`, unless it is installing one.
    pub(crate) fn install(&mut self, snapshot: SnapshotMeta, outbox: &mut Outbox) {
        if self.installing.is_none() {
            self.installing = Some(snapshot);
            outbox.push(Output::InstallSnapshot { snapshot });
        }
    }

    /// The host has given its snapshot up: application continues where it stopped.
    pub(crate) const fn abandon_install(&mut self) {
        self.installing = None;
    }

    /// The snapshot is installed: application continues after it.
    pub(crate) fn installed(&mut self, snapshot: SnapshotMeta) {
        assert!(
            self.installing.take() == Some(snapshot),
            "the host installed a snapshot that it was not asked to install"
        );
        assert!(
            snapshot.index > self.handed_out_index,
            "a snapshot must not roll the state machine back"
        );
        self.handed_out_index = snapshot.index;
        self.fetching = None;
        self.applied(snapshot.index);
    }

    /// Frees the buffer for batches, which is empty.
    pub(crate) fn trim(&mut self) {
        self.batches.shrink_to_fit();
    }

    pub(crate) const fn handed_out_index(&self) -> LogIndex {
        self.handed_out_index
    }

    pub(crate) const fn applied_index(&self) -> LogIndex {
        self.applied_index
    }

    /// The last index of the snapshot that the host is installing.
    pub(crate) fn installing(&self) -> Option<LogIndex> {
        self.installing.map(|snapshot| snapshot.index)
    }

    /// Whether the host is reading entries back for application.
    pub(crate) const fn is_fetching(&self) -> bool {
        self.fetching.is_some()
    }

    /// Whether the next batch has to wait until something is applied.
    fn is_full(&self, config: &Config) -> bool {
        #[cfg(feature = "mutants")]
        if mutants::floods_applier() {
            return false;
        }
        let (Some((_, first)), Some((_, last))) = (self.batches.front(), self.batches.back())
        else {
            return false;
        };
        last - first >= config.unapplied_bytes_max
    }

    /// Hands out one batch, which ends at `last`.
    #[inline]
    fn push(&mut self, entries: Entries, last: LogIndex, outbox: &mut Outbox) {
        let before = self.batches.back().map_or(0, |(_, end)| *end);
        let bytes: u64 = entries.iter().map(Entry::size).sum();
        self.batches.push_back((last, before + bytes));
        self.handed_out_index = last;
        outbox.push(Output::Apply { entries });
    }
}
