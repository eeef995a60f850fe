//! A node's half of [consistent reads](crate::reads): routes each [`Visit`] to its node, and serves it there.
//!
//! ```text
//! arrival: note the terms ──► AwaitsApply ──► Reading ── no reason to wait ──► Report
//!                                  ▲             │
//!                                  └─────────────┘ Settle: a lock, or a value that is due to expire
//! ```
//!
//! **Invariant: a report's view of a group that is led here has every entry up to the commit index in its
//! terms.** The reader checks this again, since the replica may be erased meanwhile.
//!
//! A visit is sent once. If its node cannot be reached it ends with [`WorkResult::NotServedHere`], and the
//! reader does without that node.

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::ControlFlow::Break;
use core::time::Duration;

use norikv_placement::Tenant;
use norikv_protocol::{Failure, MemberState, Page, Response};
use norikv_types::{GroupId, LogIndex, Mono, NodeId, WallMs};

use super::pending::{Client, Stage};
use super::{Action, PendingRequest, Requests};
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::membership::liveness::Liveness;
use crate::ports::inspection::{Check, Inspected, KeySet, find};
use crate::ports::{Inspection, PinnedQuery, Query, QueryResult};
use crate::replicas::LocalReplicas;
use crate::response::WorkResult;
use crate::serving::limits::share_bytes;
use crate::serving::terms::local_terms;
use crate::state_machine::remaining_range;
use crate::wire::{PinnedPage, ReplicaTerm, Report, Step, Visit, Work};

/// What a step of a round has noted at its arrival.
#[derive(Debug)]
pub(super) struct Arrival {
    terms: Vec<ReplicaTerm>,
    /// The groups that are led here, each with the index that it must apply.
    led: Vec<(GroupId, LogIndex)>,
    /// The time of each of those for a `Settle`. Later timers do not delay it.
    timers_until: Vec<(GroupId, WallMs)>,
    /// Until then a `Pin` waits for its followers.
    followers_deadline: Mono,
    has_ticked: bool,
}

impl Requests {
    /// Starts a visit if it is for `node`, or else passes it on.
    pub(super) fn dispatch_visit(
        &mut self,
        cx: &Context,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        (id, node): (PendingId, NodeId),
    ) -> Action {
        if node == cx.config.id {
            return self.arrive(cx, replicas, id);
        }
        let is_relayed = matches!(self.table[id].client, Client::Peer { .. });
        let is_suspect = self
            .unresponsive
            .get(&node)
            .is_some_and(|until| cx.now < *until);
        let direct = if liveness.may_respond(node) {
            Action::Forward(node)
        } else {
            Action::UNREACHED
        };
        if is_relayed || liveness.may_respond(node) && !is_suspect {
            return direct;
        }
        // If only the link is cut, the node may still lead, and gossip reports it as alive.
        let alive = liveness.nodes_in(&[MemberState::Alive]);
        let is_relay = |relay: &NodeId| {
            alive.contains(&node)
                && ![node, cx.config.id].contains(relay)
                && liveness.may_respond(*relay)
        };
        let relays = Vec::from_iter(alive.iter().copied().filter(is_relay));
        // A relay may be cut off too, so each round tries another.
        let nth = (cx.now.as_nanos() / 1_000_000).checked_rem(relays.len() as u64);
        let relay = nth.and_then(|nth| relays.get(usize::try_from(nth).ok()?));
        relay.map_or(direct, |relay| Action::Forward(*relay))
    }

    /// Notes that a visit has timed out on its way through `via`. A link may lose frames without any sign, so the
    /// next visits to its node take the other way.
    pub(super) fn note_unanswered(
        &mut self,
        now: Mono,
        pending: &PendingRequest,
        (node, via): (NodeId, NodeId),
    ) {
        if now.since(pending.started) < SUSPECT_AFTER {
            return;
        }
        if via == node {
            self.unresponsive.insert(node, now + RELAY_TIME);
        } else {
            self.unresponsive.remove(&node);
        }
    }

