//! The configuration of a gossip run.

use alloc::vec::Vec;
use core::time::Duration;

use nori_swim::Config;
use norikv_testkit::{Delay, LinkFaults};
use norikv_types::{NodeId, Prng};
use serde::{Deserialize, Serialize};

use super::fault::{self, GossipFault, GossipFaultKind};

/// The complete configuration of a gossip run, as stored in a scenario file. The same configuration
/// always gives the same run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct GossipConfig {
    /// Seeds every random choice.
    pub seed: u64,
    /// The number of members. Their ids are 1 to `members`.
    pub members: u32,
    /// Members start at random times within this many milliseconds.
    pub start_within_ms: u64,
    /// Whether all members are running and know each other from the start, instead of joining.
    pub formed: bool,
    /// The time in milliseconds at which all remaining faults end.
    pub until_ms: u64,
    /// The settings of the members.
    pub timings: GossipTimings,
    /// How links behave.
    pub network: GossipNetwork,
    /// The faults, in order of time.
    pub faults: Vec<GossipFault>,
    /// Whether links keep losing packets after `until_ms`. In that case only failure detection is
    /// checked, because with a quarter of all packets lost some member is always suspected.
    pub lossy_to_the_end: bool,
    /// A member that the checks wrongly treat as dead, to test that they can fail.
    pub misjudge: Option<u32>,
}

/// The settings of the members; see [`nori_swim::Config`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct GossipTimings {
    /// The protocol period.
    pub probe_interval_ms: u64,
    /// How long a direct probe waits.
    pub probe_timeout_ms: u64,
    /// Time between packets of gossip.
    pub gossip_interval_ms: u64,
    /// Time between full syncs of the member table.
    pub sync_interval_ms: u64,
    /// Time between attempts to reach a faulty member.
    pub recover_interval_ms: u64,
    /// Enables Lifeguard, which adds local health and lets confirmations shorten a suspicion.
    /// Without Lifeguard, a suspicion always has the minimum timeout, and a member trusts its
    /// failed probes even if it is slow itself.
    pub lifeguard: bool,
}

/// How links behave.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct GossipNetwork {
    /// The minimum delay.
    pub delay_min_us: u64,
    /// The maximum delay outside the tail.
    pub delay_max_us: u64,
    /// The share of packets with a tail delay, in parts per million.
    pub tail_ppm: u32,
    /// The maximum tail delay.
    pub tail_max_ms: u64,
    /// The share of packets that are lost, in parts per million.
    pub loss_ppm: u32,
    /// The share of packets that arrive twice, in parts per million.
    pub duplicate_ppm: u32,
    /// The share of packets that arrive out of order, in parts per million.
    pub reorder_ppm: u32,
    /// The share of packets that trigger the replay of an old packet, in parts per million.
    pub replay_ppm: u32,
}

impl GossipConfig {
    /// Generates the standard run for a seed: 3 to 50 members with a random network and faults.
    #[must_use]
    pub fn standard(seed: u64) -> Self {
        let prng = &mut Prng::new(seed ^ 0x474f_5353_4950_0001);
        let members = match draw(prng, 10) {
            0..=5 => 3 + draw(prng, 10),
            6..=8 => 8 + draw(prng, 25),
            _ => 30 + draw(prng, 21),
        };
        let rare = |prng: &mut Prng, max: u32| match draw(prng, 2) {
            0 => 0,
            _ => draw(prng, max),
        };
        let until_ms = 30_000 + u64::from(draw(prng, 60_000));
        let probe_interval_ms = 300 + u64::from(draw(prng, 1_000));
        let config = Self {
            seed,
            members,
            start_within_ms: 1 + u64::from(draw(prng, 5_000)),
            formed: false,
            until_ms,
            timings: GossipTimings {
                probe_interval_ms,
                probe_timeout_ms: probe_interval_ms / 2,
                gossip_interval_ms: 50 + u64::from(draw(prng, 250)),
                sync_interval_ms: 5_000 + u64::from(draw(prng, 30_000)),
                recover_interval_ms: 1_000 + u64::from(draw(prng, 6_000)),
                lifeguard: true,
            },
            network: GossipNetwork {
                delay_min_us: 100,
                delay_max_us: 500 + u64::from(draw(prng, 20_000)),
                tail_ppm: rare(prng, 30_000),
                tail_max_ms: 2_000,
                loss_ppm: rare(prng, 150_000),
                duplicate_ppm: rare(prng, 50_000),
                reorder_ppm: rare(prng, 100_000),
                replay_ppm: rare(prng, 20_000),
            },
            faults: Vec::new(),
            lossy_to_the_end: false,
            misjudge: None,
        };
        let faults = fault::draw_all(prng, &config);
        Self { faults, ..config }
    }

