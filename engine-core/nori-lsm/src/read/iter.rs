//! The keys of a range, in order, from either end.
//!
//! **Invariant: each key is returned once, with its newest value as of the snapshot, by whichever
//! end reaches it first. Deleted keys are never returned.**

use alloc::boxed::Box;
use core::fmt;

use bytes::{Bytes, BytesMut};

use crate::Error;
use crate::base::store_id::StoreId;
use crate::read::cursor::Cursor;
use crate::read::snapshot::Snapshot;

/// A fallible, double-ended iterator over a range of a snapshot.
///
/// [`next`](Self::next) advances from the front and [`prev`](Self::prev) from the back. The calls
/// can be interleaved, and iteration ends when the two ends meet. `into_iter` converts this type to
/// a standard [`Iterator`].
pub struct Iter {
    /// Each end is on the key that it returned last.
    front: Cursor,
    /// Created by the first call of `prev`, since most iterators only go forward.
    back: Option<Box<Cursor>>,
    state: State,
    /// The buffer that returned keys are cut from: one allocation serves many.
    keys: BytesMut,
}

#[derive(Debug)]
enum State {
    Active,
    /// All keys were returned.
    Done,
    Failed(Error),
}

impl Iter {
    /// Over the keys of the tree from `range.0` (included) to `range.1` (excluded).
    pub(crate) fn new(snapshot: &Snapshot, range: (Bytes, Bytes)) -> Self {
        Self::over(Cursor::new(snapshot, range))
    }

    /// Over a range that holds exactly the keys of the tree with the prefix `range.0`.
    pub(crate) fn of_prefix(snapshot: &Snapshot, range: (Bytes, Bytes)) -> Self {
        Self::over(Cursor::of_prefix(snapshot, range))
    }

    fn over(front: Cursor) -> Self {
        Self {
            front,
            back: None,
            state: State::Active,
            keys: BytesMut::new(),
        }
    }

    /// Makes both ends fail with `WrongStore`, unless the snapshot is of `store`.
    #[inline]
    pub(crate) const fn in_store(mut self, store: StoreId) -> Self {
        self.front.require_store(store);
        self
    }

    /// Returns the next key and value from the front, or `None` if no entries remain.
    ///
    /// # Errors
    /// [`Error::Table`] if a block cannot be read, [`Error::Merge`] or [`Error::NoMergeOperator`]
    /// if operands cannot be merged, or [`Error::WrongStore`]. The iterator never skips an entry:
    /// after an error, every later call returns the same error.
    #[expect(
        clippy::should_implement_trait,
        reason = "moves from both ends and can fail; a caller must not mistake an error for the end"
    )]
    #[inline]
    pub fn next(&mut self) -> Result<Option<(Bytes, Bytes)>, Error> {
        if !self.step_front()? {
            return Ok(None);
        }
        self.state.check(self.front.fetch())?;
        let key = cut(&mut self.keys, self.front.key());
        Ok(Some((key, self.front.fetched_bytes())))
    }

    /// Returns the next key and value from the back, or `None` if no entries remain.
    ///
    /// # Errors
    /// Same as [`next`](Self::next).
    pub fn prev(&mut self) -> Result<Option<(Bytes, Bytes)>, Error> {
        let (true, Some(back)) = (self.step_back()?, &mut self.back) else {
            return Ok(None);
        };
        self.state.check(back.fetch())?;
        Ok(Some((
            cut(&mut self.keys, back.key()),
            back.fetched_bytes(),
        )))
    }

    /// Returns the first key after the range for which the store has a record, even a tombstone, or
    /// `None` if there is no such key. No key exists between the range and the returned key.
    ///
    /// For a prefix iterator, this returns the first possible key after the prefix, whether or not
    /// it exists.
    ///
    /// Call this only after [`next`](Self::next) has returned `None`, and only for a range whose
    /// end is not before its start. The iterator has then already found the key, so the call does
    /// no further work.
    #[must_use]
    pub fn key_after_range(&self) -> Option<Bytes> {
        self.front.key_after_range()
    }

    /// Stops merging operands. Only keys may be read afterwards.
    pub(super) fn skip_merges(&mut self) {
        self.front.skip_merges();
        if let Some(back) = &mut self.back {
            back.skip_merges();
        }
    }

    /// As [`next`](Self::next), but does not read the value.
    #[inline]
    pub(super) fn next_key(&mut self) -> Result<Option<Bytes>, Error> {
        let has_key = self.step_front()?;
        Ok(has_key.then(|| cut(&mut self.keys, self.front.key())))
    }

    /// As [`prev`](Self::prev), but does not read the value.
    pub(super) fn prev_key(&mut self) -> Result<Option<Bytes>, Error> {
        let (true, Some(back)) = (self.step_back()?, &self.back) else {
            return Ok(None);
        };
        Ok(Some(cut(&mut self.keys, back.key())))
    }

    /// Moves the front to the next key, and returns whether one remains.
    #[inline]
    fn step_front(&mut self) -> Result<bool, Error> {
        if !self.state.is_active()? {
            return Ok(false);
        }
        let moved = if self.front.is_valid() {
            self.front.next()
        } else {
            self.front.first()
        };
        if !self.state.check(moved)? || self.back.as_ref().is_some_and(|it| meet(&self.front, it)) {
            self.state = State::Done;
            return Ok(false);
        }
        Ok(true)
    }

    /// Moves the back to the previous key, and returns whether one remains.
    fn step_back(&mut self) -> Result<bool, Error> {
        if !self.state.is_active()? {
            return Ok(false);
        }
        let back = (self.back).get_or_insert_with(|| Box::new(self.front.sibling()));
        let moved = if back.is_valid() {
            back.prev()
        } else {
            back.last()
        };
        if !self.state.check(moved)? || meet(&self.front, back) {
            self.state = State::Done;
            return Ok(false);
        }
        Ok(true)
    }
}

impl State {
    /// Whether keys may be left.
    #[inline]
    fn is_active(&self) -> Result<bool, Error> {
        match self {
            Self::Active => Ok(true),
            Self::Done => Ok(false),
            Self::Failed(error) => Err(error.clone()),
        }
    }

    /// Remembers an error for all later calls.
    #[inline]
    fn check<T>(&mut self, result: Result<T, Error>) -> Result<T, Error> {
        result.inspect_err(|error| *self = Self::Failed(error.clone()))
    }
}

/// Whether both ends have reached one key, or gone past each other.
fn meet(front: &Cursor, back: &Cursor) -> bool {
    front.is_valid() && back.is_valid() && front.tree_key() >= back.tree_key()
}

/// A copy of `key` in `buffer`.
#[inline]
fn cut(buffer: &mut BytesMut, key: &[u8]) -> Bytes {
    if buffer.capacity() < key.len() {
        *buffer = BytesMut::with_capacity(key.len().max(KEYS_BYTES));
    }
    buffer.extend_from_slice(key);
    buffer.split().freeze()
}

impl fmt::Debug for Iter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Iter")
            .field("front", &self.front)
            .field("state", &self.state)
            .finish_non_exhaustive()
    }
}

/// Bytes allocated at once for returned keys. A key that the caller keeps holds the whole
/// allocation alive.
const KEYS_BYTES: usize = 1 << 10;
