//! Gets read indexes for local replicas in one round trip, so that reads are served at the node that was asked.
//!
//! A *round* asks peers for the terms of their replicas. A leader adds its commit index and its
//! voters. This is Raft's ReadIndex (dissertation §6.4), except that the reader counts the majority
//! instead of the leader. The requests of one turn share a round. It takes one frame to each peer and
//! one back, and wakes no quiesced group. Rounds overlap, and each request ends on its own.
//!
//! ```text
//! waiting ── the turn ends ──► in a round ── its groups have ──► applying ── all applied ──► confirmed
//!                                  │          read indexes          │
//!                                  └── timeout, or no majority ─────┴── timeout ──► sent to the leaders
//! ```
//!
//! **Invariant: a confirmed replica has applied every entry that its group had committed when the
//! request arrived.** For each group:
//!
//! 1. The round began after the request arrived, so every report in it is newer than the request.
//! 2. A majority of the voters reported the leader's term. Terms never decrease, so no later leader had
//!    been elected when the round began. The order of the reports does not matter.
//! 3. That leader had committed an entry of its own term, so its commit index covers the writes of
//!    earlier leaders too.
//! 4. The local replica has applied its log up to that index.
//!
//! No step trusts a clock. A round is only an optimisation: if a group fails in one, its reads go to its
//! leader for a while.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::cluster_version;
use norikv_types::{GroupId, Mono, NodeId, Version};
use smallvec::SmallVec;

use super::requests::{Action, Requests, Stage};
use super::terms::{local_terms, read_index, stable_voters};
use crate::TrafficClass;
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::membership::bootstrap::Bootstrap;
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::replicas::{LocalReplica, LocalReplicas};
use crate::response::WorkResult;
use crate::wire::{Item, ReplicaTerm, TermRound, Work};

/// The rounds in progress, and the requests before and after them.
///
/// A request may time out or be retried at any time. It counts only while its stage names its round.
#[derive(Debug, Default)]
pub(crate) struct TermRounds {
    /// The number of the last round that has begun.
    last_round: u64,
    /// The requests for the next round.
    waiting: Vec<PendingId>,
    /// By number, and so also by deadline.
    rounds: BTreeMap<u64, Round>,
    applying: Vec<Applying>,
    /// The groups that have failed, each with the time until which their reads join no round.
    disabled_until: BTreeMap<GroupId, Mono>,
}

#[derive(Debug)]
struct Round {
    began: Mono,
    deadline: Mono,
    /// Those that lack a read index.
    requests: Vec<PendingId>,
    /// The peers that have not reported yet.
    outstanding: Vec<NodeId>,
    /// At most one per node, this node's first. Each is ascending by group.
    reports: Vec<(NodeId, Vec<ReplicaTerm>)>,
}

/// A request that waits until the local replicas have applied its read indexes.
#[derive(Debug)]
struct Applying {
    request: PendingId,
    round: u64,
    /// The leader's term and commit index, for each of its groups.
    read_indexes: SmallVec<(GroupId, Version), 1>,
    deadline: Mono,
}

impl TermRounds {
    /// Adds a request to the next round.
    pub(crate) fn join(&mut self, requests: &mut Requests, id: PendingId) -> Action {
        // Not to a round in progress, whose reports may be older than the request (step 1).
        requests.wait_in(id, Stage::Confirming(self.last_round + 1));
        self.waiting.push(id);
        Action::Wait
    }

    pub(crate) fn handle_report(
        &mut self,
        cx: &Context,
        requests: &mut Requests,
        (from, id): (NodeId, TermRound),
        terms: Vec<ReplicaTerm>,
    ) {
        let number = id.number;
        #[cfg(feature = "mutants")]
        let number = mutants::round_of_report(number, self.last_round);
        // A report counts only in its own round (step 1), and no peer counts twice (step 2).
        if let Some(round) = self.rounds.get_mut(&number)
            && id.boot == cx.config.boot
            && let Some(position) = round.outstanding.iter().position(|node| *node == from)
        {
            round.outstanding.swap_remove(position);
            round.reports.push((from, terms));
            self.evaluate(cx.now, requests, number);
        }
    }

