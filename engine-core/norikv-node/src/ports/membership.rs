//! Failure detection: which nodes are alive.

use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use norikv_protocol::Member;
use norikv_types::{Mono, NodeId};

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
