//! Picks the most urgent compaction.
//!
//! **Invariant: no two running compactions touch the same keys of the same level. Within the range
//! of a compaction, the levels between its input and output level hold no table.** Runs that are
//! added to level 0 meanwhile are not part of the compaction.
//!
//! The unit is a slot of the level below and the tables above it. If tables cross its borders, the
//! neighbouring slots are included.

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_sstable::SeqNo;
use norikv_types::WallMs;

use crate::LEVEL_MAX;
use crate::base::options::{Compaction as Style, Options};
use crate::base::sort::{sort_by, sort_by_key};
use crate::jobs::compaction::Compaction;
use crate::jobs::due::{Candidate, DUE, below, level_due, level0_due};
use crate::jobs::fifo;
use crate::jobs::manual::ManualCompaction;
#[cfg(feature = "mutants")]
use crate::jobs::mutants;
use crate::jobs::plan::{Action, Plan};
use crate::jobs::purge::{Purge, Reason};
use crate::jobs::shape::{self, Shape};
use crate::read::view::View;
use crate::tree::guards::{KeyRange, Slots};
use crate::tree::levels::{Levels, Run};
use crate::tree::table_file::TableFile;
use crate::tree::value_usage;

/// Tracks the reservations of running compactions and the requests for manual compactions.
#[derive(Debug, Default)]
pub(crate) struct Picker {
    busy: Vec<Reservation>,
    next_id: u64,
    /// The rank of the candidate that went first when space was last short.
    turn: usize,
    manual: Vec<Arc<ManualCompaction>>,
    /// A caller is waiting for the store to settle. Compactions then minimise space instead of
    /// write amplification.
    settling: bool,
    /// While space is short in a store that keeps a reserve: what one compaction should write at most.
    room: Option<u64>,
    /// A table may be discarded and still live.
    has_discarded: bool,
    /// The generation and heat epoch at which no compaction was due. The search is skipped until
    /// either changes.
    idle_at: Option<(u64, u64)>,
}

/// The levels and key range that one compaction has reserved.
#[derive(Debug)]
struct Reservation {
    id: u64,
    level: u8,
    output: u8,
    range: KeyRange,
}

impl Picker {
    /// The most urgent compaction that can run now, with its keys reserved. While space
    /// `is_short`, compactions are kept small and take turns.
    pub(crate) fn pick(
        &mut self,
        view: &View,
        options: &Options,
        now: WallMs,
        is_short: bool,
    ) -> Option<Compaction> {
        let levels = &view.levels;
        self.manual
            .retain(|manual| manual.remaining_bytes(view) > 0);
        if let Some(plan) = self.plan_discarded(levels) {
            return Some(self.reserve(levels, options, plan.output, plan));
        }
        if matches!(options.compaction, Style::Fifo { .. }) {
            return self.pick_fifo(levels, options, now);
        }
        let state = (levels.generation, levels.heat.epoch());
        if self.idle_at == Some(state) {
            return None;
        }
        let settled = (self.settling && options.compaction == Style::Adaptive).then(|| Options {
            compaction: Style::Leveled,
            ..options.clone()
        });
        let options = settled.as_ref().unwrap_or(options);
        let shape = Shape::of(levels, options);
        if let Some((level, plan)) = self.pick_manual(view, options, &shape) {
            return Some(self.reserve(levels, options, level, plan));
        }
        let mut due = Vec::new();
        level0_due(levels, options, &shape, &mut due);
        (1..=LEVEL_MAX).for_each(|level| level_due(levels, options, &shape, level, &mut due));
        self.garbage_due(levels, &shape, &mut due);
        if due.is_empty() && self.manual.is_empty() {
            self.idle_at = Some(state);
            return None;
        }
        // Sort by urgency, then by gain, then by level (the upper first).
        sort_by_key(&mut due, |due| {
            (core::cmp::Reverse((due.score, due.gain)), due.level)
        });
        if is_short && !due.is_empty() {
            // The most urgent one may not fit, while another would free enough space for it.
            self.turn = (self.turn + 1) % due.len();
            due.rotate_left(self.turn);
        }
        // Thousands of slots may widen to one range that is busy: widen only the first of them.
        let mut blocked: Vec<Candidate> = Vec::new();
        for candidate in due {
            if blocked.iter().any(|wide| wide.includes(&candidate)) {
                continue;
            }
            // The reserve has enough space for a purge, but perhaps not for a merge.
            if candidate.rewrites
                && self.works_in_pieces()
                && let Some((level, table)) = self.most_due_values(levels)
                && let Some(plan) =
                    self.plan_purge(levels, &Purge::new(level, &[table], Reason::Values))
            {
                return Some(self.reserve(levels, options, level, plan));
            }
            match self.plan(levels, options, &shape, &candidate) {
                Ok(plan)
                    if is_short || plan.is_cheap_to_split() || plan.is_huge(levels, options) =>
                {
                    if let Some(plan) = self.bounded(levels, options, candidate.level, plan) {
                        return Some(self.reserve(levels, options, candidate.level, plan));
                    }
                }
                Ok(plan) => return Some(self.reserve(levels, options, candidate.level, plan)),
                Err(range) => blocked.push(Candidate { range, ..candidate }),
            }
        }
        None
    }

