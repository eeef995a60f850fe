//! The faults of members and links in a gossip run.

use alloc::vec::Vec;

use norikv_types::Prng;
use serde::{Deserialize, Serialize};

use super::GossipConfig;
use super::config::draw;

/// One fault of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GossipFault {
    /// The time of the fault, in milliseconds.
    pub at_ms: u64,
    /// The fault.
    pub fault: GossipFaultKind,
}

/// The kinds of faults. A fault of a member that is not running does nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum GossipFaultKind {
    /// The process dies. It may restart later with empty memory.
    Crash {
        /// The member.
        member: u32,
        /// The delay until the restart, in milliseconds. If absent, the member never restarts.
        #[serde(default)]
        restart_after_ms: Option<u64>,
    },
    /// The process is paused and later resumes, unaware of the pause.
    Pause {
        /// The member.
        member: u32,
        /// How long.
        for_ms: u64,
    },
    /// The member's timers keep running, but its packets are held back in both directions and then
    /// released together. This models a starved thread or a congested link.
    Stall {
        /// The member.
        member: u32,
        /// How long.
        for_ms: u64,
    },
    /// The member processes packets slowly.
    Slow {
        /// The member.
        member: u32,
        /// The processing time of each packet.
        service_us: u64,
        /// For how long.
        for_ms: u64,
    },
    /// One direction of one link is cut.
    OneWay {
        /// The sender whose packets are dropped.
        from: u32,
        /// The receiver that does not get them.
        to: u32,
        /// How long.
        for_ms: u64,
    },
    /// The member is cut off from all others.
    Isolate {
        /// The member.
        member: u32,
        /// How long.
        for_ms: u64,
    },
    /// The members with ids up to `up_to` are partitioned from the others.
    Partition {
        /// The highest id on the lower side.
        up_to: u32,
        /// How long.
        for_ms: u64,
    },
    /// The member announces new metadata. This is not a real fault.
    Announce {
        /// The member.
        member: u32,
    },
    /// The member announces that it is leaving, then stops.
    Leave {
        /// The member.
        member: u32,
    },
}

/// The kinds by which faults are counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(
    missing_docs,
    reason = "each is the `GossipFaultKind` of the same name"
)]
pub enum GossipKind {
    Crash,
    /// The restart of a member that crashed.
    Restart,
    Pause,
    Stall,
    Slow,
    OneWay,
    Isolate,
    Partition,
    Announce,
    Leave,
}

impl GossipKind {
    /// Every kind.
    pub const ALL: [Self; 10] = [
        Self::Crash,
        Self::Restart,
        Self::Pause,
        Self::Stall,
        Self::Slow,
        Self::OneWay,
        Self::Isolate,
        Self::Partition,
        Self::Announce,
        Self::Leave,
    ];
}

/// Generates the faults of a run. Each kind is enabled with a probability of one half.
pub(super) fn draw_all(prng: &mut Prng, config: &GossipConfig) -> Vec<GossipFault> {
    let on: [bool; 9] = core::array::from_fn(|_| draw(prng, 2) == 0);
    let longest = 500 + draw(prng, 30_000);
    let pause = 1_000 + draw(prng, 10_000);
    let mut faults = Vec::new();
    let mut at_ms = config.start_within_ms + u64::from(draw(prng, pause));
    let mut gone = 0;
    while at_ms < config.until_ms {
        let member = 1 + draw(prng, config.members);
        let for_ms = 1 + u64::from(draw(prng, longest));
        let kind = usize::try_from(prng.below(9)).unwrap_or(0);
        let fault = match kind {
            _ if !on[kind] => None,
            0 => {
                let stays = draw(prng, 3) == 0 && gone + 2 < config.members;
                gone += u32::from(stays);
                Some(GossipFaultKind::Crash {
                    member,
                    restart_after_ms: (!stays).then_some(for_ms),
                })
            }
            1 => Some(GossipFaultKind::Pause { member, for_ms }),
            2 => Some(GossipFaultKind::Slow {
                member,
                service_us: 1_000 + u64::from(draw(prng, 400_000)),
                for_ms,
            }),
            3 => Some(GossipFaultKind::OneWay {
                from: member,
                to: 1 + draw(prng, config.members),
                for_ms,
            }),
            4 => Some(GossipFaultKind::Isolate { member, for_ms }),
            5 => Some(GossipFaultKind::Partition {
                up_to: member,
                for_ms,
            }),
            6 => Some(GossipFaultKind::Stall { member, for_ms }),
            7 => Some(GossipFaultKind::Announce { member }),
            _ if gone + 2 < config.members => {
                gone += 1;
                Some(GossipFaultKind::Leave { member })
            }
            _ => None,
        };
        faults.extend(fault.map(|fault| GossipFault { at_ms, fault }));
        at_ms += 1 + u64::from(draw(prng, pause));
    }
    faults
}
