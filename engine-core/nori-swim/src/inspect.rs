//! Describes packets to hosts and observers.

use alloc::vec::Vec;

use norikv_types::NodeId;

use crate::packet::{self, Message};
use crate::{Member, PacketError};

/// What a packet asks or answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PacketKind {
    /// A probe.
    Ping,
    /// The answer to a probe.
    Ack,
    /// Asks the recipient to probe this member.
    PingReq(NodeId),
    /// The target of an indirect probe has not answered.
    Nack,
    /// Only rumours.
    Gossip,
    /// A part of the exchange of whole member tables.
    Exchange,
}

/// Returns the kind of a packet, and what it says about members.
///
/// # Errors
/// When `bytes` is not a packet.
pub fn packet(bytes: &[u8]) -> Result<(PacketKind, Vec<Member>), PacketError> {
    let packet = packet::decode(bytes)?;
    let kind = match packet.message {
        Message::Ping { .. } => PacketKind::Ping,
        Message::Ack { .. } => PacketKind::Ack,
        Message::PingReq { target, .. } => PacketKind::PingReq(target),
        Message::Nack { .. } => PacketKind::Nack,
        Message::Gossip => PacketKind::Gossip,
        Message::Join | Message::Digest { .. } | Message::Table { .. } => PacketKind::Exchange,
    };
    let members = packet.records.into_iter().map(|record| record.member);
    Ok((kind, members.collect()))
}

/// The member that a packet names as its sender, for [`Input::Packet`](crate::Input::Packet). Use
/// it if the transport knows only addresses, as UDP does. Nothing authenticates this claim.
///
/// # Errors
/// When `bytes` is not a packet.
pub fn sender(bytes: &[u8]) -> Result<NodeId, PacketError> {
    Ok(packet::decode(bytes)?.header.from)
}
