//! Errors, and the state of the store after each.

use nori_env::{FailedOpen, IoError, IoErrorKind, ObjectId};

/// A failed operation of an [`Lsm`](crate::Lsm).
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// I/O of the host failed. Nothing acknowledged is lost. The operation had no effect, unless
    /// the kind is `SyncFailed`: then it may or may not survive.
    #[error("{0}{at}", at = FailedOpen(self))]
    Io(IoError),
    /// The log failed. Nothing acknowledged is lost.
    #[error("the log: {0}{at}", at = FailedOpen(self))]
    Log(#[from] nori_wal::Error),
    /// A table failed. Other tables can still be read.
    #[error("a table: {0}{at}", at = FailedOpen(self))]
    Table(#[from] nori_sstable::Error),
    /// Stored bytes fail their checks. Opening refuses and changes nothing.
    #[error("{object} is corrupt at byte {offset}: {what}{at}", at = FailedOpen(self))]
    Corrupt {
        /// The object.
        object: ObjectId,
        /// First byte of the part that fails.
        offset: u64,
        /// Which check it fails.
        what: Damage,
    },
    /// The manifest was written by another version of this crate. Nothing changed.
    #[error("{object} has format version {version}, this program reads version {known}{at}", at = FailedOpen(self), known = crate::FORMAT_VERSION)]
    Unsupported {
        /// The object.
        object: ObjectId,
        /// Its format version.
        version: u32,
    },
    /// A key is too long. The batch was not written.
    #[error("a key of {bytes} bytes is over the limit of {max}")]
    KeyTooLarge {
        /// Its length.
        bytes: u64,
        /// The limit.
        max: u32,
    },
    /// A value is too long. The batch was not written.
    #[error("a value of {bytes} bytes is over the limit of {max}")]
    ValueTooLarge {
        /// Its length.
        bytes: u64,
        /// The limit.
        max: u32,
    },
    /// A batch is too long. It was not written.
    #[error("a batch of {bytes} bytes is over the limit of {max}; split it, or ingest it")]
    BatchTooLarge {
        /// Its length.
        bytes: u64,
        /// The limit.
        max: u32,
    },
    /// The store is behind with its background work, or an [`update`](crate::Lsm::update) has
    /// reserved a key. The batch was not written; step jobs and try again.
    #[error(
        "the store is behind with flushes or compactions, or a key is reserved; nothing was written"
    )]
    Stalled,
    /// An earlier sync failed, so nothing more can be made durable. Reads still work; reopen the
    /// store to write. The operation had no effect.
    #[error("an earlier sync failed; open the store again to write")]
    Failed,
    /// A key has operands, but its keyspace was opened without a merge operator. Nothing changed.
    #[error("keyspace {keyspace} has operands to merge, but no merge operator was given")]
    NoMergeOperator {
        /// Its number.
        keyspace: u16,
    },
    /// The merge operator refused the stored value or operands of a key. Nothing changed. A put or
    /// a delete of the key clears the error.
    #[error("the merge operator of keyspace {keyspace} failed with code {code}")]
    Merge {
        /// Its number.
        keyspace: u16,
        /// The error code that the operator returned.
        code: u32,
    },
    /// The store was opened to be read only. Nothing was done.
    #[error("the store is read-only")]
    ReadOnly,
    /// The target of a checkpoint, a backup or a restore holds objects already. Nothing was done.
    #[error("the target is not empty")]
    NotEmpty,
    /// There is no backup of that number. Nothing was done.
    #[error("there is no backup {number}")]
    NoBackup {
        /// The number asked for.
        number: u64,
    },
    /// Other writes to the keys of an ingestion overtook every attempt to install it. Nothing was
    /// ingested.
    #[error("concurrent writes changed the same keys; nothing was ingested")]
    Overtaken,
    /// The location holds no store to read.
    #[error("there is no store{at}", at = FailedOpen(self))]
    NoStore,
    /// Something that the write depends on has changed since it was read. Nothing was written: read
    /// again and try again.
    #[error("the data changed after it was read; nothing was written")]
    Conflict,
    /// A batch writes to a keyspace that was dropped. Nothing of it was written.
    #[error("keyspace {keyspace} was dropped")]
    KeyspaceDropped {
        /// Its number.
        keyspace: u16,
    },
    /// A keyspace handle or a snapshot belongs to another store, or to an earlier opening of this
    /// one. Nothing was read or written.
    #[error(
        "the keyspace handle or snapshot belongs to another store, or predates a reopen; get a new one from this store"
    )]
    WrongStore,
    /// A keyspace cannot have this name, or the default keyspace cannot be dropped.
    #[error("the keyspace name ({bytes} bytes) is not allowed for this operation")]
    KeyspaceName {
        /// Its length.
        bytes: u64,
    },
    /// No more keyspaces can be made. Nothing changed.
    #[error(
        "a store has at most 65,534 keyspaces; a dropped one counts until its handles and older snapshots are gone"
    )]
    KeyspacesFull,
    /// An entry is out of order or out of range. An ingestion rejects only the entry that is out of
    /// order. `replace_ranges` replaces nothing if an entry is out of order or outside the ranges.
    #[error("entry {index} is out of order or outside the ranges")]
    BadEntry {
        /// Its number, from 0.
        index: u64,
    },
    /// The write would use the room that the store keeps for deletes, a flush and a compaction.
    /// Nothing was written. [`is_no_space`](Self::is_no_space) is true.
    #[error(
        "the disk is full: the write and the store's reserve need {needed} bytes, and {available} are free; delete keys, or free space"
    )]
    #[non_exhaustive]
    Reserve {
        /// The free bytes of the volume.
        available: u64,
        /// The free bytes with which the write would pass.
        needed: u64,
    },
    /// The store was opened for writing with [`Log::External`](crate::Log::External), but its own
    /// log may hold writes that are in no table. Nothing changed.
    #[error(
        "the store's own log may hold unflushed writes{at}; open it with `Log::Inside` and flush it before using `Log::External`, or move its *.log files aside to discard those writes",
        at = FailedOpen(self)
    )]
    UnflushedLog,
}

