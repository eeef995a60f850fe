//! Takes each pending request to a replica that can serve it, and ends it exactly once.
//!
//! A request waits in a [`Stage`]. An event gives it an [`Action`], and `Node::advance` runs actions
//! until one returns [`Action::Wait`] or the request ends.
//!
//! ```text
//!                   ┌─ write ──► Proposed ──► Appended ── its index is applied ──────► Finish
//!                   ├─ read ───► AwaitsReadIndex ──► AwaitsApply ──► Reading ────────► Finish
//!                   ├─ read at a follower ──► Confirming ──────────► Reading ────────► Finish
//! New ── Dispatch ──┼─ leader is elsewhere ──► Forwarded ── reply ───────────────────► Finish
//!          ▲        ├─ another module runs it: Preparing, Committing, Cutting, … ────► Finish
//!          │        └─ not now: AwaitsAdmission, Parked, Queued or Paused ───────┐
//!          ├──────────────────────────────── Resume ◄────────────────────────────┘
//!          └── Retry, at once or after Backoff ◄── rejected, overwritten, or lost
//! ```
//!
//! In any stage, the deadline ends the request. Raft, the storage or a peer may still report on it
//! afterwards, so the handlers of their events return `None` for an unknown id. An action runs only
//! for a request that is pending.
//!
//! **Invariant: a write is retried only if the previous attempt can never be applied, or if applying
//! it twice is harmless**, as with an idempotency key.
//!
//! Admission control, the lock queue, the pauses and the turns are state machines of their own. They get
//! ids and return decisions, and only this module changes a request's stage.
//!
//! | file | job |
//! |---|---|
//! | `action` | the steps of a request |
//! | `pending` | a request, and its stages |
//! | `table` | all requests, by id, deadline and stage |
//! | `routing` | serves a request here, or picks the node that does |
//! | `routing/admitting` | makes it wait as admission control decides |
//! | `routing/waiting` | makes it wait as the lock queue, `pause` and `turns` decide |
//! | `forwarding` | requests that are sent to peers, and those that come from them |
//! | `relays` | reaches a leader through another node |
//! | `reads` | lookups in the storage once a read index is applied |
//! | `revisions` | stale reads of a namespace that must see what the node has reported |
//! | `ticks` | reads that wait for their group's time to advance |
//! | `corruption` | reads and writes that meet corrupt records |
//! | `gated` | data requests that wait for the version gate |
//! | `locked` | reads that wait for a transaction's lock |
//! | `visits` | this node's steps of consistent reads |
//! | `range_pause` | writes that wait for such a read |
//! | `pause` | writes that wait for a cut, below cluster version 7 |
//! | `turns` | the advisory queues in which clients wait for a key |
//! | `outcome` | turns the outcome of an applied entry into a response |

mod action;
mod corruption;
mod forwarding;
mod gated;
mod locked;
mod outcome;
mod pause;
mod pending;
mod range_pause;
mod reads;
mod relays;
mod revisions;
mod routing;
mod table;
mod ticks;
mod turns;
mod visits;

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use nori_raft as raft;
use norikv_protocol::{Failure, Response};
use norikv_types::{Applied, ErrorKind, GroupId, Mono, NodeId, Version};

pub(crate) use self::action::Action;
use self::forwarding::SeenRequests;
pub(crate) use self::outcome::response_of;
use self::pause::WritePauses;
pub(crate) use self::pending::{Client, PendingRequest, Stage};
use self::range_pause::RangePauses;
pub(crate) use self::reads::read_failure;
use self::relays::Relay;
use self::revisions::ReportedRevisions;
pub(crate) use self::table::PendingRequests;
use self::turns::TurnQueues;
use super::admission::Admission;
use super::lock_queue::LockQueue;
use super::locks::KnownLocks;
use super::pins::Pins;
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::base::time::offset::Offset;
use crate::membership::liveness::Liveness;
use crate::replicas::LocalReplicas;
use crate::reservation::Reservation;
use crate::response::WorkResult;
use crate::wire::Work;

