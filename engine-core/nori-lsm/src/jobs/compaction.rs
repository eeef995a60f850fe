//! Compaction: tables of one level, and those that they overlap in the level below, become new
//! tables of the lower level.
//!
//! **Invariant: the newer of two versions of a key wins, and a tombstone is dropped only if no
//! older version can exist below.** In the upper level, every table in the key range is an input,
//! so no older version is left above a newer one. In the lower level, either all tables of a slot
//! are inputs or none are. If none are, the new tables are stacked on top of the slot's tables.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::ObjectId;
use nori_sstable::{IterOptions, RangeTombstones, SeqNo};

use crate::base::event::Event;
use crate::base::layout::{JobProgress, TreeKey};
use crate::base::options::{Compaction as Style, Options};
use crate::jobs::Scheduler;
#[cfg(feature = "mutants")]
use crate::jobs::mutants;
use crate::jobs::picker::{Action, Plan};
use crate::jobs::reconcile::{Caller, Reconcile};
use crate::read::merging_iter::MergingIter;
use crate::read::source::{self, Source};
use crate::tree::change::Change;
use crate::tree::levels::{Levels, Run};
use crate::tree::run_writer::RunWriter;
use crate::tree::table_file::TableFile;
use crate::tree::value_file::ValueFiles;
use crate::{Error, LEVEL_MAX};

/// A compaction under way.
#[derive(Debug)]
pub(crate) struct Compaction {
    plan: Plan,
    inputs: BTreeSet<u64>,
    /// The levels when the inputs were chosen. No data is added below the inputs later.
    levels: Arc<Levels>,
    work: Work,
}

#[derive(Debug)]
enum Work {
    /// The inputs stay as they are and only change their level.
    Move,
    /// The inputs are dropped.
    Drop,
    Rewrite(Box<Rewrite>),
}

#[derive(Debug)]
struct Rewrite {
    merge: MergingIter,
    started: bool,
    /// Decides which versions of the merge's current key are kept. Created when the work begins.
    reconcile: Option<Reconcile>,
    /// The newest range tombstones of all inputs.
    ranges: RangeTombstones,
    out: RunWriter,
    /// The value files that the inputs point into.
    files: Arc<ValueFiles>,
}

impl Compaction {
    /// The compaction that `plan` describes, which was made from `levels`. Values in the files
    /// `reclaimed` are moved to other files.
    pub(crate) fn new(
        plan: Plan,
        levels: Arc<Levels>,
        options: &Options,
        reclaimed: BTreeSet<u64>,
    ) -> Self {
        let inputs = plan.inputs.iter().map(|(_, table)| table.number).collect();
        let work = match plan.action {
            Action::Move => Work::Move,
            Action::Drop => Work::Drop,
            Action::Rewrite => {
                let ranges = range_tombstones(&plan);
                // A range tombstone is dropped once nothing that it could cover lies below.
                let kept = ranges.iter().filter(|tombstone| {
                    let (start, end) = (&tombstone.start, &tombstone.end);
                    levels.is_any_below(plan.output, start, end, &inputs)
                });
                #[cfg(feature = "mutants")]
                let kept = kept.filter(|_| !mutants::drops_tombstones_early());
                let out = RunWriter::new(options.table_bytes);
                let out = match plan.output {
                    0 => out,
                    level => out.for_level(&levels, level),
                };
                let tables = plan.inputs.iter();
                let refs = tables.flat_map(|(_, table)| &table.refs);
                let files = Arc::new(ValueFiles::of(refs));
                Work::Rewrite(Box::new(Rewrite {
                    merge: MergingIter::new(cursors(&levels, &inputs, &ranges)),
                    started: false,
                    reconcile: None,
                    out: out
                        .with_filter(filter_bits(&levels, plan.bytes(), options))
                        .with_ranges(RangeTombstones::newest(kept))
                        .with_values(Arc::clone(&files), reclaimed),
                    ranges,
                    files,
                }))
            }
        };
        Self {
            plan,
            inputs,
            levels,
            work,
        }
    }

    /// Reads about `budget` bytes; true when the compaction is installed.
    pub(crate) fn step(&mut self, scheduler: &Scheduler, budget: u64) -> Result<bool, Error> {
        let Some(tables) = self.outputs_if_ready(scheduler, budget)? else {
            return Ok(false);
        };
        let is_move = !matches!(self.work, Work::Rewrite(_));
        let bytes = match &self.work {
            Work::Rewrite(rewrite) => rewrite.out.bytes(),
            Work::Move | Work::Drop => 0,
        };
        let level = self.plan.output;
        scheduler.writer.install(Change {
            removed: self.plan.inputs.clone(),
            added: tables.into_iter().map(|table| (level, table)).collect(),
            written: (level > 0 && self.plan.action != Action::Drop)
                .then(|| (level, self.plan.range.clone())),
        })?;
        scheduler.counters.compacted(level, bytes, is_move);
        if let Work::Rewrite(rewrite) = &self.work {
            scheduler.counters.separated(rewrite.out.values());
        }
        let mut read_bytes = 0;
        let mut top = level;
        for (from, table) in &self.plan.inputs {
            top = top.min(*from);
            if !is_move {
                scheduler.counters.merged(*from, table.meta().size);
                read_bytes += table.meta().size;
            }
        }
        scheduler.context.events.push(Event::Compacted {
            from: top,
            to: level,
            read_bytes,
            written_bytes: bytes,
        });
        Ok(true)
    }

