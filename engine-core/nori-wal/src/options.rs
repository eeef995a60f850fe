//! Options for opening a log.

use core::time::Duration;

use nori_env::Owner;

use crate::Lsn;

/// Options for opening a log. The defaults are suitable for a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Options {
    /// The full size of a segment in bytes. If commits wait for syncs and the store supports
    /// recycling, segments are preallocated. Preallocated segments start small and double up to
    /// this size. A segment is larger if it must fit a larger batch, so for small segments also lower
    /// `batch_bytes_max`.
    pub segment_bytes: u64,
    /// The size in bytes of the segment that is created when the log is opened. If the segment is
    /// preallocated, its size is capped at 1 MiB.
    pub first_segment_bytes: u64,
    /// The maximum size of a batch in bytes, counting 8 bytes of overhead per record. Also limits
    /// the size of a commit group.
    pub batch_bytes_max: u32,
    /// The maximum number of released segments to keep for reuse. Any others are deleted.
    pub spares_max: u32,
    /// Records with at least this many bytes are compressed with LZ4, if that saves at least an
    /// eighth of their size. `None` disables compression.
    pub compress_min: Option<u32>,
    /// How recovery handles corruption.
    pub mode: OpenMode,
    /// When commits are synced.
    pub sync: SyncPolicy,
    /// The owner under which the log locks the store. `None` generates a random owner. If the
    /// application has already acquired the store's lock, pass the owner that it used.
    pub owner: Option<Owner>,
    /// The earliest position that the application still needs. `Lsn(0)` disables the check.
    ///
    /// If the log begins after this position or ends before it, segments have been removed, which
    /// the log cannot detect by itself. Opening treats this as corruption.
    pub from: Lsn,
}

/// An alias of [`Options`], for programs that import several types of that name.
pub type WalConfig = Options;

/// How recovery handles corruption: bytes that had been synced and now fail verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenMode {
    /// Opening fails with [`Error::Corrupt`](crate::Error::Corrupt). Use this for a log that has no
    /// replicas.
    Strict,
    /// Opening reports each corrupt range and continues with the intact records after it. Use this
    /// for a replica, which can fetch the lost records from its peers.
    Salvage,
}

/// When commits are synced, and therefore which batches a power failure may lose.
///
/// Three guarantees hold under every policy:
///
/// - A batch is written to the store before [`Wal::commit`](crate::Wal::commit) returns, so killing
///   the process loses nothing.
/// - A power failure leaves a prefix of the log, without gaps.
/// - A rotation syncs the previous segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SyncPolicy {
    /// Each batch is synced separately, and a commit waits for that sync.
    Always,
    /// A commit waits for a sync, which concurrent commits share.
    Group,
    /// A commit does not wait for a sync. Written batches are synced about once per interval,
    /// provided that the application calls [`Wal::sync_due`](crate::Wal::sync_due).
    Interval(Duration),
    /// A commit does not wait for a sync. Written batches are synced by rotations, and by
    /// `sync_due` once [`Wal::UNSYNCED_BYTES_MAX`](crate::Wal::UNSYNCED_BYTES_MAX) bytes are
    /// unsynced. That threshold is lower near the end of a segment.
    Never,
}

impl SyncPolicy {
    /// Returns whether a commit waits for a sync under this policy.
    #[must_use]
    pub const fn is_durable(self) -> bool {
        matches!(self, Self::Always | Self::Group)
    }
}

impl Default for Options {
    /// Returns options with 128 MiB segments, a first segment of up to 16 MiB, batches of up to 8
    /// MiB, two spares, no compression, [`OpenMode::Strict`] and [`SyncPolicy::Group`].
    fn default() -> Self {
        Self {
            segment_bytes: 128 << 20,
            first_segment_bytes: 16 << 20,
            batch_bytes_max: 8 << 20,
            spares_max: 2,
            compress_min: None,
            mode: OpenMode::Strict,
            sync: SyncPolicy::Group,
            owner: None,
            from: Lsn(0),
        }
    }
}
