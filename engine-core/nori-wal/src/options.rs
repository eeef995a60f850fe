//! How a log is opened.

use core::time::Duration;

use nori_env::Owner;

use crate::Lsn;

/// How a log is opened. `Options::default()` suits a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Options {
    /// Full size of a segment in bytes. If commits wait for syncs and the store supports recycling,
    /// segments are preallocated. Preallocated segments start small and double up to this size.
    pub segment_bytes: u64,
    /// Size in bytes of the segment that is created when the log is opened. If it is preallocated,
    /// it has at most 1 MiB.
    pub first_segment_bytes: u64,
    /// Maximum size of a batch in bytes, counting 8 bytes of overhead per record. Also limits the
    /// size of a commit group.
    pub batch_bytes_max: u32,
    /// The maximum number of released segments to keep for reuse. Further ones are deleted.
    pub spares_max: u32,
    /// Records with at least this many bytes are compressed with LZ4, if that makes them shorter by
    /// an eighth. `None` disables compression.
    pub compress_min: Option<u32>,
    /// What to do about corruption.
    pub mode: OpenMode,
    /// What a batch waits for before it counts as committed.
    pub sync: SyncPolicy,
    /// The owner that takes the store's lock; `None` generates a random one. If the host has
    /// already acquired the store, pass the host's owner.
    pub owner: Option<Owner>,
    /// The first position that the host needs. If the log begins after it or ends before it,
    /// segments were removed, which the log cannot detect by itself. 0 disables the check.
    pub from: Lsn,
}

/// An alias of [`Options`], for programs that import several types of that name.
pub type WalConfig = Options;

/// How recovery handles corruption: bytes that were once synced and now fail verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenMode {
    /// Refuse to open. For a log without replicas.
    Strict,
    /// Report each range and continue with what verifies after it. For a replica, which can fetch
    /// lost records from its peers.
    Salvage,
}

/// When commits are synced, and therefore which batches a power cut may lose.
///
/// Three rules hold under every policy. A batch is written to the store before
/// [`Wal::commit`](crate::Wal::commit) returns, so a killed process loses nothing. A power cut
/// leaves a prefix of the log, without holes. A rotation syncs the segment that it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SyncPolicy {
    /// A commit waits for a separate sync of each batch.
    Always,
    /// A commit waits for a sync, which concurrent commits share.
    Group,
    /// A commit does not wait for a sync. Written batches are synced when they are about this old,
    /// if the host calls [`Wal::sync_due`](crate::Wal::sync_due).
    Interval(Duration),
    /// A commit does not wait for a sync. Written batches are synced by rotations, and by
    /// `sync_due` once [`Wal::UNSYNCED_BYTES_MAX`](crate::Wal::UNSYNCED_BYTES_MAX) bytes are
    /// unsynced, or fewer near the end of a segment.
    Never,
}

impl SyncPolicy {
    /// Whether a commit waits for a sync.
    #[must_use]
    pub const fn is_durable(self) -> bool {
        matches!(self, Self::Always | Self::Group)
    }
}

impl Default for Options {
    /// Segments of 128 MiB, the first of up to 16 MiB, batches up to 8 MiB, two spares, strict, group sync.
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