    fn outputs_if_ready(
        &mut self,
        scheduler: &Scheduler,
        budget: u64,
    ) -> Result<Option<Vec<Arc<TableFile>>>, Error> {
        let rewrite = match &mut self.work {
            Work::Rewrite(rewrite) => rewrite,
            Work::Move => {
                let moved = self.plan.inputs.iter().map(|(_, table)| Arc::clone(table));
                return Ok(Some(moved.collect()));
            }
            Work::Drop => return Ok(Some(Vec::new())),
        };
        let Rewrite {
            merge,
            started,
            reconcile,
            ranges,
            out,
            files,
        } = &mut **rewrite;
        if !*started {
            merge.seek(None)?;
            *started = true;
        }
        let is_below = |key: &[u8]| self.levels.is_below(self.plan.output, key, &self.inputs);
        #[cfg(feature = "mutants")]
        let is_below = |key: &[u8]| is_below(key) && !mutants::drops_tombstones_early();
        let moved_before = out.values().relocated_bytes();
        let mut spent = 0;
        while let Some(cursor) = merge.current() {
            let key = cursor.key();
            let reconcile = reconcile.get_or_insert_with(|| {
                let mut first = scheduler.reconcile(Caller::Compaction, files);
                first.begin(key.user, ranges.covering(key.user, SeqNo::MAX));
                first
            });
            if reconcile.key() != key.user {
                out.add_versions(&scheduler.tree, reconcile.end(is_below)?.iter())?;
                reconcile.begin(key.user, ranges.covering(key.user, SeqNo::MAX));
                if spent + out.values().relocated_bytes() - moved_before >= budget {
                    scheduler.rate.charge(scheduler.context.clock.now(), spent);
                    return Ok(None);
                }
            }
            spent += (key.user.len() + cursor.value_ref().len()) as u64;
            if reconcile.wants(key.seqno) {
                reconcile.add(key.seqno, key.kind, cursor.value_ref());
            }
            merge.next()?;
        }
        if let Some(reconcile) = reconcile {
            out.add_versions(&scheduler.tree, reconcile.end(is_below)?.iter())?;
        }
        scheduler.rate.charge(scheduler.context.clock.now(), spent);
        out.finish(&scheduler.tree).map(Some)
    }

    pub(crate) fn progress(&self) -> JobProgress {
        let cursor = match &self.work {
            Work::Rewrite(rewrite) if rewrite.started => rewrite.merge.current(),
            _ => None,
        };
        JobProgress {
            inputs: self.inputs.iter().copied().collect(),
            level: self.plan.output,
            next: cursor.map(|cursor| TreeKey::of(cursor.key().user)),
        }
    }

    /// The id of its key range reservation.
    pub(crate) const fn id(&self) -> u64 {
        self.plan.id
    }

    /// The tables and value files written so far.
    pub(crate) fn outputs(&self) -> Vec<ObjectId> {
        match &self.work {
            Work::Move | Work::Drop => Vec::new(),
            Work::Rewrite(rewrite) => rewrite.out.objects(),
        }
    }
}

/// The newest range tombstone of the inputs over each key.
fn range_tombstones(plan: &Plan) -> RangeTombstones {
    let tables = plan.inputs.iter().map(|(_, file)| file);
    let tables = tables.filter(|file| file.meta().range_tombstones > 0);
    let all = tables.flat_map(|file| file.table.range_tombstones().iter());
    RangeTombstones::newest(all)
}

/// Returns a source for each run that has inputs. A table that `ranges` cover completely is
/// skipped, since none of its entries would be kept.
fn cursors(levels: &Levels, inputs: &BTreeSet<u64>, ranges: &RangeTombstones) -> Vec<Source> {
    let options = IterOptions {
        fill_cache: false,
        ..IterOptions::default()
    };
    let runs = levels.runs().filter_map(|run| {
        let tables = run.tables.iter();
        let chosen: Vec<_> = tables
            .filter(|table| {
                inputs.contains(&table.number)
                    && !source::is_covered(table.meta(), ranges, SeqNo::MAX)
            })
            .cloned()
            .collect();
        let run = (!chosen.is_empty()).then(|| Arc::new(Run::new(run.id, chosen)));
        run.map(|run| Source::run(run, options.clone(), None))
    });
    runs.collect()
}

/// Filter bits per key for a run of `bytes`. Each time the run's share of the store halves, the
/// false-positive rate of its filter halves too. This minimises the sum of the rates over all runs
/// (Monkey). The additional bits are cheap, since small runs have few keys.
pub(crate) fn filter_bits(levels: &Levels, bytes: u64, options: &Options) -> u32 {
    let bits = options.table.bits_per_key;
    if bits == 0 || !matches!(options.compaction, Style::Adaptive) {
        return bits;
    }
    let all = levels.bytes(LEVEL_MAX).max(1);
    // Each halving of the rate takes 1.44 bits.
    let halvings = (all / bytes.max(1)).max(1).ilog2();
    bits + (halvings * 3 / 2).min(EXTRA_FILTER_BITS_MAX)
}

const EXTRA_FILTER_BITS_MAX: u32 = 8;
