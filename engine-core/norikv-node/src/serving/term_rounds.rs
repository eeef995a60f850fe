//! Confirms the leaders of all local replicas at once, so that a scan can read them here.
//!
//! A *round* asks each peer for the terms of its replicas. A leader adds its commit index and its
//! voters. This is Raft's read index (dissertation §6.4), with the reader counting the majority. It
//! takes one frame to each peer and one back, and wakes no group.
//!
//! **Invariant: a request ends well only after a round that began after it arrived.** In that round
//! a majority of each group's voters was still in the term of a leader, and the local replica has
//! applied that leader's commit index.
//!
//! A round is a short cut. If it fails, scans ask the leaders for a while.

use alloc::vec::Vec;
use core::time::Duration;

use nori_raft::Role;
use norikv_protocol::Answer;
use norikv_types::{ErrorKind, GroupId, Mono, NodeId, Version};

use super::requests::{Action, Requests};
use crate::Lane;
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::membership::bootstrap::Founding;
use crate::membership::liveness::Liveness;
use crate::replicas::{LocalReplica, LocalReplicas};
use crate::wire::{Item, ReplicaTerm, TermRound, Work};

/// The round under way, and the requests for the next one.
#[derive(Debug, Default)]
pub(crate) struct TermRounds {
    count: u64,
    round: Option<Round>,
    waiting: Vec<PendingId>,
    /// A round has failed, so none is tried before this time.
    paused_until: Mono,
}

#[derive(Debug)]
struct Round {
    id: TermRound,
    requests: Vec<PendingId>,
    /// Ascending.
    groups: Vec<GroupId>,
    /// The peers that have yet to answer.
    awaited: Vec<NodeId>,
    /// The answers, this node's first.
    answers: Vec<(NodeId, Vec<ReplicaTerm>)>,
    /// The term and the commit index of the first `groups`, as far as they are confirmed.
    confirmed: Vec<Version>,
    deadline: Mono,
}

impl TermRounds {
    /// Whether a round is likely to confirm the local replica of `group`.
    pub(crate) fn serves(&self, cx: &Context, replicas: &LocalReplicas, group: GroupId) -> bool {
        cx.now >= self.paused_until
            && (replicas.get(group)).is_some_and(|it| is_current(cx, replicas, it))
    }

    /// Adds a request with [`Work::ConfirmGroups`] to the next round.
    pub(crate) fn join(&mut self, id: PendingId) {
        self.waiting.push(id);
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        self.round.as_ref().map(|round| round.deadline)
    }

    pub(crate) fn handle_answer(&mut self, from: NodeId, id: TermRound, terms: Vec<ReplicaTerm>) {
        if let Some(round) = self.round.as_mut().filter(|round| round.id == id)
            && let Some(nth) = round.awaited.iter().position(|node| *node == from)
        {
            round.awaited.swap_remove(nth);
            round.answers.push((from, terms));
        }
    }

    /// Takes the next step, once the Rafts are drained. Returns whether there was one.
    pub(crate) fn advance(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        peers: (&Founding, &Liveness),
        requests: &mut Requests,
    ) -> bool {
        let Some(round) = &mut self.round else {
            let has_requests = !self.waiting.is_empty();
            if has_requests {
                self.begin(cx, replicas, peers);
            }
            return has_requests;
        };
        let is_confirmed = round.confirm(cx.now);
        let mut is_applied = is_confirmed;
        if is_confirmed {
            let mut has_committed = false;
            for (&group, at) in round.groups.iter().zip(&round.confirmed) {
                if (replicas.get(group)).is_none_or(|replica| replica.applied.index < at.index) {
                    // The leader would send its commit index only with the next heartbeat.
                    has_committed |= replicas.learn_commit(group, at.term, at.index);
                    is_applied = false;
                }
            }
            if has_committed {
                return true;
            }
        }
        #[cfg(feature = "mutants")]
        let is_applied = is_applied || mutants::scans_without_round();
        let may_succeed = cx.now < round.deadline && (is_confirmed || !round.awaited.is_empty());
        if !is_applied && may_succeed {
            return false;
        }
        if !is_applied {
            self.paused_until = cx.now + PAUSE;
            round.groups.clear();
            round.requests.append(&mut self.waiting);
        }
        round.end(requests);
        self.round = None;
        true
    }

