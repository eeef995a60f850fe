//! Flushes a memtable to a run of level 0.
//!
//! **Invariant: memtables are flushed in the order in which they were filled**, so the tables
//! always hold a prefix of the writes.

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::ObjectId;
use nori_skiplist::Position;
use nori_sstable::{RangeTombstones, SeqNo};

use crate::Error;
use crate::base::event::Event;
use crate::base::layout::{JobProgress, TreeKey};
use crate::base::options::Options;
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
    memtable: Arc<Memtable>,
    next: Option<Position>,
    /// Decides which versions of each key are kept. Created when the work begins.
    reconcile: Option<Reconcile>,
    ranges: RangeTombstones,
    out: RunWriter,
}

impl Flush {
    /// The flush of `memtable` to level 0, cut where slots of the base level and keyspaces end.
    pub(crate) fn new(memtable: Arc<Memtable>, levels: &Levels, options: &Options) -> Self {
        let base = Shape::of(levels, options).base;
        let bits = filter_bits(levels, memtable.bytes(), options);
        let ranges = memtable.ranges().newest();
        let out = RunWriter::new(u64::MAX)
            .above_level(levels, base, options)
            .with_filter(bits)
            .with_ranges(ranges.clone());
        Self {
            next: memtable.list().first(),
            memtable,
            reconcile: None,
            ranges,
            out,
        }
    }

    /// Writes about `budget` bytes; true when the flush is installed.
    pub(crate) fn step(&mut self, scheduler: &Scheduler, budget: u64) -> Result<bool, Error> {
        let list = self.memtable.list();
        let mut spent = 0;
        while let Some(at) = self.next {
            if spent >= budget {
                return Ok(false);
            }
            let user = self.memtable.key(at).user;
            let reconcile = self
                .reconcile
                .get_or_insert_with(|| scheduler.reconcile(Caller::Flush, &Arc::default()));
            reconcile.begin(user, self.ranges.covering(user, SeqNo::MAX));
            while let Some(at) = self.next {
                let key = self.memtable.key(at);
                if key.user != user {
                    break;
                }
                if reconcile.wants(key.seqno) {
                    let value = self.memtable.value(at);
                    spent += (user.len() + value.len()) as u64;
                    reconcile.add(key.seqno, key.kind, value);
                }
                self.next = list.next(at);
            }
            self.out
                .add_versions(&scheduler.tree, reconcile.end(|_| true)?.iter())?;
        }
        let tables = self.out.finish(&scheduler.tree)?;
        let bytes = self.out.bytes();
        let tables_written = count(tables.len());
        scheduler
            .writer
            .install_flush(Change::new_run(tables), &self.memtable)?;
        scheduler.counters.flushed(bytes);
        scheduler.counters.separated(self.out.values());
        scheduler.context.events.push(Event::Flushed {
            bytes,
            tables: tables_written,
        });
        scheduler.writer.release_log(&self.memtable);
        Ok(true)
    }

    pub(crate) fn progress(&self) -> JobProgress {
        JobProgress {
            inputs: Vec::new(),
            level: 0,
            next: self.next.map(|at| TreeKey::of(self.memtable.key(at).user)),
        }
    }

    pub(crate) fn outputs(&self) -> Vec<ObjectId> {
        self.out.objects()
    }
}
