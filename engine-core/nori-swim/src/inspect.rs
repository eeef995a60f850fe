//! Decodes packets without processing them, for hosts and debugging tools.

use alloc::vec::Vec;

use norikv_types::NodeId;

use crate::packet::{self, Message};
use crate::{Member, PacketError};

/// The kind of message in a packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PacketKind {
    /// A probe.
    Ping,
    /// The response to a probe.
    Ack,
    /// A request to probe the given member on the sender's behalf.
    PingReq(NodeId),
    /// A report that the target of an indirect probe has not responded.
    Nack,
    /// A packet that carries only membership updates and broadcasts.
    Gossip,
    /// Part of a join or of an exchange of full membership tables.
    Exchange,
}

/// Decodes a packet, and returns its kind and the membership records that it carries.
///
/// # Errors
/// Fails if `bytes` is not a valid packet.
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

/// Returns the sender id in a packet, for use in [`Input::Packet`](crate::Input::Packet).
///
/// Use this if the transport knows only addresses, as with UDP. The id is not authenticated.
///
/// # Errors
/// Fails if `bytes` is not a valid packet.
pub fn sender(bytes: &[u8]) -> Result<NodeId, PacketError> {
    Ok(packet::decode(bytes)?.header.from)
}
