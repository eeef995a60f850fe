//! The keys of a range as an [`Iterator`].

use core::iter::FusedIterator;

use bytes::Bytes;

use crate::Error;
use crate::read::iter::Iter;

/// An [`Iterator`] over the keys and values in a range of a snapshot, in key order.
///
/// Use `rev` to iterate backward, and [`keys`](Self::keys) if you do not need the values. After it
/// yields an error, the iterator ends.
#[derive(Debug)]
pub struct Entries(pub(super) Option<Iter>);

type Entry = (Bytes, Bytes);

impl Entries {
    #[inline]
    pub(super) fn advance<T>(
        &mut self,
        by: impl FnOnce(&mut Iter) -> Result<Option<T>, Error>,
    ) -> Option<Result<T, Error>> {
        let last = match by(self.0.as_mut()?) {
            Ok(Some(entry)) => return Some(Ok(entry)),
            Ok(None) => None,
            Err(error) => Some(Err(error)),
        };
        self.0 = None;
        last
    }
}

impl Iterator for Entries {
    type Item = Result<Entry, Error>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        self.advance(Iter::next)
    }

    fn last(mut self) -> Option<Self::Item> {
        self.next_back()
    }
}

impl DoubleEndedIterator for Entries {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.advance(Iter::prev)
    }
}

impl FusedIterator for Entries {}

impl IntoIterator for Iter {
    type Item = Result<Entry, Error>;
    type IntoIter = Entries;

    fn into_iter(self) -> Entries {
        Entries(Some(self))
    }
}
