//! Gets a read index for all local replicas at once, so that a scan can read them here.
//!
//! A *round* asks each peer for the terms of its replicas. A leader adds its commit index and its
//! voters. This is Raft's ReadIndex (dissertation §6.4), except that the reader counts the majority
//! instead of the leader. It takes one frame to each peer and one back, and wakes no quiesced group.
//!
//! ```text
//! no round ── request ──► Confirming ── every group has ──► Applying ── all applied ──► Confirmed
//!                             │         a read index           │
//!                             └── timeout, or no majority ─────┴── timeout ──► NotServedHere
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
//! No step trusts a clock. A round is only an optimisation: if it fails, scans go to the leaders.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{GroupId, Mono, NodeId, Version};

use super::requests::{Action, Requests};
use super::terms::{local_terms, read_index, stable_voters};
use crate::TrafficClass;
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::membership::bootstrap::Bootstrap;
use crate::membership::liveness::Liveness;
use crate::replicas::{LocalReplica, LocalReplicas};
use crate::response::WorkResult;
use crate::wire::{Item, ReplicaTerm, TermRound, Work};

/// The round in progress, and the requests for the next one.
#[derive(Debug, Default)]
pub(crate) struct TermRounds {
    last_round: u64,
    round: Option<Round>,
    waiting: Vec<PendingId>,
    /// A round has failed, so scans do not ask for another before this time.
    disabled_until: Mono,
}

#[derive(Debug)]
struct Round {
    id: TermRound,
    requests: Vec<PendingId>,
    /// The local replicas that were wanted and eligible when the round began, ascending.
    groups: Vec<GroupId>,
    /// The peers that have not reported yet.
    outstanding: Vec<NodeId>,
    /// At most one per node, this node's first. Each is ascending by group.
    reports: Vec<(NodeId, Vec<ReplicaTerm>)>,
    /// The leader's term and commit index, for a prefix of `groups`.
    read_indexes: Vec<Version>,
    phase: Phase,
    /// The end of the current phase.
    deadline: Mono,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// Some group has no read index yet.
    Confirming,
    /// Waits until each local replica has applied its read index.
    Applying,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    Waiting,
    /// A local Raft has learned a commit index, and must be drained before the round continues.
    RaftAdvanced,
    Confirmed,
    Failed,
}

impl TermRounds {
    /// Adds a request with [`Work::ConfirmGroups`] to the next round.
    pub(crate) fn join(&mut self, id: PendingId) -> Action {
        // Not to the current round, whose reports may be older than the request (step 1).
        self.waiting.push(id);
        Action::Wait
    }

    pub(crate) fn handle_report(&mut self, from: NodeId, id: TermRound, terms: Vec<ReplicaTerm>) {
        // Ignore reports to earlier rounds (step 1), and count no peer twice (step 2).
        if let Some(round) = self.round.as_mut().filter(|round| round.id == id)
            && let Some(position) = round.outstanding.iter().position(|node| *node == from)
        {
            round.outstanding.swap_remove(position);
            round.reports.push((from, terms));
        }
    }

    /// Begins, continues or ends a round. The node calls this once its Rafts are drained. If it returns
    /// `true`, the node drains them again and repeats the call.
    pub(crate) fn advance(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        bootstrap: &Bootstrap,
        liveness: &Liveness,
        requests: &mut Requests,
    ) -> bool {
        let Some(round) = &mut self.round else {
            let has_requests = !self.waiting.is_empty();
            if has_requests {
                self.begin(cx, replicas, bootstrap, liveness, requests);
            }
            return has_requests;
        };
        match round.advance(cx.now, replicas) {
            Progress::RaftAdvanced => return true,
            #[cfg(feature = "mutants")]
            _ if mutants::scans_without_round() => round.confirm_requests(requests),
            Progress::Waiting => return false,
            Progress::Confirmed => round.confirm_requests(requests),
            Progress::Failed => {
                // The next round would probably fail too, so its requests need not wait for it.
                self.disabled_until = cx.now + DISABLED_AFTER_FAILURE;
                for id in round.requests.drain(..).chain(self.waiting.drain(..)) {
                    requests.defer(id, Action::Finish(Ok(WorkResult::NotServedHere)));
                }
            }
        }
        self.round = None;
        true
    }

    /// Whether a round is likely to confirm the local replica of `group`.
    pub(crate) fn may_confirm(
        &self,
        cx: &Context,
        replicas: &LocalReplicas,
        group: GroupId,
    ) -> bool {
        cx.now >= self.disabled_until
            && replicas
                .get(group)
                .is_some_and(|replica| is_eligible(cx, replicas, replica))
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        self.round.as_ref().map(|round| round.deadline)
    }

