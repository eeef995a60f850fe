//! Fills a hole with one batch, which deletes its range and puts every record again.
//!
//! A hole hides which keys exist, but a lookup in it is still right unless it fails. So the replica keeps its
//! own result for every key that it can look up, which includes all later writes and deletes. Only the keys
//! whose lookup fails come from elsewhere.
//!
//! **Invariant: unless it is for a discard, the batch leaves every key as it is at the applied index.** For a
//! key whose lookup fails, in a hole that is unchanged since index T:
//!
//! 1. The key has not been written since T, or the lookup would have ended at that write.
//! 2. [`Writer::check_fill`] accepts only a copy from an index between T and the applied one. So the copy has
//!    the key's current record, or lacks the key because it is absent.
//! 3. The key is visited, since every existing key is in a readable block or in a complete copy. All others
//!    are absent, and the range deletion keeps them so.
//!
//! The deletion and the puts are one batch, so neither a read nor a crash sees the range empty.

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
        while !range.is_empty() {
            let rest = self.writer(group)?.rewrite_piece(range.clone(), fill)?;
            assert!(rest > range.start, "every piece makes progress");
            range.start = rest;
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
        // A record from a copy of the wrong age is still right if the index has its version.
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
            self.write(batch)?;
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
        // The step may be a repetition, or later writes may have covered the hole.
        if holes.is_empty() {
            return Ok(range.end);
        }
        self.check_fill(fill, &holes)?;

        // Visit the keys of the readable blocks and of the copy in one ascending merge.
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
            if bytes >= PIECE_BYTES.get() && key > range.start {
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
                (Ok(local), _) => local,
                // A new hole, whose age `check_fill` has not seen, or an error of the disk.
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

        self.replace_range(&range, &records)?;
        Ok(range.end)
    }

    /// Atomically replaces everything in `range` by `records`, which closes the holes in it.
    pub(super) fn replace_range(
        &self,
        range: &Range<Bytes>,
        records: &[(Bytes, Bytes)],
    ) -> Result<(), PortError> {
        assert!(
            self.storage.is_in_group(self.group, range),
            "a writer excludes only the applies of its own group"
        );
        let mut batch = WriteBatch::new();
        batch.delete_range(&range.start, &range.end);
        for (key, record) in records {
            batch.put(key, record);
        }
        self.put_from_memory(&mut batch, range)?;
        self.write(batch)
    }

    /// Checks that `fill` is right for the keys in `holes`.
    fn check_fill(&self, fill: Fill<'_>, holes: &[Hole]) -> Result<(), PortError> {
        let discards = self.storage.replica(self.group).discards()?;
        let is_right = match fill {
            Fill::Nothing { discard } => discards.is_frozen() && discards.begun == discard,
            // The operator has confirmed the holes as they were at the freeze, and a peer may have discarded them.
            _ if discards.is_frozen() => false,
            // Between these two indexes, the unreadable records are the same.
            Fill::Copy(copy) => {
                let is_applied = copy.at <= Some(self.applied);
                #[cfg(feature = "mutants")]
                let is_applied = is_applied || crate::base::mutants::patches_ahead_of_log();
                is_applied
                    && holes
                        .iter()
                        .all(|hole| Some(self.unchanged_since(hole)) <= copy.at)
            }
            // In a hole that was found after the scan of the index, any key may be lost.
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

    /// Puts the group's record and its record of discards, if they are in `range`. A peer stores these two at
    /// other times, so its copies may differ. They come last in the batch, and so override those.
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
