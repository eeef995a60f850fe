//! The planted bugs of the manifest, the levels and the tables. [`Mutant`] describes each.

use alloc::sync::Arc;

use nori_env::{BlockStore, ObjectId};
use norikv_types::{Mutant, breaks};

use crate::Error;
use crate::tree::change::Change;
use crate::tree::levels::{Levels, Run};

pub(super) fn skips_manifest_sync() -> bool {
    breaks(Mutant::EditUnsynced)
}

pub(super) fn keeps_obsolete_tables() -> bool {
    breaks(Mutant::ObsoleteTablesKept)
}

/// Reverses `runs` of level 0.
pub(super) fn put_oldest_run_first(runs: &mut [Arc<Run>]) {
    if breaks(Mutant::OldestRunFirst) {
        runs.reverse();
    }
}

/// The most runs that a look-up searches.
pub(super) fn runs_searched(levels: &Levels) -> usize {
    if breaks(Mutant::LowerLevelsNotSearched) {
        levels.level0.len() + 1
    } else {
        usize::MAX
    }
}

/// Deletes the tables that `change` removes, except those that only move.
pub(super) fn delete_tables_before_edit(
    store: &dyn BlockStore,
    change: &Change,
) -> Result<(), Error> {
    if breaks(Mutant::TablesDeletedBeforeEdit) {
        let moved = |number| change.added.iter().any(|(_, table)| table.number == number);
        let gone = change.removed.iter().map(|(_, table)| table.number);
        for number in gone.filter(|number| !moved(*number)) {
            store.delete(ObjectId::table(number))?;
        }
    }
    Ok(())
}