    /// Looks a visit up, once its replicas have applied what it needs.
    pub(super) fn read_visit(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        id: PendingId,
    ) -> Action {
        let pending = &self.table[id];
        // A timer may have ended the wait.
        if let (Stage::AwaitsApply(index), Some(replica)) =
            (pending.stage, replicas.get_mut(pending.group))
        {
            replica.reads.remove(&(index, id));
        }
        let visit = visit_of(pending);
        if let Step::Page(page) = &visit.step {
            let (page, groups) = (page.clone(), visit.groups.clone());
            return match self.pinned_query(cx, page, &groups) {
                Some(query) => self.reserve_and_look_up(cx, id, query),
                #[cfg(feature = "mutants")]
                None if let Some(query) =
                    mutants::live_page(visit_of(&self.table[id]), |group| {
                        replicas.contains(group)
                    }) =>
                {
                    self.reserve_and_look_up(cx, id, query)
                }
                None => self.end_visit(id, Ok(Response::Page(Page::default()).into())),
            };
        }
        let arrival = pending.waits.arrival.as_deref().expect("it has arrived");
        let is_behind = |&&(group, index): &&(GroupId, LogIndex)| {
            (replicas.get(group)).is_some_and(|replica| replica.applied.index < index)
        };
        let mut awaited = arrival.led.iter().find(is_behind).copied();
        let mut groups = Vec::from_iter(arrival.led.iter().map(|(group, _)| *group));
        if let Step::Pin {
            positions,
            tenant: Some(_),
            ..
        } = &visit.step
        {
            for &(group, position) in positions {
                let is_sound = !replicas.awaits_skip(cx, group) && !replicas.is_catching_up(group);
                let Some(replica) = replicas.get(group).filter(|_| is_sound) else {
                    continue;
                };
                let has_reached = replica.applied.index >= position.index;
                #[cfg(feature = "mutants")]
                let has_reached = has_reached || mutants::pins_below_position();
                let lags = || {
                    replicas.is_held(group) || self.admission.storage.delays_reads(cx.now, replica)
                };
                if has_reached {
                    groups.push(group);
                } else if cx.now < arrival.followers_deadline && !lags() {
                    awaited = awaited.or(Some((group, position.index)));
                }
            }
            groups.sort_unstable();
            groups.dedup();
        }
        if let Some((group, index)) = awaited {
            let deadline = arrival.followers_deadline;
            if cx.now < deadline {
                self.table.set_timer(deadline, id);
            }
            return self.await_index(replicas, id, group, index);
        }
        let checks = match &visit.step {
            Step::Settle { keys, .. } | Step::Pin { keys, .. } => {
                vec![Check::of_locks(keys.clone())]
            }
            Step::Validate { checks, .. } => checks.clone(),
            Step::Page(_) | Step::Lease { .. } => unreachable!("these are no steps of a round"),
        };
        if groups.is_empty() || checks.is_empty() {
            return self.report(cx, replicas, id, Inspected::default());
        }
        let inspection = Inspection {
            groups,
            checks,
            timers_until: arrival.timers_until.clone(),
            pins: matches!(
                visit.step,
                Step::Pin {
                    tenant: Some(_),
                    ..
                }
            ),
        };
        self.reserve_and_look_up(cx, id, Query::Inspect(Box::new(inspection)))
    }

    pub(super) fn handle_visit_lookup(
        &mut self,
        cx: &Context,
        replicas: &mut LocalReplicas,
        id: PendingId,
        result: Result<QueryResult, Failure>,
    ) -> Action {
        let (inspected, holders) = match result {
            Ok(QueryResult {
                response: WorkResult::Inspected(inspected),
                holders,
                ..
            }) => (inspected, holders),
            result => return self.end_visit(id, result.map(|found| found.response)),
        };
        let pending = &mut self.table[id];
        if matches!(visit_of(pending).step, Step::Settle { .. }) {
            let arrival = pending.waits.arrival.as_mut().expect("it has arrived");
            if !core::mem::replace(&mut arrival.has_ticked, true) {
                for &group in &inspected.overdue {
                    self.start_later(cx, PendingRequest::internal_tick(cx, group));
                }
            }
            if let Some(&group) = inspected.overdue.first() {
                let view = find(&inspected.views, group, |view| view.group());
                let next = view.expect("it was inspected").applied.index.next();
                return self.await_index(replicas, id, group, next);
            }
            if let Break(action) = self.wait_for_locks(cx, replicas, id, &holders) {
                return action;
            }
        }
        self.report(cx, replicas, id, *inspected)
    }

    fn arrive(&mut self, cx: &Context, replicas: &mut LocalReplicas, id: PendingId) -> Action {
        let visit = visit_of(&self.table[id]);
        let mut is_paused = false;
        match &visit.step {
            Step::Page(_) => return Action::Read,
            Step::Lease { id, tenant, change } => {
                (self.pins).change_lease(cx, (*id, Tenant::from_bytes(*tenant)), *change);
                return Action::Finish(Ok(Response::Absent.into()));
            }
            Step::Settle {
                keys,
                pause: Some(pause),
            } => {
                let until = cx.now + Duration::from_millis(pause.limit_ms.into());
                self.range_pauses.begin(pause.attempt, keys, until);
                is_paused = true;
            }
            Step::Pin { positions, .. } => {
                // A follower would otherwise learn the commit index only from the next heartbeat.
                for (group, position) in positions {
                    replicas.learn_commit(*group, position.term, position.index);
                }
            }
            Step::Validate {
                ending: Some(ending),
                ..
            } => {
                self.pins.end_attempt(cx, ending);
            }
            Step::Settle { .. } | Step::Validate { .. } => {}
        }
        let terms = local_terms(cx, replicas, &visit.groups);
        let needed_index = |term: &ReplicaTerm| {
            let (commit_index, _) = term.lead.as_ref()?;
            // A paused range stops changing only once the earlier proposals are applied.
            let replica = replicas.get(term.group).filter(|_| is_paused);
            Some((
                term.group,
                replica.map_or(*commit_index, |replica| replica.raft.status().last.index),
            ))
        };
        let led = Vec::from_iter(terms.iter().filter_map(needed_index));
        let settled = led
            .iter()
            .filter(|_| matches!(visit.step, Step::Settle { .. }));
        let timers_until = settled
            .map(|(group, _)| (*group, replicas.time_of(cx, *group)))
            .collect();
        let is_pin = matches!(visit.step, Step::Pin { .. });
        self.table[id].waits.arrival = Some(Box::new(Arrival {
            terms,
            led,
            timers_until,
            followers_deadline: if is_pin {
                cx.now + FOLLOWER_WAIT_MAX
            } else {
                cx.now
            },
            has_ticked: false,
        }));
        Action::Read
    }

