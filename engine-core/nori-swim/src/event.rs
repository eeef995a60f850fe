//! The events that a member reports to its host.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::NodeId;
use serde::{Deserialize, Serialize};

use crate::{Incarnation, MemberState, PacketError};

/// Something that happened. Events come in the order in which they happened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Event {
    /// Another member is new, or its state, incarnation or metadata changed.
    MemberChanged {
        /// The member.
        node: NodeId,
        /// Its state now.
        state: MemberState,
        /// Its incarnation now.
        incarnation: Incarnation,
        /// Its metadata.
        metadata: Bytes,
    },
    /// A seed answered: this node is in the cluster.
    Joined {
        /// The seed that was first.
        seed: NodeId,
    },
    /// No seed has answered yet; they are asked again.
    JoinUnanswered {
        /// Attempts so far.
        attempts: u32,
    },
    /// Another member suspected this node, or remembered an earlier start; this node refuted it.
    Refuted {
        /// The state that was refuted.
        state: MemberState,
        /// This node's incarnation from now on.
        incarnation: Incarnation,
    },
    /// A member answered neither directly nor through others within a protocol period.
    ProbeFailed {
        /// The member.
        node: NodeId,
    },
    /// The local health score changed; 0 is healthy.
    HealthChanged {
        /// The score.
        score: u32,
    },
    /// The host called so late that suspicions were postponed and the current probe was dropped.
    Overslept {
        /// How late, milliseconds.
        late_ms: u64,
    },
    /// A packet was dropped.
    PacketDropped {
        /// Where the transport says it came from.
        from: NodeId,
        /// Why.
        reason: PacketError,
    },
    /// This member has finished announcing that it leaves; the host may stop.
    LeaveFinished,
    /// The join failed: no seed answered in [ten attempts](crate::Swim::set_join_attempts). The
    /// seeds are still asked, and this event is repeated after as many more attempts.
    JoinFailed {
        /// The seeds that were asked.
        seeds: Vec<NodeId>,
        /// Attempts so far.
        attempts: u32,
    },
    /// A member is not in the table any more: it left or died long ago, or does not belong to the
    /// cluster any more ([`Swim::set_members`](crate::Swim::set_members)). If it returns, it is new.
    MemberForgotten {
        /// The member.
        node: NodeId,
        /// Its last state.
        state: MemberState,
    },
    /// A member reports that another member does not answer. The first report makes that member a
    /// suspect. The next few reports shorten the suspicion timeout. Each accuser is reported once.
    Accused {
        /// The suspect.
        node: NodeId,
        /// The member that got no answer, possibly this node.
        by: NodeId,
    },
    /// The answer to a probe arrived after its period. The member is alive, but the network or one
    /// of the two nodes is slower than [`Config::probe_interval`](crate::Config::probe_interval)
    /// allows.
    AnsweredLate {
        /// The member.
        node: NodeId,
    },
    /// This node refused to probe on behalf of a member: too many such probes are open.
    ProxyRefused {
        /// The member that asked.
        asker: NodeId,
        /// The member to be probed.
        target: NodeId,
    },
    /// Some statements in a packet were dropped: they were about nodes that do not belong to the cluster,
    /// or about dead members that this node does not know. The rest of the packet was used.
    StatementsDropped {
        /// The sender of the packet.
        from: NodeId,
        /// Their number.
        count: u32,
    },
    /// Another member called [`Swim::broadcast`](crate::Swim::broadcast).
    Broadcast {
        /// That member, which need not be the sender of the packet.
        from: NodeId,
        /// Its bytes.
        payload: Bytes,
    },
    /// Another running process has this member's id: it keeps overriding this member's record with
    /// other metadata. Both get this event until a host stops one of them. A restart with new
    /// metadata is no conflict.
    IdConflict {
        /// The other process's metadata.
        metadata: Bytes,
    },
}
