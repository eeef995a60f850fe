//! Fills a hole with one batch, which deletes its range and puts every record again.
//!
//! A hole hides which keys exist, but a lookup in it is still right unless it fails. So the replica keeps its
//! own result for every key that it can look up, which includes all later writes and deletes. Only the keys
//! whose lookup fails come from elsewhere.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use nori_lsm::{Hole, WriteBatch};
use norikv_types::GroupId;

use super::super::damage::clip;
use super::super::errors::from_read;
#[cfg(feature = "mutants")]
use super::super::mutants;
use super::{Inner, PIECE_BYTES, RECORD_COST, Writer, rejected};
use crate::PortError;
use crate::ports::repair::RangeCopy;
use crate::state_machine::{
    Discards, discards_key, encode_discards, encode_group, group_key, split_data_key, split_value,
};

/// Where the record of a key comes from if its lookup fails.
#[derive(Debug, Clone, Copy)]
pub(super) enum Fill<'a> {
    Copy(&'a RangeCopy),
    /// From an older table, if the index has that version. The caller has checked against these holes that the
    /// index has no other key in the range.
    Index(&'a [Hole]),
    /// It is deleted, by the discard with this number.
    Nothing {
        discard: u64,
    },
}

impl Inner {
    pub(super) fn rewrite(
        &self,
        group: GroupId,
        mut range: Range<Bytes>,
        fill: Fill<'_>,
    ) -> Result<(), PortError> {
        if !self
            .ranges(group)
            .iter()
            .any(|own| own.start <= range.start && range.end <= own.end)
        {
            return Err(rejected(group, "the range is not in the group"));
        }
        while !range.is_empty() {
            range.start = self.writer(group)?.rewrite_piece(range.clone(), fill)?;
        }
        Ok(())
    }
}

impl Writer<'_> {
    /// Stores those records of an incomplete `copy` that are unreadable here. The holes stay.
    pub(super) fn adopt_records(&self, copy: &RangeCopy) -> Result<(), PortError> {
        let lsm = &self.storage.lsm;
        let snapshot = lsm.snapshot();
        let Some(salvage) = lsm.salvage(&snapshot) else {
            return Ok(());
        };
        let is_current = self
            .check_fill(Fill::Copy(copy), &clip(&salvage.holes, &copy.range))
            .is_ok();
        let mut batch = WriteBatch::new();
        for (key, record) in &copy.records {
            if lsm
                .get_at(key, &snapshot)
                .is_err_and(|error| salvage.explains(&error))
                && (is_current || self.is_indexed(key, record) == Ok(true))
            {
                batch.put(key, record);
            }
        }
        if !batch.is_empty() {
            self.put_from_memory(&mut batch, &copy.range)?;
            lsm.try_write(batch)
                .map_err(|error| from_read(lsm, error))?;
        }
        Ok(())
    }

    /// Rewrites the beginning of `range`, and returns where the rest begins.
    fn rewrite_piece(&self, mut range: Range<Bytes>, fill: Fill<'_>) -> Result<Bytes, PortError> {
        let lsm = &self.storage.lsm;
        let read_error = |error| from_read(lsm, error);
        let snapshot = lsm.snapshot();
        let Some(salvage) = lsm.salvage(&snapshot) else {
            return Ok(range.end);
        };
        let holes = clip(&salvage.holes, &range);
        if holes.is_empty() {
            return Ok(range.end);
        }
        self.check_fill(fill, &holes)?;

        // Every key that exists is in a readable block, or in the copy.
        let copied = match fill {
            Fill::Copy(copy) => &copy.records[..],
            Fill::Index(_) | Fill::Nothing { .. } => &[],
        };
        let wanted = range.clone();
        let mut copied = copied
            .iter()
            .filter(|(key, _)| wanted.contains(key))
            .cloned()
            .peekable();
        let mut readable = lsm.iter(range.clone(), &salvage.readable);
        let mut next_readable = readable.next().map_err(read_error)?;
        let (mut records, mut bytes) = (Vec::new(), 0);
        while let Some(key) = next_readable
            .iter()
            .chain(copied.peek())
            .map(|(key, _)| key)
            .min()
            .cloned()
        {
            if bytes >= PIECE_BYTES {
                range.end = key;
                break;
            }
            let of_peer = copied
                .next_if(|(next, _)| *next == key)
                .map(|(_, record)| record);
            let maybe_outdated = next_readable
                .take_if(|(next, _)| *next == key)
                .map(|(_, record)| record);
            if maybe_outdated.is_some() {
                next_readable = readable.next().map_err(read_error)?;
            }
            let record = match (lsm.get_at(&key, &snapshot), fill) {
                #[cfg(feature = "mutants")]
                (_, Fill::Copy(_)) if mutants::patch_undoes_later_writes() => of_peer,
                (Ok(own), _) => own,
                (Err(error), _) if !salvage.explains(&error) => return Err(read_error(error)),
                (Err(_), Fill::Copy(_)) => of_peer,
                (Err(_), Fill::Index(_)) => match maybe_outdated {
                    Some(record) if self.is_indexed(&key, &record)? => Some(record),
                    _ => None,
                },
                (Err(_), Fill::Nothing { .. }) => None,
            };
            bytes += key.len() + record.as_ref().map_or(0, Bytes::len) + RECORD_COST;
            records.extend(record.map(|record| (key, record)));
        }

        let mut batch = WriteBatch::new();
        batch.delete_range(&range.start, &range.end);
        for (key, record) in &records {
            batch.put(key, record);
        }
        self.put_from_memory(&mut batch, &range)?;
        lsm.try_write(batch).map_err(read_error)?;
        Ok(range.end)
    }

    /// Checks that `fill` is right for the keys in `holes`.
    fn check_fill(&self, fill: Fill<'_>, holes: &[Hole]) -> Result<(), PortError> {
        let discards = self.storage.replica(self.group).discards()?;
        let is_right = match fill {
            Fill::Nothing { discard } => discards.is_frozen() && discards.begun == discard,
            _ if discards.is_frozen() => false,
            // Between these two indexes, the unreadable records are the same.
            Fill::Copy(copy) => {
                let is_applied = copy.at <= Some(self.applied());
                #[cfg(feature = "mutants")]
                let is_applied = is_applied || crate::base::mutants::patches_ahead_of_log();
                is_applied
                    && holes
                        .iter()
                        .all(|hole| Some(self.unchanged_since(hole)) <= copy.at)
            }
            Fill::Index(checked) => holes
                .iter()
                .all(|hole| clip(checked, &hole.range).contains(hole)),
        };
        is_right
            .then_some(())
            .ok_or_else(|| rejected(self.group, "the replica has changed meanwhile"))
    }

    /// Whether the index has the version of `record`, which proves that it is current.
    fn is_indexed(&self, stored_key: &[u8], record: &[u8]) -> Result<bool, PortError> {
        let Some(((_, key), (version, ..))) = split_data_key(stored_key).zip(split_value(record))
        else {
            return Ok(false);
        };
        Ok(self.indexed_version(key)? == Some(version))
    }

    /// A peer stores these two records at other times, so its copies may differ.
    fn put_from_memory(
        &self,
        batch: &mut WriteBatch,
        range: &Range<Bytes>,
    ) -> Result<(), PortError> {
        let replica = self.storage.replica(self.group);
        let contains = |key: &[u8]| *range.start <= *key && *key < *range.end;
        if contains(&group_key(self.group)) {
            batch.put(
                &group_key(self.group),
                &encode_group(replica.positions.lock().last()),
            );
        }
        match (discards_key(self.group), replica.discards()?) {
            (key, _) if !contains(&key) => batch,
            (key, discards) if discards == Discards::default() => batch.delete(&key),
            (key, discards) => batch.put(&key, &encode_discards(discards)),
        };
        Ok(())
    }
}
