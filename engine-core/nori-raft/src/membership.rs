//! Tracks the active configuration, and validates changes to it.
//!
//! Owns [`Membership`]. Uses `protocol`.
//!
//! **Invariant: the newest configuration in the log is active, committed or not** (dissertation
//! §4.1). It is rolled back when its entry is truncated. Committed entries are never truncated, so
//! only the newest committed configuration is kept. If the log has no configuration, the state
//! machine's is active. If the state machine has none either, the initial configuration is
//! active.

#[cfg(feature = "mutants")]
pub(crate) mod mutants;

use alloc::vec::Vec;

use norikv_types::{LogIndex, NodeId};

use crate::protocol::{
    Configuration, ConfigurationFault, Entry, MembershipChange, Payload, Refusal,
};

/// The configurations that may be active, oldest first.
#[derive(Debug)]
pub(crate) struct Membership {
    /// The newest one that cannot be rolled back: committed, or from before the log.
    base: Configuration,
    /// The index of `base`, or a later index at which it is still active. It is 0 for the
    /// initial configuration.
    base_index: LogIndex,
    /// Above `base_index`, ascending.
    stack: Vec<(LogIndex, Configuration)>,
}

impl Membership {
    /// `stored` is the configuration of the state machine, which has applied the log up to
    /// `applied`. If it is `None`, `founding` is used. Newer configurations come from `entries`.
    pub(crate) fn new(
        founding: Configuration,
        stored: Option<Configuration>,
        applied: LogIndex,
        entries: &[Entry],
    ) -> Self {
        let mut membership = Self {
            base_index: match &stored {
                Some(_) => applied,
                None => LogIndex(0),
            },
            base: stored.unwrap_or(founding),
            stack: Vec::new(),
        };
        for entry in entries {
            if let Payload::Configuration(configuration) = &entry.payload
                && entry.index > applied
            {
                membership.push(entry.index, (**configuration).clone());
            }
        }
        membership
    }

    /// The active configuration.
    pub(crate) fn current(&self) -> &Configuration {
        #[cfg(feature = "mutants")]
        if mutants::waits_for_commit() {
            return &self.base;
        }
        self.stack
            .last()
            .map_or(&self.base, |(_, configuration)| configuration)
    }

    /// The index of the current configuration's entry, or a later index at which it is known to be
    /// active. It is 0 if the configuration is in no log.
    pub(crate) fn index(&self) -> LogIndex {
        self.stack
            .last()
            .map_or(self.base_index, |(index, _)| *index)
    }

    /// Whether the current configuration may still be rolled back.
    pub(crate) fn is_uncommitted(&self) -> bool {
        !self.stack.is_empty()
    }

    /// Whether `id` is a voter that can lead, in the active configuration or in one that this
    /// replica may have to go back to.
    pub(crate) fn may_lead(&self, id: NodeId) -> bool {
        let stack = self.stack.iter().map(|(_, configuration)| configuration);
        core::iter::once(&self.base)
            .filter(|_| self.is_uncommitted())
            .chain(stack)
            .chain(core::iter::once(self.current()))
            .any(|configuration| configuration.can_lead(id))
    }

    /// The configuration that a leader appends for `change`. `term_committed` is true if the leader
    /// has committed an entry of its own term.
    ///
    /// # Errors
    /// Why the change is rejected.
    pub(crate) fn next(
        &self,
        change: &MembershipChange,
        term_committed: bool,
    ) -> Result<Configuration, Refusal> {
        #[cfg(feature = "mutants")]
        if mutants::changes_at_any_time() {
            return self.after(change);
        }
        if !term_committed {
            return Err(Refusal::TermNotCommitted);
        }
        if self.is_uncommitted() {
            return Err(Refusal::ChangeUnderWay);
        }
        self.after(change)
    }

    /// The next configuration, if the current one is joint and the leader leaves it automatically.
    pub(crate) fn after_auto_leave(&self) -> Option<Configuration> {
        let current = self.current();
        if !current.is_joint() || !current.leaves_by_itself() {
            return None;
        }
        let Ok(next) = current.change(&MembershipChange::Leave) else {
            unreachable!("a joint configuration can be left");
        };
        Some(next)
    }

    /// An entry of the log carries `configuration`.
    pub(crate) fn push(&mut self, index: LogIndex, configuration: Configuration) {
        assert!(
            index > self.index(),
            "configurations stand in the log in order"
        );
        self.stack.push((index, configuration));
    }

    /// A repaired entry carries `configuration`. Later configurations stay active.
    pub(crate) fn insert(&mut self, index: LogIndex, configuration: Configuration) {
        if index > self.base_index {
            let place = self.stack.partition_point(|(at, _)| *at < index);
            self.stack.insert(place, (index, configuration));
        }
    }

    /// Handles a truncation of the log at `from`. Returns whether the active configuration
    /// changed.
    pub(crate) fn truncate(&mut self, from: LogIndex) -> bool {
        assert!(
            from > self.base_index,
            "what is committed is never rolled back"
        );
        let before = self.stack.len();
        self.stack.retain(|(index, _)| *index < from);
        self.stack.len() < before
    }

    /// The log is committed up to `index`. Returns whether this covers a configuration.
    pub(crate) fn commit(&mut self, index: LogIndex) -> bool {
        if self.stack.is_empty() {
            return false;
        }
        let committed = self.stack.iter().take_while(|(at, _)| *at <= index).count();
        if let Some((at, configuration)) = self.stack.drain(..committed).next_back() {
            self.base_index = at;
            self.base = configuration;
        }
        committed > 0
    }

    /// A snapshot that ends at `index` replaced the state, and also the log unless `log_kept`.
    pub(crate) fn install(
        &mut self,
        index: LogIndex,
        configuration: Option<Configuration>,
        log_kept: bool,
    ) {
        if log_kept {
            self.stack.retain(|(at, _)| *at > index);
        } else {
            self.stack.clear();
        }
        #[cfg(feature = "mutants")]
        if mutants::ignores_snapshot() {
            return;
        }
        if let Some(configuration) = configuration
            && index >= self.base_index
        {
            self.base = configuration;
            self.base_index = index;
        }
    }

    fn after(&self, change: &MembershipChange) -> Result<Configuration, Refusal> {
        let current = self.current();
        let next = current.change(change).map_err(|fault| match fault {
            ConfigurationFault::Joint => Refusal::ChangeUnderWay,
            fault => Refusal::BadChange(fault),
        })?;
        if next == *current {
            return Err(Refusal::VoidChange);
        }
        Ok(next)
    }
}

#[cfg(test)]
mod tests;
