//! The checkers that observe every step of a run, and the first violation that any check finds.

use norikv_types::GroupId;

use crate::cluster::invariant::{Convergence, Invariants};
use crate::cluster::playback::Witness;
use crate::cluster::{Action, SimConfig, Task, Violation};

#[derive(Debug)]
pub(crate) struct Checkers {
    pub(crate) invariants: Invariants,
    pub(crate) convergence: Convergence,
    /// Whether leases are safe in this run.
    pub(crate) has_leases: bool,
    /// Whether the plan has workloads that make groups large.
    pub(crate) accumulates: bool,
    /// A recovery has split the groups' histories, so the checks of Raft's rules no longer apply.
    pub(crate) is_split: bool,
    /// The group whose replicas an incident has made differ.
    pub(crate) divergent_group: Option<GroupId>,
    violation: Option<Violation>,
    witness: Option<Witness>,
}

impl Checkers {
    pub(crate) fn new(config: &SimConfig) -> Self {
        let accumulates = config.plan.iter().any(|entry| {
            matches!(entry.action, Action::Task { task, .. } if Task::ACCUMULATING.contains(&task))
        });
        Self {
            invariants: Invariants::new(config.replication as usize, config.groups),
            convergence: Convergence::default(),
            has_leases: config.has_leases(),
            accumulates,
            is_split: false,
            divergent_group: None,
            violation: None,
            witness: None,
        }
    }

    /// Stops the run with `violation`, unless an earlier violation was recorded.
    pub(crate) fn record(&mut self, violation: Violation, witness: Option<Witness>) {
        if self.violation.is_none() {
            (self.violation, self.witness) = (Some(violation), witness);
        }
    }

    pub(crate) const fn violation(&self) -> Option<&Violation> {
        self.violation.as_ref()
    }

    pub(crate) const fn witness(&self) -> Option<Witness> {
        self.witness
    }
}
