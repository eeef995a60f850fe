//! What the page learns of a run.

use norikv_sim::gossip::{
    BeliefChange, GossipSimulation, GossipViolation, MemberState, SentPacket,
};
use norikv_types::NodeId;
use serde::Serialize;
use tsify::Tsify;

use super::faults::{CYCLE_MS, GossipTruth, STALL_MS};
use super::run::{END_MS, HOP_MS, LOSS_PERCENT_MAX, TICK_MS, stalled_max};

/// The constants of a run, and its state before the first tick.
#[derive(Debug, Serialize, Tsify)]
pub(super) struct GossipSetup {
    tick_ms: u32,
    end_ms: u32,
    hop_ms: u32,
    fanout: u32,
    stall_ms: u32,
    cycle_ms: u32,
    stalled_max: u32,
    loss_percent_max: u32,
    /// The kinds of packets in the order of their numbers, which start at 1.
    packet_kinds: Vec<GossipPacketKind>,
    truth: GossipTruth,
    hash: String,
}

/// The members of this view never call `Swim::broadcast`, so its kind is missing.
#[derive(Debug, Serialize, Tsify)]
#[serde(rename_all = "snake_case")]
enum GossipPacketKind {
    Ping,
    Ack,
    PingReq,
    Nack,
    Gossip,
    Join,
    Digest,
    Table,
}

/// The state at the end of a tick.
#[derive(Debug, Serialize, Tsify)]
pub(super) struct GossipTick {
    hash: String,
    /// Packets so far.
    sent: u64,
    /// How often a running member that never stalled has been declared faulty.
    mistakes: u64,
    /// Null if it has not changed.
    truth: Option<GossipTruth>,
    violation: Option<String>,
}

impl GossipSetup {
    pub(super) fn new(simulation: &GossipSimulation, members: u32) -> Self {
        use GossipPacketKind::{Ack, Digest, Gossip, Join, Nack, Ping, PingReq, Table};
        Self {
            tick_ms: TICK_MS,
            end_ms: END_MS,
            hop_ms: HOP_MS,
            fanout: simulation.fanout(),
            stall_ms: STALL_MS,
            cycle_ms: CYCLE_MS,
            stalled_max: stalled_max(members),
            loss_percent_max: LOSS_PERCENT_MAX,
            packet_kinds: vec![Ping, Ack, PingReq, Nack, Gossip, Join, Digest, Table],
            truth: GossipTruth::default(),
            hash: hash(simulation),
        }
    }
}

impl GossipTick {
    pub(super) fn new(
        simulation: &GossipSimulation,
        truth: Option<GossipTruth>,
        violation: Option<GossipViolation>,
    ) -> Self {
        Self {
            hash: hash(simulation),
            sent: simulation.counters().packets,
            mistakes: simulation.counters().false_positives,
            truth,
            violation: violation.map(|violation| violation.to_string()),
        }
    }
}

pub(super) fn hash(simulation: &GossipSimulation) -> String {
    format!("{:016x}", simulation.hash())
}

pub(super) fn change(change: &BeliefChange) -> u32 {
    pack(
        [change.observer, change.subject],
        [change.before, change.after].map(belief),
    )
}

pub(super) fn packet(packet: &SentPacket) -> u32 {
    pack([packet.from, packet.to], [packet.kind, packet.lost.into()])
}

const fn belief(state: Option<MemberState>) -> u8 {
    match state {
        Some(MemberState::Alive) => 0,
        Some(MemberState::Suspect) => 1,
        Some(MemberState::Faulty | MemberState::Left) => 2,
        None => 3,
    }
}

fn pack(members: [NodeId; 2], codes: [u8; 2]) -> u32 {
    let [first, second] = members.map(|member| u32::try_from(member.0).unwrap_or(0));
    let [third, fourth] = codes.map(u32::from);
    first | (second << 12) | (third << 24) | (fourth << 28)
}