    fn begin(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        bootstrap: &Bootstrap,
        liveness: &Liveness,
        requests: &Requests,
    ) {
        assert!(self.round.is_none(), "one round runs at a time");
        self.last_round += 1;
        // The boot number keeps a report to an earlier process from matching this round.
        let id = TermRound {
            boot: cx.config.boot,
            number: self.last_round,
        };
        // In a large cluster, fewer groups mean fewer peers.
        let wanted = Vec::from_iter(
            self.waiting
                .iter()
                .filter_map(|id| groups_of(requests, *id)),
        );
        let is_wanted = |group| {
            wanted
                .iter()
                .any(|groups| groups.binary_search(&group).is_ok())
        };
        let mut groups = Vec::new();
        let mut peers = Vec::new();
        for replica in replicas
            .iter()
            .filter(|replica| is_wanted(replica.id) && is_eligible(cx, replicas, replica))
        {
            groups.push(replica.id);
            for voter in stable_voters(replica).unwrap_or_default() {
                if !peers.contains(voter) {
                    peers.push(*voter);
                }
            }
        }
        debug_assert!(groups.is_sorted());
        // Leaving a peer out is safe, since it still counts towards the size of a majority.
        peers.retain(|&node| {
            node != cx.config.id && liveness.may_respond(node) && bootstrap.accepts(node)
        });
        for &node in &peers {
            cx.frames
                .push(node, TrafficClass::Control, &Item::AskTerms(id));
        }
        self.round = Some(Round {
            id,
            requests: core::mem::take(&mut self.waiting),
            read_indexes: Vec::with_capacity(groups.len()),
            groups,
            outstanding: peers,
            reports: alloc::vec![(cx.config.id, local_terms(cx, replicas))],
            phase: Phase::Confirming,
            deadline: cx.now + cx.config.raft.election_timeout_min,
        });
    }
}

impl Round {
    fn advance(&mut self, now: Mono, replicas: &mut LocalReplicas) -> Progress {
        if self.phase == Phase::Confirming {
            while let Some(&group) = self.groups.get(self.read_indexes.len()) {
                match read_index(&self.reports, group) {
                    Some(index) => self.read_indexes.push(index),
                    None if self.outstanding.is_empty() => return Progress::Failed,
                    None => return self.wait(now),
                }
            }
            self.phase = Phase::Applying;
            self.deadline = now + APPLY_TIMEOUT;
        }
        assert_eq!(self.read_indexes.len(), self.groups.len());
        // Step 4. Every group is checked each time, since a replica may have been erased meanwhile.
        let mut is_applied = true;
        let mut has_advanced = false;
        for (&group, read_index) in self.groups.iter().zip(&self.read_indexes) {
            if replicas
                .get(group)
                .is_none_or(|replica| replica.applied.index < read_index.index)
            {
                is_applied = false;
                // A follower would otherwise learn the commit index only from the next heartbeat.
                has_advanced |= replicas.learn_commit(group, read_index.term, read_index.index);
            }
        }
        if is_applied {
            Progress::Confirmed
        } else if has_advanced {
            Progress::RaftAdvanced
        } else {
            self.wait(now)
        }
    }

    fn wait(&self, now: Mono) -> Progress {
        if now < self.deadline {
            Progress::Waiting
        } else {
            Progress::Failed
        }
    }

    fn confirm_requests(&self, requests: &mut Requests) {
        for &id in &self.requests {
            let Some(wanted) = groups_of(requests, id) else {
                continue;
            };
            // A replica may have become ineligible between the request and the round.
            // Both lists ascend, so one pass is enough.
            let mut confirmed = self.groups.iter();
            let response = if wanted
                .iter()
                .all(|group| confirmed.any(|next| next == group))
            {
                WorkResult::Confirmed
            } else {
                WorkResult::NotServedHere
            };
            requests.defer(id, Action::Finish(Ok(response)));
        }
    }
}

/// The groups that a request wants confirmed; `None` if it has timed out.
fn groups_of(requests: &Requests, id: PendingId) -> Option<&[GroupId]> {
    let Work::ConfirmGroups(groups) = &requests.table().get(id)?.work else {
        unreachable!("no other work joins a round");
    };
    Some(groups)
}

/// Responds to a peer's round.
pub(crate) fn send_report(cx: &mut Context, replicas: &LocalReplicas, to: NodeId, id: TermRound) {
    let report = Item::Terms(id, local_terms(cx, replicas));
    cx.frames.push(to, TrafficClass::Control, &report);
}

/// Whether a replica holds clients' keys, and can apply a read index promptly. A single slow replica
/// would fail the whole round.
fn is_eligible(cx: &Context, replicas: &LocalReplicas, replica: &LocalReplica) -> bool {
    let group = replica.id;
    group != GroupId::MAP
        && replica.ready()
        && stable_voters(replica).is_some_and(|voters| voters.contains(&cx.config.id))
        && !replica.raft.is_damaged()
        && !replicas.is_held(group)
        && !replicas.awaits_skip(cx, group)
}

/// If a replica needs longer than this to apply its read index, reading at the leader is faster.
const APPLY_TIMEOUT: Duration = Duration::from_millis(25);
const DISABLED_AFTER_FAILURE: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests;
