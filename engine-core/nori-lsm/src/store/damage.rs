//! The repair of damaged tables, for a caller that has another copy of the data.

use alloc::vec::Vec;

use nori_env::ObjectId;

use crate::jobs::damage::DamagedTable;
use crate::{Error, Lsm};

impl Lsm {
    /// Keeps the tables that need the [damaged object](Error::damaged_object) of `error` out of all
    /// compactions, until the store is closed. Returns whether there are any.
    ///
    /// The other jobs go on, and level 0 no longer delays or stalls writes, however deep it grows.
    /// Reads that need a damaged block still fail. To repair a table, replace its range with
    /// [`replace_ranges`](Self::replace_ranges), and [`discard`](Self::discard) it.
    pub fn set_aside(&self, error: &Error) -> bool {
        self.engine.scheduler.set_aside(error)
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
