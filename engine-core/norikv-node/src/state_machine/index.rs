//! The index: a group's keys in byte order, across its shards.
//!
//! Records are stored shard by shard, so a scan without the index seeks once in every shard. With
//! it, a scan seeks once in the group, and reads only the values that it returns.
//!
//! The index is derived from the records. It is this node's own: no entry of the log reads it, and
//! no snapshot carries it. A release without indexes leaves it behind, so it has a *mark*.
//!
//! **Invariant: if the mark names the group's applied entry, the index has exactly the group's live
//! keys**, each with the version and the expiry of its record.
//!
//! An entry is the key's record, with the length of the value in place of the value. The mark is a
//! copy of the group's record.

use core::ops::Range;

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::{GroupId, ShardId, varint};

use super::keys::index_mark_key;
use super::records::{GroupRecord, corrupt, decode_group, split_value};
use super::view::StateView;
use crate::PortError;

/// Whether a group with these shards has an index. A single shard is in byte order already.
pub(crate) const fn needs_index(shards: &Range<ShardId>) -> bool {
    shards.end.0 - shards.start.0 > 1
}

/// Whether the index of `group` is complete in `view`, where the group has `record`.
///
/// # Errors
/// Any error of the view. A mark of an unknown format only makes the index incomplete.
pub(crate) fn is_indexed<V: StateView>(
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
