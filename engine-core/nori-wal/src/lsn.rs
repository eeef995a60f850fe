//! Positions in the log.
//!
//! **Invariant: positions grow forever and a record's position never changes**, not even when
//! recovery rewrites it into another segment.

use core::fmt;

/// A log sequence number (LSN): a byte position in the log, across all segments.
///
/// It is the base position of a segment plus the offset from that segment's first frame. Segment
/// headers are not counted. A record's position never changes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Lsn(pub u64);

/// The half-open range of log positions `start..end`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LsnRange {
    /// The first position in the range.
    pub start: Lsn,
    /// The exclusive end of the range.
    pub end: Lsn,
}

impl LsnRange {
    pub(crate) const fn new(start: u64, end: u64) -> Self {
        Self {
            start: Lsn(start),
            end: Lsn(end),
        }
    }
}

impl fmt::Display for Lsn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for LsnRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.start, self.end)
    }
}

/// The assumed length of a segment whose real length is unknown. Its positions are not reused.
pub(crate) const UNKNOWN_EXTENT: u64 = 1 << 40;