    /// The compaction that is due with [`Style::Fifo`]; one at a time.
    fn pick_fifo(
        &mut self,
        levels: &Arc<Levels>,
        options: &Options,
        now: WallMs,
    ) -> Option<Compaction> {
        if !self.busy.is_empty() {
            return None;
        }
        let (level, action, tables) = fifo::due(levels, options, now)?;
        let plan = Plan {
            id: self.next_id,
            output: level,
            range: KeyRange {
                from: Bytes::new(),
                to: None,
            },
            inputs: tables.into_iter().map(|table| (level, table)).collect(),
            action,
        };
        (!plan.is_blocked()).then(|| self.reserve(levels, options, level, plan))
    }

    pub(crate) const fn note_discarded(&mut self) {
        self.has_discarded = true;
    }

    /// The purge that removes a discarded table, if one can run now.
    fn plan_discarded(&mut self, levels: &Levels) -> Option<Plan> {
        if !core::mem::take(&mut self.has_discarded) {
            return None;
        }
        for (level, table) in levels.all_tables().filter(|(_, it)| it.is_discarded()) {
            self.has_discarded = true;
            if let Some(plan) = self.plan_purge(levels, &Purge::new(level, &[table], Reason::Dead))
            {
                return Some(plan);
            }
        }
        None
    }

    /// Starts or stops merging as leveled compaction would.
    pub(crate) const fn settle(&mut self, settling: bool) {
        self.settling = settling;
        self.idle_at = None;
    }

    /// Tells the bytes that compactions may write while space is short, and `None` otherwise.
    pub(crate) fn set_room(&mut self, room: Option<u64>) {
        let worked_in_pieces = self.works_in_pieces();
        // The other half is for flushes.
        self.room = room.map(|bytes| bytes / 2);
        if self.works_in_pieces() != worked_in_pieces {
            self.idle_at = None;
        }
    }

    /// Whether space was short at the last pick.
    pub(crate) const fn has_little_room(&self) -> bool {
        self.room.is_some()
    }

    /// Whether space is short, but not used up. Until their last piece, small jobs use more space
    /// than they free, and the rest belongs to the log.
    const fn works_in_pieces(&self) -> bool {
        matches!(self.room, Some(1..))
    }

    /// Whether a caller waits for the store to settle.
    pub(crate) const fn is_settling(&self) -> bool {
        self.settling
    }

    /// Asks for the writes up to `at` in `range` to be compacted before anything else.
    pub(crate) fn request_manual(
        &mut self,
        range: Option<KeyRange>,
        at: SeqNo,
    ) -> Arc<ManualCompaction> {
        let manual = Arc::new(ManualCompaction::new(range, at, self.next_id));
        self.manual.push(Arc::clone(&manual));
        self.idle_at = None;
        manual
    }

