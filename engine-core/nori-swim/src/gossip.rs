//! News that is still to be sent, piggybacked on every packet (SWIM §4.1).
//!
//! **Invariant: only the newest statement about each member is queued, and it is sent no more often
//! than the retransmission bound.** Statements are ordered by how often they were sent, then newest
//! first.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::cmp::Reverse;

use norikv_types::NodeId;

use crate::scale::log2_ceil;

/// The members whose records are still to be spread.
#[derive(Debug, Clone, Default)]
pub(crate) struct Gossip {
    rumours: BTreeMap<NodeId, Rumour>,
    order: BTreeSet<(u32, Reverse<u64>, NodeId)>,
    stamp: u64,
}

#[derive(Debug, Clone, Copy)]
struct Rumour {
    sent: u32,
    stamp: u64,
    /// For a suspect, the member whose suspicion is passed on.
    accuser: Option<NodeId>,
}

/// How often a rumour is sent among `live` members: multiplier·⌈log₂(live + 1)⌉.
pub(crate) fn retransmissions(multiplier: u32, live: u32) -> u32 {
    multiplier.saturating_mul(log2_ceil(live).max(1))
}

impl Gossip {
    /// Queues the current record of `node`, replacing any queued one.
    pub(crate) fn spread(&mut self, node: NodeId, accuser: Option<NodeId>) {
        self.forget(node);
        self.stamp += 1;
        let rumour = Rumour {
            sent: 0,
            stamp: self.stamp,
            accuser,
        };
        self.rumours.insert(node, rumour);
        self.order.insert(rumour.key(node));
    }

    pub(crate) fn forget(&mut self, node: NodeId) {
        if let Some(rumour) = self.rumours.remove(&node) {
            self.order.remove(&rumour.key(node));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rumours.is_empty()
    }

    /// Passes the rumours to `fits` in order of priority; `fits` returns whether the rumour was
    /// added to the packet. Stops after a few rumours that do not fit, because the packet is then
    /// almost full and a thousand rumours may be left. An accepted rumour is dropped once it was
    /// sent `bound` times.
    pub(crate) fn take(
        &mut self,
        bound: u32,
        mut fits: impl FnMut(NodeId, Option<NodeId>) -> bool,
    ) {
        let mut taken = Vec::new();
        let mut refused = 0;
        for (_, _, node) in &self.order {
            let accuser = self.rumours.get(node).and_then(|rumour| rumour.accuser);
            if fits(*node, accuser) {
                taken.push(*node);
            } else {
                refused += 1;
                if refused == REFUSED_MAX {
                    break;
                }
            }
        }
        #[cfg(feature = "mutants")]
        let bound = crate::mutants::single_transmission().unwrap_or(bound);
        for node in taken {
            let Some(rumour) = self.rumours.get_mut(&node) else {
                continue;
            };
            self.order.remove(&rumour.key(node));
            rumour.sent += 1;
            if rumour.sent < bound {
                self.order.insert(rumour.key(node));
            } else {
                self.rumours.remove(&node);
            }
        }
        debug_assert_eq!(
            self.order.len(),
            self.rumours.len(),
            "one position per rumour"
        );
    }
}

impl Rumour {
    const fn key(self, node: NodeId) -> (u32, Reverse<u64>, NodeId) {
        (self.sent, Reverse(self.stamp), node)
    }
}

/// Rumours that a packet may reject before no further one is offered.
const REFUSED_MAX: u32 = 8;

#[cfg(test)]
mod tests;
