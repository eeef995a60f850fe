//! What can go wrong with a table, and where.

use nori_env::{IoError, IoErrorKind, ObjectId};

/// An error returned by an operation on a table or a value file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Stored data failed verification. The table is unchanged, and its other blocks may be intact.
    #[error("{object} is corrupt at byte {offset}: {what}")]
    Corrupt {
        /// The object that stores the table or value file.
        object: ObjectId,
        /// The offset of the corrupt block.
        offset: u64,
        /// The check that failed.
        what: Damage,
    },
    /// An I/O operation failed. A failed read changes nothing. A failure while building leaves an
    /// incomplete object, which the caller should delete.
    #[error(transparent)]
    Io(#[from] IoError),
    /// The table has a format version that this crate does not support. Nothing was modified.
    #[error("{object} has format version {version}, this program reads version {known}", known = crate::FORMAT_VERSION)]
    Unsupported {
        /// The object that stores the table or value file.
        object: ObjectId,
        /// The format version of the object.
        version: u32,
    },
    /// A user key is too long. It was not added.
    #[error("a key of {bytes} bytes is over the limit of {max}")]
    KeyTooLarge {
        /// The length in bytes.
        bytes: u64,
        /// The maximum length in bytes.
        max: u32,
    },
    /// A value is too long. It was not added.
    #[error("a value of {bytes} bytes is over the limit of {max}")]
    ValueTooLarge {
        /// The length in bytes.
        bytes: u64,
        /// The maximum length in bytes.
        max: u32,
    },
    /// An entry does not sort after the previous entry. It was not added.
    #[error("entry {index} does not sort after the previous entry")]
    OutOfOrder {
        /// The zero-based index of the entry.
        index: u64,
    },
    /// `finish` was called on a builder to which no entry, range tombstone or value had been added.
    /// Nothing was written.
    #[error("a table needs at least one entry or range tombstone")]
    Empty,
}

/// The kind of corruption that an [`Error::Corrupt`] reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Damage {
    /// The block extends past the end of the object.
    #[error("the block extends past the end of the object")]
    Truncated,
    /// The device cannot read the block.
    #[error("the device cannot read the block (input/output error)")]
    Unreadable,
    /// The block's own checksum does not match its bytes.
    #[error("checksum {got:#010x}, but the block stores {expected:#010x}")]
    Checksum {
        /// The checksum stored in the block.
        expected: u32,
        /// The checksum computed from the block's bytes.
        got: u32,
    },
    /// The block passes its own checksum, but its parent stores a different checksum. The block is
    /// stale or misdirected.
    #[error("checksum {got:#010x}, but the parent stores {expected:#010x}")]
    NotTheChild {
        /// The checksum stored in the parent.
        expected: u32,
        /// The checksum stored in the block.
        got: u32,
    },
    /// The footer does not end with the expected magic number.
    #[error("bad table magic")]
    Magic,
    /// The footer does not belong to the table that the manifest describes.
    #[error("the footer describes another table")]
    NotTheTable,
    /// A block handle (the offset and length of a block) points outside the table.
    #[error("a block handle points outside the table")]
    Handle,
    /// The block is not of the kind that its parent expects.
    #[error("block kind {got}, expected {expected}")]
    Kind {
        /// The kind that the parent expects.
        expected: u8,
        /// The kind stored in the block.
        got: u8,
    },
    /// The block's compression type is unknown.
    #[error("unknown compression {0}")]
    Compression(u8),
    /// The uncompressed length exceeds the limit, or does not match the decompressed data.
    #[error("invalid uncompressed length {0}")]
    Length(u32),
    /// The block's payload cannot be decompressed.
    #[error("the block cannot be decompressed")]
    Decompress,
    /// The block's restart points are invalid.
    #[error("invalid restart points")]
    Restarts,
    /// An entry is malformed.
    #[error("malformed entry")]
    Entry,
    /// The index is empty or points to an empty block.
    #[error("the index is empty or points to an empty block")]
    Index,
    /// The properties are malformed.
    #[error("malformed properties")]
    Properties,
    /// The range tombstones are malformed or out of order.
    #[error("malformed range tombstones")]
    RangeTombstones,
    /// A key does not sort after the previous key, or is on the wrong side of a separator.
    #[error("keys out of order")]
    Order,
    /// A key in a block is missing from the block's hash index.
    #[error("a key is missing from the hash index")]
    HashIndex,
    /// A filter rejects a key that is in the table.
    #[error("the filter rejects a stored key")]
    FilterDenies,
    /// The actual counts differ from those stored in the properties or the parent.
    #[error("the table's stored counts are wrong")]
    Counts,
    /// There is a gap between blocks, or a block is at the wrong offset.
    #[error("the table's blocks are not contiguous")]
    Gap,
    /// The filter is of an unknown kind.
    #[error("unknown filter kind {0}")]
    FilterKind(u8),
    /// The filter's size is invalid.
    #[error("invalid filter size")]
    Filter,
}

/// The error for a failed read: `Corrupt` when bytes are missing or unreadable, else `Io`.
pub(crate) fn from_read(error: IoError, object: ObjectId, offset: u64) -> Error {
    let what = match error.kind {
        IoErrorKind::ShortRead => Damage::Truncated,
        IoErrorKind::Media => Damage::Unreadable,
        _ => return Error::Io(error),
    };
    Error::Corrupt {
        object,
        offset,
        what,
    }
}