/// The requests in progress on this node.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    table: PendingRequests,
    admission: Admission,
    newly_blocked: VecDeque<PendingId>,
    seen: SeenRequests,
    /// For groups whose replica here has no leader that can be reached.
    relays: BTreeMap<GroupId, Relay>,
    /// The nodes that have not answered a visit, each with the time until which visits go through a relay.
    unresponsive: BTreeMap<NodeId, Mono>,
    /// Reads that wait for a tick, which advances their group's replicated time.
    ticks: BTreeMap<GroupId, Vec<PendingId>>,
    pub(crate) locks: KnownLocks,
    pub(crate) revisions: ReportedRevisions,
    lock_queue: LockQueue,
    turns: TurnQueues,
    pub(crate) write_pauses: WritePauses,
    range_pauses: RangePauses,
    pub(crate) pins: Pins,
    deferred: VecDeque<Deferred>,
    /// Each joins `deferred` at its time.
    delayed: BTreeMap<(Mono, PendingId), Deferred>,
}

/// An action that waits until the current one has ended. One release may wake a long chain of
/// requests, which must not become a deep stack.
#[derive(Debug)]
struct Deferred {
    id: PendingId,
    /// The request's state when the action was deferred.
    stage: Stage,
    retries: u32,
    action: Action,
}

impl Deferred {
    const fn new(id: PendingId, pending: &PendingRequest, action: Action) -> Self {
        Self {
            id,
            stage: pending.stage,
            retries: pending.retries,
            action,
        }
    }
}

/// A request that has ended, and what its client gets.
#[derive(Debug)]
pub(crate) struct Finished {
    pub(crate) request: PendingRequest,
    pub(crate) result: Result<WorkResult, Failure>,
    /// The client must release it.
    pub(crate) memory: Option<Reservation>,
}

impl Requests {
    /// Registers a request. The caller dispatches it.
    pub(crate) fn insert(&mut self, cx: &Context, mut request: PendingRequest) -> PendingId {
        request.begin(cx);
        let id = self.table.next_id();
        self.admission
            .register(request.applicant(id), request.memory);
        self.table.insert(id, request);
        id
    }

    /// Registers a request. It is dispatched once the current action has ended.
    pub(crate) fn start_later(&mut self, cx: &Context, request: PendingRequest) {
        let id = self.insert(cx, request);
        self.defer(id, Action::Dispatch);
    }

    /// Runs a request from `action` on, once the current action has ended.
    pub(crate) fn defer(&mut self, id: PendingId, action: Action) {
        if let Some(pending) = self.table.get(id) {
            self.deferred.push_back(Deferred::new(id, pending, action));
        }
    }

    /// Like [`Self::defer`], but not before `at`.
    fn defer_until(&mut self, at: Mono, id: PendingId, action: Action) {
        let deferred = Deferred::new(id, &self.table[id], action);
        self.delayed.insert((at, id), deferred);
    }

    pub(crate) fn pop_deferred(&mut self) -> Option<(PendingId, Action)> {
        while let Some(deferred) = self.deferred.pop_front() {
            // If another event has moved the request on, the action is obsolete. Running it could
            // propose a write a second time.
            if let Some(pending) = self.table.get(deferred.id)
                && pending.stage == deferred.stage
                && pending.retries == deferred.retries
            {
                return Some((deferred.id, deferred.action));
            }
        }
        None
    }

    /// Makes a transaction, a cut, a renewal or a read wait for the module that runs it.
    pub(crate) fn wait_in(&mut self, id: PendingId, stage: Stage) {
        assert!(matches!(
            stage,
            Stage::Preparing(_)
                | Stage::Committing(_)
                | Stage::Cutting
                | Stage::Batched
                | Stage::Confirming(_)
        ));
        self.table.set_stage(id, stage);
    }

    /// Notes why a cut is not taken yet, for the message of its timeout.
    pub(crate) fn explain_wait(&mut self, id: PendingId, reason: String) {
        self.table.set_progress(id, reason);
        self.table.end_early(id);
    }

    /// Turns a request into other work for the same group.
    pub(crate) fn replace_work(&mut self, id: PendingId, work: Work) -> Action {
        self.table[id].work = work;
        Action::Resume
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        let timeouts = [
            self.table.poll_timeout(),
            self.admission.next_timeout().map(|(at, _)| at),
            self.write_pauses.poll_timeout(),
            self.range_pauses.poll_timeout(),
            self.pins.poll_timeout(),
            self.turns.poll_timeout(),
            self.delayed.first_key_value().map(|((at, _), _)| *at),
        ];
        timeouts.into_iter().flatten().min()
    }

