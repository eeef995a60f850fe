//! Checks these bounds:
//!
//! - Every packet fits in a datagram.
//! - One input produces a bounded number of packets.
//! - A member table has no more entries than the cluster has members.
//! - No member sees itself as suspect or faulty.

use nori_swim::{MemberState, Swim};
use norikv_types::NodeId;

use crate::gossip::GossipViolation;

/// Checks a packet that a member sends.
pub(in crate::gossip) const fn packet(node: NodeId, bytes: usize) -> Result<(), GossipViolation> {
    let bytes = bytes as u64;
    if bytes <= PACKET_BYTES_MAX {
        return Ok(());
    }
    Err(GossipViolation::PacketTooLarge {
        node,
        bytes,
        max: PACKET_BYTES_MAX,
    })
}

/// Checks the number of packets that one input produced in a cluster of `members` members.
pub(in crate::gossip) fn burst(
    node: NodeId,
    packets: u64,
    members: u32,
) -> Result<(), GossipViolation> {
    // Allow for sending the whole table in reply to a request, for the few packets of every tick,
    // and for a join, which contacts every seed. A record takes at least ten bytes.
    let pieces = u64::from(members) / 16 + 1;
    let max = 2 * pieces + 64;
    if packets <= max {
        Ok(())
    } else {
        Err(GossipViolation::TooManyPackets { node, packets, max })
    }
}

/// Checks a member's view of itself, and how many members it knows.
pub(in crate::gossip) fn member(
    node: NodeId,
    swim: &Swim,
    left: bool,
    members: u32,
) -> Result<(), GossipViolation> {
    let state = swim.member(node).map_or(MemberState::Left, |own| own.state);
    let right = if left {
        MemberState::Left
    } else {
        MemberState::Alive
    };
    if state != right {
        return Err(GossipViolation::DoubtsItself { node, state });
    }
    let (known, max) = (swim.members().count() as u64, u64::from(members));
    if known <= max {
        Ok(())
    } else {
        Err(GossipViolation::TableTooLarge {
            node,
            members: known,
            max,
        })
    }
}

/// The largest payload that fits in a datagram on any network.
const PACKET_BYTES_MAX: u64 = 1_100;
