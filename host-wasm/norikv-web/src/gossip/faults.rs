//! Turns the visitor's actions into faults, and keeps the truth that the members try to learn.

use norikv_sim::gossip::{GossipConfig, GossipSimulation, GossipViolation};
use norikv_types::{NodeId, Prng};
use serde::Serialize;
use tsify::Tsify;

use super::run::{GossipAct, GossipActKind, stalled_max};

/// Members stall for 16 of every 20 seconds, as in `docs/internals/membership.md`. A member that stalled for
/// ever could not spread its wrong verdicts.
pub(super) const STALL_MS: u32 = 16_000;
pub(super) const CYCLE_MS: u32 = 20_000;

/// The faults that are in force.
#[derive(Debug, Clone, Default, Serialize, Tsify)]
pub(super) struct GossipTruth {
    dead: Vec<u64>,
    stalled: Vec<u64>,
    /// Members that have ever stalled. Others may rightly declare them faulty.
    degraded: Vec<u64>,
    /// Whether the packets of the stalled members are held back at present.
    held: bool,
    loss_percent: u32,
}

#[derive(Debug)]
pub(super) struct Faults {
    truth: GossipTruth,
    changed: bool,
    /// The members that can stall, in the order in which they are chosen.
    candidates: Vec<u64>,
    stalled_at_ms: u32,
}

impl Faults {
    pub(super) fn new(config: &GossipConfig) -> Self {
        let mut prng = Prng::new(config.seed);
        let mut candidates = Vec::new();
        while candidates.len() < stalled_max(config.members) as usize {
            let member = 1 + prng.below(config.members.into());
            if !candidates.contains(&member) {
                candidates.push(member);
            }
        }
        Self {
            truth: GossipTruth::default(),
            changed: false,
            candidates,
            stalled_at_ms: 0,
        }
    }

    /// Applies an action that has passed [`GossipAct::check`].
    pub(super) fn apply(
        &mut self,
        act: GossipAct,
        simulation: &mut GossipSimulation,
    ) -> Result<(), GossipViolation> {
        let (truth, member) = (&mut self.truth, NodeId(act.value.into()));
        self.changed = true;
        match act.kind {
            GossipActKind::Kill => {
                if simulation.is_running(member) {
                    truth.dead.push(member.0);
                    simulation.kill(member);
                }
            }
            GossipActKind::Restart => {
                truth.dead.retain(|dead| *dead != member.0);
                simulation.restart(member)?;
            }
            GossipActKind::Loss => {
                truth.loss_percent = act.value;
                simulation.set_loss(act.value * 10_000);
            }
            GossipActKind::Stall => {
                self.stalled_at_ms = act.at;
                truth.stalled = self.candidates[..act.value as usize].to_vec();
                if truth.stalled.len() > truth.degraded.len() {
                    truth.degraded.clone_from(&truth.stalled);
                }
            }
        }
        Ok(())
    }

    /// Holds or releases the packets of the stalled members, as the time requires.
    pub(super) fn cycle(
        &mut self,
        now_ms: u32,
        simulation: &mut GossipSimulation,
    ) -> Result<(), GossipViolation> {
        let stalled = self.truth.stalled.len();
        let held = stalled > 0 && (now_ms - self.stalled_at_ms) % CYCLE_MS < STALL_MS;
        self.changed |= held != self.truth.held;
        self.truth.held = held;
        for (nth, member) in self.truth.degraded.iter().enumerate() {
            if held && nth < stalled {
                simulation.stall(NodeId(*member));
            } else {
                simulation.release(NodeId(*member))?;
            }
        }
        Ok(())
    }

    /// The truth, if it has changed since the last call.
    pub(super) fn take_news(&mut self) -> Option<GossipTruth> {
        std::mem::take(&mut self.changed).then(|| self.truth.clone())
    }
}
