//! Errors: their causes, and the state of the log afterwards.

use core::fmt;

use nori_env::{FailedOpen, IoError, ObjectId};

use crate::lsn::UNKNOWN_EXTENT;
use crate::{Lsn, LsnRange};

/// An error returned by a log operation.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An I/O operation on the store failed.
    ///
    /// If the kind is `NoSpace`, the log remains usable: staged batches stay staged, and
    /// [`Wal::commit`](crate::Wal::commit) can be retried once there is free space. Any other
    /// failure of an append poisons the log.
    #[error("{0}{path}", path = FailedOpen(self))]
    Io(#[from] IoError),
    /// Bytes that had been synced fail verification. Nothing was modified. If the error comes from
    /// opening, the log was not opened.
    #[error("the log is corrupt: {0}{path}", path = FailedOpen(self))]
    Corrupt(CorruptRange),
    /// The batch or segment table exceeds a size limit. Nothing was staged.
    #[error("{limit} is {got} bytes, the limit is {max}")]
    TooLarge {
        /// The limit that was exceeded.
        limit: Limit,
        /// The value of the limit in bytes.
        max: u64,
        /// The size of the batch or table in bytes.
        got: u64,
    },
    /// An earlier sync or append failed. Batches that were not acknowledged by then may or may not
    /// survive. The log accepts no more writes; reopen it to see which batches survived.
    #[error("an earlier sync or append failed; reopen the log")]
    Poisoned,
    /// The log was closed. Nothing was staged.
    #[error("the log is closed")]
    Closed,
    /// No record can be read at this position: it is not durable yet, has been released, or is not
    /// the start of a record.
    #[error("no record at LSN {lsn}; the readable LSN range is {held}")]
    NoRecord {
        /// The requested position.
        lsn: Lsn,
        /// The range of positions that can be read.
        held: LsnRange,
    },
    /// The segment was written by a later version of this crate. Nothing was modified.
    #[error(
        "{object} has format version {version}; this program supports versions 1 and 2{path}",
        path = FailedOpen(self)
    )]
    Version {
        /// The segment.
        object: ObjectId,
        /// The segment's format version.
        version: u16,
    },
    /// [`Wal::append`](crate::Wal::append) staged its batch, but there was no free space to write
    /// it.
    ///
    /// The batch stays staged, and the next commit by any caller writes it. Do not retry the
    /// `append`, which would write the batch twice.
    #[error(
        "no space left to write the batch, which stays staged; free some space and call \
         `commit`, not `append`"
    )]
    #[non_exhaustive]
    Uncommitted {
        /// The end position of the staged batch.
        end: Lsn,
        /// The underlying I/O error.
        source: IoError,
    },
}

/// The size limit that an [`Error::TooLarge`] refers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// [`Options::batch_bytes_max`](crate::Options::batch_bytes_max), applied to a batch.
    BatchBytesMax,
    /// The same limit, applied to a segment's table.
    TableBytesMax,
}

/// A range of bytes that had been synced and now fails verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CorruptRange {
    /// The segment.
    pub object: ObjectId,
    /// The offset of the range's first byte in the segment.
    pub start: u64,
    /// The exclusive end offset of the range, as far as it is known.
    pub end: u64,
    /// The log positions that the range covered. If their end is unknown, the range spans at least
    /// 2⁴⁰ positions, which the log does not use again.
    pub lsns: LsnRange,
    /// The kind of corruption.
    pub damage: Damage,
}

/// The kind of corruption in a [`CorruptRange`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Damage {
    /// The segment's header fails verification.
    Header,
    /// One or more frames fail verification.
    Frame,
    /// The segment is missing.
    Missing,
}

impl Error {
    /// Reports corruption to `tracing`. Call it once, where the error leaves the crate.
    pub(crate) fn traced(self) -> Self {
        #[cfg(all(feature = "tracing", any(unix, windows)))]
        if let Self::Corrupt(range) = &self {
            crate::trace::corruption(range);
        }
        self
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::BatchBytesMax => "the batch",
            Self::TableBytesMax => "the segment's table",
        })
    }
}

impl fmt::Display for CorruptRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            object,
            start,
            end,
            lsns,
            ..
        } = self;
        let positions = fmt::from_fn(|f| {
            if lsns.end.0.saturating_sub(lsns.start.0) >= UNKNOWN_EXTENT {
                write!(f, "from LSN {}, length unknown", lsns.start)
            } else {
                write!(f, "LSN range {lsns}")
            }
        });
        match self.damage {
            Damage::Header if lsns.start == lsns.end => {
                write!(f, "the header of {object} does not verify")
            }
            Damage::Header => write!(f, "the header of {object} does not verify ({positions})"),
            Damage::Frame => write!(
                f,
                "bytes {start}..{end} of {object} ({positions}) do not verify"
            ),
            // Segment numbers begin at 1; 0 stands for an unknown segment.
            Damage::Missing if object.number == 0 => write!(
                f,
                "the segment with LSN {} is missing; put the *.log files back, or restore a backup",
                lsns.start
            ),
            Damage::Missing => write!(f, "{object} ({positions}) is missing"),
        }
    }
}
