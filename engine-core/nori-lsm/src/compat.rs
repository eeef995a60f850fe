//! Former names, for programs that were written against an earlier release.

use bytes::Bytes;

use crate::Iter;

impl Iter {
    /// The former name of [`key_after_range`](Self::key_after_range).
    #[deprecated(note = "use `key_after_range`")]
    #[must_use]
    pub fn behind(&self) -> Option<Bytes> {
        self.key_after_range()
    }
}
