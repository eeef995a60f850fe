//! Flushes a memtable to a run of level 0. On a full disk several may become one run, so that a
//! delete in a newer one saves the space of a value in an older one.
//!
//! **Invariant: memtables are flushed in the order in which they were filled**, so the tables
//! always hold a prefix of the writes.

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::ObjectId;
use nori_skiplist::Position;
use nori_sstable::{RangeTombstones, SeqNo};

use crate::Error;
use crate::base::Context;
use crate::base::event::Event;
use crate::base::layout::{JobProgress, TreeKey};
use crate::base::stats::count;
use crate::jobs::Scheduler;
use crate::jobs::compaction::filter_bits;
use crate::jobs::reconcile::{Caller, Reconcile};
use crate::jobs::shape::Shape;
use crate::memory::memtable::Memtable;
use crate::tree::change::Change;
use crate::tree::levels::Levels;
use crate::tree::run_writer::RunWriter;

/// A flush under way.
#[derive(Debug)]
pub(crate) struct Flush {
    /// The newest first; at least one.
    memtables: Vec<Arc<Memtable>>,
    /// The next entry of each.
    next: Vec<Option<Position>>,
    /// Decides which versions of each key are kept. Created when the work begins.
    reconcile: Option<Reconcile>,
    ranges: RangeTombstones,
    out: RunWriter,
    /// Space is short, so the log gives back what it can before and after the flush.
    trims_log: bool,
}

impl Flush {
    /// The flush of `memtables` to level 0, cut where slots of the base level and keyspaces end.
    pub(crate) fn new(
        memtables: &[Arc<Memtable>],
        levels: &Levels,
        context: &Context,
        is_short: bool,
    ) -> Self {
        let options = &context.options;
        let base = Shape::of(levels, options).base;
        let bytes = memtables.iter().map(|memtable| memtable.bytes()).sum();
        let bits = filter_bits(levels, bytes, options);
        let ranges = Vec::from_iter(memtables.iter().map(|it| it.ranges().newest()));
        let ranges = RangeTombstones::newest(ranges.iter().flat_map(RangeTombstones::iter));
        let out = RunWriter::new(context.table_bytes_max)
            .above_level(levels, base, options)
            .with_filter(bits)
            .with_horizon(memtables[0].last().max(levels.last_seqno))
            .with_ranges(ranges.clone());
        Self {
            next: memtables.iter().map(|it| it.list().first()).collect(),
            memtables: memtables.to_vec(),
            reconcile: None,
            ranges,
            out,
            trims_log: is_short,
        }
    }

    /// Writes about `budget` bytes; true when the flush is installed.
    pub(crate) fn step(&mut self, scheduler: &Scheduler, budget: u64) -> Result<bool, Error> {
        if self.trims_log && self.reconcile.is_none() {
            scheduler.writer.trim_log();
        }
        let mut spent = 0;
        while let Some(user) = next_key(&self.memtables, &self.next) {
            if spent >= budget {
                return Ok(false);
            }
            let reconcile = self
                .reconcile
                .get_or_insert_with(|| scheduler.reconcile(Caller::Flush, &Arc::default()));
            reconcile.begin(user, self.ranges.covering(user, SeqNo::MAX));
            for (memtable, next) in self.memtables.iter().zip(&mut self.next) {
                while let Some(at) = *next {
                    let key = memtable.key(at);
                    if key.user != user {
                        break;
                    }
                    if reconcile.wants(key.seqno) {
                        let value = memtable.value(at);
                        spent += (user.len() + value.len()) as u64;
                        reconcile.add(key.seqno, key.kind, value);
                    }
                    *next = memtable.list().next(at);
                }
            }
            self.out
                .add_versions(&scheduler.tree, reconcile.end(|_| true)?.iter())?;
        }
        let tables = self.out.finish(&scheduler.tree)?;
        let bytes = self.out.bytes();
        let tables_written = count(tables.len());
        scheduler
            .writer
            .install_flush(Change::new_run(tables), &self.memtables)?;
        scheduler.counters.flushed(bytes);
        scheduler.counters.separated(self.out.values());
        scheduler.context.emit(Event::Flushed {
            bytes,
            tables: tables_written,
        });
        scheduler.writer.release_log(&self.memtables[0]);
        if self.trims_log {
            scheduler.writer.trim_log();
        }
        Ok(true)
    }

    pub(crate) fn progress(&self) -> JobProgress {
        JobProgress {
            inputs: Vec::new(),
            level: 0,
            next: next_key(&self.memtables, &self.next).map(TreeKey::of),
        }
    }

    pub(crate) fn outputs(&self) -> Vec<ObjectId> {
        self.out.objects()
    }
}

fn next_key<'a>(memtables: &'a [Arc<Memtable>], next: &[Option<Position>]) -> Option<&'a [u8]> {
    let positions = memtables.iter().zip(next);
    positions
        .filter_map(|(memtable, at)| Some(memtable.key((*at)?).user))
        .min()
}
