//! Planted bugs of `membership`. Each function has no effect unless its mutant is planted.

use norikv_types::{LogIndex, Mutant, breaks};

use super::Membership;

/// Uses a configuration only once it is committed.
pub(super) fn waits_for_commit() -> bool {
    breaks(Mutant::ConfigurationAtCommit)
}

/// Whether committing `index` brings another configuration into force, under [`waits_for_commit`].
pub(crate) fn switches_at_commit(membership: &Membership, index: LogIndex) -> bool {
    waits_for_commit() && membership.stack.first().is_some_and(|(at, _)| *at <= index)
}

/// Ignores a snapshot's configuration.
pub(super) fn ignores_snapshot() -> bool {
    breaks(Mutant::SnapshotForgetsMembers)
}

/// Allows a change before the term or the previous change is committed.
pub(super) fn changes_at_any_time() -> bool {
    breaks(Mutant::ChangesBeforeFirstCommit)
}
