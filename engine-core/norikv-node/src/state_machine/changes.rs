//! The changes of applied entries, buffered until they are written in one batch.

use alloc::collections::BTreeMap;
use core::iter;
use core::ops::Range;

use bytes::{Bytes, BytesMut};

use super::view::{Cursor as _, StateView};
use crate::PortError;

/// Puts and deletes by stored key; if a key is changed several times, the last change wins.
///
/// **Invariant: later entries of a batch see what earlier ones changed**, because every lookup
/// checks this buffer first.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct Changes {
    by_key: BTreeMap<Bytes, Option<Bytes>>,
    /// It is written first. Lookups do not see it, so the entry that sets it ends the batch.
    deleted_range: Option<Range<Bytes>>,
    bytes: u64,
    /// Keys and values are cut from this buffer. It is used again once they are all dropped.
    buffer: BytesMut,
}

/// The change that [`Changes::replace`] has overwritten, if there was one.
#[derive(Debug)]
pub(super) struct Replaced(Option<Option<Bytes>>);

impl Changes {
    /// Sets `key` to `value`.
    pub(crate) fn put(&mut self, key: Bytes, value: Bytes) {
        self.bytes += (key.len() + value.len()) as u64 + CHANGE_BYTES;
        self.by_key.insert(key, Some(value));
    }

    /// Sets the key that consists of `parts` to the value that `write` appends.
    pub(crate) fn put_with(&mut self, parts: &[&[u8]], write: impl FnOnce(&mut BytesMut)) {
        if !self.buffer.try_reclaim(ROOM_BYTES_MIN) {
            self.buffer = BytesMut::with_capacity(BUFFER_BYTES);
        }
        parts
            .iter()
            .for_each(|part| self.buffer.extend_from_slice(part));
        let key = self.buffer.split().freeze();
        write(&mut self.buffer);
        let value = self.buffer.split().freeze();
        self.put(key, value);
    }

    /// Drops all changes, and keeps the memory of a few.
    pub(crate) fn clear(&mut self) {
        if self.bytes > BUFFER_BYTES as u64 {
            *self = Self::default();
        }
        // Unlike `clear`, this keeps the map's root.
        while self.by_key.pop_last().is_some() {}
        self.deleted_range = None;
        self.bytes = 0;
    }

    /// Removes `key`.
    pub(crate) fn delete(&mut self, key: Bytes) {
        self.bytes += key.len() as u64 + CHANGE_BYTES;
        self.by_key.insert(key, None);
    }

    /// Sets `key` to `value`, or removes it, in a way that [`restore`](Self::restore) can undo.
    pub(super) fn replace(&mut self, key: Bytes, value: Option<Bytes>) -> Replaced {
        self.bytes += (key.len() + value.as_ref().map_or(0, Bytes::len)) as u64 + CHANGE_BYTES;
        Replaced(self.by_key.insert(key, value))
    }

    pub(super) fn restore(&mut self, key: Bytes, replaced: Replaced) {
        match replaced.0 {
            Some(change) => self.by_key.insert(key, change),
            None => self.by_key.remove(&key),
        };
    }

    /// Removes all keys in `range`. No later entry may join the batch.
    pub(super) fn delete_range(&mut self, range: Range<Bytes>) {
        self.bytes += (range.start.len() + range.end.len()) as u64 + CHANGE_BYTES;
        self.by_key.retain(|key, _| !range.contains(key));
        let before = self.deleted_range.replace(range);
        assert!(before.is_none(), "a range deletion ends its batch");
    }

    pub(crate) const fn deleted_range(&self) -> Option<&Range<Bytes>> {
        self.deleted_range.as_ref()
    }

    /// What `key` was changed to: `None` when it was not, `Some(None)` when it was removed.
    pub(crate) fn of(&self, key: &[u8]) -> Option<Option<&Bytes>> {
        self.by_key.get(key).map(Option::as_ref)
    }

    /// The records of `view` at or above `from` and below `to`, with these changes made.
    pub(crate) fn over<V: StateView>(
        &self,
        view: &V,
        from: Bytes,
        to: Bytes,
    ) -> impl Iterator<Item = Result<(Bytes, Bytes), PortError>> {
        let mut changed = self.by_key.range::<Bytes, _>(&from..&to).peekable();
        let mut cursor = view.range(from, to);
        let mut stored = iter::from_fn(move || cursor.next().transpose())
            .fuse()
            .peekable();
        iter::from_fn(move || {
            loop {
                let change = changed.next_if(|(key, _)| {
                    stored
                        .peek()
                        .is_none_or(|old| old.as_ref().is_ok_and(|(old, _)| *key <= old))
                });
                let Some((key, value)) = change else {
                    return stored.next();
                };
                stored.next_if(|old| old.as_ref().is_ok_and(|(old, _)| old == key));
                if let Some(value) = value {
                    return Some(Ok((key.clone(), value.clone())));
                }
            }
        })
    }

    /// All changes, ascending by key.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&Bytes, Option<&Bytes>)> {
        self.by_key.iter().map(|(key, value)| (key, value.as_ref()))
    }

    /// An upper bound for the size of their batch: keys, values and a fixed overhead per change.
    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }
}

/// An upper bound on the overhead of one change in a batch.
const CHANGE_BYTES: u64 = 16;
const BUFFER_BYTES: usize = 4 << 10;
/// Most records fit into this. For a larger one the buffer grows.
const ROOM_BYTES_MIN: usize = 1 << 10;
