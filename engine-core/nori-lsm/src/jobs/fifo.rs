//! FIFO compaction: the oldest tables are dropped first.
//!
//! **Invariant: nothing older lies under a dropped table**, so that its keys read as not found and
//! never as an older value. Only the oldest run loses tables, one by one. If another style filled
//! lower levels, the lowest of them is dropped first, slot by slot, with all its lanes. One such
//! job runs at a time.
//!
//! When level 0 has more than `fresh_runs_min` runs, the two neighbours that are smallest together
//! are merged. They are no larger than the average pair, so no run grows beyond twice the store's
//! size divided by `fresh_runs_min`. The more runs are allowed, the less often a byte is rewritten.
//! Neighbours that share no keys are rewritten only if their tables are tiny, which bounds the number
//! of files.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;

use nori_sstable::SeqNo;
use norikv_types::{Mono, WallMs};

use crate::LEVEL_MAX;
use crate::base::options::{Compaction, Options};
use crate::base::sort::{sort_by, sort_by_key};
use crate::jobs::Scheduler;
use crate::jobs::plan::Action;
use crate::tree::levels::{Levels, Run};
use crate::tree::table_file::TableFile;
use crate::tree::version_edit::LiveSet;

/// Tables that are dropped together.
struct Unit<'a> {
    tables: Vec<&'a Arc<TableFile>>,
}

impl Unit<'_> {
    fn bytes(&self) -> u64 {
        self.tables.iter().map(|table| table.bytes()).sum()
    }

    fn newest(&self) -> Option<SeqNo> {
        self.tables.iter().map(|table| table.meta().seqno_max).max()
    }

    /// The time at which all its tables are older than `ttl`, or `None` if the age of a table is
    /// unknown.
    fn expires_at(&self, levels: &Levels, ttl: Duration) -> Option<u64> {
        let written_at = self
            .tables
            .iter()
            .map(|table| levels.written_at(table.number));
        let written_at = written_at.collect::<Option<Vec<_>>>()?.into_iter().max()?;
        let ttl = u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX);
        Some(written_at.0.saturating_add(ttl))
    }
}

/// The level with the oldest tables, and the units in which they are dropped, in the order of keys.
fn oldest(levels: &Levels) -> (u8, Vec<Unit<'_>>) {
    let lowest = (1..=LEVEL_MAX)
        .rev()
        .find(|level| !levels.lanes(*level).is_empty());
    let Some(level) = lowest else {
        let tables = levels.level0.last().into_iter().flat_map(|run| &run.tables);
        let unit = |table| Unit {
            tables: [table].into(),
        };
        return (0, tables.map(unit).collect());
    };
    let slots = levels.slots(level);
    let units = (0..slots.len()).map(|slot| Unit {
        tables: levels
            .touching(level, &slots.range(slot..slot + 1))
            .collect(),
    });
    (
        level,
        units.filter(|unit| !unit.tables.is_empty()).collect(),
    )
}

/// Returns the compaction that is due now: its level, action and input tables.
pub(crate) fn due(
    levels: &Levels,
    options: &Options,
    now: WallMs,
) -> Option<(u8, Action, Vec<Arc<TableFile>>)> {
    let Compaction::Fifo { bytes_max, ttl } = options.compaction else {
        return None;
    };
    let (level, mut units) = oldest(levels);
    sort_by_key(&mut units, Unit::newest);
    let tables: u64 = (0..=LEVEL_MAX).map(|level| levels.bytes(level)).sum();
    let all = tables + levels.values.stats().bytes;
    let mut excess = all.saturating_sub(bytes_max);
    let mut dropped = Vec::new();
    for unit in units {
        let expires_at = ttl.and_then(|ttl| unit.expires_at(levels, ttl));
        if excess > 0 || expires_at.is_some_and(|expires_at| expires_at <= now.0) {
            excess = excess.saturating_sub(unit.bytes());
            dropped.extend(unit.tables.into_iter().cloned());
        }
    }
    if !dropped.is_empty() {
        return Some((level, Action::Drop, dropped));
    }
    if levels.level0.len() as u64 <= u64::from(options.fresh_runs_min) {
        return None;
    }
    let pairs = levels.level0.windows(2).rev();
    let tables = |pair: &[Arc<Run>]| {
        let tables = pair.iter().flat_map(|run| &run.tables);
        tables.cloned().collect::<Vec<_>>()
    };
    let bytes =
        |tables: &Vec<Arc<TableFile>>| -> u64 { tables.iter().map(|table| table.bytes()).sum() };
    let mut merged = pairs.map(tables).min_by_key(bytes)?;
    sort_by(&mut merged, |a, b| {
        a.meta().smallest.cmp(&b.meta().smallest)
    });
    let is_disjoint = merged
        .windows(2)
        .all(|pair| pair[0].meta().ends_before(&pair[1].meta().smallest));
    let full_bytes = options.table_bytes.min(options.memtable_bytes);
    let is_tiny = bytes(&merged) < merged.len() as u64 * TINY_BYTES_MAX.min(full_bytes / 8);
    let action = if is_disjoint && !is_tiny {
        Action::Move
    } else {
        Action::Rewrite
    };
    Some((0, action, merged))
}

/// When the next table is old enough to be dropped.
pub(crate) fn next_due(scheduler: &Scheduler) -> Option<Mono> {
    let ttl = scheduler.context.options.fifo_ttl()?;
    let view = scheduler.current.view();
    let units = oldest(&view.levels).1;
    let expires_at = units
        .iter()
        .filter_map(|unit| unit.expires_at(&view.levels, ttl));
    let left = expires_at
        .min()?
        .saturating_sub(scheduler.context.clock.wall().0);
    // Wait at least a second. If a table is already due, another thread is about to drop it.
    Some(
        scheduler.context.clock.now()
            + Duration::from_millis(left).clamp(CHECK_INTERVAL_MIN, CHECK_INTERVAL_MAX),
    )
}

/// Tables whose age is not recorded count as new.
pub(crate) fn stamp(live: &mut LiveSet, options: &Options, now: WallMs) {
    if options.fifo_ttl().is_some() {
        for table in live.tables.values_mut() {
            table.written_at.get_or_insert(now);
        }
    }
}

/// Rewriting so many bytes for each flush costs about as much as the flush's syncs.
const TINY_BYTES_MAX: u64 = 64 << 10;
const CHECK_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The longest wait between checks. It is bounded because the wall clock may be adjusted.
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(600);
