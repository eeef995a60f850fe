//! Where a violation can be seen, if the violation itself does not say so.

use norikv_types::{GroupId, Mono};

use crate::cluster::workload::{Space, bytes_of_key};
use crate::cluster::{Simulation, Violation};

/// The time, the group and the key of a violation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Witness {
    /// When it happened. The final checks find a history's violation much later.
    pub at: Mono,
    /// The group of the call that was answered wrongly.
    pub group: Option<GroupId>,
    /// The key whose history shows it, as [`Focus::key`](super::Focus::key) numbers keys.
    pub key: Option<u32>,
}

impl Simulation {
    /// Records a violation that the history of `key` shows at `at`.
    pub(crate) fn record_in_history(&mut self, violation: Violation, key: u32, at: Mono) {
        let witness = Witness {
            at,
            group: Some(self.group_of_key(key)),
            key: self.config.clients.judged.then_some(key),
        };
        self.record_witnessed(violation, witness);
    }

    /// Checks the answer to a call that went to `group`.
    pub(crate) fn check_answer(&mut self, group: Option<GroupId>, checked: Result<(), Violation>) {
        if let Err(violation) = checked {
            let (at, key) = (self.now, None);
            self.record_witnessed(violation, Witness { at, group, key });
        }
    }

    fn record_witnessed(&mut self, violation: Violation, witness: Witness) {
        if self.violation.is_none() {
            self.witness = Some(witness);
        }
        self.record_violation(violation);
    }

    /// The group of a key of any space. For a tag, that of its first key.
    pub(crate) fn group_of_key(&self, key: u32) -> GroupId {
        let (space, nth) = Space::of(key);
        self.group_of(&bytes_of_key(space, nth, &self.tags))
    }
}
