//! Compaction: tables of one level, and those that they overlap in the level below, become new
//! tables of the lower level.
//!
//! **Invariant: the newer of two versions of a key wins, and a tombstone is dropped only if no
//! older version can exist below.** In the upper level, every table in the key range is an input,
//! or only one of the oldest run. So no older version is left above a newer one.
//! In the lower level, either all tables of a slot are inputs or none are. If none are, the new
//! tables are stacked on top of the slot's tables.
//!
//! A tombstone also stays above a compaction that is still running, which keeps the
//! [horizons](crate::tree::horizon) of that compaction's outputs valid.
//!
//! A [purge](super::purge) stays in its level, and also drops what newer runs hide.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::ObjectId;
use nori_sstable::{InternalKeyRef, IterOptions, RangeTombstones, SeqNo};

use crate::base::event::Event;
use crate::base::layout::{JobProgress, TreeKey};
use crate::base::options::{Compaction as Style, Options};
use crate::jobs::Scheduler;
#[cfg(feature = "mutants")]
use crate::jobs::mutants;
use crate::jobs::neighbours::Neighbours;
use crate::jobs::plan::{Action, Plan};
use crate::jobs::purge::Reason;
use crate::jobs::reconcile::{Caller, Reconcile};
use crate::read::merging_iter::MergingIter;
use crate::read::source::{self, Source};
use crate::tree::change::Change;
use crate::tree::guards::KeyRange;
use crate::tree::levels::{Levels, Run};
use crate::tree::run_writer::RunWriter;
use crate::tree::table_file::{Origin, TableFile};
use crate::tree::value_file::ValueFiles;
use crate::{Error, LEVEL_MAX};

