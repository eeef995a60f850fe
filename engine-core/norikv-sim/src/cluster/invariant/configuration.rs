//! Checks the rules for membership changes:
//!
//! - Every majority of a configuration overlaps every majority of the next configuration in the log
//!   (Raft dissertation §4.1, §4.3).
//! - A leader changes the configuration only after it has committed the previous change and an
//!   entry of its own term.
//! - An election or a commit needs a majority of the last configuration in the log of the candidate
//!   or leader. A joint configuration needs a majority of both halves.

use alloc::collections::BTreeMap;

use nori_raft::{Configuration, Entry, Payload};
use norikv_types::{GroupId, LogIndex, NodeId};

use crate::cluster::Violation;

/// The configurations of one log.
#[derive(Debug, Clone, Default)]
pub(super) struct Configurations {
    /// The configurations by log index. Index 0 holds the group's initial configuration.
    known: BTreeMap<LogIndex, Configuration>,
}

impl Configurations {
    pub(super) fn new(base: LogIndex, configuration: Option<Configuration>) -> Self {
        Self {
            known: configuration.map(|own| (base, own)).into_iter().collect(),
        }
    }

    /// Records the installation of a snapshot up to `at`. The snapshot carries a `configuration`
    /// only if the group has changed its initial one.
    pub(super) fn install(&mut self, at: LogIndex, configuration: Option<Configuration>) {
        let mut later = self.known.split_off(&at);
        later.remove(&at);
        let base = configuration.or_else(|| self.current().cloned());
        self.known = base.map(|own| (at, own)).into_iter().collect();
        self.known.append(&mut later);
    }

    /// The active configuration: the last one in the log, whether or not it is committed.
    pub(super) fn current(&self) -> Option<&Configuration> {
        self.known.last_key_value().map(|(_, own)| own)
    }

    /// The index of the active configuration.
    pub(super) fn index(&self) -> LogIndex {
        let last = self.known.last_key_value();
        last.map_or(LogIndex(0), |(index, _)| *index)
    }

    /// Truncates the log at the first of `entries`, then adds the configurations in `entries`.
    pub(super) fn append(
        &mut self,
        node: NodeId,
        group: GroupId,
        entries: &[Entry],
    ) -> Result<(), Violation> {
        let Some(first) = entries.first() else {
            return Ok(());
        };
        self.known.split_off(&first.index);
        for entry in entries {
            let Payload::Configuration(next) = &entry.payload else {
                continue;
            };
            if self.current().is_some_and(|before| !follows(before, next)) {
                return Err(Violation::UnsafeChange {
                    node,
                    group,
                    index: entry.index,
                    why: "the old and new configurations have disjoint majorities",
                });
            }
            self.known.insert(entry.index, (**next).clone());
        }
        Ok(())
    }

    /// Adds the configurations in repaired entries. These entries may fill gaps in the log or
    /// follow entries that are still lost.
    pub(super) fn add_repaired(&mut self, entries: &[Entry]) {
        for entry in entries {
            if let Payload::Configuration(own) = &entry.payload {
                self.known.insert(entry.index, (**own).clone());
            }
        }
    }

    /// Checks the entries that a leader is about to append. `committed` is the leader's commit
    /// index, and `commits` is true if it has committed an entry of its own term.
    pub(super) fn check_leader(
        &self,
        node: NodeId,
        group: GroupId,
        entries: &[Entry],
        committed: LogIndex,
        commits: bool,
    ) -> Result<(), Violation> {
        let mut before = self.index();
        for entry in entries {
            let Payload::Configuration(next) = &entry.payload else {
                continue;
            };
            // Repeating the active configuration is not a change.
            if Some(&**next) == self.current() {
                continue;
            }
            if before > committed || !commits {
                return Err(Violation::UnsafeChange {
                    node,
                    group,
                    index: entry.index,
                    why: "the previous change, or an entry of the current term, is not committed yet",
                });
            }
            before = entry.index;
        }
        Ok(())
    }
}

/// Whether the nodes that agree form a majority, of both halves if the configuration is joint. This
/// deliberately does not reuse the quorum code of the nodes.
pub(crate) fn is_quorum(configuration: &Configuration, agrees: impl Fn(NodeId) -> bool) -> bool {
    let majority = |voters: &[NodeId]| {
        let agreed = voters.iter().filter(|voter| agrees(**voter)).count();
        voters.is_empty() || agreed * 2 > voters.len()
    };
    majority(configuration.voters()) && majority(configuration.outgoing())
}

fn follows(before: &Configuration, after: &Configuration) -> bool {
    match (before.is_joint(), after.is_joint()) {
        (false, false) => {
            let gone = |from: &[NodeId], to: &[NodeId]| {
                let missing = from.iter().filter(|voter| !to.contains(voter));
                missing.count()
            };
            let (old, new) = (before.voters(), after.voters());
            gone(old, new) + gone(new, old) <= 1
        }
        (false, true) => before.voters() == after.outgoing(),
        (true, false) => before.voters() == after.voters(),
        (true, true) => before.voters() == after.voters() && before.outgoing() == after.outgoing(),
    }
}
