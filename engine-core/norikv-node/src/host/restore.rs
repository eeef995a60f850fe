//! Restores the replicas of a node from its log and its storage.

#[cfg(feature = "mutants")]
mod mutants;

use alloc::collections::BTreeMap;

use nori_raft as raft;
use norikv_types::{GroupId, NodeId, Version, WallMs};

use crate::config::NodeConfig;
use crate::ports::Storage;
use crate::{FoundingRole, Origin, PersistRef, PortError, ReplicatedLog};

/// A replica's state, restored from the log and the storage.
#[derive(Debug, Clone, PartialEq)]
pub struct Stored {
    /// The state from which its Raft continues.
    pub raft: raft::Restored,
    /// Whether it began empty at the request of a leader, or may still do so. It is then not a
    /// founder, whatever the plan says.
    pub invited: bool,
    /// Where its leader's log ended when it began empty; 0 if it did not.
    pub since: Version,
    /// The replicated time of the applied state; 0 if unknown.
    pub time: WallMs,
}

impl Stored {
    /// A replica without stored data, in a new data directory.
    #[must_use]
    pub fn fresh() -> Self {
        Self {
            raft: raft::Restored::fresh(),
            invited: false,
            since: Version::default(),
            time: WallMs(0),
        }
    }

    /// The first members of the `group`, if this replica is one of them. `plan` is the placement
    /// with which the group was made.
    #[must_use]
    pub fn first_members<'a>(
        &self,
        config: &NodeConfig,
        group: GroupId,
        plan: &'a [NodeId],
    ) -> &'a [NodeId] {
        let directory = &config.directory;
        let founder = match group {
            GroupId::MAP => directory.map_founders.contains(&(config.id, directory.id)),
            _ => directory.standing == FoundingRole::Founder,
        };
        if founder && !self.invited && plan.contains(&config.id) {
            plan
        } else {
            &[]
        }
    }
}

/// Reads back every group's log and reconciles it with the storage's applied index. `groups` are
/// all groups that this node may hold. A group without stored data is returned as
/// [fresh](raft::Restored::fresh). A removal that was interrupted is completed.
///
/// A log that does not contain the applied (term, index) is reset to it, durably, before this
/// returns: the storage is ahead only after a snapshot was installed, and the applied index never
/// goes back.
///
/// # Errors
/// `Corrupt` when the log was released beyond what the storage holds; else any error of the
/// ports. A reset of another group may have been written.
pub fn restore(
    log: &dyn ReplicatedLog,
    storage: &dyn Storage,
    groups: impl IntoIterator<Item = GroupId>,
) -> Result<BTreeMap<GroupId, Stored>, PortError> {
    let mut restored = BTreeMap::new();
    for group in groups {
        let origin = storage.origin(group)?;
        if origin == Origin::Cleared {
            erase_log(log, group)?;
            storage.clear(group, Origin::Invited)?;
        }
        let mut raft = match origin {
            Origin::Cleared => raft::Restored::fresh(),
            Origin::Plan | Origin::Invited | Origin::Since(_) => {
                restore_group(log, storage, group)?
            }
        };
        let since = match origin {
            Origin::Since(since) => since,
            Origin::Plan | Origin::Cleared | Origin::Invited => Version::default(),
        };
        if !raft.fresh {
            mark_missing_up_to(&mut raft, since);
        }
        let stored = Stored {
            raft,
            invited: origin != Origin::Plan,
            since,
            time: storage.replicated_time(group)?,
        };
        restored.insert(group, stored);
    }
    Ok(restored)
}

/// Marks the entries that a new replica lacks up to `since`, its leader's last entry at the
/// invitation, as damaged. Until it has them, the replica neither votes nor campaigns. Other nodes
/// may still count on votes and acknowledgements of an earlier replica here.
pub(crate) fn mark_missing_up_to(replica: &mut raft::Restored, since: Version) {
    let state = &mut replica.hard_state;
    if state.term < since.term {
        state.term = since.term;
        state.voted_for = None;
    }
    let (last, up_to) = (replica.last_index(), since.index);
    #[cfg(feature = "mutants")]
    if mutants::empty_replica_votes() {
        return;
    }
    if last >= up_to {
        return;
    }
    match replica.damaged.last_mut() {
        Some(end) if end.from > last => end.up_to = end.up_to.max(up_to),
        _ => replica.damaged.push(raft::IndexRange {
            from: last.next(),
            up_to,
        }),
    }
}

/// The hard state and the start of an erased log.
pub(crate) fn empty_log_state() -> (raft::HardState, Version) {
    (raft::HardState::default(), Version::default())
}

fn erase_log(log: &dyn ReplicatedLog, group: GroupId) -> Result<(), PortError> {
    let (hard_state, at) = empty_log_state();
    log.append(&[PersistRef::reset(group, &hard_state, at)])
}

fn restore_group(
    log: &dyn ReplicatedLog,
    storage: &dyn Storage,
    group: GroupId,
) -> Result<raft::Restored, PortError> {
    let applied = storage.applied(group)?;
    let configuration = storage.configuration(group)?;
    let restored = nori_raft_wal::restore(log, group, applied, configuration);
    #[cfg(feature = "mutants")]
    let restored = restored.map(mutants::one_entry_earlier);
    restored
}

#[cfg(test)]
mod tests;