/// A compaction under way.
#[derive(Debug)]
pub(crate) struct Compaction {
    plan: Plan,
    inputs: BTreeSet<u64>,
    /// The levels when the inputs were chosen. No data is added below the inputs later.
    levels: Arc<Levels>,
    /// The key ranges that compactions of lower levels were writing at that time.
    running_below: Vec<KeyRange>,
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
    /// Only a purge looks at them.
    neighbours: Option<Neighbours>,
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
        running_below: Vec<KeyRange>,
    ) -> Self {
        let inputs = plan.inputs.iter().map(|(_, table)| table.number).collect();
        let work = match plan.action {
            Action::Move => Work::Move,
            Action::Drop => Work::Drop,
            Action::Rewrite | Action::Purge(_) => {
                let neighbours = (plan.action != Action::Rewrite)
                    .then(|| Neighbours::of(&levels, &plan.range, &inputs));
                let ranges = range_tombstones(&plan);
                // A range tombstone is dropped once nothing that it could cover lies below.
                let kept = ranges.iter().filter(|tombstone| {
                    let (start, end) = (&tombstone.start, &tombstone.end);
                    let keys = KeyRange {
                        from: start.clone(),
                        to: Some(end.clone()),
                    };
                    running_below.iter().any(|range| range.overlaps(&keys))
                        || match &neighbours {
                            Some(neighbours) => neighbours.is_any_below(tombstone),
                            None => levels.is_any_below(plan.output, start, end, &inputs),
                        }
                });
                #[cfg(feature = "mutants")]
                let kept = kept.filter(|_| !mutants::drops_tombstones_early());
                let out = RunWriter::new(options.table_bytes);
                let out = match (plan.action, plan.output) {
                    (Action::Purge(Reason::Split(level)), _) => out.for_level(&levels, level),
                    (_, 0) => out,
                    (_, level) => out.for_level(&levels, level),
                };
                let tables = plan.inputs.iter();
                let refs = tables.flat_map(|(_, table)| &table.refs);
                let files = Arc::new(ValueFiles::of(refs));
                Work::Rewrite(Box::new(Rewrite {
                    merge: MergingIter::new(cursors(
                        &levels,
                        &inputs,
                        &ranges,
                        neighbours.as_ref(),
                    )),
                    started: false,
                    reconcile: None,
                    out: out
                        .with_filter(filter_bits(&levels, plan.bytes(), options))
                        .with_horizon(levels.last_seqno)
                        .with_ranges(RangeTombstones::newest(kept))
                        .with_values(Arc::clone(&files), reclaimed),
                    ranges,
                    neighbours,
                    files,
                }))
            }
        };
        Self {
            plan,
            inputs,
            levels,
            running_below,
            work,
        }
    }

    /// Reads about `budget` bytes; true when the compaction is installed.
    pub(crate) fn step(&mut self, scheduler: &Scheduler, budget: u64) -> Result<bool, Error> {
        let budget = budget.min(self.room(scheduler)?.max(STEP_BYTES_MIN));
        let Some(tables) = self.outputs_if_ready(scheduler, budget)? else {
            return Ok(false);
        };
        let is_move = !matches!(self.work, Work::Rewrite(_));
        let bytes = match &self.work {
            Work::Rewrite(rewrite) => rewrite.out.bytes(),
            Work::Move | Work::Drop => 0,
        };
        if !is_move {
            let inputs = self.plan.inputs.iter().map(|(_, table)| table);
            let was_futile = self.plan.action == Action::Purge(Reason::Dead)
                && census(inputs) == census(tables.iter());
            let origin = Origin {
                id: self.plan.id,
                was_futile,
            };
            tables.iter().for_each(|table| table.set_origin(origin));
        }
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
        scheduler.context.emit(Event::Compacted {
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
            neighbours,
            out,
            files,
        } = &mut **rewrite;
        if !*started {
            merge.seek(None)?;
            *started = true;
        }
        let is_below = |neighbours: &Option<Neighbours>, key: &[u8]| {
            #[cfg(feature = "mutants")]
            if mutants::drops_tombstones_early() {
                return false;
            }
            self.running_below.iter().any(|range| range.contains(key))
                || match neighbours {
                    Some(neighbours) => neighbours.is_below(key),
                    None => self.levels.is_below(self.plan.output, key, &self.inputs),
                }
        };
        let moved_before = out.values().relocated_bytes();
        let mut spent = 0;
        while let Some(cursor) = merge.current() {
            let key = cursor.key();
            let reconcile = match reconcile {
                Some(reconcile) => reconcile,
                None => {
                    let first = reconcile.insert(scheduler.reconcile(Caller::Compaction, files));
                    begin(first, key, ranges, neighbours)?;
                    first
                }
            };
            if reconcile.key() != key.user {
                let kept = reconcile.end(|key| is_below(neighbours, key))?;
                out.add_versions(&scheduler.tree, kept.iter())?;
                begin(reconcile, key, ranges, neighbours)?;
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
            let kept = reconcile.end(|key| is_below(neighbours, key))?;
            out.add_versions(&scheduler.tree, kept.iter())?;
        }
        scheduler.rate.charge(scheduler.context.clock.now(), spent);
        out.finish(&scheduler.tree).map(Some)
    }

    /// The bytes that the next step may write.
    fn room(&self, scheduler: &Scheduler) -> Result<u64, Error> {
        let frees_space = matches!(
            self.plan.action,
            Action::Purge(Reason::Dead | Reason::Values)
        );
        match &self.work {
            Work::Rewrite(rewrite) if !frees_space => {
                let is_split = matches!(self.plan.action, Action::Purge(Reason::Split(_)));
                match scheduler.room_for_compaction() {
                    // A merge may drop all that it reads. A split only adds tables, and a small one
                    // would finish in this step, using the space that deletes need for their log.
                    Err(_) if rewrite.out.is_empty() && !is_split => Ok(0),
                    room => room,
                }
            }
            _ => Ok(u64::MAX),
        }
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

/// Starts on the key of which `newest` is the newest version among the inputs.
#[inline]
fn begin(
    reconcile: &mut Reconcile,
    newest: InternalKeyRef<'_>,
    ranges: &RangeTombstones,
    neighbours: &mut Option<Neighbours>,
) -> Result<(), Error> {
    reconcile.begin(newest.user, ranges.covering(newest.user, SeqNo::MAX));
    if let Some(neighbours) = neighbours
        && neighbours.hide(newest.user, newest.seqno)?.is_some()
    {
        reconcile.skip();
    }
    Ok(())
}

/// The entries of `tables`, and the tombstones among them.
fn census<'a>(tables: impl Iterator<Item = &'a Arc<TableFile>>) -> (u64, u64) {
    let metas = tables.map(|table| table.meta());
    metas.fold((0, 0), |sum, meta| {
        (sum.0 + meta.entries, sum.1 + meta.tombstones)
    })
}

/// The newest range tombstone of the inputs over each key.
fn range_tombstones(plan: &Plan) -> RangeTombstones {
    let tables = plan.inputs.iter().map(|(_, file)| file);
    let tables = tables.filter(|file| file.meta().range_tombstones > 0);
    let all = tables.flat_map(|file| file.table.range_tombstones().iter());
    RangeTombstones::newest(all)
}

/// Returns a source for each run that has inputs. A table that range tombstones cover completely is
/// skipped, since none of its entries would be kept. So is a discarded one.
fn cursors(
    levels: &Levels,
    inputs: &BTreeSet<u64>,
    ranges: &RangeTombstones,
    neighbours: Option<&Neighbours>,
) -> Vec<Source> {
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
                    && !neighbours.is_some_and(|it| it.cover(table.meta()))
            })
            .filter_map(TableFile::compaction_input)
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

/// How much a step reads on a full disk.
const STEP_BYTES_MIN: u64 = 4 << 10;
