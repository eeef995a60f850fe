//! What one compaction reads, and where it writes.

use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::LEVEL_MAX;
use crate::base::options::Options;
use crate::jobs::purge::Reason;
use crate::tree::guards::KeyRange;
use crate::tree::levels::Levels;
use crate::tree::table_file::TableFile;

/// A compaction as it will run.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) id: u64,
    pub(crate) output: u8,
    pub(crate) range: KeyRange,
    /// The input tables, each with its level.
    pub(crate) inputs: Vec<(u8, Arc<TableFile>)>,
    pub(crate) action: Action,
}

/// What a compaction does with its inputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    /// They become new tables.
    Rewrite,
    /// They become new tables in the same place, without what newer runs hide.
    Purge(Reason),
    /// They stay as they are and only change their level or their run.
    Move,
    /// They are dropped, with all that is in them.
    Drop,
}

impl Plan {
    /// Whether the inputs of the upper level are so small that writing them twice hardly counts.
    pub(super) fn is_cheap_to_split(&self) -> bool {
        let above = self.inputs.iter().filter(|(level, _)| *level < self.output);
        above.map(|(_, table)| table.meta().size).sum::<u64>() < self.bytes() / SPLIT_FRACTION
    }

    /// Whether its outputs would raise the store's size by much until the inputs are deleted.
    pub(super) fn is_huge(&self, levels: &Levels, options: &Options) -> bool {
        let stored: u64 = (0..=LEVEL_MAX).map(|level| levels.bytes(level)).sum();
        self.bytes() / HUGE_TABLES > options.table_bytes && self.bytes() > stored / HUGE_FRACTION
    }

    /// The part of a merge out of level 0 that takes only the oldest table down. The newer runs may
    /// stay, since they remain above it.
    pub(super) fn for_oldest_table(mut self, levels: &Levels) -> Self {
        let is_fresh = self.inputs.first().is_some_and(|(level, _)| *level == 0);
        let mut runs = levels.level0.iter().rev();
        let oldest = runs.find_map(|run| run.touching(&self.range).first());
        if let Some(oldest) = oldest.filter(|_| is_fresh && self.action == Action::Rewrite) {
            let slots = levels.slots(self.output);
            let touched = slots.of_table(oldest.meta());
            self.inputs.retain(|(level, table)| match level {
                0 => table.number == oldest.number,
                _ => touched.contains(&slots.of(&table.meta().smallest)),
            });
        }
        self
    }

    /// Whether it would read a table that is set aside.
    pub(super) fn is_blocked(&self) -> bool {
        matches!(self.action, Action::Rewrite | Action::Purge(_))
            && self.inputs.iter().any(|(_, it)| it.blocks_compactions())
    }

    /// Bytes of the inputs.
    pub(crate) fn bytes(&self) -> u64 {
        self.inputs.iter().map(|(_, table)| table.meta().size).sum()
    }
}

const SPLIT_FRACTION: u64 = 32;
/// A compaction is huge above this many `table_bytes` and this part of the store.
const HUGE_TABLES: u64 = 8;
const HUGE_FRACTION: u64 = 3;
