//! Finds the slots whose runs, bytes or tombstones call for a compaction.

use alloc::vec::Vec;

use crate::LEVEL_MAX;
use crate::base::options::{Compaction as Style, Options};
use crate::jobs::shape::{self, Shape};
use crate::tree::cells::{Cell, cells};
use crate::tree::guards::KeyRange;
use crate::tree::levels::Levels;

/// A compaction that is due.
#[derive(Debug)]
pub(super) struct Candidate {
    /// How urgent it is, [`DUE`] at least.
    pub(super) score: u64,
    /// Bytes it moves down for each 1,024 it reads.
    pub(super) gain: u64,
    pub(super) level: u8,
    pub(super) range: KeyRange,
    /// Merges the lanes of its level instead of moving anything down.
    pub(super) folds: bool,
    /// Moves values out of files with much garbage: its tables are rewritten in any case.
    pub(super) rewrites: bool,
}

impl Candidate {
    pub(super) fn includes(&self, other: &Self) -> bool {
        (self.level, self.folds) == (other.level, other.folds) && self.range.overlaps(&other.range)
    }
}

/// The level that `level` is compacted into, if nothing is in between.
pub(super) fn below(shape: &Shape, level: u8) -> u8 {
    shape.base.max(level + 1)
}

/// Adds the compactions that are due in level 0 to `due`.
pub(super) fn level0_due(
    levels: &Levels,
    options: &Options,
    shape: &Shape,
    due: &mut Vec<Candidate>,
) {
    let slots = levels.slots(shape.base);
    let level0 = cells(levels, 0, slots);
    let below = cells(levels, shape.base, slots);
    for (slot, (cell, below)) in level0.into_iter().zip(below).enumerate() {
        let range = slots.range(slot..slot + 1);
        let limit = shape::level0_trigger(levels, options, &range, cell, below.bytes);
        if cell.runs >= limit {
            due.push(Candidate {
                score: cell.runs * DUE / limit,
                gain: gain(cell, below),
                level: 0,
                range,
                folds: false,
                rewrites: false,
            });
        }
    }
    // Many runs that share no keys make no slot due, so the oldest run is compacted.
    if let Some(oldest) = levels.level0.last()
        && levels.level0.len() as u64 >= u64::from(options.fresh_runs_max)
        && let Some(table) = oldest.tables.first()
    {
        due.push(Candidate {
            score: levels.level0.len() as u64 * DUE / u64::from(options.fresh_runs_max),
            gain: 0,
            level: 0,
            range: slots.range(slots.of_table(table.meta())),
            folds: false,
            rewrites: false,
        });
    }
}

/// Adds the compactions that are due in `level` to `due`. `level` is not 0.
pub(super) fn level_due(
    levels: &Levels,
    options: &Options,
    shape: &Shape,
    level: u8,
    due: &mut Vec<Candidate>,
) {
    if levels.lanes(level).is_empty() {
        return;
    }
    let is_last = level == LEVEL_MAX;
    let slots = levels.slots(if is_last { level } else { below(shape, level) });
    let above = cells(levels, level, slots);
    let below = if is_last {
        alloc::vec![Cell::default(); slots.len()]
    } else {
        cells(levels, below(shape, level), slots)
    };
    let candidate = |slot: usize, score: u64, folds: bool| Candidate {
        score,
        gain: gain(above[slot], below[slot]),
        level,
        range: slots.range(slot..slot + 1),
        folds,
        rewrites: false,
    };
    for (slot, cell) in above.iter().enumerate().filter(|(_, cell)| cell.runs > 1) {
        let range = slots.range(slot..slot + 1);
        let limit = shape::lanes_max(levels, options, level, &range, 0, 0);
        match options.compaction {
            Style::Tiered { .. } if cell.runs >= limit => {
                due.push(candidate(slot, DUE + cell.runs, is_last));
            }
            Style::Adaptive if !is_last && !shape::is_worth_folding(levels, &range, *cell) => {}
            Style::Tiered { .. } => {}
            _ => due.push(candidate(slot, DUE, true)),
        }
    }
    if is_last {
        return;
    }
    let tombstone_heavy = levels.tables(level).filter(|table| {
        let meta = table.meta();
        meta.tombstones.saturating_mul(TOMBSTONES_ONE_IN) >= meta.entries
    });
    for table in tombstone_heavy {
        let slot = slots.of_table(table.meta()).start;
        due.push(candidate(slot, DUE, false));
    }
    let (bytes, budget) = (levels.bytes(level), shape.budget(level));
    if bytes > budget {
        // A level above the base is emptied, but with the lowest urgency.
        let score = if level < shape.base {
            DUE
        } else {
            bytes.saturating_mul(DUE) / budget.max(1)
        };
        let filled = (0..slots.len()).filter(|slot| above[*slot].bytes > 0);
        due.extend(filled.map(|slot| candidate(slot, score, false)));
    }
}

/// Bytes moved down for each 1,024 read.
fn gain(above: Cell, below: Cell) -> u64 {
    (above.bytes << 10) / (above.bytes + below.bytes).max(1)
}

/// The lowest score of a candidate.
pub(super) const DUE: u64 = 1_000;
/// A table is due for compaction once half of its entries are tombstones.
const TOMBSTONES_ONE_IN: u64 = 2;
