//! The runs that measure the figures of `docs/internals/membership.md`.
//!
//! **Invariant: every run starts with members that already know each other**, so cluster formation
//! is not measured. Runs of one benchmark differ only in their seed.

use alloc::vec::Vec;

use super::{
    Figures, GossipConfig, GossipFault, GossipFaultKind, GossipNetwork, GossipReport,
    GossipTimings, run,
};

/// A row of [`MEMBERLIST`]. Times are means in milliseconds.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Memberlist {
    /// Members of the cluster.
    pub members: u32,
    /// From a death to the first suspicion.
    pub first_suspect_ms: u32,
    /// From a death until the member is first declared faulty.
    pub first_faulty_ms: u32,
    /// From a death until the other members know about it.
    pub all_know_ms: u32,
    /// From a broadcast until 99% of the members have it.
    pub broadcast_most_ms: u32,
    /// From a broadcast until all members have it.
    pub broadcast_all_ms: u32,
}

/// The interval between broadcasts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pace {
    /// Each broadcast starts after the previous one has stopped spreading.
    Idle,
    /// About one broadcast per second. In large clusters, gossip is then never idle.
    Busy,
}

impl Pace {
    const fn interval_ms(self) -> u32 {
        match self {
            Self::Idle => 5_037,
            Self::Busy => 1_037,
        }
    }
}

/// Measures failure detection on a quiet network, with `each` deaths in each of `runs` runs. All
/// members learn of one death before the next occurs.
#[must_use]
pub fn deaths(members: u32, runs: u32, each: u32) -> Figures {
    let victims = (0..each).map(|nth| (DEATH_INTERVAL_MS * nth, 1 + nth * members / each));
    let faults: Vec<GossipFault> = victims
        .map(|(after_ms, member)| GossipFault {
            at_ms: u64::from(WARM_UP_MS + after_ms),
            fault: GossipFaultKind::Crash {
                member,
                restart_after_ms: None,
            },
        })
        .collect();
    measure(&formed(members, faults), runs)
}

/// Measures how metadata changes spread, with `each` changes in each of `runs` runs. The members
/// take turns, and packets are lost at `loss_ppm` parts per million. Full table syncs happen only
/// once an hour, so gossip alone has to reach all members.
#[must_use]
pub fn broadcasts(members: u32, runs: u32, each: u32, pace: Pace, loss_ppm: u32) -> Figures {
    let faults: Vec<GossipFault> = (0..each)
        .map(|nth| GossipFault {
            // The interval is not a multiple of the protocol period.
            at_ms: u64::from(WARM_UP_MS + pace.interval_ms() * nth),
            fault: GossipFaultKind::Announce {
                member: 1 + nth % members,
            },
        })
        .collect();
    let mut config = formed(members, faults);
    // Let the last broadcast finish.
    config.until_ms += 5_000;
    config.network.loss_ppm = loss_ppm;
    config.timings.sync_interval_ms = 3_600_000;
    measure(&config, runs)
}

/// Measures the datagrams and bytes that an idle member sends per thousand seconds.
#[must_use]
pub fn at_rest(members: u32, seconds: u32) -> (u64, u64) {
    let until = |until_ms: u32| {
        let mut config = formed(members, Vec::new());
        config.until_ms = u64::from(until_ms);
        run(&config).counters
    };
    let (start, end) = (until(WARM_UP_MS), until(WARM_UP_MS + seconds * 1_000));
    let rate = |count: u64| count * 1_000 / u64::from(members * seconds);
    (
        rate(end.packets - start.packets),
        rate(end.bytes - start.bytes),
    )
}

/// Runs five minutes in which `stalled` members send and receive only a fifth of the time. Each of
/// them repeatedly stalls for `stall_ms` and then runs for a quarter of that time. `lifeguard`
/// enables the Lifeguard extensions.
#[must_use]
pub fn stalls(
    members: u32,
    stalled: u32,
    stall_ms: u32,
    lifeguard: bool,
    seed: u64,
) -> GossipReport {
    let cycle = stall_ms + stall_ms / 4;
    let mut faults: Vec<GossipFault> = (0..stalled)
        .flat_map(|nth| {
            let first = WARM_UP_MS + nth * cycle / stalled;
            let times = (0..300_000 / cycle).map(move |turn| first + turn * cycle);
            times.map(move |at_ms| GossipFault {
                at_ms: u64::from(at_ms),
                fault: GossipFaultKind::Stall {
                    member: 1 + nth * members / stalled,
                    for_ms: u64::from(stall_ms),
                },
            })
        })
        .collect();
    faults.sort_by_key(|fault| fault.at_ms);
    let timings = GossipTimings {
        lifeguard,
        ..GossipTimings::default()
    };
    run(&GossipConfig {
        seed,
        timings,
        ..formed(members, faults)
    })
}

fn formed(members: u32, faults: Vec<GossipFault>) -> GossipConfig {
    let last = faults.last().map_or(0, |fault| fault.at_ms);
    GossipConfig {
        members,
        formed: true,
        until_ms: last + 1,
        network: GossipNetwork::default(),
        faults,
        ..GossipConfig::default()
    }
}

/// Runs `config` with `runs` seeds and combines the figures.
///
/// # Panics
/// If a run violates an invariant, since its figures would be meaningless.
fn measure(config: &GossipConfig, runs: u32) -> Figures {
    let seeds = 1..=u64::from(runs);
    seeds.fold(Figures::default(), |sum, seed| {
        let report = run(&GossipConfig {
            seed,
            ..config.clone()
        });
        assert_eq!(report.violation, None, "{report}");
        sum.plus(&report.figures)
    })
}

/// Longer than it takes ten thousand members to agree on a death.
const DEATH_INTERVAL_MS: u32 = 30_000;
/// Every member has started probing by this time.
const WARM_UP_MS: u32 = 3_000;

/// Estimates that nothing in this project measures. They remain only for existing callers.
#[doc(hidden)]
pub const MEMBERLIST: [Memberlist; 4] = [
    row(10, [1_900, 5_930, 6_100, 330, 330]),
    row(100, [1_970, 9_970, 10_350, 550, 610]),
    row(1_000, [2_000, 14_000, 14_590, 720, 890]),
    row(10_000, [1_920, 17_920, 18_710, 840, 1_130]),
];

const fn row(members: u32, ms: [u32; 5]) -> Memberlist {
    let [
        first_suspect_ms,
        first_faulty_ms,
        all_know_ms,
        broadcast_most_ms,
        broadcast_all_ms,
    ] = ms;
    Memberlist {
        members,
        first_suspect_ms,
        first_faulty_ms,
        all_know_ms,
        broadcast_most_ms,
        broadcast_all_ms,
    }
}
