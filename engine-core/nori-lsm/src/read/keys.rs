//! The keys of a range, without their values.

use core::iter::FusedIterator;

use bytes::Bytes;

use crate::Error;
use crate::read::entries::Entries;
use crate::read::iter::Iter;

/// An [`Iterator`] over the keys in a range of a snapshot, in key order, as returned by
/// [`Entries::keys`].
///
/// Use `rev` to iterate backward. After it yields an error, the iterator ends.
#[derive(Debug)]
#[non_exhaustive]
pub struct Keys(Entries);

impl Entries {
    /// Returns an iterator over the remaining keys, without their values. It reads no value files
    /// and does not call the merge operator.
    ///
    /// ```rust
    /// # let folder = tempfile::tempdir()?;
    /// # let db = nori_lsm::Lsm::open(folder.path(), Default::default())?;
    /// db.put(b"user:ann", b"a large profile")?;
    /// let users = db.prefix("user:").keys().collect::<Result<Vec<_>, _>>()?;
    /// assert_eq!(users, ["user:ann"]);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn keys(mut self) -> Keys {
        if let Some(iter) = &mut self.0 {
            iter.skip_merges();
        }
        Keys(self)
    }
}

impl Iterator for Keys {
    type Item = Result<Bytes, Error>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        self.0.advance(Iter::next_key)
    }

    fn last(mut self) -> Option<Self::Item> {
        self.next_back()
    }
}

impl DoubleEndedIterator for Keys {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.0.advance(Iter::prev_key)
    }
}

impl FusedIterator for Keys {}
