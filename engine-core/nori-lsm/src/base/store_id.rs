//! Tells the open stores of a process apart.

use nori_env::BlockStore;
use nori_env::sync::{AtomicU64, Ordering};

use crate::Error;

/// One opening of a store. Keyspace numbers and seqnos mean nothing outside it.
///
/// It is a counter, because two stores may draw the same entropy. Ids are only tested for equality,
/// so no decision depends on the order of openings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StoreId {
    opening: u64,
    /// The same for all openings of one directory or block store.
    place: u64,
}

impl StoreId {
    pub(crate) fn next(store: &dyn BlockStore, directory: Option<&[u8]>) -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let place = match directory {
            Some(path) => crc32fast::hash(path).into(),
            None => core::ptr::from_ref(store).addr() as u64,
        };
        let opening = NEXT.fetch_add(1, Ordering::Relaxed);
        Self { opening, place }
    }

    /// As [`check`](Self::check), but accepts another opening: a snapshot holds its own tables.
    #[inline]
    pub(crate) fn check_place(self, other: Self) -> Result<(), Error> {
        self.check(Self {
            opening: self.opening,
            ..other
        })
    }

    /// # Errors
    /// `WrongStore` unless `other` is the same store.
    #[inline]
    pub(crate) fn check(self, other: Self) -> Result<(), Error> {
        if self == other {
            Ok(())
        } else {
            Err(Error::WrongStore)
        }
    }
}
