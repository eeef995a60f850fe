//! Nodes that are lost for good, and what their group does without them.

use std::time::Duration;

use nori_raft::{Error, Input, Raft, Recovery, RecoveryFault, Role, Status};
use norikv_types::{LogIndex, NodeId, Version};

use super::{Cluster, Faults, SimEvent};
use crate::checker::Violation;

/// What became of a group that lost nodes for good.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LossOutcome {
    /// The others have a leader.
    StillLed,
    /// No survivor may lead alone.
    Lost,
    /// An operator made a survivor lead.
    Recovered {
        /// Survivors with newer logs that were refused, because they lack committed entries of
        /// another.
        lagging: usize,
    },
}

impl Cluster {
    /// Stops some nodes for good, but not all, and ends the faults. If the survivors cannot elect a
    /// leader, an operator makes the one with the newest log lead.
    pub(crate) fn lose_nodes(&mut self) -> Result<LossOutcome, Violation> {
        let mut gone: Vec<NodeId> = self.nodes.keys().copied().collect();
        self.prng.shuffle(&mut gone);
        let survivors = 1 + self.prng.below((gone.len() as u64 / 2).max(1));
        let survivors = gone.split_off(gone.len() - usize::try_from(survivors).unwrap());
        for id in &gone {
            let node = self.node(*id);
            (node.raft, node.boot) = (None, node.boot + 1);
        }
        let returns =
            |what: &SimEvent| matches!(what, SimEvent::Restart { node } if gone.contains(node));
        self.event_queue.retain(|_, what| !returns(what));
        self.cut.clear();
        self.faults = Faults::none();
        for id in &survivors {
            if self.nodes[id].raft.is_none() {
                self.start(*id)?;
            }
        }
        // The last messages of the lost nodes arrive, and the others notice that they are gone.
        self.run(Duration::from_secs(3))?;
        let rafts = survivors.iter().map(|id| self.nodes[id].raft.as_ref());
        let mut statuses: Vec<Status> = rafts.flatten().map(Raft::status).collect();
        if statuses.iter().any(|status| status.role == Role::Leader) {
            return Ok(LossOutcome::StillLed);
        }
        let committed = statuses.iter().map(|status| Version {
            term: status.commit_term,
            index: status.commit_index,
        });
        let committed = committed.max_by_key(|at| at.index).unwrap_or_default();
        let term = statuses.iter().map(|status| status.term).max();
        let term = term.unwrap_or_default();
        self.checker.forget(term, committed.index);
        for (needed, _) in self.reads.values_mut() {
            *needed = LogIndex(0);
        }
        statuses.sort_by_key(|status| std::cmp::Reverse(status.last));
        let mut lagging = 0;
        for status in statuses {
            let now = self.local(status.id);
            let recovery = Recovery {
                gone: gone.clone(),
                term,
                committed,
            };
            let raft = self.node(status.id).raft.as_mut().unwrap();
            match raft.handle_input(now, Input::Recover(recovery)) {
                Ok(()) => {
                    self.checker.recovered_in = Some(raft.term());
                    self.drain(status.id)?;
                    return Ok(LossOutcome::Recovered { lagging });
                }
                Err(Error::NotRecovered { fault }) => {
                    lagging += usize::from(fault == RecoveryFault::Behind);
                }
                Err(other) => return Err(other.to_string()),
            }
        }
        Ok(LossOutcome::Lost)
    }
}