    /// Begins a round if requests wait for one, and ends the requests that can end. The node calls this
    /// once its Rafts are drained. If it returns `true`, the node drains them again and repeats the call.
    pub(crate) fn advance(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        peers: Peers<'_>,
        requests: &mut Requests,
    ) -> bool {
        let mut has_advanced = false;
        if !self.waiting.is_empty() {
            self.begin(cx, replicas, peers, requests);
            self.evaluate(cx.now, requests, self.last_round);
            has_advanced = true;
        }
        while let Some((&number, round)) = self.rounds.first_key_value()
            && round.deadline <= cx.now
        {
            self.evaluate(cx.now, requests, number);
            has_advanced = true;
        }
        has_advanced | self.check_applied(cx, replicas, requests)
    }

    /// Whether a round is likely to confirm the local replica of `group`.
    pub(crate) fn may_confirm(
        &self,
        cx: &Context,
        replicas: &LocalReplicas,
        group: GroupId,
    ) -> bool {
        let disabled_until = self.disabled_until.get(&group);
        disabled_until.is_none_or(|until| cx.now >= *until)
            && eligible(cx, replicas, group).is_some()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        let first_round = self.rounds.values().next().map(|round| round.deadline);
        let applying = self.applying.iter().map(|applying| applying.deadline);
        applying.chain(first_round).min()
    }

    fn begin(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        (bootstrap, liveness, map): Peers<'_>,
        requests: &Requests,
    ) {
        self.last_round += 1;
        // The boot number keeps a report to an earlier process from matching this round.
        let id = TermRound {
            boot: cx.config.boot,
            number: self.last_round,
        };
        let wanted = (self.waiting.iter()).flat_map(|it| groups_of(requests, *it, id.number));
        let mut groups = Vec::from_iter(wanted.copied());
        groups.sort_unstable();
        groups.dedup();
        // Leaving a peer out is safe, since it still counts towards the size of a majority.
        let may_report = |node: &NodeId| liveness.may_respond(*node) && bootstrap.accepts(*node);
        let mut questions = BTreeMap::<NodeId, Vec<GroupId>>::new();
        for replica in groups.iter().filter_map(|group| replicas.get(*group)) {
            for node in voters_to_ask(cx, replica).filter(may_report) {
                questions.entry(node).or_default().push(replica.id);
            }
        }
        let round = Round {
            began: cx.now,
            deadline: cx.now + cx.config.raft.election_timeout_min,
            requests: core::mem::take(&mut self.waiting),
            outstanding: Vec::from_iter(questions.keys().copied()),
            reports: alloc::vec![(cx.config.id, local_terms(cx, replicas, &groups))],
        };
        self.rounds.insert(id.number, round);
        let version = map.serving_version(cx, bootstrap);
        for (node, groups) in questions {
            let question = if version >= cluster_version::GROUP_TERMS {
                Item::AskGroupTerms(id, groups)
            } else {
                Item::AskTerms(id)
            };
            cx.frames.push(node, TrafficClass::Control, &question);
        }
    }

    /// Passes on the requests of a round that have their read indexes, and fails the others if it is over.
    fn evaluate(&mut self, now: Mono, requests: &mut Requests, number: u64) {
        let round = self.rounds.get_mut(&number).expect("it is in progress");
        let is_over = round.outstanding.is_empty() || round.deadline <= now;
        // Going to the leader would take two more round trips, so wait at least as long.
        let deadline = now + APPLY_TIMEOUT_MIN.max(now.since(round.began) * 2);
        round.requests.retain(|&request| {
            let groups = groups_of(requests, request, number);
            if groups.is_empty() {
                return false;
            }
            let confirmed = |group: &GroupId| {
                let index = read_index(&round.reports, *group);
                #[cfg(feature = "mutants")]
                let index = (mutants::scans_without_round().then(Version::default)).or(index);
                Some((*group, index?))
            };
            if let Some(read_indexes) = groups.iter().map(confirmed).collect() {
                self.applying.push(Applying {
                    request,
                    round: number,
                    read_indexes,
                    deadline,
                });
                return false;
            }
            if is_over {
                let failed = groups.iter().filter(|group| confirmed(group).is_none());
                (self.disabled_until).extend(failed.map(|group| (*group, now + DISABLED_FOR)));
                end(requests, request, Outcome::Failed);
            }
            !is_over
        });
        if round.requests.is_empty() {
            self.rounds.remove(&number);
        }
    }