    /// A run with a thousand members, ten of which die at intervals of two seconds. Packets are
    /// lost at `loss_ppm` throughout.
    #[must_use]
    pub fn thousand(seed: u64, loss_ppm: u32) -> Self {
        Self::failing(seed, 1_000, 10, loss_ppm)
    }

    /// A run with `members` members. After the cluster has formed, `dead` of them die at intervals
    /// of two seconds.
    #[must_use]
    pub fn failing(seed: u64, members: u32, dead: u32, loss_ppm: u32) -> Self {
        let formed_ms = 30_000;
        let deaths = (0..dead.min(members.saturating_sub(3))).map(|nth| GossipFault {
            at_ms: formed_ms + 2_000 * u64::from(nth),
            // Spread the deaths over all members except the first three, which are the seeds.
            fault: GossipFaultKind::Crash {
                member: 4 + nth * (members - 3) / dead,
                restart_after_ms: None,
            },
        });
        Self {
            seed,
            members,
            start_within_ms: 10_000,
            formed: false,
            until_ms: formed_ms + 2_000 * u64::from(dead),
            timings: GossipTimings::default(),
            network: GossipNetwork {
                delay_min_us: 500,
                delay_max_us: 500,
                loss_ppm,
                ..GossipNetwork::default()
            },
            faults: deaths.collect(),
            lossy_to_the_end: loss_ppm > 0,
            misjudge: None,
        }
    }

    pub(super) fn swim(&self, member: u32, seed: u64) -> Config {
        let ms = Duration::from_millis;
        let timings = &self.timings;
        let defaults = Config::new(NodeId(u64::from(member)), CLUSTER, seed);
        let plain = Config {
            suspicion_max_factor: 1,
            suspicion_confirmations: 0,
            health_max: 0,
            ..defaults.clone()
        };
        Config {
            probe_interval: ms(timings.probe_interval_ms),
            probe_timeout: ms(timings.probe_timeout_ms),
            gossip_interval: ms(timings.gossip_interval_ms),
            sync_interval: ms(timings.sync_interval_ms),
            recover_interval: ms(timings.recover_interval_ms),
            ..if timings.lifeguard { defaults } else { plain }
        }
    }
}

impl GossipNetwork {
    /// Converts the settings for the testkit's network. If `losing` is false, no packet is lost,
    /// duplicated, reordered, replayed or given a tail delay.
    pub(super) fn faults(&self, losing: bool) -> LinkFaults {
        let min = Duration::from_micros(self.delay_min_us);
        let max = Duration::from_micros(self.delay_max_us.max(self.delay_min_us));
        let rate = |ppm: u32| if losing { ppm } else { 0 };
        LinkFaults {
            loss_ppm: rate(self.loss_ppm),
            duplicate_ppm: rate(self.duplicate_ppm),
            reorder_ppm: rate(self.reorder_ppm),
            replay_ppm: rate(self.replay_ppm),
            ..LinkFaults::none(Delay {
                min,
                max,
                tail_ppm: rate(self.tail_ppm),
                tail_max: Duration::from_millis(self.tail_max_ms),
            })
        }
    }
}

impl Default for GossipConfig {
    /// Ten members on a network that loses nothing.
    fn default() -> Self {
        Self {
            seed: 0,
            members: 10,
            start_within_ms: 1_000,
            formed: false,
            until_ms: 30_000,
            timings: GossipTimings::default(),
            network: GossipNetwork::default(),
            faults: Vec::new(),
            lossy_to_the_end: false,
            misjudge: None,
        }
    }
}

impl Default for GossipTimings {
    /// The defaults of [`nori_swim::Config::new`].
    fn default() -> Self {
        Self {
            probe_interval_ms: 1_000,
            probe_timeout_ms: 500,
            gossip_interval_ms: 200,
            sync_interval_ms: 30_000,
            recover_interval_ms: 5_000,
            lifeguard: true,
        }
    }
}

impl Default for GossipNetwork {
    /// A lossless network with a delay of half a millisecond.
    fn default() -> Self {
        Self {
            delay_min_us: 500,
            delay_max_us: 500,
            tail_ppm: 0,
            tail_max_ms: 0,
            loss_ppm: 0,
            duplicate_ppm: 0,
            reorder_ppm: 0,
            replay_ppm: 0,
        }
    }
}

pub(super) fn draw(prng: &mut Prng, bound: u32) -> u32 {
    u32::try_from(prng.below(u64::from(bound))).unwrap_or(0)
}

const CLUSTER: u64 = 0x474f_5353;
