//! What can go wrong with a table, and where.

use nori_env::{IoError, IoErrorKind, ObjectId};

/// A failed operation on a table.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Stored bytes fail their checks. The table is unchanged; its other blocks may be fine.
    #[error("{object} is corrupt at byte {offset}: {what}")]
    Corrupt {
        /// The table.
        object: ObjectId,
        /// First byte of the block that fails.
        offset: u64,
        /// Which check it fails.
        what: Damage,
    },
    /// An I/O operation failed. A failed read changes nothing. A failure while building leaves an
    /// incomplete object, which the caller should delete.
    #[error(transparent)]
    Io(#[from] IoError),
    /// The table was written by another version of this crate. Nothing changed.
    #[error("{object} has format version {version}, this program reads version {known}", known = crate::FORMAT_VERSION)]
    Unsupported {
        /// The table.
        object: ObjectId,
        /// Its format version.
        version: u32,
    },
    /// A user key is too long. It was not added.
    #[error("a key of {bytes} bytes is over the limit of {max}")]
    KeyTooLarge {
        /// Its length.
        bytes: u64,
        /// The limit.
        max: u32,
    },
    /// A value is too long. It was not added.
    #[error("a value of {bytes} bytes is over the limit of {max}")]
    ValueTooLarge {
        /// Its length.
        bytes: u64,
        /// The limit.
        max: u32,
    },
    /// An entry does not sort after the previous entry. It was not added.
    #[error("entry {index} is not greater than the one before it")]
    OutOfOrder {
        /// Its number, from 0.
        index: u64,
    },
    /// A table without entries and range tombstones was finished. Nothing was written.
    #[error("a table needs at least one entry or range tombstone")]
    Empty,
}

/// The check that the stored bytes failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Damage {
    /// The object ends before the block does.
    #[error("the object ends before the block does")]
    Truncated,
    /// The device cannot read the block.
    #[error("the device cannot read the block (input/output error)")]
    Unreadable,
    /// The block's own checksum does not match its bytes.
    #[error("checksum {got:#010x}, but the block stores {expected:#010x}")]
    Checksum {
        /// As stored in the block.
        expected: u32,
        /// As computed over its bytes.
        got: u32,
    },
    /// The block passes its own checksum, but its parent stores a different checksum. The block is
    /// stale or misdirected.
    #[error("checksum {got:#010x}, but the parent stores {expected:#010x}")]
    NotTheChild {
        /// As stored in the parent.
        expected: u32,
        /// As stored in the block.
        got: u32,
    },
    /// The footer does not end in the magic of a table.
    #[error("bad table magic")]
    Magic,
    /// The footer does not belong to the table that the manifest describes.
    #[error("the footer describes another table")]
    NotTheTable,
    /// A handle points outside the table.
    #[error("a handle points outside the table")]
    Handle,
    /// The block is not of the kind that its parent expects.
    #[error("block kind {got}, expected {expected}")]
    Kind {
        /// What the parent needs.
        expected: u8,
        /// What is there.
        got: u8,
    },
    /// The block's compression is unknown.
    #[error("unknown compression {0}")]
    Compression(u8),
    /// The uncompressed length is over the bound, or not what decompression gives.
    #[error("invalid uncompressed length {0}")]
    Length(u32),
    /// The compressed bytes do not decompress.
    #[error("the block does not decompress")]
    Decompress,
    /// The restart points are impossible.
    #[error("invalid restart points")]
    Restarts,
    /// An entry is malformed.
    #[error("a malformed entry")]
    Entry,
    /// The index is empty or leads to an empty block.
    #[error("the index is empty or leads to an empty block")]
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
    /// The hash index of a block does not find a key of the block.
    #[error("the hash index misses a key")]
    HashIndex,
    /// A filter rejects a key that is in the table.
    #[error("the filter rejects a stored key")]
    FilterDenies,
    /// The counted values differ from those in the properties or the parent.
    #[error("the table's stored counts are wrong")]
    Counts,
    /// Bytes between blocks, or a block in the wrong place.
    #[error("the table's blocks are not contiguous")]
    Gap,
    /// The filter is of an unknown kind.
    #[error("unknown filter kind {0}")]
    FilterKind(u8),
    /// The filter's size is impossible.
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