    pub(crate) fn resume(&mut self, id: PendingId) -> Action {
        self.table.set_stage(id, Stage::New);
        Action::Dispatch
    }

    pub(crate) fn retry(&mut self, id: PendingId) -> Action {
        self.table[id].retries += 1;
        self.resume(id)
    }

    pub(crate) fn retry_later(&mut self, cx: &Context, id: PendingId) -> Action {
        let pending = &mut self.table[id];
        pending.retries += 1;
        // The first rejection usually names the right leader. After another one, an election is
        // probably in progress.
        if pending.retries == 1 {
            return self.resume(id);
        }
        let until = cx.now + backoff(pending.retries - 2);
        self.back_off(id, until)
    }

    pub(crate) fn retry_at(&mut self, id: PendingId, at: Mono) -> Action {
        self.table[id].retries += 1;
        self.back_off(id, at)
    }

    fn back_off(&mut self, id: PendingId, until: Mono) -> Action {
        self.note_blocked([id]);
        self.sleep_until(id, until)
    }

    fn sleep_until(&mut self, id: PendingId, until: Mono) -> Action {
        self.table.set_stage(id, Stage::Backoff);
        self.table.set_timer(until, id);
        Action::Wait
    }

    pub(crate) fn retry_if_safe(&mut self, id: PendingId, reason: &str) -> Action {
        let pending = &mut self.table[id];
        if matches!(
            (&pending.work, pending.stage),
            (Work::Visit(_), Stage::Forwarded { .. })
        ) {
            return Action::UNREACHED;
        }
        // The lost attempt may still run. If each hop retried too, every lost connection would multiply the copies.
        if matches!(pending.client, Client::Peer { .. })
            && matches!(pending.stage, Stage::Forwarded { .. })
            && !(pending.work.is_write() || pending.work.is_admin())
        {
            return Action::reject(ErrorKind::NoLeader, "the next node did not respond");
        }
        // This is never reset: the lost attempt may be applied whatever happens to later ones.
        pending.may_be_applied |= pending.work.is_write();
        let is_safe = pending.is_repeatable();
        #[cfg(feature = "mutants")]
        let is_safe = is_safe || mutants::proposes_lost_write_again();
        if is_safe {
            return Action::Retry;
        }
        Action::Finish(Err(Failure::new(
            ErrorKind::TimedOut,
            Applied::Unknown,
            reason,
        )))
    }

    /// Notes the log position of a proposal.
    pub(crate) fn handle_appended(
        &mut self,
        replicas: &mut LocalReplicas,
        id: PendingId,
        version: Version,
    ) {
        // A change continues once its configuration is applied.
        let pending = self
            .table
            .get(id)
            .filter(|pending| !pending.work.is_admin());
        if let Some(replica) = pending.and_then(|pending| replicas.get_mut(pending.group)) {
            self.table.set_stage(id, Stage::Appended(version));
            let before = replica.proposals.insert((version.index, version.term), id);
            assert!(before.is_none(), "one (term, index) holds one proposal");
        }
    }

    /// Handles a proposal or a read that Raft rejected. It is not in the log, so a retry is safe.
    pub(crate) fn handle_rejection(
        &self,
        replicas: &mut LocalReplicas,
        id: PendingId,
        reason: raft::Refusal,
    ) -> Option<Action> {
        let pending = self.table.get(id)?;
        Some(if reason == raft::Refusal::Overloaded {
            if pending.work.is_essential(pending.group) {
                Action::RetryLater
            } else {
                Action::reject(
                    ErrorKind::Overloaded,
                    "too many bytes are uncommitted; slow down",
                )
            }
        } else if matches!(reason, raft::Refusal::Transferring | raft::Refusal::Witness) {
            // The transfer ends soon, with a new leader or the old one. A witness never serves reads.
            Action::RetryLater
        } else {
            if let Some(replica) = replicas.get_mut(pending.group) {
                replica.refresh();
            }
            Action::Retry
        })
    }

