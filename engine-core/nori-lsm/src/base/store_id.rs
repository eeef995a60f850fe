//! Tells the open stores of a process apart.

use nori_env::sync::{AtomicU64, Ordering};

use crate::Error;

/// One opening of a store. Keyspace numbers and seqnos mean nothing outside it.
///
/// It is a counter, because two stores may draw the same entropy. Ids are only tested for equality,
/// so no decision depends on the order of openings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StoreId(u64);

impl StoreId {
    pub(crate) fn next() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Self(NEXT.fetch_add(1, Ordering::Relaxed))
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
