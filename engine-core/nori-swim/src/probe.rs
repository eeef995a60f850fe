//! Which member to probe next, and the probe that is under way.
//!
//! **Invariant: between two probes of a member every other live member is probed at most twice**, so
//! a failure is noticed within 2n − 1 periods (SWIM §4.3: round-robin over a shuffled list).

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use norikv_types::{Mono, NodeId, Prng};

use crate::Incarnation;
use crate::MemberState;
use crate::table::Table;

/// The failure detector's own state (SWIM §3.1).
#[derive(Debug, Clone)]
pub(crate) struct Prober {
    order: Vec<NodeId>,
    /// The next in `order`.
    cursor: usize,
    pub(crate) current: Option<Probe>,
    /// The last probe that failed: its target and sequence. A response may still come.
    pub(crate) failed: Option<(NodeId, u32)>,
    /// When the protocol period ends and the probe is judged.
    pub(crate) period_end: Mono,
}

/// One probe, from the ping to the end of its period.
#[derive(Debug, Clone)]
pub(crate) struct Probe {
    pub(crate) target: NodeId,
    /// The target's incarnation when it was pinged; a later one proves that it is alive.
    pub(crate) incarnation: Incarnation,
    pub(crate) sequence: u32,
    /// When to ping the target again; `None` after the last time. The first time, others are asked
    /// to probe it as well.
    pub(crate) retry_ping_at: Option<Mono>,
    /// How often it was pinged again.
    pub(crate) repeats: u32,
    /// The members that were asked to probe the target.
    pub(crate) asked: BTreeSet<NodeId>,
    /// Those of them that reported no response.
    pub(crate) nacked: BTreeSet<NodeId>,
}

impl Prober {
    pub(crate) const fn new(period_end: Mono) -> Self {
        Self {
            order: Vec::new(),
            cursor: 0,
            current: None,
            failed: None,
            period_end,
        }
    }

    /// Inserts a new member at a random position in the rest of this round (SWIM §4.3).
    pub(crate) fn insert(&mut self, node: NodeId, prng: &mut Prng) {
        if self.order.contains(&node) {
            return;
        }
        let left = self.order.len() - self.cursor;
        let offset = usize::try_from(prng.below(left as u64 + 1)).unwrap_or(0);
        self.order.insert(self.cursor + offset, node);
    }

    /// Puts all live members into a new order.
    pub(crate) fn begin_round(&mut self, table: &Table, prng: &mut Prng) {
        self.order = table.others(MemberState::is_live);
        prng.shuffle(&mut self.order);
        self.cursor = 0;
    }

    /// The next live member; shuffles anew at the end of a round.
    pub(crate) fn next(&mut self, table: &Table, prng: &mut Prng) -> Option<NodeId> {
        for _ in 0..2 {
            while let Some(node) = self.order.get(self.cursor).copied() {
                self.cursor += 1;
                if table.get(node).is_some_and(|member| member.state.is_live()) {
                    return Some(node);
                }
            }
            self.begin_round(table, prng);
        }
        None
    }
}

impl Probe {
    /// Whether an ack from `node` with this sequence ends the probe.
    pub(crate) fn accepts(&self, node: NodeId, sequence: u32) -> bool {
        sequence == self.sequence && (node == self.target || self.asked.contains(&node))
    }

    /// Counts one more ping of the target. The remaining pings share the time until `period_end`,
    /// so that even the last one can be acked before the probe is judged.
    pub(crate) fn repeat(&mut self, now: Mono, period_end: Mono) {
        let share = period_end.since(now) / (REPEATS_MAX - self.repeats);
        self.repeats += 1;
        self.retry_ping_at = (self.repeats < REPEATS_MAX).then_some(now + share);
    }

    /// The points that this probe's failure adds to the local health score. Each missing nack adds
    /// one point, since this node may be at fault. If no other member could be asked, the failure
    /// adds one point (Lifeguard §III).
    pub(crate) fn health_penalty(&self) -> u32 {
        if self.asked.is_empty() {
            return 1;
        }
        u32::try_from(self.asked.len() - self.nacked.len()).unwrap_or(u32::MAX)
    }
}

/// Pings of a silent target after the first.
const REPEATS_MAX: u32 = 4;

#[cfg(test)]
mod tests;
