//! Former names, for programs that were written against an earlier release.

use crate::PrefixExtractor;

impl PrefixExtractor {
    /// The former name of [`with_offset`](Self::with_offset).
    #[deprecated(note = "use `with_offset`")]
    #[must_use]
    pub const fn behind(self, bytes: u16) -> Self {
        self.with_offset(bytes)
    }
}
