//! Reconciles a group's log with its state machine at a restart.

use alloc::format;
use alloc::vec::Vec;

use nori_raft::{Configuration, HardState, Restored, SnapshotMeta};
use norikv_types::{GroupId, LogIndex, Version};

use crate::{GroupLog, PersistRef, PortError, PortErrorKind, ReplicatedLog};

/// The state from which the replica of `group` starts. Call it before the group's first write.
///
/// `applied` and `configuration` are the last entry and the last configuration that the state
/// machine holds durably. A log that lacks `applied` is reset to it: a crash interrupted the
/// installation of a snapshot.
///
/// # Errors
/// `Corrupt` if the log was released beyond `applied`; else any error of the log.
pub fn restore(
    log: &dyn ReplicatedLog,
    group: GroupId,
    applied: Version,
    configuration: Option<Configuration>,
) -> Result<Restored, PortError> {
    let Some(mut group_log) = log.restore(group)?.filter(|it| !it.is_empty()) else {
        if applied.index == LogIndex(0) {
            return Ok(Restored::fresh());
        }
        let empty = GroupLog {
            hard_state: HardState::default(),
            start: Version::default(),
            entries: Vec::new(),
            damaged: Vec::new(),
            is_doubtful: false,
        };
        return reset(log, group, empty, applied, configuration);
    };
    if applied.index < group_log.start.index {
        return Err(PortError::new(
            PortErrorKind::Corrupt,
            format!(
                "the log of {group} is released up to {}, but the storage holds only {}",
                group_log.start.index, applied.index
            ),
        ));
    }
    if skip_applied(&mut group_log, applied) {
        log.begin_behind(group, applied)?;
    }
    if !contains(&group_log, applied) {
        return reset(log, group, group_log, applied, configuration);
    }
    // The commit index is a lower bound that may lag behind what was applied.
    group_log.hard_state.commit_index = group_log.hard_state.commit_index.max(applied.index);
    Ok(Restored {
        hard_state: group_log.hard_state,
        snapshot: SnapshotMeta {
            index: group_log.start.index,
            term: group_log.start.term,
        },
        applied: applied.index,
        configuration,
        entries: group_log.entries,
        damaged: group_log.damaged,
        amnesia: group_log.is_doubtful,
        fresh: false,
    })
}

fn reset(
    log: &dyn ReplicatedLog,
    group: GroupId,
    group_log: GroupLog,
    applied: Version,
    configuration: Option<Configuration>,
) -> Result<Restored, PortError> {
    let mut hard_state = group_log.hard_state;
    if applied.term > hard_state.term {
        hard_state.term = applied.term;
        hard_state.voted_for = None;
    }
    hard_state.commit_index = applied.index;
    log.append(&[PersistRef::reset(group, &hard_state, applied)])?;
    Ok(Restored {
        hard_state,
        snapshot: SnapshotMeta {
            index: applied.index,
            term: applied.term,
        },
        applied: applied.index,
        configuration,
        entries: Vec::new(),
        damaged: Vec::new(),
        amnesia: group_log.is_doubtful,
        fresh: false,
    })
}

/// Skips damaged entries that are already applied: the log is taken to begin after the applied
/// index. Returns whether it did.
fn skip_applied(group_log: &mut GroupLog, applied: Version) -> bool {
    let lacks = (group_log.damaged.first()).is_some_and(|range| range.from <= applied.index);
    let reached = group_log.entries.last().map(|entry| entry.index);
    let reached = reached.max(group_log.damaged.last().map(|range| range.up_to));
    if !lacks || reached < Some(applied.index) {
        return false;
    }
    let at = (group_log.entries).binary_search_by_key(&applied.index, |entry| entry.index);
    let entry = at.ok().and_then(|at| group_log.entries.get(at));
    if entry.is_some_and(|entry| entry.term != applied.term) {
        return false;
    }
    group_log.start = applied;
    group_log
        .entries
        .retain(|entry| entry.index > applied.index);
    group_log
        .damaged
        .retain(|range| range.up_to > applied.index);
    if let Some(first) = group_log.damaged.first_mut() {
        first.from = first.from.max(applied.index.next());
    }
    true
}

fn contains(log: &GroupLog, version: Version) -> bool {
    if version.index == log.start.index {
        return version == log.start;
    }
    log.entries
        .binary_search_by_key(&version.index, |entry| entry.index)
        .is_ok_and(|at| {
            log.entries
                .get(at)
                .is_some_and(|entry| entry.version() == version)
        })
}
