//! **Once the faults have ended, all running members see each other as alive within a time bound.
//! No member sees a dead member as live for longer than the detection bound.**

use core::time::Duration;

use crate::gossip::GossipConfig;

/// An upper bound on the time until all members know of a death, if there is no other fault. It is
/// the sum of four terms:
///
/// - The time until some member probes the dead member. Each member probes every other at least
///   once in 2n − 1 periods (SWIM §4.3). The term is capped at 40 periods: the probability of no
///   probe in one period tends to e⁻¹ (SWIM §3.2), so for 40 periods it is below e⁻⁴⁰.
/// - The periods that poor local health stretches. The health score is at most 8 and recovers by
///   one point per period (Lifeguard §III, LHA-Probe), which gives 1 + 2 + … + 9 periods.
/// - The longest suspicion timeout, which is factor · multiplier · log₁₀ n periods (Lifeguard §III,
///   LHA-Suspicion).
/// - The dissemination time of λ⌈log₂(n + 1)⌉ gossip rounds (SWIM §4.1). It counts twice, because
///   the suspicion may have to spread first.
pub(in crate::gossip) fn detection(config: &GossipConfig) -> Duration {
    let swim = config.swim(1, 0);
    let n = config.members;
    let period = swim.probe_interval;
    let until_probed = period * (2 * n - 1).min(40);
    let stretched = period * (1..=swim.health_max + 1).sum::<u32>();
    let log10_ceil = n.max(10).ilog10() + 1;
    let suspicion =
        period * swim.suspicion_multiplier * swim.suspicion_max_factor * log10_ceil.max(1);
    let rounds = swim.retransmit_multiplier * (u32::BITS - n.leading_zeros());
    until_probed + stretched + suspicion + swim.gossip_interval * 2 * rounds
}

/// An upper bound on the time from the end of the faults until all views are correct. It allows for
/// detection, for full table syncs that deliver the updates that gossip missed, and for each
/// member's attempts to contact the members that it considers faulty, one at a time.
pub(in crate::gossip) fn settling(config: &GossipConfig) -> Duration {
    let swim = config.swim(1, 0);
    detection(config) + swim.sync_interval * 8 + swim.recover_interval * 16
}
