//! The result of a gossip run.

use core::fmt;
use core::time::Duration;

use norikv_testkit::NetworkCounters;
use norikv_types::Mono;

use super::fault::GossipKind;
use super::figures::Figures;
use super::world::World;
use super::{GossipConfig, GossipViolation};
use crate::Tally;

/// The result of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GossipReport {
    /// The seed of the run.
    pub seed: u64,
    /// The trace hash, which is the same on every host.
    pub hash: u64,
    /// The number of inputs that members processed.
    pub steps: u64,
    /// Virtual time.
    pub at: Mono,
    /// The time from the end of the faults until all views were correct.
    pub settled_after: Duration,
    /// Event counts.
    pub counters: GossipCounters,
    /// Network traffic and faults.
    pub network: NetworkCounters,
    /// How fast deaths and metadata changes spread.
    pub figures: Figures,
    /// The invariant violation, if any.
    pub violation: Option<GossipViolation>,
}

/// The event counts of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GossipCounters {
    /// Injected faults.
    pub faults: Tally<GossipKind>,
    /// Packets sent.
    pub packets: u64,
    /// Bytes sent.
    pub bytes: u64,
    /// Suspicions reported, by all members together.
    pub suspicions: u64,
    /// How often a running member was declared faulty.
    pub false_verdicts: u64,
    /// False verdicts about members that were never paused, stalled or slow.
    pub false_positives: u64,
    /// Refutations.
    pub refutations: u64,
}

/// Runs `config`.
#[must_use]
pub fn run(config: &GossipConfig) -> GossipReport {
    let mut world = World::new(config);
    let violation = world.run().err();
    world.report(violation)
}

impl GossipCounters {
    /// Adds the counts of another run.
    #[must_use]
    pub fn plus(mut self, other: &Self) -> Self {
        self.faults.add(&other.faults);
        self.packets += other.packets;
        self.bytes += other.bytes;
        self.suspicions += other.suspicions;
        self.false_verdicts += other.false_verdicts;
        self.false_positives += other.false_positives;
        self.refutations += other.refutations;
        self
    }
}

impl fmt::Display for GossipReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            seed,
            hash,
            steps,
            at,
            counters,
            ..
        } = self;
        let faults = counters.faults.total();
        write!(
            f,
            "gossip seed {seed} hash {hash:016x} steps {steps} at {at} packets {} faults {faults} false verdicts {} settled after {} ms; {}",
            counters.packets,
            counters.false_verdicts,
            self.settled_after.as_millis(),
            self.figures,
        )?;
        match &self.violation {
            None => f.write_str(" ok"),
            Some(violation) => write!(f, " VIOLATION {violation}"),
        }
    }
}