    /// Removes a timer that is due. Returns its request, and what to do with it.
    pub(crate) fn pop_due_timer(&mut self, now: Mono) -> Option<(PendingId, Action)> {
        let (timer, gate_timeout) = (self.table.next_timer(), self.admission.next_timeout());
        let first = timer.into_iter().chain(gate_timeout).min();
        let (_, id) = first.filter(|(at, _)| *at <= now)?;
        if timer == first {
            self.table.pop_timer();
        }
        if gate_timeout == first {
            self.admission.pop_timeout();
        }
        let action = match self
            .table
            .get(id)
            .map(|pending| (pending.stage, pending.client))
        {
            Some((Stage::Parked, Client::Peer { .. })) => {
                Action::reject(ErrorKind::NoLeader, "no leader is known")
            }
            Some((
                Stage::Backoff | Stage::Parked | Stage::AwaitsAdmission | Stage::AwaitsTurn,
                _,
            )) => Action::Dispatch,
            Some((Stage::Changing, _)) => Action::Change,
            Some((Stage::Polling, _)) => Action::Poll,
            Some((Stage::AwaitsApply(_), _)) if matches!(self.table[id].work, Work::Visit(_)) => {
                Action::Read
            }
            // Timers are not cancelled, so the request may have moved on or ended.
            _ => Action::Wait,
        };
        Some((id, action))
    }

    /// The failure of a request whose deadline has come. It says what the request waited for.
    fn timeout_failure(&self, now: Mono, id: PendingId) -> Option<Failure> {
        let pending = self.table.get(id)?;
        let group = pending.group;
        let waited = now.since(pending.started);
        // Whole milliseconds, because the messages would otherwise show nine decimals.
        let waited = Duration::new(waited.as_secs(), waited.subsec_millis() * 1_000_000);
        let failure = match pending.stage {
            Stage::Parked => {
                let message = format!("{group} had no leader within {waited:?}");
                Failure::new(ErrorKind::NoLeader, pending.applied_so_far(), message)
            }
            Stage::AwaitsMemory(_) => {
                let message = format!(
                    "earlier requests held all response memory for {waited:?}; send fewer at once, \
                     or raise `client_memory_bytes` under [tuning]"
                );
                Failure::new(ErrorKind::Overloaded, pending.applied_so_far(), message)
            }
            Stage::AwaitsPermit(_) => {
                let message = format!(
                    "earlier requests over many keys took all of this namespace's turns for {waited:?}; \
                     send fewer at once"
                );
                Failure::new(ErrorKind::Overloaded, pending.applied_so_far(), message)
            }
            Stage::Changing => {
                let message = match self.table.progress(id) {
                    Some(progress) => format!("not completed within {waited:?}: {progress}"),
                    None => format!("not completed within {waited:?}"),
                };
                Failure::new(ErrorKind::TimedOut, Applied::Unknown, message)
            }
            Stage::Cutting => {
                let reason = self
                    .table
                    .progress(id)
                    .map_or("a group has not responded", String::as_str);
                Failure::rejected(
                    ErrorKind::TimedOut,
                    format!("no consistent cut within {waited:?}: {reason}"),
                )
            }
            Stage::New
            | Stage::AwaitsAdmission
            | Stage::Backoff
            | Stage::Proposed
            | Stage::Appended(_)
            | Stage::AwaitsReadIndex
            | Stage::Confirming(_)
            | Stage::AwaitsApply(_)
            | Stage::Reading
            | Stage::Gathering
            | Stage::Polling
            | Stage::Batched
            | Stage::AwaitsTick
            | Stage::Queued
            | Stage::AwaitsTurn
            | Stage::Paused
            | Stage::Preparing(_)
            | Stage::Committing(_)
            | Stage::Forwarded { .. } => {
                let applied = pending.applied_so_far();
                if let Some(coordinator_group) = self.awaited_coordinator_group(id) {
                    Failure::locked(waited, group, coordinator_group, applied)
                } else {
                    let message = format!("no response within {waited:?}");
                    Failure::new(ErrorKind::TimedOut, applied, message)
                }
            }
        };
        Some(failure)
    }

