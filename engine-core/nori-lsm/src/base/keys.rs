//! Keys as the tree stores them.
//!
//! **Invariant: a keyspace is a prefix.** A key of the tree is the keyspace's number (u16,
//! big-endian) and then the key as its writer named it. So all keyspaces share one order of
//! writes, one log and one manifest, and a batch across them is one batch.

use alloc::vec::Vec;
use core::ops::Bound;

use bytes::Bytes;

use crate::base::bounds::KeyBounds;

/// The keyspace of a key of the tree.
pub(crate) fn id_of(key: &[u8]) -> u16 {
    key.first_chunk::<ID_BYTES>()
        .map_or(0, |id| u16::from_be_bytes(*id))
}

/// The key without the prefix of its keyspace.
#[inline]
pub(crate) fn user_key(key: &[u8]) -> &[u8] {
    key.get(ID_BYTES..).unwrap_or(&[])
}

/// The key with the prefix of its keyspace, as the tree stores it.
pub(crate) fn tree_key(id: u16, key: &[u8]) -> Bytes {
    [&id.to_be_bytes(), key].concat().into()
}

/// The lowest key above `key`.
pub(crate) fn successor(key: &[u8]) -> Bytes {
    [key, &[0]].concat().into()
}

/// The first tree key after a keyspace.
pub(crate) fn end_of(id: u16) -> Bytes {
    tree_key(id.saturating_add(1), &[])
}

/// Calls `with` with the key as the tree stores it; short keys, as most are, cost no allocation.
pub(crate) fn with_tree_key<R>(id: u16, key: &[u8], with: impl FnOnce(&[u8]) -> R) -> R {
    let mut short = [0; SHORT_BYTES];
    match short.get_mut(..ID_BYTES + key.len()) {
        Some(tree) => {
            let (prefix, rest) = tree.split_at_mut(ID_BYTES);
            prefix.copy_from_slice(&id.to_be_bytes());
            rest.copy_from_slice(key);
            with(tree)
        }
        None => with(&tree_key(id, key)),
    }
}

/// Converts a range of a keyspace to tree keys: the start (included) and the end (excluded).
pub(crate) fn tree_range(id: u16, range: &impl KeyBounds) -> (Bytes, Bytes) {
    let (start, end) = range.bounds();
    let after = |key: &[u8]| Bytes::from([&id.to_be_bytes(), key, &[0]].concat());
    let from = match start {
        Bound::Included(from) => tree_key(id, from),
        Bound::Excluded(from) => after(from),
        Bound::Unbounded => tree_key(id, &[]),
    };
    let to = match end {
        Bound::Included(to) => after(to),
        Bound::Excluded(to) => tree_key(id, to),
        Bound::Unbounded => tree_key(id + 1, &[]),
    };
    (from, to)
}

/// As [`tree_range`], for the keys that begin with `prefix`.
pub(crate) fn tree_range_of_prefix(id: u16, prefix: &[u8]) -> (Bytes, Bytes) {
    let from = tree_key(id, prefix);
    let to = after_prefix(&from);
    (from, to.into())
}

/// The lowest possible key of the tree at or above `bound`, which may be too long or too short for
/// a key.
pub(crate) fn round_up(bound: &Bytes) -> Bytes {
    let longest = nori_sstable::KEY_BYTES_MAX as usize;
    if (ID_BYTES..=longest).contains(&bound.len()) {
        return bound.clone();
    }
    let mut key = match bound.get(..longest) {
        Some(prefix) => after_prefix(prefix),
        None => bound.to_vec(),
    };
    key.resize(key.len().max(ID_BYTES), 0);
    key.into()
}

/// The lowest string above all that begin with `prefix`, a key of the tree.
fn after_prefix(prefix: &[u8]) -> Vec<u8> {
    let mut to = prefix.to_vec();
    // The number of a keyspace is below `u16::MAX`, so the loop stops in the prefix at the latest.
    while to.pop_if(|last| *last == u8::MAX).is_some() {}
    if let Some(last) = to.last_mut() {
        *last += 1;
    }
    to
}

/// The keyspace that the methods of [`Lsm`](crate::Lsm) use.
pub(crate) const DEFAULT: u16 = 0;
/// The highest number that a keyspace may have. The number above it serves only as a bound.
pub(crate) const ID_MAX: u16 = u16::MAX - 1;
/// Longest name of a keyspace in bytes.
pub(crate) const NAME_BYTES_MAX: usize = 255;
/// Bytes of the prefix.
pub(crate) const ID_BYTES: usize = ID_LENGTH as usize;
pub(crate) const ID_LENGTH: u16 = 2;
/// Keys of the tree up to this length are put together on the stack.
const SHORT_BYTES: usize = 128;

#[cfg(test)]
mod tests;
