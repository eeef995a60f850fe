//! Errors: their causes, and the state of the log afterwards.

use core::fmt;

use nori_env::{FailedOpen, IoError, ObjectId};

use crate::{Lsn, LsnRange};

/// A refused or failed operation of a log.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The store failed. With `NoSpace` the log stays usable: staged batches stay staged, and
    /// `commit` can be repeated once there is space. After any other failure of an append the log
    /// is poisoned.
    #[error("{0}{path}", path = FailedOpen(self))]
    Io(#[from] IoError),
    /// Bytes that were once synced fail verification. The log was not opened and nothing changed.
    #[error("the log is corrupt: {0}{path}", path = FailedOpen(self))]
    Corrupt(CorruptRange),
    /// The batch or table is over a limit. Nothing was staged.
    #[error("{limit} is {got} bytes, the limit is {max}")]
    TooLarge {
        /// Which limit.
        limit: Limit,
        /// Its value in bytes.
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
    /// No record can be read at this position: it is not durable yet, was released, or is not the
    /// start of a record.
    #[error("no record at {lsn}; the log holds {held}")]
    NoRecord {
        /// The position asked for.
        lsn: Lsn,
        /// The range that can be read.
        held: LsnRange,
    },
    /// The segment was written by a later version of this crate. Nothing changed.
    #[error("{object} has format version {version}; this program knows versions 1 and 2{path}", path = FailedOpen(self))]
    Version {
        /// The segment.
        object: ObjectId,
        /// Its format version.
        version: u16,
    },
    /// [`Wal::append`](crate::Wal::append) staged its batch, and found no space to write it. The
    /// next commit of any caller writes the batch. A second `append` would write it twice.
    #[error(
        "no space left to write the batch, which stays staged; free some and call `commit`, not `append`"
    )]
    #[non_exhaustive]
    Uncommitted {
        /// The end of the batch.
        end: Lsn,
        /// The failure of the store.
        source: IoError,
    },
}

/// A named limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// [`Options::batch_bytes_max`](crate::Options::batch_bytes_max), for a batch.
    BatchBytesMax,
    /// The same, for the table of a segment.
    TableBytesMax,
}

/// A range of bytes that was once synced and now fails verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CorruptRange {
    /// The segment.
    pub object: ObjectId,
    /// First byte in the segment.
    pub start: u64,
    /// First byte after the range, as far as it is known.
    pub end: u64,
    /// The positions in the log that the range held.
    pub lsns: LsnRange,
    /// What is wrong there.
    pub damage: Damage,
}

/// What is wrong with a range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Damage {
    /// The segment's header does not verify.
    Header,
    /// One or more frames do not verify.
    Frame,
    /// The segment is missing.
    Missing,
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::BatchBytesMax => "the batch",
            Self::TableBytesMax => "the table of the segment",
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
        match self.damage {
            Damage::Header if lsns.start == lsns.end => {
                write!(f, "the header of {object} does not verify")
            }
            Damage::Header => write!(f, "the header of {object} does not verify, before {lsns}"),
            Damage::Frame => write!(f, "bytes {start}..{end} of {object} ({lsns}) do not verify"),
            // Segment numbers begin at 1; 0 stands for an unknown segment.
            Damage::Missing if object.number == 0 => write!(
                f,
                "the segment that held {} is missing; put the *.log files back, or restore a backup",
                lsns.start
            ),
            Damage::Missing => write!(f, "{object}, which held {lsns}, is missing"),
        }
    }
}
