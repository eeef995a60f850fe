//! Conditions, consistency levels, items and events: the values inside calls and answers.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::{GroupId, LogIndex, Version, WallMs};
use serde::{Deserialize, Serialize};

/// The condition of a compare-and-set, evaluated when the write is applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expect {
    /// No condition.
    Any,
    /// The key must not exist.
    Absent,
    /// The key must have exactly this version.
    Version(Version),
}

/// How fresh a read must be.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Consistency {
    /// Sees every write acknowledged before it, confirmed by a majority. A read of many keys shows them at one
    /// point in time.
    Linearizable,
    /// Linearizable as long as clocks drift less than the configured bound and no clock stops.
    /// Contacts no other node. The node's setting `lease_reads` turns it off.
    Lease,
    /// Reads the applied state of the nearest replica, which may be stale.
    StaleOk,
    /// Linearizable, served by the nearest replica: it asks the leader for the read index and
    /// answers once it has applied up to that index. The leader reads no data.
    Follower,
    /// Linearizable for each key. A read of many keys reads each group at its own time, which is faster while
    /// they are being written.
    PerGroup,
}

/// Part of a scan's result. The next page is asked for with the last key as `after`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// In byte order of their keys.
    pub items: Vec<Item>,
    /// Whether there are keys after the last one. A page with `more` is never empty.
    pub more: bool,
    /// The index at which each group was read, sorted by group. The page reflects every change up
    /// to that index and none after it. If the call had a cursor, each group has the lower of the
    /// two positions. A watch that starts at this cursor misses no change, but it repeats changes
    /// that later pages include. An event is such a repetition if its version is not above the
    /// version of the key's item.
    pub cursor: Vec<(GroupId, LogIndex)>,
}

/// One key of a scan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Item {
    /// The key.
    pub key: Bytes,
    /// Its value.
    pub value: Bytes,
    /// The version of the write that stored it.
    pub version: Version,
    /// The time of day at which it expires.
    pub expires_at: Option<WallMs>,
}

/// A change of a key. Only a watch that [asks](crate::Watch::expiries) gets an event when a value
/// expires.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchEvent {
    /// The group of the key.
    pub group: GroupId,
    /// The key.
    pub key: Bytes,
    /// The version that it made; its index ascends within a group.
    pub version: Version,
    /// What happened.
    pub change: Change,
}

/// What happened to a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// A value was stored.
    Put {
        /// The value.
        value: Bytes,
        /// The time of day at which it expires.
        expires_at: Option<WallMs>,
    },
    /// The key was removed; it may have been absent before.
    Delete,
}

impl Consistency {
    /// Its name in requests.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Lease => "lease",
            Self::StaleOk => "stale_ok",
            Self::Follower => "follower",
            Self::PerGroup => "per_group",
        }
    }
}
