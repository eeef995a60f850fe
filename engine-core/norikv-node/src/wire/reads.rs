//! The messages of [consistent reads](crate::reads). All need cluster version 7.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_protocol::{GroupPosition, Listing, SnapshotId};
use norikv_types::{GroupId, NodeId, Version};
use serde::{Deserialize, Serialize};

use super::ReplicaTerm;
use crate::ports::inspection::{Check, GroupTime, GroupView, KeySet};

/// Work for one node, whichever groups it leads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Visit {
    pub(crate) node: NodeId,
    /// The groups that it concerns, ascending.
    pub(crate) groups: Vec<GroupId>,
    pub(crate) step: Step,
}

/// The first three are answered by a [`Report`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Step {
    /// Wait for the present locks on `keys`, and for the expiry of values that are due.
    Settle { keys: KeySet, pause: Option<Pause> },
    /// Pin the replicas that have reached their position.
    Pin {
        attempt: SnapshotId,
        /// Whose pin it is. `None` for a cut, which needs only the report.
        tenant: Option<[u8; 8]>,
        keys: KeySet,
        /// Ascending by group.
        positions: Vec<(GroupId, Version)>,
    },
    Validate {
        checks: Vec<Check>,
        ending: Option<Ending>,
    },
    /// Read a page of those groups that are pinned here. Its cursor tells which they are.
    Page(PinnedPage),
    Lease {
        id: SnapshotId,
        tenant: [u8; 8],
        change: LeaseChange,
    },
}

/// Holds back the writes to the keys of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Pause {
    pub(crate) attempt: SnapshotId,
    /// It ends by itself after this time.
    pub(crate) limit_ms: u32,
}

/// Ends the pause of an attempt, and seals or drops its pin.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ending {
    pub(crate) attempt: SnapshotId,
    pub(crate) seal: Option<Seal>,
}

/// Makes a pin readable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Seal {
    /// Each reader gets its own id, counting up from the attempt's, so that it can release the pin alone.
    pub(crate) readers: u8,
    pub(crate) is_strict: bool,
    /// The times by which all pins judge expiry, ascending by group.
    pub(crate) times: Vec<GroupTime>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PinnedPage {
    pub(crate) id: SnapshotId,
    pub(crate) tenant: [u8; 8],
    pub(crate) prefix: Bytes,
    pub(crate) listing: Listing,
    pub(crate) after: Option<Bytes>,
    /// If not empty, the page lists these keys instead of the prefix.
    pub(crate) keys: Vec<Bytes>,
    pub(crate) limit: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum LeaseChange {
    Renew,
    /// The last page was read. The pin stays briefly, in case that response is lost.
    Finish,
    Release,
}

/// A node's part of a round.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Report {
    /// As of the step's arrival, ascending by group.
    pub(crate) terms: Vec<ReplicaTerm>,
    /// Of the groups that it leads or has pinned, ascending.
    pub(crate) views: Vec<GroupView>,
    /// The positions of the checks that have failed.
    pub(crate) conflicts: Vec<u32>,
}

/// What a snapshot or a cut must cover.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Target {
    pub(crate) tenant: [u8; 8],
    /// The groups of `keys`, ascending.
    pub(crate) groups: Vec<GroupId>,
    pub(crate) keys: KeySet,
    /// Whether it is a snapshot, and not a cut.
    pub(crate) pins: bool,
    /// Whether its scan fails if the snapshot is lost.
    pub(crate) is_strict: bool,
}

/// Asks for an attempt that pauses writes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PauseRequest {
    pub(crate) target: Target,
    /// The shortest round that the read has seen.
    pub(crate) round_trip_ms: u32,
}

/// The result of a successful attempt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Taken {
    Snapshot(SnapshotId),
    Cut(Vec<GroupPosition>),
}

impl PauseRequest {
    /// The group whose leader runs the attempt. A read of one group must not depend on any other.
    pub(crate) fn group(&self) -> GroupId {
        match self.target.groups[..] {
            [only] => only,
            _ => GroupId(0),
        }
    }
}

impl Seal {
    /// The ids that an attempt may hand out.
    pub(crate) const IDS_PER_ATTEMPT: u128 = 1 << u8::BITS;
}
