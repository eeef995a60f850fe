//! Derives a read index from the terms that the nodes report. [`term_rounds`](super::term_rounds) explains why
//! that is safe.

use alloc::vec::Vec;

use nori_raft::Role;
use norikv_types::{GroupId, NodeId, Version};

use crate::base::context::Context;
use crate::replicas::{LocalReplica, LocalReplicas};
use crate::wire::ReplicaTerm;

/// The terms of those replicas of `groups` that lead, or that would acknowledge a heartbeat of their leader.
pub(crate) fn local_terms(
    cx: &Context,
    replicas: &LocalReplicas,
    groups: &[GroupId],
) -> Vec<ReplicaTerm> {
    let mut terms = Vec::with_capacity(groups.len());
    for replica in groups.iter().filter_map(|group| replicas.get(*group)) {
        // Ask Raft itself: the replica's cached role and term lag until it is drained.
        let raft = &replica.raft;
        // A replica that has lost state may have forgotten a vote in a later term.
        if raft.leader().is_none() || raft.is_in_doubt() || raft.is_damaged() {
            continue;
        }
        // An applied entry of its own term is also committed.
        let is_established_leader = raft.role() == Role::Leader
            && replica.applied.term == raft.term()
            && !replicas.awaits_skip(cx, replica.id);
        let voters = stable_voters(replica).filter(|_| is_established_leader);
        terms.push(ReplicaTerm {
            group: replica.id,
            term: raft.term(),
            lead: voters.map(|voters| (raft.commit_index(), voters.into())),
        });
    }
    terms
}

/// The term and the commit index of a leader of `group` whose term a majority has reported.
pub(crate) fn read_index(
    reports: &[(NodeId, Vec<ReplicaTerm>)],
    group: GroupId,
) -> Option<Version> {
    let replicas = reports.iter().filter_map(|(node, terms)| {
        let position = terms.binary_search_by_key(&group, |replica| replica.group);
        Some((node, &terms[position.ok()?]))
    });
    // A deposed leader may report too, so try each that claims to lead.
    replicas.clone().find_map(|(_, leader)| {
        // Count the leader's voters. The local replica's configuration may be out of date.
        let (commit_index, voters) = leader.lead.as_ref()?;
        let agreeing = replicas
            .clone()
            .filter(|(node, replica)| replica.term == leader.term && voters.contains(node));
        // Not `MajorityQuorum`, for which a peer's empty list of voters would be a majority.
        (agreeing.count() > voters.len() / 2).then_some(Version {
            term: leader.term,
            index: *commit_index,
        })
    })
}

/// `None` in a joint configuration, which would need two majorities.
pub(crate) fn stable_voters(replica: &LocalReplica) -> Option<&[NodeId]> {
    let configuration = replica.raft.configuration()?;
    (!configuration.is_joint()).then(|| configuration.voters())
}
