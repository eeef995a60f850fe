//! The events that a member reports to its host.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::NodeId;
use serde::{Deserialize, Serialize};

use crate::{Incarnation, MemberState, PacketError};

/// A notification from a member to its host. Events are emitted in the order in which they occur.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Event {
    /// Another member was discovered, or its state, incarnation or metadata changed.
    MemberChanged {
        /// The member.
        node: NodeId,
        /// The member's current state.
        state: MemberState,
        /// The member's current incarnation.
        incarnation: Incarnation,
        /// The member's current metadata.
        metadata: Bytes,
    },
    /// A seed responded, and this node has joined the cluster.
    Joined {
        /// The first seed that responded.
        seed: NodeId,
    },
    /// No seed has responded yet. The node retries.
    JoinUnanswered {
        /// The number of attempts so far.
        attempts: u32,
    },
    /// This node refuted a suspicion or another incorrect record of itself, such as one from before
    /// a restart.
    Refuted {
        /// The state that was refuted.
        state: MemberState,
        /// This node's new incarnation.
        incarnation: Incarnation,
    },
    /// A member responded to neither direct nor indirect probes within a protocol period.
    ProbeFailed {
        /// The member.
        node: NodeId,
    },
    /// The [local health score](crate::Swim::health) changed.
    HealthChanged {
        /// The new score. 0 is healthy.
        score: u32,
    },
    /// The host passed in a timeout more than one probe interval late. Suspicion timeouts were
    /// extended by the delay, and the current probe was cancelled.
    Overslept {
        /// The delay in milliseconds.
        late_ms: u64,
    },
    /// A packet was dropped.
    PacketDropped {
        /// The sender, as reported by the transport.
        from: NodeId,
        /// The reason.
        reason: PacketError,
    },
    /// This member has finished announcing that it is leaving. The host may now stop it.
    LeaveFinished,
    /// No seed responded within the [configured number of
    /// attempts](crate::Swim::set_join_attempts), 10 by default. The node keeps retrying, and
    /// repeats this event each time that many further attempts have failed.
    JoinFailed {
        /// The seeds that the node is trying to contact.
        seeds: Vec<NodeId>,
        /// The number of attempts so far.
        attempts: u32,
    },
    /// A member was removed from the membership table, because it left or failed [long enough
    /// ago](crate::Swim::set_reap_after), or is not on the list passed to
    /// [`Swim::set_members`](crate::Swim::set_members). If it returns, it is treated as a new
    /// member.
    MemberForgotten {
        /// The member.
        node: NodeId,
        /// Its last state.
        state: MemberState,
    },
    /// A member reported that another member is not responding. The first report makes that member
    /// a suspect, and the next few shorten the suspicion timeout. The event is emitted once per
    /// accuser.
    Accused {
        /// The suspect.
        node: NodeId,
        /// The member that received no response, which may be this node.
        by: NodeId,
    },
    /// The response to a probe arrived after the end of its protocol period. The member is alive,
    /// but the network or one of the two nodes is too slow for
    /// [`Config::probe_interval`](crate::Config::probe_interval).
    AnsweredLate {
        /// The member.
        node: NodeId,
    },
    /// This node rejected a request for an indirect probe, because too many are already in
    /// progress.
    ProxyRefused {
        /// The member that requested the probe.
        asker: NodeId,
        /// The member to be probed.
        target: NodeId,
    },
    /// Some membership records in a packet were ignored, because they describe nodes that do not
    /// belong to the cluster, or dead members that this node does not know. The rest of the packet
    /// was processed.
    StatementsDropped {
        /// The sender of the packet.
        from: NodeId,
        /// The number of ignored records.
        count: u32,
    },
    /// Another member called [`Swim::broadcast`](crate::Swim::broadcast).
    Broadcast {
        /// The member that originated the broadcast. Another member may have relayed it.
        from: NodeId,
        /// The payload.
        payload: Bytes,
    },
    /// Another running process is using this member's id, and keeps overriding its record with
    /// different metadata. Both processes emit this event until one of them is stopped. Restarting
    /// with new metadata does not count as a conflict.
    IdConflict {
        /// The other process's metadata.
        metadata: Bytes,
    },
}
