//! A leader never overwrites or deletes entries of its log (Raft §5.3, leader append-only). It
//! commits by counting replicas only for entries of its own term (Raft §5.4.2).

use nori_raft::{Configuration, Payload, Persist};
use norikv_types::{GroupId, LogIndex, NodeId, Version};

use super::recovered::Replica;
use crate::cluster::Violation;

/// Checks that a leader's write only appends. Call this before the write is recorded.
pub(super) fn only_appends(
    node: NodeId,
    group: GroupId,
    replica: &Replica,
    persist: &Persist,
) -> Result<(), Violation> {
    let Some(term) = leader_term(replica) else {
        return Ok(());
    };
    let deposed = persist.hard_state.is_some_and(|own| own.term > term);
    let from = persist.entries.first().map(|entry| entry.index);
    match from {
        Some(from) if !deposed && from <= replica.issued.last().index => {
            Err(Violation::LeaderOverwrote {
                node,
                group,
                term,
                from,
            })
        }
        _ => Ok(()),
    }
}

/// Checks the entry to which a leader's commit index moved.
pub(super) fn commits_own_term(
    node: NodeId,
    group: GroupId,
    replica: &Replica,
    commit_index: LogIndex,
) -> Result<(), Violation> {
    let Some(term) = leader_term(replica) else {
        return Ok(());
    };
    match replica.issued.term_at(commit_index) {
        Some(own) if own < term => Err(Violation::CommittedOldTerm {
            node,
            group,
            term,
            committed: Version {
                term: own,
                index: commit_index,
            },
        }),
        _ => Ok(()),
    }
}

/// The configurations that a leader appends, with their indexes.
pub(super) fn appended<'a>(
    replica: &Replica,
    persist: &'a Persist,
) -> impl Iterator<Item = (LogIndex, &'a Configuration)> {
    let leads = leader_term(replica).is_some_and(|term| {
        let deposed = persist.hard_state.is_some_and(|own| own.term > term);
        !deposed
    });
    let entries = persist.entries.iter().filter(move |_| leads);
    entries.filter_map(|entry| match &entry.payload {
        Payload::Configuration(own) => Some((entry.index, &**own)),
        _ => None,
    })
}

/// Checks the membership changes that a leader appends. Call this before they are recorded.
pub(super) fn check_membership_change(
    node: NodeId,
    group: GroupId,
    replica: &Replica,
    persist: &Persist,
) -> Result<(), Violation> {
    let Some(term) = leader_term(replica) else {
        return Ok(());
    };
    if persist.hard_state.is_some_and(|own| own.term > term) {
        return Ok(());
    }
    let (committed, commits) = (replica.committed, replica.commits);
    let configurations = &replica.configurations;
    configurations.check_leader(node, group, &persist.entries, committed, commits)
}

/// The entry at `commit_index` if the replica is a leader, which commits it by counting replicas.
pub(super) fn committed_by_counting(replica: &Replica, commit_index: LogIndex) -> Option<Version> {
    leader_term(replica)?;
    let term = replica.issued.term_at(commit_index)?;
    Some(Version {
        term,
        index: commit_index,
    })
}

/// The term in which the replica leads. `None` if it is not a leader or has seen a later term.
fn leader_term(replica: &Replica) -> Option<norikv_types::Term> {
    replica
        .leads
        .filter(|term| *term == replica.issued_hard_state().term)
}
