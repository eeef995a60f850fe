//! What can be wrong with a call, and with a packet.

use core::time::Duration;

use norikv_types::NodeId;
use serde::{Deserialize, Serialize};

use crate::Incarnation;

/// The reason why a call failed. The member's state is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A node id is 0, which is not valid.
    #[error("0 is not a valid node id")]
    NodeZero,
    /// An incarnation exceeds [`Incarnation::MAX`].
    #[error("incarnation {0} exceeds the maximum")]
    Incarnation(Incarnation),
    /// The metadata is longer than 128 bytes.
    #[error("metadata of {got} bytes exceeds the limit of 128")]
    MetadataSize {
        /// The size of the metadata in bytes.
        got: u64,
    },
    /// An interval or timeout is shorter than 1 ms or longer than 1 h.
    #[error("the interval must be between 1 ms and 1 h, not {got:?}")]
    Interval {
        /// The configured value.
        got: Duration,
    },
    /// The probe timeout is not shorter than the probe interval.
    #[error(
        "the probe timeout ({timeout:?}) must be shorter than the probe interval ({interval:?})"
    )]
    ProbeTimeout {
        /// The configured probe timeout.
        timeout: Duration,
        /// The configured probe interval.
        interval: Duration,
    },
    /// A count or multiplier exceeds its maximum, or is zero where at least 1 is required.
    #[error("a count or multiplier of {got} is out of range: it is zero or exceeds {max}")]
    Count {
        /// The configured value.
        got: u32,
        /// The maximum for that setting.
        max: u32,
    },
    /// The maximum packet size is not between 400 and 65,507 bytes.
    #[error("the packet size must be between 400 and 65507 bytes, not {got}")]
    PacketSize {
        /// The configured size in bytes.
        got: u32,
    },
    /// This member has left. Create a new instance to rejoin.
    #[error("this member has left the cluster")]
    Left,
    /// The broadcast is larger than
    /// [`Swim::broadcast_bytes_max`](crate::Swim::broadcast_bytes_max).
    #[error("a broadcast of {got} bytes exceeds the limit of {max}")]
    BroadcastSize {
        /// The size of the payload in bytes.
        got: u64,
        /// The maximum size in bytes.
        max: u32,
    },
    /// At least 256 broadcasts are still queued. Try again after a few rounds of gossip.
    #[error("too many broadcasts are still being sent; try again later")]
    BroadcastsWaiting,
}

/// The reason why a packet was dropped. None of its content was used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[non_exhaustive]
pub enum PacketError {
    /// The packet ends before its last field.
    #[error("the packet is truncated at byte {at}")]
    Truncated {
        /// The packet's length in bytes.
        at: u64,
    },
    /// The packet does not belong to this protocol.
    #[error("the packet does not begin with the magic number")]
    Magic,
    /// The packet has an unsupported protocol version.
    #[error("the packet has unsupported protocol version {got}")]
    Version {
        /// The version in the packet.
        got: u8,
    },
    /// The packet was corrupted in transit.
    #[error("checksum mismatch: the packet stores {expected:#010x}, computed {got:#010x}")]
    Checksum {
        /// The checksum stored in the packet.
        expected: u32,
        /// The checksum computed from the packet's content.
        got: u32,
    },
    /// The packet belongs to another cluster.
    #[error("the packet belongs to cluster {got:#x}")]
    Cluster {
        /// The cluster id in the packet.
        got: u64,
    },
    /// The sender in the packet differs from the one that the transport reported, or is this node
    /// itself.
    #[error("the packet claims to be from {claimed}")]
    Sender {
        /// The sender in the packet.
        claimed: NodeId,
    },
    /// The packet is addressed to another node.
    #[error("the packet is addressed to {meant}")]
    Recipient {
        /// The recipient in the packet.
        meant: NodeId,
    },
    /// The packet has an unknown message kind.
    #[error("unknown message kind {got}")]
    Kind {
        /// The kind in the packet.
        got: u8,
    },
    /// A record in the packet has an unknown member state.
    #[error("unknown member state {got}")]
    State {
        /// The encoded state.
        got: u8,
    },
    /// The packet contains the node id 0, which is not valid.
    #[error("the packet contains the invalid node id 0")]
    NodeZero,
    /// The packet contains an incarnation above [`Incarnation::MAX`].
    #[error("an incarnation in the packet exceeds the maximum")]
    Incarnation,
    /// The packet contains metadata longer than 128 bytes.
    #[error("metadata of {got} bytes exceeds the limit of 128")]
    MetadataSize {
        /// The length that the packet declares, in bytes.
        got: u8,
    },
    /// A flag is neither 0 nor 1, or a range ends before it starts.
    #[error("a field of the message is invalid")]
    Field,
    /// The packet has extra bytes after its last field.
    #[error("the packet has {extra} trailing bytes")]
    Trailing {
        /// The number of extra bytes.
        extra: u64,
    },
    /// The sender is not on the list that was passed to
    /// [`Swim::set_members`](crate::Swim::set_members).
    #[error("the sender does not belong to the cluster")]
    Stranger,
}

impl PacketError {
    /// Whether the packet was not meant for this node, as opposed to being malformed. That is the
    /// case if its magic number, protocol version, cluster, sender or recipient does not match, or
    /// if its sender is not a member.
    #[must_use]
    pub const fn is_foreign(self) -> bool {
        matches!(
            self,
            Self::Magic
                | Self::Version { .. }
                | Self::Cluster { .. }
                | Self::Sender { .. }
                | Self::Recipient { .. }
                | Self::Stranger
        )
    }
}
