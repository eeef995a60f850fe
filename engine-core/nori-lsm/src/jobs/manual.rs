//! Compactions that a caller asks for.
//!
//! **Invariant: a request is done when the writes before it are in one run of the last level, in
//! tables that were written by compactions that began after it.**

use alloc::sync::{Arc, Weak};

use nori_env::sync::{AtomicU64, Ordering};
use nori_sstable::SeqNo;

use crate::LEVEL_MAX;
use crate::read::Current;
use crate::read::view::View;
use crate::tree::guards::KeyRange;
use crate::tree::levels::Levels;
use crate::tree::table_file::TableFile;

/// Tracks the progress of a [requested compaction](crate::Lsm::request_compaction).
///
/// Dropping this handle does not cancel the compaction, and holding it does not keep the store
/// open.
#[derive(Debug, Clone)]
pub struct CompactionProgress {
    manual: Arc<ManualCompaction>,
    current: Weak<Current>,
    total_bytes: u64,
}

/// A caller's request to compact a range into the last level.
#[derive(Debug)]
pub(crate) struct ManualCompaction {
    /// `None`: the request ends with the flush.
    range: Option<KeyRange>,
    /// The request covers only writes up to this seqno.
    at: SeqNo,
    /// The id of the first compaction after the request.
    first_id: u64,
    /// The lowest value so far. It is remembered because an ingestion may bring an old seqno back
    /// to level 0 after the picker has forgotten the request.
    remaining_bytes: AtomicU64,
}

impl CompactionProgress {
    pub(super) fn new(manual: Arc<ManualCompaction>, current: &Arc<Current>) -> Self {
        Self {
            total_bytes: manual.remaining_bytes(&current.view()),
            current: Arc::downgrade(current),
            manual,
        }
    }

    /// Returns `true` once the compaction has finished. If the store is closed before then, the
    /// result stays `false`.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.remaining_bytes() == 0
    }

    /// Returns the total size in bytes of the memtables, the tables and their values at the time of
    /// the request.
    #[must_use]
    pub const fn total_bytes(&self) -> u64 {
        self.total_bytes
    }

    /// Returns how many of the [`total_bytes`](Self::total_bytes) remain to be compacted. The
    /// result never increases.
    #[must_use]
    pub fn remaining_bytes(&self) -> u64 {
        match self.current.upgrade() {
            Some(current) => self.manual.remaining_bytes(&current.view()),
            None => self.manual.remaining_bytes.load(Ordering::Acquire),
        }
    }
}

impl ManualCompaction {
    pub(super) const fn new(range: Option<KeyRange>, at: SeqNo, first_id: u64) -> Self {
        let remaining_bytes = AtomicU64::new(u64::MAX);
        Self {
            range,
            at,
            first_id,
            remaining_bytes,
        }
    }

    pub(super) fn remaining_bytes(&self, view: &View) -> u64 {
        let tables = self.remaining_tables(&view.levels);
        let bytes =
            tables.map(|(_, table)| table.bytes()).sum::<u64>() + self.unflushed_bytes(view);
        bytes.min(self.remaining_bytes.fetch_min(bytes, Ordering::AcqRel))
    }

    /// The table to compact next, with its level; `None` until the memtables are flushed.
    pub(super) fn next_table<'a>(&'a self, view: &'a View) -> Option<(u8, &'a Arc<TableFile>)> {
        let next = self.remaining_tables(&view.levels).next();
        next.filter(|_| self.unflushed_bytes(view) == 0)
    }

    fn unflushed_bytes(&self, view: &View) -> u64 {
        let memtables = view.memtables();
        let covered = memtables.filter(|it| it.first().is_some_and(|first| first <= self.at));
        covered.map(|memtable| memtable.bytes()).sum()
    }

    /// The tables that are still to be compacted, each with its level, the uppermost first.
    pub(super) fn remaining_tables<'a>(
        &'a self,
        levels: &'a Levels,
    ) -> impl Iterator<Item = (u8, &'a Arc<TableFile>)> {
        let runs = (0..=LEVEL_MAX)
            .flat_map(|level| levels.lanes(level).iter().map(move |run| (level, run)));
        runs.flat_map(move |(level, run)| {
            let is_last_run = level == LEVEL_MAX && run.id == 0;
            let tables = self.range.iter().flat_map(|range| run.touching(range));
            let tables = tables.filter(move |table| {
                let is_rewritten = table.origin().is_some_and(|it| it.id >= self.first_id);
                table.meta().seqno_min <= self.at && !(is_last_run && is_rewritten)
            });
            tables.map(move |table| (level, table))
        })
    }
}
