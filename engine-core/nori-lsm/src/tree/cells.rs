//! The bytes and runs of a level in each slot.

use alloc::vec::Vec;

use crate::tree::guards::Slots;
use crate::tree::levels::Levels;

/// The bytes and runs in one slot.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Cell {
    pub(crate) bytes: u64,
    pub(crate) runs: u64,
}

/// The bytes and runs of `level` in each of `slots`. The bytes of a table that spans several slots
/// are split evenly among them.
pub(crate) fn cells(levels: &Levels, level: u8, slots: &Slots) -> Vec<Cell> {
    let mut cells = alloc::vec![Cell::default(); slots.len()];
    let mut seen = alloc::vec![0_usize; slots.len()];
    for (run, lane) in (1..).zip(levels.lanes(level)) {
        for table in &lane.tables {
            let touched = slots.of_table(table.meta());
            let share = table.meta().size / touched.len() as u64;
            for slot in touched {
                cells[slot].bytes += share;
                cells[slot].runs += u64::from(seen[slot] != run);
                seen[slot] = run;
            }
        }
    }
    cells
}