    /// Removes a request. Returns `None` if it has ended already, or is a read that must run again.
    pub(crate) fn finish(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        id: PendingId,
        mut result: Result<WorkResult, Failure>,
    ) -> Option<Finished> {
        if !self.table.contains(id) {
            return None;
        }
        let memory = self
            .finish_admission(cx, liveness, id, &result)
            .continue_value()?;
        let pending = &self.table[id];
        if let Some(replica) = replicas.get_mut(pending.group) {
            // Only the node whose replica produced a result translates its times, so that a forwarded
            // result is not translated twice.
            if matches!(pending.stage, Stage::Appended(_) | Stage::Reading) {
                let offset = Offset::of(replica.time, &cx.clocks, cx.now);
                match (&mut result, &pending.work) {
                    (Ok(response), _) => offset.remove_from(response),
                    (Err(failure), Work::Write { command, .. }) => {
                        offset.qualify_mismatch(command, failure);
                    }
                    (Err(_), _) => {}
                }
            }
            if let Stage::Appended(version) = pending.stage {
                replica.proposals.remove(&(version.index, version.term));
            } else if let Stage::AwaitsApply(index) = pending.stage {
                replica.reads.remove(&(index, id));
            }
        }
        if let Ok(WorkResult::Client(Response::Namespace(response))) = &result {
            self.revisions.note_response(cx, pending, response);
        }
        let stage = pending.stage;
        let pending = self.table.remove(id)?;
        self.finish_waiting(cx, id, &pending);
        if let (Work::Visit(visit), Stage::Forwarded { to, .. }) = (&pending.work, stage)
            && pending.deadline <= cx.now
        {
            self.note_unanswered(cx.now, &pending, (visit.node, to));
        }
        let result = result.map_err(|mut failure| {
            if pending.is_age_estimated && failure.kind == ErrorKind::IdempotencyExpired {
                // A client that still waits sends the write again, with its true age.
                let message = "the node was paused, and cannot tell how long the write has waited";
                failure = Failure::rejected(ErrorKind::TimedOut, message);
            }
            // The rejection of this attempt says nothing about a lost earlier one, unless it comes from
            // the state machine, which has looked up the idempotency key.
            let is_decided = matches!(
                failure.kind,
                ErrorKind::PreconditionFailed | ErrorKind::IdempotencyMismatch
            );
            if pending.may_be_applied && failure.applied == Applied::No && !is_decided {
                failure.applied = Applied::Unknown;
            }
            // Hosts report the leader that a timeout names as slow. So it must be the one that had the
            // request all along, and not the successor of a dead one.
            let awaited = if let Stage::Forwarded { to, .. } = stage {
                to
            } else {
                cx.config.id
            };
            let may_name = |leader: &NodeId| {
                failure.kind != ErrorKind::TimedOut || (*leader == awaited && pending.retries == 0)
            };
            failure.leader = failure
                .leader
                .or_else(|| replicas.leader_of(pending.group).filter(may_name));
            failure
        });
        Some(Finished {
            request: pending,
            result,
            memory,
        })
    }

    /// Makes a change wait for its next step. It is checked again at `poll_at`. `progress` is for
    /// the message of a timeout.
    pub(crate) fn wait_for_change(
        &mut self,
        id: PendingId,
        poll_at: Option<Mono>,
        progress: Option<String>,
    ) {
        self.table.set_stage(id, Stage::Changing);
        if let Some(progress) = progress {
            self.table.set_progress(id, progress);
        }
        if let Some(at) = poll_at {
            self.check_again(id, at);
        }
    }

    pub(crate) fn check_again(&mut self, id: PendingId, at: Mono) {
        self.table.set_timer(at, id);
    }

    /// Ends the delays, pauses and turns that have reached their limit, and frees the memory of a burst.
    pub(crate) fn handle_timeout(&mut self, cx: &Context) {
        while let Some(first) = self.delayed.first_entry()
            && first.key().0 <= cx.now
        {
            self.deferred.push_back(first.remove());
        }
        self.end_overdue_waits(cx.now);
        self.pins.handle_timeout(cx);
        self.deferred.shrink_to(0);
        self.newly_blocked.shrink_to(0);
        self.table.trim();
        self.admission.trim();
        self.lock_queue.trim();
    }

    pub(crate) const fn table(&self) -> &PendingRequests {
        &self.table
    }
}

fn backoff(earlier_waits: u32) -> Duration {
    BACKOFF_MIN * (1 << earlier_waits.min(BACKOFF_DOUBLINGS_MAX))
}

const BACKOFF_MIN: Duration = Duration::from_millis(5);
const BACKOFF_DOUBLINGS_MAX: u32 = 4;
