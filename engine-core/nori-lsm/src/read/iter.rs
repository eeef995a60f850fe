//! The keys of a range, in order, from either end.
//!
//! **Invariant: each key is returned once, with its newest value as of the snapshot, by whichever
//! end reaches it first. Deleted keys are never returned.**

use core::fmt;

use bytes::{Bytes, BytesMut};

use crate::Error;
use crate::base::store_id::StoreId;
use crate::read::cursor::Cursor;
use crate::read::snapshot::Snapshot;

/// Goes through a range of a snapshot: [`next`](Self::next) from its front, [`prev`](Self::prev)
/// from its back. Calls may be mixed; the ends stop where they meet.
pub struct Iter {
    front: End,
    back: End,
    failed: Option<Error>,
    /// The buffer that returned keys are cut from: one allocation serves many.
    keys: BytesMut,
}

/// One end of the range.
struct End {
    cursor: Cursor,
    state: State,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// It has not begun.
    Ready,
    /// Its cursor is on the key that it returned last.
    Active,
    /// It has returned all its keys.
    Done,
}

impl Iter {
    /// Over the keys of the tree from `range.0` (included) to `range.1` (excluded).
    pub(crate) fn new(snapshot: &Snapshot, range: (Bytes, Bytes)) -> Self {
        Self::over(snapshot, &range, Cursor::new)
    }

    /// Over a range that holds exactly the keys of the tree with the prefix `range.0`.
    pub(crate) fn of_prefix(snapshot: &Snapshot, range: (Bytes, Bytes)) -> Self {
        Self::over(snapshot, &range, Cursor::of_prefix)
    }

    fn over(
        snapshot: &Snapshot,
        range: &(Bytes, Bytes),
        cursor: impl Fn(&Snapshot, (Bytes, Bytes)) -> Cursor,
    ) -> Self {
        let end = || End {
            cursor: cursor(snapshot, range.clone()),
            state: State::Ready,
        };
        Self {
            front: end(),
            back: end(),
            failed: None,
            keys: BytesMut::new(),
        }
    }

    /// Makes both ends fail with `WrongStore`, unless the snapshot is of `store`.
    #[inline]
    pub(crate) const fn in_store(mut self, store: StoreId) -> Self {
        self.front.cursor.require_store(store);
        self.back.cursor.require_store(store);
        self
    }

    /// The next key and value from the front; `None` when all were given.
    ///
    /// # Errors
    /// `Table` when a block cannot be read; `Merge`, `NoMergeOperator`, `WrongStore`. Nothing is
    /// skipped: every later call fails the same way.
    #[expect(
        clippy::should_implement_trait,
        reason = "moves from both ends and can fail; a caller must not mistake an error for the end"
    )]
    pub fn next(&mut self) -> Result<Option<(Bytes, Bytes)>, Error> {
        self.check()?;
        let moved = match self.front.state {
            // Once one end is done, all keys have been returned.
            _ if self.back.state == State::Done => Ok(false),
            State::Ready => self.front.cursor.first(),
            State::Active => self.front.cursor.next(),
            State::Done => Ok(false),
        };
        self.front.state = State::Active;
        let has_entry = self.record_error(moved)? && !self.have_met();
        let entry = Self::take_entry(&mut self.front, &mut self.keys, has_entry);
        self.record_error(entry)
    }

    /// The next key and value from the back; `None` when all were given.
    ///
    /// # Errors
    /// As [`next`](Self::next).
    pub fn prev(&mut self) -> Result<Option<(Bytes, Bytes)>, Error> {
        self.check()?;
        let moved = match self.back.state {
            _ if self.front.state == State::Done => Ok(false),
            State::Ready => self.back.cursor.last(),
            State::Active => self.back.cursor.prev(),
            State::Done => Ok(false),
        };
        self.back.state = State::Active;
        let has_entry = self.record_error(moved)? && !self.have_met();
        let entry = Self::take_entry(&mut self.back, &mut self.keys, has_entry);
        self.record_error(entry)
    }

    /// The first key after the range that has a record in the store, even a tombstone; `None`:
    /// there is none. So nothing lies between the range and this key. Finding it costs nothing. For
    /// a prefix it is the first key after the prefix, whether it exists or not. Call this once
    /// [`next`](Self::next) has returned `None`, for a range that does not end before it begins.
    #[must_use]
    pub fn key_after_range(&self) -> Option<Bytes> {
        self.front.cursor.key_after_range()
    }

    /// Whether both ends have reached one key, or gone past each other.
    fn have_met(&self) -> bool {
        match (self.front.state, self.back.state) {
            (State::Ready, _) | (_, State::Ready) => false,
            // The ends have met once the front is at or past the back.
            _ => {
                let (front, back) = (&self.front.cursor, &self.back.cursor);
                front.is_valid() && back.is_valid() && front.tree_key() >= back.tree_key()
            }
        }
    }

    fn take_entry(
        end: &mut End,
        keys: &mut BytesMut,
        has_entry: bool,
    ) -> Result<Option<(Bytes, Bytes)>, Error> {
        if !has_entry {
            end.state = State::Done;
            return Ok(None);
        }
        let value = end.cursor.value_bytes()?;
        let key = end.cursor.key();
        if keys.capacity() < key.len() {
            *keys = BytesMut::with_capacity(key.len().max(KEYS_BYTES));
        }
        keys.extend_from_slice(key);
        Ok(Some((keys.split().freeze(), value)))
    }

    fn check(&self) -> Result<(), Error> {
        match &self.failed {
            Some(error) => Err(error.clone()),
            None => Ok(()),
        }
    }

    fn record_error<T>(&mut self, result: Result<T, Error>) -> Result<T, Error> {
        if let Err(error) = &result {
            self.failed = Some(error.clone());
        }
        result
    }
}

impl fmt::Debug for Iter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Iter")
            .field("front", &self.front.cursor)
            .field("failed", &self.failed)
            .finish_non_exhaustive()
    }
}

/// Bytes allocated at once for returned keys. A key that the caller keeps holds the whole
/// allocation alive.
const KEYS_BYTES: usize = 1 << 10;