    fn report(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        id: PendingId,
        inspected: Inspected,
    ) -> Action {
        let Inspected {
            mut views,
            conflicts,
            pinned,
            ..
        } = inspected;
        for clock in views.iter_mut().map(|view| &mut view.clock) {
            clock.offset_ms = replicas.offset_of(cx, clock.group).ms();
        }
        let pending = &mut self.table[id];
        let terms = pending.waits.arrival.take().expect("it has arrived").terms;
        if let (
            Step::Pin {
                attempt,
                tenant: Some(tenant),
                keys,
                positions,
            },
            Some(view),
        ) = (&visit_of(pending).step, pinned)
        {
            views.retain(|view| {
                let position = find(positions, view.group(), |(group, _)| *group);
                let has_reached = position.is_some_and(|(_, at)| view.applied.index >= at.index);
                #[cfg(feature = "mutants")]
                let has_reached = has_reached || mutants::pins_below_position();
                has_reached
            });
            let range = match keys {
                KeySet::Range(range) => Some(range.clone()),
                KeySet::Keys(_) => None,
            };
            let groups = views.iter().map(|view| view.clock).collect();
            (self.pins).add(
                cx,
                (*attempt, Tenant::from_bytes(*tenant)),
                (view, groups),
                range,
            );
        }
        if let Step::Validate {
            ending: Some(ending),
            ..
        } = &visit_of(&self.table[id]).step
        {
            let held = self.range_pauses.end(ending.attempt);
            self.resume_paused(held);
        }
        let report = Report {
            terms,
            views,
            conflicts,
        };
        self.end_visit(id, Ok(WorkResult::Report(Box::new(report))))
    }

    /// `None` if none of the `wanted` groups is pinned here.
    fn pinned_query(
        &mut self,
        cx: &Context,
        mut page: PinnedPage,
        wanted: &[GroupId],
    ) -> Option<Query> {
        let is_range = page.keys.is_empty();
        let range =
            is_range.then(|| remaining_range(&page.prefix, &page.listing, page.after.as_deref()));
        let pin = (self.pins).for_page(
            cx,
            (page.id, Tenant::from_bytes(page.tenant)),
            range.as_ref(),
        )?;
        let mut groups = pin.groups.clone();
        groups.retain(|clock| wanted.binary_search(&clock.group).is_ok());
        page.keys
            .retain(|key| find(&groups, cx.group_of(key), |clock| clock.group).is_some());
        if groups.is_empty() || page.keys.is_empty() != is_range {
            return None;
        }
        let limits = &cx.config.limits;
        Some(Query::Pinned(Box::new(PinnedQuery {
            view: pin.view.clone(),
            bytes_max: share_bytes(limits.scan_bytes_max, groups.len(), cx.router.groups()),
            groups,
            prefix: page.prefix,
            listing: page.listing,
            after: page.after,
            keys: page.keys,
            limit: page.limit.clamp(1, limits.scan_items_max),
        })))
    }

    fn await_index(
        &mut self,
        replicas: &mut LocalReplicas,
        id: PendingId,
        group: GroupId,
        index: LogIndex,
    ) -> Action {
        match replicas.get_mut(group) {
            None => Action::Retry,
            Some(replica) if replica.applied.index >= index => Action::Read,
            Some(replica) => {
                replica.reads.insert((index, id));
                self.table[id].group = group;
                self.table.set_stage(id, Stage::AwaitsApply(index));
                Action::Wait
            }
        }
    }

    fn end_visit(&mut self, id: PendingId, result: Result<WorkResult, Failure>) -> Action {
        // A result in `Stage::Reading` would be translated by the offset of one group.
        self.table.set_stage(id, Stage::Gathering);
        Action::Finish(result)
    }
}

fn visit_of(pending: &PendingRequest) -> &Visit {
    let Work::Visit(visit) = &pending.work else {
        unreachable!("only a visit comes here");
    };
    visit
}

/// A busy node may miss a shorter deadline, and a relay would only add to its load.
const SUSPECT_AFTER: Duration = Duration::from_secs(1);
const RELAY_TIME: Duration = Duration::from_secs(30);
/// A follower that needs longer is left out of the snapshot, since writes may be paused meanwhile.
const FOLLOWER_WAIT_MAX: Duration = Duration::from_millis(50);
