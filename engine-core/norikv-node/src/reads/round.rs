//! Sends one step to every node, and collects their reports.
//!
//! **Invariant: a round succeeds only if it has, for each of its groups, a view with every entry that was
//! committed when the round began.** The reports' terms give a read index, as in a
//! [term round](crate::serving::term_rounds), and some node's view has reached it. So a round needs a leader
//! and a majority in its own groups, and nothing else.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::Failure;
use norikv_types::{GroupId, Mono, NodeId};

use super::Env;
use crate::base::ids::RoundId;
use crate::ports::inspection::{GroupView, find};
use crate::response::WorkResult;
use crate::serving::requests::{Client, PendingRequest};
use crate::serving::terms::read_index;
use crate::wire::{ReplicaTerm, Step, Visit, Work};

#[derive(Debug)]
pub(super) struct Round {
    /// The groups that have no linearizable view yet.
    unconfirmed: Vec<GroupId>,
    /// The groups that should have a view on a majority of their voters, and do not yet.
    scarce: Vec<GroupId>,
    /// The number of nodes without a result.
    outstanding: usize,
    terms: Vec<(NodeId, Vec<ReplicaTerm>)>,
    findings: Findings,
    /// The failure of a node that has waited for a lock.
    locked: Option<Failure>,
}

/// What the nodes have reported in time.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) began: Mono,
    /// Each list ascends by group.
    pub(super) views: Vec<(NodeId, Vec<GroupView>)>,
    /// The positions of the checks that have failed at some node.
    pub(super) conflicts: Vec<u32>,
}

/// Why a round or an attempt has failed.
#[derive(Debug, Clone)]
pub(super) enum Obstacle {
    /// The keys were written or locked meanwhile.
    Changed,
    /// A lock on one of them has outlasted the round.
    Locked(Failure),
    /// These groups had no leader with a majority.
    Unconfirmed(Vec<GroupId>),
}

impl Round {
    pub(super) fn begin(
        env: &mut Env<'_>,
        id: RoundId,
        groups: Vec<GroupId>,
        timeout: Duration,
        step: impl Fn(NodeId) -> Step,
    ) -> Self {
        let outstanding = visit_all(env, Client::Round(id), &groups, timeout, step);
        Self {
            unconfirmed: groups,
            scarce: Vec::new(),
            outstanding,
            terms: Vec::with_capacity(outstanding),
            findings: Findings {
                began: env.cx.now,
                ..Findings::default()
            },
            locked: None,
        }
    }

    /// Makes it wait for views on a majority of each group's voters, for as long as a node may yet report one.
    pub(super) fn awaiting_majorities(mut self) -> Self {
        self.scarce.clone_from(&self.unconfirmed);
        self
    }

    /// Adds the result of a node. Returns the round's own result, once it has one.
    pub(super) fn add(
        &mut self,
        node: NodeId,
        result: Result<WorkResult, Failure>,
    ) -> Option<Result<Findings, Obstacle>> {
        self.outstanding -= 1;
        match result {
            Ok(WorkResult::Report(report)) => {
                self.terms.push((node, report.terms));
                self.findings.views.push((node, report.views));
                self.findings.conflicts.extend(report.conflicts);
                self.unconfirmed.retain(|&group| {
                    let newest = self.findings.newest(group);
                    let read_index = newest.and_then(|_| read_index(&self.terms, group));
                    newest
                        .zip(read_index)
                        .is_none_or(|(view, read_index)| view.applied.index < read_index.index)
                });
                self.scarce.retain(|&group| {
                    let leaders = self.terms.iter().filter_map(|(_, terms)| {
                        find(terms, group, |replica| replica.group)?.lead.as_ref()
                    });
                    let voter_count = leaders.map(|(_, voters)| voters.len()).max();
                    voter_count
                        .is_none_or(|count| self.findings.views_of(group).count() <= count / 2)
                });
            }
            Err(failure) if failure.is_locked() => self.locked = Some(failure),
            Ok(_) | Err(_) => {}
        }
        if self.unconfirmed.is_empty() && (self.scarce.is_empty() || self.outstanding == 0) {
            return Some(Ok(core::mem::take(&mut self.findings)));
        }
        (self.outstanding == 0).then(|| {
            let unconfirmed = Obstacle::Unconfirmed(core::mem::take(&mut self.unconfirmed));
            Err(self.locked.take().map_or(unconfirmed, Obstacle::Locked))
        })
    }
}

impl Findings {
    /// Each node's view of `group`.
    pub(super) fn views_of(&self, group: GroupId) -> impl Iterator<Item = (NodeId, &GroupView)> {
        let views = self.views.iter();
        views.filter_map(move |(node, views)| Some((*node, find(views, group, GroupView::group)?)))
    }

    /// It also has the group's latest time.
    pub(super) fn newest(&self, group: GroupId) -> Option<&GroupView> {
        let views = self.views_of(group).map(|(_, view)| view);
        views.max_by_key(|view| view.applied.index)
    }
}

/// Starts a visit to each node, and returns their number.
pub(super) fn visit_all(
    env: &mut Env<'_>,
    client: Client,
    groups: &[GroupId],
    timeout: Duration,
    step: impl Fn(NodeId) -> Step,
) -> usize {
    let (cx, members) = (&*env.cx, env.routes.map.nodes());
    // This node comes last, so that the others work at the same time. It may not be in its own map yet.
    let peers = members.iter().copied().filter(|node| *node != cx.config.id);
    let mut count = 0;
    for node in peers.chain([cx.config.id]) {
        let visit = Visit {
            node,
            groups: groups.to_vec(),
            step: step(node),
        };
        let work = Work::Visit(Box::new(visit));
        let request = PendingRequest::new(GroupId(0), work, client, cx.now + timeout);
        env.requests.start_later(cx, request);
        count += 1;
    }
    count
}

/// How long a round waits for a lost message, a lock, or a leader that has died unnoticed. It is a multiple of the
/// `usual` time, and doubles with each of its read's `retries`.
pub(super) fn timeout(usual: Option<Duration>, retries: u32) -> Duration {
    let first = usual.map_or(TIMEOUT_MAX, |usual| (usual * 10).max(TIMEOUT_MIN));
    (first * (1 << retries.min(3))).min(TIMEOUT_MAX)
}

const TIMEOUT_MIN: Duration = Duration::from_millis(250);
/// It covers a relay over the slowest links.
pub(super) const TIMEOUT_MAX: Duration = Duration::from_secs(2);
