//! The members of a cluster, as failure detection sees them.

use bytes::Bytes;
use norikv_types::NodeId;
use serde::{Deserialize, Serialize};

/// A node as the others see it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The node.
    pub node: NodeId,
    /// Whether it is alive.
    pub state: MemberState,
    /// Its SWIM incarnation.
    pub incarnation: u32,
    /// The metadata that it advertises: its address.
    pub metadata: Bytes,
}

/// Whether a node is alive, as far as its peers can tell.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberState {
    /// Configured, but never heard of.
    Unknown,
    /// It answers.
    Alive,
    /// It did not answer; it can still refute the suspicion.
    Suspect,
    /// It did not refute the suspicion in time.
    Faulty,
    /// It left the cluster and said so.
    Left,
}

impl MemberState {
    /// Every state.
    pub const ALL: [Self; 5] = [
        Self::Unknown,
        Self::Alive,
        Self::Suspect,
        Self::Faulty,
        Self::Left,
    ];

    /// Its name in tables and labels.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Alive => "alive",
            Self::Suspect => "suspect",
            Self::Faulty => "faulty",
            Self::Left => "left",
        }
    }
}
