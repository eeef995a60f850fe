//! A range of a log that cannot be read, and what is known of it.

use norikv_types::{LogIndex, Term};

/// A range of entries that cannot be read.
#[derive(Debug)]
pub(super) struct Hole {
    /// The first entry that has not been rewritten durably yet.
    pub(super) from: LogIndex,
    pub(super) up_to: LogIndex,
    /// The entries before and after it have the same term, so all of it has that term.
    pub(super) is_term_known: bool,
    /// Up to here peers have sent the entries.
    pub(super) filled: LogIndex,
    /// Evidence about the last entry, derived from the entry after it in a peer's log.
    pub(super) end: HoleEnd,
    /// The write that stores the repaired entries.
    pub(super) write: u64,
}

/// What is known of the last entry of a range whose term is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HoleEnd {
    /// Nothing, and no peer was asked.
    Unknown,
    /// A peer sent the last entry without its successor, so the successor is requested first.
    Asked,
    /// Its term: a log with the same next entry has the same entry here (log matching, Raft §5.3).
    Term(Term),
    /// The leader of this term has a different entry after it.
    Differs(Term),
}

impl Hole {
    pub(super) const fn new(from: LogIndex, up_to: LogIndex, is_term_known: bool) -> Self {
        Self {
            from,
            up_to,
            is_term_known,
            filled: from.prev(),
            end: HoleEnd::Unknown,
            write: 0,
        }
    }

    pub(super) fn is_filled(&self) -> bool {
        self.filled >= self.up_to
    }
}
