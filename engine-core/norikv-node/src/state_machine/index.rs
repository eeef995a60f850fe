//! The index: the keys of all of a node's groups in byte order.
//!
//! Records are stored shard by shard, so a scan without the index seeks once in every shard. With
//! it, a scan seeks once, and reads only the values that it returns.
//!
//! The index is derived from the records. It is this node's own: no entry of the log reads it, and
//! no snapshot carries it. An older release does not keep it up, so each group has a *mark*.
//!
//! **Invariant: if a group's mark names its applied entry, the index has exactly the group's live
//! keys**, each with the version and the expiry of its record. Other groups may have any entries.
//!
//! An entry is the key's record, with the length of the value in place of the value. The mark is a
//! copy of the group's record.

use core::ops::Range;

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_placement::shard_of;
use norikv_types::{GroupId, ShardId, Threshold, WallMs, varint};

use super::keys::index_mark_key;
use super::records::{GroupRecord, corrupt, decode_group, split_value};
use super::view::StateView;
use crate::PortError;

/// The groups that one page reads from the index.
#[derive(Debug, Default)]
pub(super) struct IndexedGroups {
    /// The shards and the replicated time of each, ascending.
    groups: Vec<(Range<ShardId>, WallMs)>,
    /// How many entries of other groups the page may yet pass.
    skips_left: u64,
    has_given_up: bool,
}

impl IndexedGroups {
    pub(super) fn with_capacity(group_count: usize) -> Self {
        Self {
            groups: Vec::with_capacity(group_count),
            ..Self::default()
        }
    }

    pub(super) fn add(&mut self, shards: Range<ShardId>, now: WallMs) {
        self.skips_left += u64::from(shards.end.0 - shards.start.0) * STEPS_PER_SEEK.get();
        self.groups.push((shards, now));
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// The time of the group of `key`; `None` if that is another group.
    pub(super) fn time_of(&mut self, key: &[u8]) -> Option<WallMs> {
        let shard = shard_of(key);
        let nth = (self.groups).partition_point(|(shards, _)| shards.end <= shard);
        match self.groups.get(nth) {
            Some((shards, now)) if shards.start <= shard => return Some(*now),
            _ if self.skips_left == 0 => self.has_given_up = true,
            _ => self.skips_left -= 1,
        }
        None
    }

    /// Whether the entries of other groups have cost more than a seek in each shard would.
    pub(super) const fn has_given_up(&self) -> bool {
        self.has_given_up
    }
}

/// Whether a group with these shards is in the index. A single shard is in byte order already.
pub(crate) const fn needs_index(shards: &Range<ShardId>) -> bool {
    shards.end.0 - shards.start.0 > 1
}

/// Whether the stored mark of `group` in `view` is `record`.
///
/// # Errors
/// Any error of the view. A mark of an unknown format only makes the index incomplete.
pub(crate) fn has_mark<V: StateView>(
    view: &V,
    group: GroupId,
    record: GroupRecord,
) -> Result<bool, PortError> {
    let key = index_mark_key(group);
    let mark = view.get(&key)?;
    Ok(mark.is_some_and(|mark| decode_group(&key, &mark) == Ok(record)))
}

/// Appends the entry for the `record` of a client's key to `out`. The entry of a malformed record
/// is malformed too, so that scans report it.
pub(crate) fn write_index_entry(record: &[u8], out: &mut Vec<u8>) {
    if let Some((_, _, value)) = split_value(record) {
        out.extend_from_slice(&record[..record.len() - value.len()]);
        varint::put(out, value.len() as u64);
    }
}

/// The length of a value, from the bytes that stand for it in the entry under `key`.
///
/// # Errors
/// `Corrupt` if they are no number.
pub(super) fn value_length(key: &[u8], in_entry: &Bytes) -> Result<u64, PortError> {
    let length = varint::read_u64(in_entry, 0).map(|(length, _)| length);
    length.ok_or_else(|| corrupt(key, in_entry))
}

/// About how many steps of a cursor cost as much as a seek.
const STEPS_PER_SEEK: Threshold<u64> = Threshold::new("node_index_steps_per_seek", 8);
