//! Gives up a damaged table once nothing needs it any more.
//!
//! **Invariant: a damaged table stays until newer, flushed writes have replaced all of its keys.**
//!
//! | keys | are replaced by |
//! |---|---|
//! | the records of a group | a snapshot, which the node fetches |
//! | the index | a deletion; it is built again afterwards |
//! | origins | their copies in memory |
//!
//! The key `00` lists the damaged files, so that a restart need not wait for the scrub to find them
//! again. It is only a hint: the files are read again first.

use alloc::string::ToString;
use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use nori_env::{ObjectId, ObjectKind};
use nori_lsm::{DamagedTable, Error, Lsm, WriteBatch};
use norikv_types::{GroupId, LogIndex};

use super::errors::from_lsm;
#[cfg(feature = "mutants")]
use super::mutants;
use super::{Inner, origin};
use crate::ports::Damage;
use crate::state_machine::index_range;
use crate::{PortError, PortErrorKind};

/// Sets aside the listed files that are still damaged. Returns the list.
pub(super) fn recall(lsm: &Lsm) -> Vec<u8> {
    let record = lsm.get(RECORD_KEY).ok().flatten().unwrap_or_default();
    for [is_values, number @ ..] in record.as_chunks::<9>().0 {
        let kind = match is_values {
            0 => ObjectKind::Table,
            _ => ObjectKind::Values,
        };
        let number = u64::from_be_bytes(*number);
        if let Err(error) = lsm.verify_object(ObjectId { kind, number }) {
            lsm.set_aside(&error);
        }
    }
    record.to_vec()
}

impl Inner {
    pub(super) fn damage(&self) -> Option<Damage> {
        let tables = self.lsm.damaged_tables();
        let error = PortError::new(PortErrorKind::Corrupt, tables.first()?.error.to_string());
        let is_needed = |group: &GroupId| tables.iter().any(|table| self.needs(*group, table));
        let groups = self.replicas.keys().copied().filter(is_needed);
        Some(Damage::new(error, groups.collect()))
    }

    /// Updates the list of damaged files, and discards the tables whose groups are all replaced.
    pub(super) fn discard_replaced_tables(&self) -> Result<(), PortError> {
        let tables = self.lsm.damaged_tables();
        self.remember(&tables);
        for table in tables.iter().filter(|table| !table.is_discarded) {
            let is_needed = self.replicas.keys().any(|group| self.needs(*group, table));
            #[cfg(feature = "mutants")]
            let is_needed = is_needed && !mutants::drops_damaged_table_early();
            // On a full disk, each attempt would only add to the memtables that do not fit.
            if is_needed || self.lsm.pressure().memtables_waiting > 0 {
                continue;
            }
            match self.rewrite_own_records(table) {
                Ok(true) => self.lsm.discard(table.object),
                Err(error) if !self.lsm.set_aside(&error) => return Err(from_lsm(error)),
                Ok(false) | Err(_) => {}
            }
        }
        Ok(())
    }

    /// Whether `table` may hold current records of `group`.
    fn needs(&self, group: GroupId, table: &DamagedTable) -> bool {
        let replica = self.replica(group);
        // A group that has applied nothing was cleared by range deletions, which a discard keeps.
        replica.positions.lock().last().applied.index > LogIndex(0)
            && *replica.replaced_at.lock() <= table.seqno_max
            && self.ranges(group).iter().any(|it| overlaps(table, it))
    }

    /// Replaces the index and the origins in `table`, durably. Returns false if that has to wait.
    fn rewrite_own_records(&self, table: &DamagedTable) -> Result<bool, Error> {
        if overlaps(table, &index_range()) && !self.drop_index(&mut self.sweep.lock())? {
            return Ok(false);
        }
        for (&group, replica) in &self.replicas {
            if overlaps(table, &origin::origin_range(group)) {
                let known = replica.origin.lock();
                let Some(own) = known.or_else(|| origin::read(&self.lsm, group).ok()) else {
                    return Ok(false);
                };
                let key = origin::origin_key(group);
                match origin::encode(own) {
                    Some(value) => self.lsm.put(&key, &value)?,
                    None => self.lsm.delete(&key)?,
                };
            }
        }
        self.lsm.flush().map(|()| true)
    }

    fn remember(&self, tables: &[DamagedTable]) {
        let mut record = Vec::new();
        for object in tables.iter().filter_map(|it| it.error.damaged_object()) {
            record.push(u8::from(object.kind == ObjectKind::Values));
            record.extend_from_slice(&object.number.to_be_bytes());
        }
        let mut stored = self.damage_record.lock();
        if *stored == record {
            return;
        }
        let mut batch = WriteBatch::new();
        if record.is_empty() {
            batch.delete(RECORD_KEY);
        } else {
            batch.put(RECORD_KEY, &record);
        }
        // After a failure the next call tries again.
        if self.lsm.try_write(batch).is_ok() {
            self.lsm.rotate();
            *stored = record;
        }
    }
}

fn overlaps(table: &DamagedTable, range: &Range<Bytes>) -> bool {
    range.start <= table.largest.key && table.smallest.key < range.end
}

const RECORD_KEY: &[u8] = &[0];
