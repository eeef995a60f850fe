//! The settings and actions of a run, and their limits.

use norikv_sim::gossip::GossipConfig;
use serde::Deserialize;
use tsify::Tsify;

pub(super) const TICK_MS: u32 = 10;
pub(super) const END_MS: u32 = 600_000;
pub(super) const LOSS_PERCENT_MAX: u32 = 50;
/// The mean delay of a packet. On a faster network, news would reach everyone within one tick.
pub(super) const HOP_MS: u32 = 30;

/// Everything that determines a run.
#[derive(Debug, Deserialize, Tsify)]
pub(super) struct GossipRun {
    /// A decimal string, because JavaScript numbers are exact only up to 2^53.
    seed: String,
    pub(super) members: u32,
    lifeguard: bool,
    pub(super) acts: Vec<GossipAct>,
}

/// An action of the visitor. It takes effect in the tick that starts at `at` milliseconds.
#[derive(Debug, Clone, Copy, Deserialize, Tsify)]
pub(super) struct GossipAct {
    pub(super) at: u32,
    pub(super) kind: GossipActKind,
    /// A member, a percentage of lost packets, or a number of stalled members.
    pub(super) value: u32,
}

#[derive(Debug, Clone, Copy, Deserialize, Tsify)]
#[serde(rename_all = "snake_case")]
pub(super) enum GossipActKind {
    Kill,
    Restart,
    Loss,
    Stall,
}

impl GossipRun {
    /// Checks the run and returns the simulator's configuration for it.
    pub(super) fn config(&self) -> Result<GossipConfig, String> {
        let Ok(seed) = self.seed.parse() else {
            return Err("The seed must be a whole number below 2^64.".into());
        };
        // Every member has a table of all others, so memory sets the upper limit.
        within("The number of members", self.members, 10, 2_000)?;
        let mut earliest = 0;
        for act in &self.acts {
            act.check(self.members, earliest)?;
            earliest = act.at;
        }
        let mut config = GossipConfig {
            seed,
            members: self.members,
            formed: true,
            ..GossipConfig::default()
        };
        config.timings.lifeguard = self.lifeguard;
        config.network.delay_min_us = u64::from(HOP_MS - 10) * 1_000;
        config.network.delay_max_us = u64::from(HOP_MS + 10) * 1_000;
        Ok(config)
    }
}

impl GossipAct {
    pub(super) fn check(self, members: u32, earliest: u32) -> Result<(), String> {
        within("The time of an action", self.at, earliest, END_MS)?;
        if !self.at.is_multiple_of(TICK_MS) {
            return Err(format!(
                "The time of an action must be a multiple of {TICK_MS} ms."
            ));
        }
        let (what, min, max) = match self.kind {
            GossipActKind::Kill | GossipActKind::Restart => ("A member", 1, members),
            GossipActKind::Loss => ("The packet loss percentage", 0, LOSS_PERCENT_MAX),
            GossipActKind::Stall => ("The number of stalled members", 0, stalled_max(members)),
        };
        within(what, self.value, min, max)
    }
}

pub(super) fn stalled_max(members: u32) -> u32 {
    (members / 2).min(20)
}

fn within(what: &str, value: u32, min: u32, max: u32) -> Result<(), String> {
    if (min..=max).contains(&value) {
        Ok(())
    } else {
        Err(format!("{what} must be from {min} to {max}, not {value}."))
    }
}