    /// Step 4. Returns whether a request has ended, or a Raft has learned a commit index.
    fn check_applied(
        &mut self,
        cx: &Context,
        replicas: &mut LocalReplicas,
        requests: &mut Requests,
    ) -> bool {
        let mut has_advanced = false;
        self.applying.retain(|applying| {
            if groups_of(requests, applying.request, applying.round).is_empty() {
                return false;
            }
            let (mut is_applied, mut has_failed) = (true, false);
            // Every group is checked each time, since a replica may have been erased meanwhile.
            for &(group, Version { term, index }) in &applying.read_indexes {
                let is_behind = eligible(cx, replicas, group).map(|it| it.applied.index < index);
                #[cfg(feature = "mutants")]
                let is_behind = is_behind.map(|it| it && !mutants::reads_before_applied());
                match is_behind {
                    Some(false) => {}
                    Some(true) if cx.now < applying.deadline => {
                        is_applied = false;
                        // A follower would otherwise learn the commit index only from the next heartbeat.
                        has_advanced |= replicas.learn_commit(group, term, index);
                    }
                    Some(true) | None => {
                        has_failed = true;
                        self.disabled_until.insert(group, cx.now + DISABLED_FOR);
                    }
                }
            }
            let outcome = match (has_failed, is_applied) {
                (true, _) => Outcome::Failed,
                (false, true) => Outcome::Confirmed,
                (false, false) => return true,
            };
            end(requests, applying.request, outcome);
            has_advanced = true;
            false
        });
        has_advanced
    }
}

/// What decides which peers are asked, and how.
type Peers<'a> = (&'a Bootstrap, &'a Liveness, &'a MapCopy);

#[derive(Clone, Copy)]
enum Outcome {
    Confirmed,
    Failed,
}

/// Responds to a peer's round, for the `groups` that it names, or else for all.
pub(crate) fn send_report(
    cx: &mut Context,
    replicas: &LocalReplicas,
    (to, id): (NodeId, TermRound),
    groups: Option<Vec<GroupId>>,
) {
    let groups = groups.unwrap_or_else(|| Vec::from_iter(replicas.iter().map(|it| it.id)));
    let report = Item::Terms(id, local_terms(cx, replicas, &groups));
    cx.frames.push(to, TrafficClass::Control, &report);
}

/// The groups that a request wants confirmed; none if it no longer waits for `round`.
fn groups_of(requests: &Requests, id: PendingId, round: u64) -> &[GroupId] {
    let pending = requests.table().get(id);
    let Some(pending) = pending.filter(|it| it.stage == Stage::Confirming(round)) else {
        return &[];
    };
    if let Work::ConfirmGroups(groups) = &pending.work {
        groups
    } else {
        core::slice::from_ref(&pending.group)
    }
}

/// A scan gets the outcome, and a read of one group continues by itself.
fn end(requests: &mut Requests, id: PendingId, outcome: Outcome) {
    let is_for_scan = matches!(requests.table()[id].work, Work::ConfirmGroups(_));
    let action = match (outcome, is_for_scan) {
        (Outcome::Confirmed, true) => Action::Finish(Ok(WorkResult::Confirmed)),
        (Outcome::Failed, true) => Action::Finish(Ok(WorkResult::NotServedHere)),
        (Outcome::Confirmed, false) => Action::Read,
        // Its group is disabled now, so it takes the way through the leader.
        (Outcome::Failed, false) => Action::Resume,
    };
    requests.defer(id, action);
}

/// The peers whose reports can confirm a replica. Only the leader is needed if the two are a majority.
fn voters_to_ask<'a>(
    cx: &Context,
    replica: &'a LocalReplica,
) -> impl Iterator<Item = NodeId> + use<'a> {
    let (own, voters) = (cx.config.id, stable_voters(replica).unwrap_or_default());
    let only = (replica.leader()).filter(|leader| *leader != own && voters.len() <= 3);
    let is_needed = move |node: &NodeId| *node != own && only.is_none_or(|only| only == *node);
    voters.iter().copied().filter(is_needed)
}

/// The local replica of `group`, if it holds clients' keys and can apply a read index promptly.
fn eligible<'a>(
    cx: &Context,
    replicas: &'a LocalReplicas,
    group: GroupId,
) -> Option<&'a LocalReplica> {
    replicas.get(group).filter(|replica| {
        group != GroupId::MAP
            && replica.ready()
            && stable_voters(replica).is_some_and(|voters| voters.contains(&cx.config.id))
            && !replica.raft.is_damaged()
            && !replicas.is_held(group)
            && !replicas.awaits_skip(cx, group)
    })
}

/// If a replica needs longer than this to apply its read index, reading at a nearby leader is faster.
const APPLY_TIMEOUT_MIN: Duration = Duration::from_millis(25);
/// The next round would probably fail too, so the group's reads do not wait for one for this long.
const DISABLED_FOR: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests;
