//! What can be wrong with a call, and with a packet.

use core::time::Duration;

use norikv_types::NodeId;
use serde::{Deserialize, Serialize};

use crate::Incarnation;

/// A refused call. It changed nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// 0 is never a node.
    #[error("0 is not a valid node id")]
    NodeZero,
    /// Beyond [`Incarnation::MAX`].
    #[error("incarnation {0} exceeds the maximum")]
    Incarnation(Incarnation),
    /// Metadata longer than 128 bytes.
    #[error("metadata of {got} bytes exceeds the limit of 128")]
    MetadataSize {
        /// Bytes given.
        got: u64,
    },
    /// An interval outside of 1 ms to 1 h.
    #[error("the interval must be between 1 ms and 1 h, not {got:?}")]
    Interval {
        /// The interval given.
        got: Duration,
    },
    /// A probe would not time out before its period ends.
    #[error(
        "the probe timeout ({timeout:?}) must be shorter than the probe interval ({interval:?})"
    )]
    ProbeTimeout {
        /// The timeout given.
        timeout: Duration,
        /// The period given.
        interval: Duration,
    },
    /// A count or multiplier out of its range.
    #[error("a count of {got} is out of range; the maximum is {max}")]
    Count {
        /// The count given.
        got: u32,
        /// The greatest allowed.
        max: u32,
    },
    /// A packet size outside of 400 to 65,507 bytes.
    #[error("the packet size must be between 400 and 65507 bytes, not {got}")]
    PacketSize {
        /// Bytes given.
        got: u32,
    },
    /// This member has left. Create a new instance to rejoin.
    #[error("this member has left the cluster")]
    Left,
    /// A broadcast that does not fit into its half of a packet.
    #[error("a broadcast of {got} bytes exceeds the limit of {max}")]
    BroadcastSize {
        /// Bytes given.
        got: u64,
        /// The most that are allowed.
        max: u32,
    },
    /// 256 broadcasts are still being sent. Try again after some rounds of gossip.
    #[error("too many broadcasts are still being sent; try again later")]
    BroadcastsWaiting,
}

/// Why a packet was dropped. Nothing of it was used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[non_exhaustive]
pub enum PacketError {
    /// It is shorter than its fields say.
    #[error("the packet is truncated at byte {at}")]
    Truncated {
        /// Its length, bytes.
        at: u64,
    },
    /// The packet does not belong to this protocol.
    #[error("the packet does not begin with the magic number")]
    Magic,
    /// The packet has another protocol version.
    #[error("the packet has unsupported protocol version {got}")]
    Version {
        /// The version it names.
        got: u8,
    },
    /// The packet was corrupted in transit.
    #[error("checksum {expected:#010x} expected, {got:#010x} computed")]
    Checksum {
        /// The checksum it carries.
        expected: u32,
        /// The checksum of its bytes.
        got: u32,
    },
    /// It belongs to another cluster.
    #[error("the packet belongs to cluster {got:#x}")]
    Cluster {
        /// The cluster it names.
        got: u64,
    },
    /// Its sender differs from the one that the transport reports.
    #[error("the packet claims to be from {claimed}")]
    Sender {
        /// The node it names.
        claimed: NodeId,
    },
    /// It is meant for another node.
    #[error("the packet is meant for {meant}")]
    Recipient {
        /// The node it names.
        meant: NodeId,
    },
    /// An unknown kind of message.
    #[error("unknown message kind {got}")]
    Kind {
        /// The kind it names.
        got: u8,
    },
    /// An unknown member state.
    #[error("unknown member state {got}")]
    State {
        /// The number it names.
        got: u8,
    },
    /// It names node 0, which is never a node.
    #[error("the packet names node 0")]
    NodeZero,
    /// It names an incarnation beyond the highest.
    #[error("an incarnation in the packet exceeds the maximum")]
    Incarnation,
    /// It carries metadata longer than 128 bytes.
    #[error("metadata of {got} bytes exceeds the limit of 128")]
    MetadataSize {
        /// Bytes announced.
        got: u8,
    },
    /// A flag that is neither 0 nor 1, or a range that ends before it begins.
    #[error("a field of the message is invalid")]
    Field,
    /// Extra bytes follow its last field.
    #[error("{extra} bytes follow the last record")]
    Trailing {
        /// Their number.
        extra: u64,
    },
    /// Its sender is not on the list of members that the host gave.
    #[error("the sender does not belong to the cluster")]
    Stranger,
}

impl PacketError {
    /// Whether the packet is intact but not meant for this node: it has a different cluster,
    /// protocol version or address, or its sender is not a member.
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
