//! How a log is opened.

use core::time::Duration;

use nori_env::Owner;

use crate::Lsn;

/// How a log is opened. `Options::default()` suits a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Options {
    /// Full size of a segment in bytes. If commits wait for syncs and the store recycles, segments
    /// are preallocated. Then they begin small, and double until they have this size.
    pub segment_bytes: u64,
    /// Size in bytes of the segment that opening begins. A preallocated one has at most 1 MiB.
    pub first_segment_bytes: u64,
    /// Largest batch in bytes, 8 for each record included; also the largest commit group.
    pub batch_bytes_max: u32,
    /// Released segments that are kept for reuse; beyond that they are deleted.
    pub spares_max: u32,
    /// Records with at least this many bytes are compressed with LZ4, if that makes them shorter by an
    /// eighth; `None`: none are.
    pub compress_min: Option<u32>,
    /// What to do about corruption.
    pub mode: OpenMode,
    /// What a batch waits for before it counts as committed.
    pub sync: SyncPolicy,
    /// The owner that takes the store's lock; `None` draws a new one. If the host has acquired the
    /// store itself, this is the host's owner.
    pub owner: Option<Owner>,
    /// The host needs all records from this position on. If the log begins after it or ends before
    /// it, segments were removed. The log cannot detect that by itself. 0: no check.
    pub from: Lsn,
}

/// Another name for [`Options`], which stays distinct among a program's other options.
pub type WalConfig = Options;

/// What opening does about corruption: bytes that were synced once and do not verify now.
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
    /// unsynced.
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
