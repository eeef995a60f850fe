//! Corruption that a verification or a scrub has found.

use alloc::string::{String, ToString};
use core::fmt;

use nori_env::{IoErrorKind, ObjectId};

use crate::Error;

/// A corrupt region that a verification or a scrub found.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// The corrupt object.
    pub object: ObjectId,
    /// The byte offset at which the region starts.
    pub start: u64,
    /// The byte offset at which the region ends (exclusive), if known.
    pub end: Option<u64>,
    /// The error that describes the corruption.
    pub error: Error,
}

impl Finding {
    /// Converts `error` to a finding. The finding refers to `object` unless the error names another
    /// object.
    pub(crate) fn from_error(object: ObjectId, error: Error) -> Result<Self, Error> {
        let (object, start, end) = match &error {
            Error::Corrupt { object, offset, .. }
            | Error::Table(nori_sstable::Error::Corrupt { object, offset, .. }) => {
                (*object, *offset, None)
            }
            Error::Log(nori_wal::Error::Corrupt(range)) => {
                (range.object, range.start, Some(range.end))
            }
            Error::Unsupported { object, .. }
            | Error::Table(nori_sstable::Error::Unsupported { object, .. })
            | Error::Log(nori_wal::Error::Version { object, .. }) => (*object, 0, None),
            Error::Io(io) if io.kind == IoErrorKind::Media => {
                (io.object.unwrap_or(object), io.offset, None)
            }
            _ => return Err(error),
        };
        Ok(Self {
            object,
            start,
            end,
            error,
        })
    }

    /// Returns a description of the corruption, without its location.
    #[must_use]
    pub fn reason(&self) -> String {
        match &self.error {
            Error::Corrupt { what, .. } => what.to_string(),
            Error::Table(nori_sstable::Error::Corrupt { what, .. }) => what.to_string(),
            Error::Log(nori_wal::Error::Corrupt(range)) => match range.damage {
                nori_wal::Damage::Header => "the segment header is corrupt".into(),
                nori_wal::Damage::Frame => "durable log frames are corrupt".into(),
                nori_wal::Damage::Missing => "the segment is missing".into(),
            },
            Error::Io(error) => error.kind.to_string(),
            error => error.to_string(),
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { object, start, .. } = self;
        let reason = self.reason();
        match self.end {
            Some(end) => write!(f, "{object}, bytes {start}..{end}: {reason}"),
            None => write!(f, "{object}, from byte {start}: {reason}"),
        }
    }
}