    /// Plans the next step of a manual compaction, from the uppermost level that holds requested
    /// data.
    fn pick_manual(&self, view: &View, options: &Options, shape: &Shape) -> Option<(u8, Plan)> {
        let levels = &view.levels;
        self.manual.iter().find_map(|manual| {
            let (level, table) = manual.next_table(view)?;
            let output = below(shape, level).min(LEVEL_MAX);
            let slots = levels.slots(output);
            let mut touched = slots.of_table(table.meta());
            let mut room = batch_bytes(levels);
            for (_, next) in manual
                .remaining_tables(levels)
                .take_while(|it| it.0 == level)
            {
                let more = slots.of_table(next.meta());
                let range = slots.range(more.clone());
                let inputs = levels
                    .touching(level, &range)
                    .chain(levels.touching(output, &range).filter(|_| output != level));
                let bytes: u64 = inputs.map(|table| table.meta().size).sum();
                if bytes > room || !(touched.start..=touched.end).contains(&more.start) {
                    break;
                }
                room -= bytes;
                touched.end = touched.end.max(more.end);
            }
            let candidate = Candidate {
                score: DUE,
                gain: 0,
                level,
                range: slots.range(touched),
                folds: level == LEVEL_MAX,
                rewrites: false,
            };
            let plan = self.plan(levels, options, shape, &candidate).ok()?;
            Some((level, self.bounded(levels, options, level, plan)?))
        })
    }

    /// Takes the last of `purges` that can run now. Those after it are dropped: other compactions
    /// have their keys.
    pub(crate) fn pick_purge(
        &mut self,
        levels: &Arc<Levels>,
        options: &Options,
        purges: &mut Vec<Purge>,
    ) -> Option<Compaction> {
        let mut purges = core::iter::from_fn(|| purges.pop());
        let plan = purges.find_map(|purge| self.plan_purge(levels, &purge))?;
        Some(self.reserve(levels, options, plan.output, plan))
    }

    fn plan_purge(&self, levels: &Levels, purge: &Purge) -> Option<Plan> {
        let (level, (range, tables)) = (purge.level, purge.inputs(levels)?);
        let plan = Plan {
            id: self.next_id,
            output: level,
            range,
            inputs: tables.into_iter().map(|table| (level, table)).collect(),
            action: Action::Purge(purge.reason),
        };
        // Tombstones stay above a running compaction, so the outputs would be due again at once. A
        // stalled writer would then repeat the purge forever, and never get to step that compaction.
        let is_futile = purge.reason == Reason::Dead && self.running_below(&plan).next().is_some();
        (!is_futile && !self.is_busy(level, level, &plan.range) && !plan.is_blocked())
            .then_some(plan)
    }

    /// The key ranges that running compactions are writing below the output of `plan`.
    fn running_below<'a>(&'a self, plan: &'a Plan) -> impl Iterator<Item = &'a KeyRange> {
        let below = self.busy.iter().filter(|busy| busy.output > plan.output);
        below
            .map(|busy| &busy.range)
            .filter(|range| range.overlaps(&plan.range))
    }

    /// `plan`, unless it is large because a table of `level` ties several slots together. Then the
    /// plan that splits this table, or `None` if that cannot run now. On a full disk, only a part of
    /// `plan`.
    fn bounded(&self, levels: &Levels, options: &Options, level: u8, plan: Plan) -> Option<Plan> {
        let is_large = plan.bytes() / BOUNDED_TABLES > options.table_bytes.max(batch_bytes(levels));
        let slots = levels.slots(plan.output);
        match plan.inputs.iter().find(|(_, it)| slots.cuts(it.meta())) {
            Some((_, wide)) if is_large => self.plan_purge(
                levels,
                &Purge::new(level, &[wide], Reason::Split(plan.output)),
            ),
            _ if self.works_in_pieces() && Some(plan.bytes()) > self.room => {
                Some(plan.for_oldest_table(levels))
            }
            _ => Some(plan),
        }
    }

