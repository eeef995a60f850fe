//! Corrupt tables that the caller has quarantined until it can restore their keys from another
//! copy.
//!
//! **Invariant: no job reads a table that is set aside, and only the caller gives its entries up.**
//! The table stays live, so a read that needs a corrupt block fails, and never sees older versions.

use alloc::vec::Vec;

use nori_env::ObjectId;
use nori_env::sync::Ordering;
use nori_sstable::SeqNo;

use crate::Error;
use crate::base::layout::TreeKey;
use crate::base::observer::Observation;
use crate::jobs::Scheduler;
#[cfg(feature = "mutants")]
use crate::jobs::mutants;
use crate::read::salvage::{Surveyed, surveyed};
use crate::tree::levels::Levels;

/// A live table that has been [quarantined](crate::Lsm::set_aside).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DamagedTable {
    /// The table.
    pub object: ObjectId,
    /// The corruption, which is either in the table or in a value file that the table references.
    pub error: Error,
    /// A lower bound on the table's keys (inclusive).
    pub smallest: TreeKey,
    /// An upper bound on the table's keys (inclusive).
    pub largest: TreeKey,
    /// The sequence number of the newest write in the table.
    pub seqno_max: SeqNo,
    /// Whether the table has been repaired or [discarded](crate::Lsm::discard), and is only waiting
    /// for a job to remove it.
    pub is_discarded: bool,
}

impl Scheduler {
    pub(crate) fn set_aside(&self, error: &Error) -> bool {
        let Some(object) = error.damaged_object() else {
            return false;
        };
        let (mut is_live, mut is_new) = (false, false);
        for (_, table) in self.current.view().levels.all_tables() {
            if table.needs(object) {
                is_new |= !table.is_set_aside();
                table.set_aside(error);
                is_live = true;
            }
        }
        if is_live {
            self.had_damage.store(true, Ordering::Release);
            // The job that has failed on it is not handed out again.
            self.end_pause();
        }
        if is_new {
            self.context.observer.observe(Observation::Corrupt(error));
        }
        is_live
    }

    pub(crate) fn damaged_tables(&self) -> Vec<DamagedTable> {
        let mut damaged = Vec::new();
        if !self.had_damage.load(Ordering::Acquire) {
            return damaged;
        }
        for (_, table) in self.current.view().levels.all_tables() {
            if let Some(error) = table.damage() {
                damaged.push(DamagedTable {
                    object: ObjectId::table(table.number),
                    error,
                    smallest: TreeKey::of(&table.meta().smallest),
                    largest: TreeKey::of(&table.meta().largest),
                    seqno_max: table.meta().seqno_max,
                    is_discarded: table.is_discarded(),
                });
            }
        }
        damaged
    }

    pub(crate) fn discard(&self, object: ObjectId) {
        for (_, table) in self.current.view().levels.all_tables() {
            if ObjectId::table(table.number) == object && table.is_set_aside() {
                table.discard();
                self.note_discarded();
            }
        }
    }

    /// See [`Lsm::survey_damage`](crate::Lsm::survey_damage). Returns whether a table waits for a flush.
    pub(crate) fn survey_damage(&self) -> Result<bool, Error> {
        if !self.had_damage() {
            return Ok(false);
        }
        for (_, table) in self.current.view().levels.all_tables() {
            table.survey()?;
        }
        let view = self.current.view();
        let mut needs_flush = false;
        // Only flushed deletions count: after a crash, nothing else would hide the outdated values.
        for Surveyed {
            table,
            remains,
            holes,
        } in surveyed(&view.levels, SeqNo::MAX)
        {
            let is_replaced = holes.is_empty();
            #[cfg(feature = "mutants")]
            let is_replaced = is_replaced || mutants::rewrites_damaged_table_early();
            if !is_replaced {
                needs_flush |= view.not_deleted_in_memory(holes, SeqNo::MAX).is_empty();
            } else if table.allow_rewrite(&remains) {
                self.note_discarded();
            }
        }
        Ok(needs_flush && view.waiting.is_empty())
    }

    /// See [`Lsm::find_damage`](crate::Lsm::find_damage). The bounds are keys of the tree.
    pub(crate) fn find_damage(&self, from: &[u8], to: &[u8]) -> Result<(), Error> {
        let view = self.current.view();
        for (_, table) in view
            .levels
            .all_tables()
            .filter(|(_, table)| table.meta().overlaps(from, to))
        {
            if table.is_set_aside() {
                table.repeat_survey();
            } else {
                self.set_aside_if_corrupt(ObjectId::table(table.number))?;
            }
        }
        Ok(())
    }

    /// Reads every value file, and sets aside the tables that point into a corrupt one.
    pub(crate) fn find_damaged_value_files(&self) -> Result<(), Error> {
        let view = self.current.view();
        let mut files = view.levels.values.files();
        files.try_for_each(|file| self.set_aside_if_corrupt(file.id()))
    }

    fn set_aside_if_corrupt(&self, object: ObjectId) -> Result<(), Error> {
        match self.verify_object(object) {
            Err(error) if !self.set_aside(&error) => Err(error),
            _ => Ok(()),
        }
    }

    /// Whether any table was set aside since the store was opened.
    pub(crate) fn had_damage(&self) -> bool {
        self.had_damage.load(Ordering::Acquire)
    }

    pub(super) fn has_blocking_table(&self, levels: &Levels) -> bool {
        self.had_damage.load(Ordering::Acquire)
            && levels.all_tables().any(|(_, it)| it.blocks_compactions())
    }
}
