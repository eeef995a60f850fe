//! Suspicion with a timeout that shrinks as independent members confirm it.
//!
//! **Invariant: a suspect becomes faulty no earlier than the minimum and no later than the maximum
//! after it was first suspected in its incarnation** (SWIM §4.2; Lifeguard §III, LHA-Suspicion).

use alloc::collections::{BTreeMap, BTreeSet};
use core::time::Duration;

use norikv_types::{Mono, NodeId};

use crate::Config;
use crate::scale::{confirmed_milli, log10_milli};

/// The running suspicion timers of this node.
#[derive(Debug, Clone, Default)]
pub(crate) struct Suspicions(BTreeMap<NodeId, Suspicion>);

/// One suspicion, from the moment this node learnt of it.
#[derive(Debug, Clone)]
struct Suspicion {
    since: Mono,
    /// When the last confirmation came. The deadline is never before it.
    confirmed: Mono,
    timing: Timing,
    /// The members that suspect the node, at most `wanted` + 1. The first accuser does not count as
    /// a confirmation.
    accusers: BTreeSet<NodeId>,
    first: NodeId,
}

/// The bounds between which confirmations move the deadline.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Timing {
    pub(crate) min: Duration,
    pub(crate) max: Duration,
    /// Confirmations after which the minimum holds.
    pub(crate) wanted: u32,
}

impl Timing {
    /// For `live` members, this node included: min = multiplier·max(1, log₁₀ live)·period, max =
    /// factor·min. If the cluster is too small for the wanted confirmations, the minimum applies at
    /// once.
    pub(crate) fn new(config: &Config, live: u32) -> Self {
        let scale = log10_milli(live).max(1_000);
        let min = config.probe_interval * config.suspicion_multiplier * scale / 1_000;
        #[cfg(feature = "mutants")]
        let min = crate::mutants::endless_timeout(min).unwrap_or(min);
        let possible = live.saturating_sub(2);
        let wanted = config.suspicion_confirmations;
        Self {
            min,
            max: min * config.suspicion_max_factor,
            wanted: if possible < wanted { 0 } else { wanted },
        }
    }

    /// max − (max − min)·log(c + 1) / log(k + 1).
    pub(crate) fn timeout(&self, confirmations: u32) -> Duration {
        let shrink = (self.max - self.min) * confirmed_milli(confirmations, self.wanted) / 1_000;
        (self.max - shrink).max(self.min)
    }
}

impl Suspicions {
    /// Starts timing `node`, accused by `accuser`; replaces a suspicion of an earlier incarnation.
    pub(crate) fn start(&mut self, node: NodeId, accuser: NodeId, since: Mono, timing: Timing) {
        let accusers = BTreeSet::from([accuser]);
        self.0.insert(
            node,
            Suspicion {
                since,
                confirmed: since,
                timing,
                accusers,
                first: accuser,
            },
        );
    }

    /// Counts `accuser`. True if this shortens the timeout and is therefore worth passing on.
    pub(crate) fn confirm(&mut self, node: NodeId, accuser: NodeId, now: Mono) -> bool {
        let Some(suspicion) = self.0.get_mut(&node) else {
            return false;
        };
        let counts = suspicion.confirmations() < suspicion.timing.wanted
            && suspicion.accusers.insert(accuser);
        if counts {
            suspicion.confirmed = now;
        }
        counts
    }

    pub(crate) fn stop(&mut self, node: NodeId) {
        self.0.remove(&node);
    }

    /// The first member that accused `node`, as far as this node knows.
    pub(crate) fn accuser(&self, node: NodeId) -> Option<NodeId> {
        self.0.get(&node).map(|suspicion| suspicion.first)
    }

    /// Returns a suspect whose timeout has expired at `now`.
    pub(crate) fn expired(&self, now: Mono) -> Option<NodeId> {
        let mut all = self.0.iter();
        all.find(|(_, suspicion)| suspicion.deadline() <= now)
            .map(|(node, _)| *node)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.0.values().map(Suspicion::deadline).min()
    }

    /// Gives every suspect `by` more time, because this node was paused for that long.
    pub(crate) fn postpone(&mut self, by: Duration) {
        for suspicion in self.0.values_mut() {
            suspicion.since += by;
        }
    }
}

impl Suspicion {
    fn confirmations(&self) -> u32 {
        u32::try_from(self.accusers.len() - 1).unwrap_or(u32::MAX)
    }

    fn deadline(&self) -> Mono {
        (self.since + self.timing.timeout(self.confirmations())).max(self.confirmed)
    }
}

#[cfg(test)]
mod tests;