    /// Releases the range that `compaction` reserved.
    pub(crate) fn release(&mut self, compaction: &Compaction) {
        self.busy.retain(|busy| busy.id != compaction.id());
        self.idle_at = None;
    }

    /// Returns the plan for `candidate`. If another compaction or a corrupt table is in the way,
    /// returns the range that the candidate needs as the error.
    fn plan(
        &self,
        levels: &Levels,
        options: &Options,
        shape: &Shape,
        candidate: &Candidate,
    ) -> Result<Plan, KeyRange> {
        let level = candidate.level;
        let mut range = candidate.range.clone();
        let output = loop {
            let output = if candidate.folds {
                level
            } else {
                // Never past a level that holds older versions.
                (level + 1..below(shape, level))
                    .find(|level| levels.touching(*level, &range).next().is_some())
                    .unwrap_or_else(|| below(shape, level))
            };
            let wider = closure(levels, level, levels.slots(output), &range);
            if wider == range {
                break output;
            }
            range = wider;
        };
        if self.is_busy(level, output, &range) {
            return Err(range);
        }
        let above: Vec<_> = levels.touching(level, &range).cloned().collect();
        #[cfg(feature = "mutants")]
        let above = mutants::newest_run_alone(levels, level, &range).unwrap_or(above);
        let mut merged = Vec::new();
        if !candidate.folds {
            let slots = levels.slots(output);
            for slot in slots.of_range(&range) {
                let slot = slots.range(slot..slot + 1);
                let bytes = |lane: &Arc<Run>| -> u64 {
                    lane.touching(&slot)
                        .iter()
                        .map(|table| table.meta().size)
                        .sum()
                };
                let incoming_bytes = levels.lanes(level).iter().map(bytes).sum();
                let lanes: Vec<_> = levels.lanes(output).iter().map(bytes).collect();
                let filled = lanes.iter().filter(|bytes| **bytes > 0).count() as u64;
                let existing_bytes = lanes.into_iter().sum();
                let limit = shape::lanes_max(
                    levels,
                    options,
                    output,
                    &slot,
                    incoming_bytes,
                    existing_bytes,
                );
                if incoming_bytes > 0 && filled >= limit {
                    merged.extend(levels.touching(output, &slot).cloned());
                }
            }
        }
        let moves = !candidate.folds
            && !candidate.rewrites
            && merged.is_empty()
            && is_movable(levels, &above, output, levels.slots(output));
        let with = |level| move |table| (level, table);
        let inputs: Vec<_> = above.into_iter().map(with(level)).collect();
        let merged = merged.into_iter().map(with(output));
        let plan = Plan {
            id: self.next_id,
            output,
            range,
            inputs: inputs.into_iter().chain(merged).collect(),
            action: if moves { Action::Move } else { Action::Rewrite },
        };
        if plan.is_blocked() {
            return Err(plan.range);
        }
        Ok(plan)
    }

    fn is_busy(&self, level: u8, output: u8, range: &KeyRange) -> bool {
        self.busy
            .iter()
            .any(|busy| level <= busy.output && busy.level <= output && range.overlaps(&busy.range))
    }

    fn reserve(
        &mut self,
        levels: &Arc<Levels>,
        options: &Options,
        level: u8,
        plan: Plan,
    ) -> Compaction {
        self.next_id += 1;
        let running_below = self.running_below(&plan).cloned().collect();
        self.busy.push(Reservation {
            id: plan.id,
            level,
            output: plan.output,
            range: plan.range.clone(),
        });
        let reclaimed = self.files_due(levels);
        Compaction::new(plan, Arc::clone(levels), options, reclaimed, running_below)
    }

    /// Once there is enough garbage, adds a candidate for the slot whose table points to the most
    /// bytes in value files that are due to be reclaimed.
    fn garbage_due(&self, levels: &Levels, shape: &Shape, due: &mut Vec<Candidate>) {
        let percent = levels.values.garbage_percent(self.garbage_one_in());
        if percent == 0 || (percent < GARBAGE_PERCENT && !self.saves_space()) {
            return;
        }
        if let Some((level, table)) = self.most_due_values(levels) {
            let folds = level > 0;
            let slots = levels.slots(if folds { level } else { shape.base });
            due.push(Candidate {
                score: DUE,
                gain: 0,
                level,
                range: slots.range(slots.of_table(table.meta())),
                folds,
                rewrites: true,
            });
        }
    }

