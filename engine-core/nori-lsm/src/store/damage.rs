//! The repair of damaged tables, for a caller that has another copy of the data.

use alloc::vec::Vec;
use core::time::Duration;

use nori_env::ObjectId;

use crate::base::keys;
use crate::jobs::damage::DamagedTable;
use crate::{Error, Lsm, Salvage, ScrubPosition, Snapshot};

impl Lsm {
    /// Keeps the tables that need the [damaged object](Error::damaged_object) of `error` out of all
    /// compactions, until the store is closed. Returns whether there are any.
    ///
    /// The other jobs go on, and level 0 no longer delays or stalls writes, however deep it grows.
    /// Reads that need a damaged block still fail. [`survey_damage`](Self::survey_damage) begins the repair.
    pub fn set_aside(&self, error: &Error) -> bool {
        self.engine.scheduler.set_aside(error)
    }

    /// Finds the unreadable blocks of the tables that are newly set aside, which reads those tables in full.
    /// [`salvage`](Self::salvage) then names the holes of each keyspace. A table that points into a corrupt
    /// value file is one hole. Holes in dropped keyspaces are filled by this call.
    ///
    /// To fill a hole, write one batch that deletes its range and puts the right content. Keep calling this:
    /// once a table has no holes left, it has a job rewrite the table without those blocks.
    ///
    /// # Errors
    /// I/O. The next call tries again.
    pub fn survey_damage(&self) -> Result<(), Error> {
        let engine = &self.engine;
        if !engine.scheduler.had_damage() {
            return Ok(());
        }
        let mut needs_flush = engine.scheduler.survey_damage()?;
        // The caller has no handle with which to write to a dropped keyspace.
        if engine.clear_unused_numbers(engine.current.view().keyspaces_with_holes())? {
            needs_flush = engine.scheduler.survey_damage()?;
        }
        if needs_flush {
            self.rotate();
        }
        Ok(())
    }

    /// Reads every table that may have keys of the default keyspace from `from` to `to`, sets the corrupt ones
    /// aside, and surveys them.
    ///
    /// # Errors
    /// I/O.
    pub fn find_damage(&self, from: &[u8], to: &[u8]) -> Result<(), Error> {
        let [from, to] = [from, to].map(|key| keys::tree_key(keys::DEFAULT, key));
        self.engine.scheduler.find_damage(&from, &to)?;
        self.survey_damage()
    }

    /// As [`find_damage`](Self::find_damage), for all tables and value files of all keyspaces.
    ///
    /// # Errors
    /// I/O.
    pub fn find_all_damage(&self) -> Result<(), Error> {
        let scheduler = &self.engine.scheduler;
        scheduler.find_damage(&[], &keys::end_of(keys::ID_MAX))?;
        scheduler.find_damaged_value_files()?;
        self.survey_damage()
    }

    /// What is readable of the default keyspace in `snapshot`; `None` unless the snapshot has a
    /// [surveyed](Self::survey_damage) table. See [`Keyspace::salvage`](crate::Keyspace::salvage) for the others.
    #[must_use]
    pub fn salvage(&self, snapshot: &Snapshot) -> Option<Salvage> {
        self.salvage_keyspace(keys::DEFAULT, snapshot)
    }

    pub(super) fn salvage_keyspace(&self, keyspace: u16, snapshot: &Snapshot) -> Option<Salvage> {
        self.engine
            .scheduler
            .had_damage()
            .then(|| Salvage::of(snapshot, keyspace))?
    }

    /// Reads the manifest from the disk. If it is corrupt, writes a new one from memory, and returns what was
    /// wrong.
    ///
    /// # Errors
    /// I/O. After a failed sync the store accepts no more flushes.
    pub fn repair_manifest(&self) -> Result<Option<Error>, Error> {
        self.engine.tree.manifest().repair()
    }

    /// Continues the scrub from a [`position`](crate::Scrubbed::position) of an earlier opening. From now on
    /// it also exceeds its configured rate if a pass would otherwise take longer than `period`.
    pub fn resume_scrub(&self, position: Option<ScrubPosition>, period: Duration) {
        self.engine.scheduler.resume_scrub(position, period);
    }

    /// The live tables that are set aside.
    #[must_use]
    pub fn damaged_tables(&self) -> Vec<DamagedTable> {
        self.engine.scheduler.damaged_tables()
    }

    /// Has a job remove a `table` that is set aside, without reading it. Its range deletions stay.
    ///
    /// **Newer, flushed writes must have replaced all of its keys.** Any other key is lost, or shows an
    /// older value.
    pub fn discard(&self, table: ObjectId) {
        self.engine.scheduler.discard(table);
    }

    /// Reads a whole table or value file from the disk. One that is not live passes.
    ///
    /// # Errors
    /// The first damage, or the error of the host.
    pub fn verify_object(&self, object: ObjectId) -> Result<(), Error> {
        self.engine.scheduler.verify_object(object)
    }
}
