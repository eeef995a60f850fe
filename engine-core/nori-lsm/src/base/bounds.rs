//! Ranges of keys as callers write them.

use core::ops::{
    Bound, Range, RangeBounds, RangeFrom, RangeFull, RangeInclusive, RangeTo, RangeToInclusive,
};

/// A range of keys: `..`, `"user:"..`, `b"a"..b"b"`, `..=key`, or a pair of [`Bound`]s. The keys
/// can be of any type that implements `AsRef<[u8]>`.
pub trait KeyBounds {
    /// Returns the lower and upper bounds.
    fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>);
}

impl KeyBounds for RangeFull {
    fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>) {
        (Bound::Unbounded, Bound::Unbounded)
    }
}

macro_rules! key_bounds {
    ($($range:ty),*) => {$(
        impl<K: AsRef<[u8]>> KeyBounds for $range {
            fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>) {
                of::<K>(self)
            }
        }
    )*};
}

key_bounds!(
    Range<K>,
    RangeFrom<K>,
    RangeTo<K>,
    RangeInclusive<K>,
    RangeToInclusive<K>,
    (Bound<K>, Bound<K>)
);

/// The bounds of `range` as bytes.
pub(crate) fn of<'a, K: AsRef<[u8]> + 'a>(
    range: &'a impl RangeBounds<K>,
) -> (Bound<&'a [u8]>, Bound<&'a [u8]>) {
    let (start, end) = (range.start_bound(), range.end_bound());
    (start.map(K::as_ref), end.map(K::as_ref))
}