    /// The table that points to the most bytes in value files that are due, with its level.
    fn most_due_values<'a>(&self, levels: &'a Levels) -> Option<(u8, &'a Arc<TableFile>)> {
        let files = self.files_due(levels);
        let tables = levels.all_tables();
        let tables =
            tables.map(|(level, table)| (value_usage::due_bytes(table, &files), level, table));
        // On a tie, prefer the lowest level, where values stay longest.
        let (bytes, level, table) = tables.max_by_key(|(bytes, level, _)| (*bytes, *level))?;
        (bytes > 0).then_some((level, table))
    }

    fn files_due(&self, levels: &Levels) -> BTreeSet<u64> {
        let room = self.room.unwrap_or(u64::MAX);
        levels.values.due(self.garbage_one_in(), room)
    }

    /// Whether space counts more than write amplification.
    const fn saves_space(&self) -> bool {
        self.settling || self.works_in_pieces()
    }

    /// A value file is reclaimed once one byte in this many is garbage.
    const fn garbage_one_in(&self) -> u64 {
        if self.saves_space() {
            GARBAGE_ONE_IN_SAVING
        } else {
            GARBAGE_ONE_IN
        }
    }
}

/// A manual compaction takes neighbouring slots together up to this size. Each job takes time in
/// proportion to the number of tables, so a job for each of thousands of slots would be quadratic.
fn batch_bytes(levels: &Levels) -> u64 {
    levels.bytes(LEVEL_MAX) / 64
}

/// `range`, widened to slots of `slots` until no table of `level` crosses its borders.
fn closure(levels: &Levels, level: u8, slots: &Slots, range: &KeyRange) -> KeyRange {
    let mut touched = slots.of_range(range);
    loop {
        let range = slots.range(touched.clone());
        // Only the outer tables of a run can reach beyond the range.
        let lanes = levels.lanes(level).iter().map(|lane| lane.touching(&range));
        let tables = lanes.flat_map(|tables| tables.first().into_iter().chain(tables.last()));
        let wider = tables.fold(touched.clone(), |wider, table| {
            let of = slots.of_table(table.meta());
            wider.start.min(of.start)..wider.end.max(of.end)
        });
        if wider == touched {
            return range;
        }
        touched = wider;
    }
}

/// Whether the inputs may just change their level: they do not overlap each other, cross no guard,
/// and have no tombstone that would stay for ever because nothing lies below it.
fn is_movable(levels: &Levels, above: &[Arc<TableFile>], output: u8, slots: &Slots) -> bool {
    let mut metas: Vec<_> = above.iter().map(|table| table.meta()).collect();
    sort_by(&mut metas, |a, b| a.smallest.cmp(&b.smallest));
    let disjoint = metas
        .windows(2)
        .all(|pair| pair[0].ends_before(&pair[1].smallest));
    let fits = metas.iter().all(|meta| !slots.cuts(meta));
    let tombstones_stay = metas.iter().all(|meta| {
        let lanes = (output..=LEVEL_MAX).flat_map(|level| levels.lanes(level));
        meta.tombstones + meta.range_tombstones == 0
            || lanes.into_iter().any(|lane| lane.overlaps(meta))
    });
    disjoint && fits && tombstones_stay
}

/// Where space matters, a compaction of more than this many `table_bytes` goes slot by slot.
const BOUNDED_TABLES: u64 = 2;
/// A value file is reclaimed once half of it is garbage; to save space, an eighth.
const GARBAGE_ONE_IN: u64 = 2;
const GARBAGE_ONE_IN_SAVING: u64 = 8;
/// Tables are rewritten to move their values once the garbage in reclaimable files reaches this
/// percentage of the referenced value bytes.
const GARBAGE_PERCENT: u64 = 30;
