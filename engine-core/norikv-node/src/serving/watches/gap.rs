//! Finds another replica for events that the first one no longer has.
//!
//! ```text
//! a read is compacted ──► ask the next replica ─┬─ its page moves the position ──► read as usual
//!                              ▲   │            └─ anything else ─┐
//!                              └───┼──────────────────────────────┘
//!                                  └─ none is left ──► the watch fails with `compacted`
//! ```
//!
//! **Invariant: each replica is asked at most once for a position**, so the search ends.
//!
//! It cannot bring back a cursor that a recovery or a discard has invalidated. No replica gets past the
//! index at which those happened without dropping its history.

use alloc::collections::BTreeSet;
use alloc::format;

use norikv_protocol::Failure;
use norikv_types::{ErrorKind, GroupId, LogIndex, NodeId};

use crate::base::context::Context;
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::replicas::LocalReplicas;

/// The events of `group` after `position`, which no replica has had so far.
#[derive(Debug)]
pub(super) struct Gap {
    pub(super) group: GroupId,
    pub(super) position: LogIndex,
    /// The oldest position that any replica has offered.
    pub(super) oldest: LogIndex,
    asked: BTreeSet<NodeId>,
}

/// What a node knows about the replicas of other nodes.
#[derive(Clone, Copy)]
pub(super) struct Peers<'a> {
    pub(super) replicas: &'a LocalReplicas,
    pub(super) liveness: &'a Liveness,
    pub(super) map: &'a MapCopy,
}

impl Gap {
    pub(super) const fn new(group: GroupId, position: LogIndex, oldest: LogIndex) -> Self {
        Self {
            group,
            position,
            oldest,
            asked: BTreeSet::new(),
        }
    }

    /// Picks a replica that has not been asked. During a move, the members and the plan differ.
    pub(super) fn next_replica(&mut self, cx: &Context, peers: Peers<'_>) -> Option<NodeId> {
        let members = (peers.replicas.get(self.group))
            .and_then(|replica| replica.raft.configuration())
            .map(nori_raft::Configuration::members)
            .unwrap_or_default();
        let mut candidates = members.iter().chain(peers.map.plan_of(cx, self.group));
        let next = *candidates.find(|node| {
            **node != cx.config.id
                && peers.liveness.may_respond(**node)
                && !self.asked.contains(node)
        })?;
        self.asked.insert(next);
        Some(next)
    }
}

pub(super) fn compacted(group: GroupId, oldest: LogIndex) -> Failure {
    let message = format!("the history of {group} starts at {oldest}");
    let mut failure = Failure::rejected(ErrorKind::Compacted, message);
    failure.oldest = Some((group, oldest));
    failure
}