    fn begin(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        (founding, liveness): (&Founding, &Liveness),
    ) {
        self.count += 1;
        let id = TermRound {
            boot: cx.config.boot,
            number: self.count,
        };
        let (mut groups, mut awaited) = (Vec::new(), Vec::new());
        for replica in replicas.iter().filter(|it| is_current(cx, replicas, it)) {
            groups.push(replica.id);
            for voter in voters(replica).unwrap_or_default() {
                if !awaited.contains(voter) {
                    awaited.push(*voter);
                }
            }
        }
        awaited.retain(|&node| {
            let may_answer = !liveness.is_down(node) && !liveness.is_silent(node);
            node != cx.config.id && may_answer && founding.reads(node, Item::TERMS)
        });
        for &node in &awaited {
            cx.frames.push(node, Lane::Control, &Item::AskTerms(id));
        }
        self.round = Some(Round {
            id,
            requests: core::mem::take(&mut self.waiting),
            confirmed: Vec::with_capacity(groups.len()),
            groups,
            awaited,
            answers: alloc::vec![(cx.config.id, terms(cx, replicas))],
            deadline: cx.now + cx.config.raft.election_timeout_min,
        });
    }
}

impl Round {
    /// Confirms as many groups as the answers allow. Returns whether all are confirmed.
    fn confirm(&mut self, now: Mono) -> bool {
        while let Some(&group) = self.groups.get(self.confirmed.len()) {
            let Some(at) = read_index(&self.answers, group) else {
                return false;
            };
            self.confirmed.push(at);
            if self.confirmed.len() == self.groups.len() {
                self.deadline = now + APPLY_TIMEOUT;
            }
        }
        true
    }

    /// Finishes each request, with success if the round has all of its groups.
    fn end(&self, requests: &mut Requests) {
        let has = |asked: &[GroupId]| {
            let mut own = self.groups.iter();
            asked.iter().all(|group| own.any(|own| own == group))
        };
        for &id in &self.requests {
            let action = match requests.table().get(id).map(|pending| &pending.work) {
                Some(Work::ConfirmGroups(asked)) if has(asked) => {
                    Action::Finish(Ok(Answer::Absent))
                }
                _ => Action::refuse(ErrorKind::NotLeader, ""),
            };
            requests.defer(id, action);
        }
    }
}

/// Tells a peer the terms of the local replicas.
pub(crate) fn answer(cx: &mut Context, replicas: &LocalReplicas, to: NodeId, id: TermRound) {
    let terms = Item::Terms(id, terms(cx, replicas));
    cx.frames.push(to, Lane::Control, &terms);
}

/// The replicas that lead, or that would answer a heartbeat of their leader.
fn terms(cx: &Context, replicas: &LocalReplicas) -> Vec<ReplicaTerm> {
    let is_sound = |replica: &&LocalReplica| {
        let raft = &replica.raft;
        raft.leader().is_some() && !raft.is_in_doubt() && !raft.is_damaged()
    };
    let term = |replica: &LocalReplica| {
        // Raft itself is asked, since the replica's copies lag until it is drained.
        let (group, term) = (replica.id, replica.raft.term());
        let leads = replica.raft.role() == Role::Leader
            && replica.applied.term == term
            && !replicas.awaits_skip(cx, group);
        let voters = leads.then(|| voters(replica)).flatten();
        let lead = voters.map(|voters| (replica.raft.commit_index(), voters.to_vec()));
        ReplicaTerm { group, term, lead }
    };
    replicas.iter().filter(is_sound).map(term).collect()
}

/// The term and the commit index of a leader of `group` whose majority is among the `answers`.
fn read_index(answers: &[(NodeId, Vec<ReplicaTerm>)], group: GroupId) -> Option<Version> {
    let replicas = || {
        answers.iter().filter_map(move |(node, terms)| {
            let nth = terms.binary_search_by_key(&group, |replica| replica.group);
            Some((node, &terms[nth.ok()?]))
        })
    };
    replicas().find_map(|(_, &ReplicaTerm { term, ref lead, .. })| {
        let (index, voters) = lead.as_ref()?;
        let agreeing = replicas().filter(|(node, it)| it.term == term && voters.contains(node));
        (agreeing.count() > voters.len() / 2).then_some(Version {
            term,
            index: *index,
        })
    })
}

/// `None` during a change of the voters, which needs two majorities.
fn voters(replica: &LocalReplica) -> Option<&[NodeId]> {
    let members = replica.raft.configuration()?;
    (!members.is_joint()).then(|| members.voters())
}

/// Whether a replica holds keys, and is neither behind its leader's term, damaged nor being filled.
fn is_current(cx: &Context, replicas: &LocalReplicas, replica: &LocalReplica) -> bool {
    let group = replica.id;
    group != GroupId::MAP
        && replica.ready()
        && voters(replica).is_some_and(|voters| voters.contains(&cx.config.id))
        && !(replica.raft.is_damaged()
            || replicas.is_held(group)
            || replicas.awaits_skip(cx, group))
}

/// A replica that needs longer to store and apply what is committed lags.
const APPLY_TIMEOUT: Duration = Duration::from_millis(25);
const PAUSE: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests;
