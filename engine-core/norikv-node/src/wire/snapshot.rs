//! The messages about snapshots.
//!
//! **Invariant: every chunk names the transfer and the export it belongs to**, each with the boot
//! number of the node that chose the id, so that chunks of two transfers are never confused.

use bytes::Bytes;
use norikv_types::{GroupId, LogIndex, NodeId, Term, Version};
use serde::{Deserialize, Serialize};

use crate::SessionId;

/// The id of a transfer, chosen by its receiver, or of an export, chosen by its sender. Ids with
/// the same boot number increase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct StreamId {
    /// The boot number of the node that chose the id.
    pub(crate) boot: u64,
    /// Its id there.
    pub(crate) session: SessionId,
}

/// From a leader: the receiver lacks entries that are no longer in the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotOffer {
    /// The group.
    pub(crate) group: GroupId,
    /// The leader's term.
    pub(crate) term: Term,
    /// The node that has a snapshot.
    pub(crate) source: NodeId,
    /// The leader's log begins after this index, so an older snapshot is useless.
    pub(crate) at_least: LogIndex,
}

/// A receiver's request for chunks, which grants flow-control credit to the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotFetch {
    /// The group.
    pub(crate) group: GroupId,
    /// The transfer.
    pub(crate) stream: StreamId,
    /// The export whose first chunks the receiver already has. If `None`, any export is acceptable.
    pub(crate) export: Option<StreamId>,
    /// The first chunk that it lacks.
    pub(crate) next: u32,
    /// It has room for the chunks before this one. Only ever grows.
    pub(crate) up_to: u32,
    /// Chunks that were sent may be lost: send again from `next` on.
    pub(crate) again: bool,
    /// As in the offer.
    pub(crate) at_least: LogIndex,
}

/// A piece of a snapshot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotChunk {
    /// The group.
    pub(crate) group: GroupId,
    /// The transfer.
    pub(crate) stream: StreamId,
    /// The export.
    pub(crate) export: StreamId,
    /// The applied (term, index) of the export.
    pub(crate) at: Version,
    /// Counts from 0.
    pub(crate) seq: u32,
    /// Whether it is the last one.
    pub(crate) last: bool,
    /// The storage's own format.
    pub(crate) bytes: Bytes,
}

/// From a source to a receiver: the export that it asked for is not available here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NoExport {
    /// The group.
    pub(crate) group: GroupId,
    /// The transfer.
    pub(crate) stream: StreamId,
}

/// From a receiver to the leader that offered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotProgress {
    /// The group.
    pub(crate) group: GroupId,
    /// The term of the offer.
    pub(crate) term: Term,
    /// The applied (term, index) of the snapshot, once known.
    pub(crate) at: Option<Version>,
    /// How far it is.
    pub(crate) state: SnapshotState,
}

/// The state of an incoming snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum SnapshotState {
    /// It is queued, or coming in.
    Coming,
    /// All of it is here, and Raft was told.
    Received,
    /// The transfer failed.
    Failed,
}
