//! Former names, for programs that were written against an earlier release.

use crate::{IndexRange, Raft, Replica};

/// The former name of [`IndexRange`].
#[deprecated(note = "use `IndexRange`")]
pub type Stretch = IndexRange;

impl Raft {
    /// The former name of [`is_in_doubt`](Self::is_in_doubt).
    #[deprecated(note = "use `is_in_doubt`")]
    #[must_use]
    pub fn is_amnesic(&self) -> bool {
        self.is_in_doubt()
    }
}

impl Replica {
    /// The former name of [`is_in_doubt`](Self::is_in_doubt).
    #[deprecated(note = "use `is_in_doubt`")]
    #[must_use]
    pub fn is_amnesic(&self) -> bool {
        self.is_in_doubt()
    }
}