/// Which check stored bytes fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Damage {
    /// The manifest names an object that is not there.
    #[error("it is missing")]
    Missing,
    /// The device cannot read it.
    #[error("the device cannot read it (input/output error)")]
    Unreadable,
    /// The head of a manifest fails its checksum.
    #[error("its header is corrupt")]
    Head,
    /// A record fails its checks although it was durable.
    #[error("a durable record is corrupt")]
    Record,
    /// A record passes its checksum, but its content is impossible.
    #[error("a record is malformed")]
    Malformed,
    /// An edit removes a table that is not there, or adds one that is.
    #[error("an edit conflicts with the live tables")]
    Edit,
    /// Two tables of one level overlap.
    #[error("tables of one level overlap")]
    Overlap,
    /// A table crosses a guard of its level, or a lane is empty under another.
    #[error("a table is in the wrong place")]
    Misplaced,
    /// It is not the manifest that its predecessor names.
    #[error("it is not the manifest that its predecessor names")]
    NotTheSuccessor,
    /// It has edits, yet no predecessor names it.
    #[error("it has edits although no predecessor names it")]
    Unnamed,
    /// The store has tables or a log, but no manifest.
    #[error("the store has data but no manifest")]
    NoManifest,
    /// A value pointer is invalid, or the pointers in the tables disagree with the manifest.
    #[error("value pointers are invalid or inconsistent")]
    Pointer,
    /// A log record is not a valid batch, or its sequence numbers decrease.
    #[error("a log record is malformed or out of order")]
    Batch,
}

impl Error {
    /// Whether the disk is full. Reads still work, and writes resume once there is room.
    #[must_use]
    pub const fn is_no_space(&self) -> bool {
        matches!(self.kind(), Some(IoErrorKind::NoSpace))
    }

    /// The table or other object whose stored bytes fail their checks, if that is the error.
    #[must_use]
    pub fn damaged_object(&self) -> Option<ObjectId> {
        match self {
            Self::Corrupt { object, .. }
            | Self::Table(
                nori_sstable::Error::Corrupt { object, .. }
                | nori_sstable::Error::Unsupported { object, .. },
            ) => Some(*object),
            Self::Io(io) | Self::Table(nori_sstable::Error::Io(io)) => {
                io.object.filter(|_| io.kind == IoErrorKind::Media)
            }
            _ => None,
        }
    }

    /// The kind of the underlying I/O error, if there is one.
    pub(crate) const fn kind(&self) -> Option<IoErrorKind> {
        match self {
            Self::Io(error)
            | Self::Log(nori_wal::Error::Io(error))
            | Self::Table(nori_sstable::Error::Io(error)) => Some(error.kind),
            Self::Reserve { .. } => Some(IoErrorKind::NoSpace),
            _ => None,
        }
    }
}

// Not derived, since that would also make it the source, and reports would print it twice.
impl From<IoError> for Error {
    fn from(error: IoError) -> Self {
        Self::Io(error)
    }
}
