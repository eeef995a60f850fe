//! Failure detection: which nodes are alive.

use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use norikv_types::{Mono, NodeId};
use serde::{Deserialize, Serialize};

/// Finds out which nodes are alive, by packets that the host carries. Sans-IO: it lives inside the
/// node core.
pub trait Membership: Send + fmt::Debug {
    /// A packet came in. Malformed ones are dropped.
    fn handle_packet(&mut self, now: Mono, from: NodeId, bytes: Bytes);

    /// Its deadline has come.
    fn handle_timeout(&mut self, now: Mono);

    /// Sets the nodes of the cluster. Those that are not known yet are contacted.
    fn meet(&mut self, now: Mono, nodes: &[NodeId]);

    /// This node is about to stop: tell the others that it did not fail.
    fn leave(&mut self, now: Mono);

    /// The next output; drain after every call.
    fn poll_output(&mut self) -> Option<MembershipOutput>;

    /// Its next deadline.
    fn poll_timeout(&self) -> Option<Mono>;

    /// Every node known, in order of ids, this one included.
    fn members(&self) -> Vec<Member>;
}

/// What a [`Membership`] asks of its caller, or reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MembershipOutput {
    /// Send a packet.
    Send {
        /// The receiver.
        to: NodeId,
        /// At most 1,100 bytes.
        packet: Bytes,
    },
    /// A node's state or metadata changed.
    Changed(Member),
}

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
