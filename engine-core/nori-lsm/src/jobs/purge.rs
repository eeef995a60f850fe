//! Which tables can be rewritten in place.
//!
//! **Invariant: the outputs of a purge take the place of its inputs in the order of runs.** So the
//! inputs are neighbours in one run, or all tables of a slot that has several lanes.

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use norikv_types::Threshold;

use crate::LEVEL_MAX;
use crate::tree::guards::KeyRange;
use crate::tree::levels::Levels;
use crate::tree::table_file::TableFile;

/// Tables of one level that are rewritten together; at least one.
#[derive(Debug)]
pub(crate) struct Unit<'a> {
    level: u8,
    /// The slot, if the level is not 0 and the slot has one lane.
    flat_slot: Option<usize>,
    pub(crate) tables: Vec<&'a Arc<TableFile>>,
}

/// A purge that is to run. It holds no table, so it keeps none on the disk.
#[derive(Debug)]
pub(crate) struct Purge {
    pub(crate) level: u8,
    pub(crate) reason: Reason,
    range: KeyRange,
    numbers: BTreeSet<u64>,
}

/// Why tables are rewritten in place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reason {
    /// Much of them is dead.
    Dead,
    /// They point into value files with much garbage, and space is short.
    Values,
    /// They are many and small.
    Small,
    /// They are cut at the guards of this level, so that they can go there slot by slot.
    Split(u8),
}

impl Unit<'_> {
    pub(crate) fn id(&self) -> u64 {
        self.tables[0].number
    }

    pub(crate) fn purge(&self, reason: Reason) -> Purge {
        Purge::new(self.level, &self.tables, reason)
    }
}

impl Purge {
    pub(crate) fn new(level: u8, tables: &[&Arc<TableFile>], reason: Reason) -> Self {
        let ranges = tables.iter().map(|table| KeyRange::of(table.meta()));
        let range = ranges.reduce(|a, b| KeyRange {
            from: a.from.min(b.from),
            to: a.to.max(b.to),
        });
        Self {
            level,
            reason,
            range: range.expect("a purge has a table"),
            numbers: tables.iter().map(|table| table.number).collect(),
        }
    }

    /// The range to reserve and the inputs; `None` if a compaction has taken one of the tables.
    pub(crate) fn inputs(&self, levels: &Levels) -> Option<(KeyRange, Vec<Arc<TableFile>>)> {
        let touching = |range| levels.touching(self.level, range).cloned();
        let named = touching(&self.range).filter(|table| self.numbers.contains(&table.number));
        let named: Vec<_> = named.collect();
        if named.len() < self.numbers.len() {
            return None;
        }
        if self.level == 0 {
            return Some((self.range.clone(), named));
        }
        // Tables may have arrived between the named ones, or above them.
        let slots = levels.slots(self.level);
        let slot = slots.range(slots.of_range(&self.range));
        let is_flat = is_flat(levels, self.level, &slot);
        let inputs = touching(if is_flat { &self.range } else { &slot }).collect();
        Some((slot, inputs))
    }
}

/// All tables in the smallest units. Below level 0 they are in the order of levels and keys.
pub(crate) fn units(levels: &Levels) -> Vec<Unit<'_>> {
    let unit = |level, flat_slot, tables| Unit {
        level,
        flat_slot,
        tables,
    };
    let fresh = levels.tables(0).map(|table| unit(0, None, [table].into()));
    let mut units: Vec<_> = fresh.collect();
    for level in 1..=LEVEL_MAX {
        let slots = levels.slots(level);
        for slot in 0..slots.len() {
            let range = slots.range(slot..slot + 1);
            let tables = levels.touching(level, &range);
            if is_flat(levels, level, &range) {
                units.extend(tables.map(|table| unit(level, Some(slot), [table].into())));
            } else {
                units.push(unit(level, None, tables.collect()));
            }
        }
    }
    units
}

/// The long stretches of small tables among `units`, each as one unit.
pub(crate) fn small_tables<'a>(units: &[Unit<'a>], table_bytes: u64) -> Vec<Unit<'a>> {
    let is_small = |table: &&Arc<TableFile>| table.meta().size < table_bytes / SMALL_FRACTION;
    let stretches = units.chunk_by(|a, b| {
        a.flat_slot.is_some()
            && (a.level, a.flat_slot) == (b.level, b.flat_slot)
            && a.tables.iter().chain(&b.tables).all(is_small)
    });
    let merged = stretches.map(|stretch| Unit {
        tables: stretch
            .iter()
            .flat_map(|unit| &unit.tables)
            .copied()
            .collect(),
        ..stretch[0]
    });
    let is_due = |unit: &Unit<'_>| {
        // A compaction would cut its own outputs at the same keys again.
        let origin = unit.tables[0].origin();
        let is_mixed = origin.is_none() || unit.tables.iter().any(|it| it.origin() != origin);
        is_mixed && unit.tables.iter().copied().filter(is_small).count() >= SMALL_TABLES_MIN.get()
    };
    merged.filter(is_due).collect()
}

fn is_flat(levels: &Levels, level: u8, slot: &KeyRange) -> bool {
    let mut upper = levels.lanes(level).iter().skip(1);
    upper.all(|lane| lane.touching(slot).is_empty())
}

/// A table is small below this part of `table_bytes`.
const SMALL_FRACTION: u64 = 32;
const SMALL_TABLES_MIN: Threshold<usize> = Threshold::new("lsm_small_tables", 8);
