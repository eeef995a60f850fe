//! How large levels may be, and how many lanes they may have.
//!
//! The last level holds nearly all data. The target size of each level above it is that of the next
//! level divided by `level_ratio`, and applies to each lane. A level stays empty if its target is
//! below `level_base_bytes`. The first level in use is the *base*; level 0 is compacted into it.
//!
//! **The cost model.** If a slot is merged whenever it has K runs, each incoming byte is rewritten
//! about F / K times on its way down. F is the fan-out: the bytes below for each byte of a run. On
//! average a read searches (K - 1) / 2 more runs than it would with a single run. So K costs
//! `written × F / K + (gets × GET + scans × SCAN) × (K - 1) / 2`, all in bytes. The minimum is at
//! `K = √(2 × written × F / (gets × GET + scans × SCAN))`. GET is the cost of one more run for a
//! look-up: a filter probe, and a block read in one of a hundred cases. SCAN is the cost of finding
//! the first block of a scan, which is usually cached.

use crate::base::options::{Compaction, Options};
use crate::tree::cells::{Cell, cells};
use crate::tree::guards::KeyRange;
use crate::tree::heat::Heat;
use crate::tree::levels::Levels;
use crate::{LANES_MAX, LEVEL_COUNT, LEVEL_MAX};

/// The target sizes of the levels, derived from the size of the last level.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Shape {
    /// The level that level 0 is compacted into.
    pub(crate) base: u8,
    /// Bytes at which a level is compacted into the next. Set for the levels from `base` to the
    /// second to last.
    budgets: [u64; LEVEL_COUNT],
}

impl Shape {
    pub(crate) fn of(levels: &Levels, options: &Options) -> Self {
        let ratio = u64::from(options.level_ratio);
        let mut shape = Self {
            base: LEVEL_MAX,
            budgets: [0; LEVEL_COUNT],
        };
        let last = levels.bytes(LEVEL_MAX);
        let mut target = last;
        for level in (1..LEVEL_MAX).rev() {
            target /= ratio;
            // A level in use is given up only below half of `level_base_bytes`.
            let floor = if levels.lanes(level).is_empty() {
                options.level_base_bytes
            } else {
                options.level_base_bytes / 2
            };
            if target < floor.max(1) {
                break;
            }
            shape.base = level;
            shape.budgets[usize::from(level)] = budget(levels, options, level, target, last);
        }
        shape
    }

    /// Bytes at which `level` is compacted into the next.
    pub(crate) fn budget(&self, level: u8) -> u64 {
        self.budgets[usize::from(level)]
    }
}

/// The budget of `level`: `target` bytes for each lane. With adaptive compaction, the lane count is
/// an average over the slots, weighted by their bytes in the last level.
fn budget(levels: &Levels, options: &Options, level: u8, target: u64, last: u64) -> u64 {
    let ratio = u64::from(options.level_ratio);
    if !matches!(options.compaction, Compaction::Adaptive) {
        return match options.compaction {
            Compaction::Tiered { .. } => target.saturating_mul(LANES_MAX),
            _ => target,
        };
    }
    let slots = levels.slots(level);
    let below = cells(levels, LEVEL_MAX, slots);
    let mut sum = 0_u128;
    for (slot, cell) in below.iter().enumerate() {
        let range = slots.range(slot..slot + 1);
        let lanes = lanes(
            &heat(levels, &range),
            ratio,
            (ratio * SPACE_PERCENT / 100).max(1),
        );
        sum += u128::from(lanes) * u128::from(cell.bytes);
    }
    let budget = u128::from(target) * sum / u128::from(last.max(1));
    u64::try_from(budget).unwrap_or(u64::MAX).max(target)
}

/// The maximum number of lanes in `range` of `level`, which is not level 0. `incoming_bytes` are
/// about to be added to the `existing_bytes` in the range.
pub(crate) fn lanes_max(
    levels: &Levels,
    options: &Options,
    level: u8,
    range: &KeyRange,
    incoming_bytes: u64,
    existing_bytes: u64,
) -> u64 {
    let ratio = u64::from(options.level_ratio);
    match options.compaction {
        Compaction::Leveled => 1,
        Compaction::Tiered { last } if level < LEVEL_MAX || last => ratio.clamp(2, LANES_MAX),
        Compaction::Adaptive if level < LEVEL_MAX => lanes(
            &heat(levels, range),
            existing_bytes / incoming_bytes.max(1),
            LANES_MAX,
        ),
        Compaction::Tiered { .. } | Compaction::Adaptive | Compaction::Fifo { .. } => 1,
    }
}

/// Whether the lanes of `cell` in `range` cost readers more than it takes to merge them.
pub(crate) fn is_worth_folding(levels: &Levels, range: &KeyRange, cell: Cell) -> bool {
    let runs = cell.runs.saturating_sub(1);
    read_cost(&heat(levels, range)).saturating_mul(runs)
        > cell.bytes.saturating_mul(FOLD_PAYBACK_FACTOR)
}

/// The number of level 0 runs over `range` that triggers a compaction. `level0` describes level 0
/// in that range, and `below` is the bytes in the level below.
pub(crate) fn level0_trigger(
    levels: &Levels,
    options: &Options,
    range: &KeyRange,
    level0: Cell,
    below: u64,
) -> u64 {
    let floor = u64::from(options.fresh_runs_min);
    if !matches!(options.compaction, Compaction::Adaptive) || level0.bytes == 0 {
        return floor;
    }
    let limit = u64::from(options.fresh_runs_min.midpoint(options.fresh_runs_max));
    // Allow only as many runs as fit within `SPACE_PERCENT`.
    let run = (level0.bytes / level0.runs.max(1)).max(1);
    let limit = limit
        .min(below.saturating_mul(SPACE_PERCENT) / 100 / run)
        .max(floor);
    lanes(&heat(levels, range), below / run, limit).max(floor.div_ceil(2))
}

/// The K of the cost model.
fn lanes(heat: &Heat, fan_out: u64, limit: u64) -> u64 {
    let rewrite_cost = heat.written.saturating_mul(fan_out.max(1));
    // Rounds the square root: takes the root of four times the value, then halves it.
    let root = (rewrite_cost.saturating_mul(8) / read_cost(heat).max(1)).isqrt();
    root.div_ceil(2).clamp(1, limit)
}

/// What one more run costs the reads of `heat`, in bytes.
fn read_cost(heat: &Heat) -> u64 {
    let gets = heat.gets.saturating_mul(GET_BYTES);
    gets.saturating_add(heat.scans.saturating_mul(SCAN_BYTES))
}

fn heat(levels: &Levels, range: &KeyRange) -> Heat {
    levels.heat.of(levels.heat.slots().of_range(range))
}

/// The size allowed above the last level to save rewriting, as a percentage of the last level.
const SPACE_PERCENT: u64 = 30;
const GET_BYTES: u64 = 16;
const SCAN_BYTES: u64 = 256;
/// A merge benefits reads only until more runs arrive. The heat counts cover this many times that
/// period.
const FOLD_PAYBACK_FACTOR: u64 = 8;
