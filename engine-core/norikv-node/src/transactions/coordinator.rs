//! The coordinator's half of [two-phase commit](super). It runs three kinds of task:
//!
//! ```text
//! a client's request ──► Attempt ─── committed ──────────┐
//!                                                        ├─► Delivery ──► Forget, at the next cleanup
//! an old lock or ──────► Recovery ── the commit record ──┘
//! commit record                      is this group's
//! ```
//!
//! A task starts ordinary requests, which reach each group's leader wherever it is. Each request
//! returns exactly one result, to [`Coordinator::handle_response`].
//!
//! **Invariant: a lock is released only after the coordinator group's log has decided its attempt, or
//! by the attempt itself if no `Commit` that relies on it can succeed.** No timeout releases a lock.

mod attempt;
mod delivery;
mod plan;
mod recovery;
mod rounds;

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_protocol::{Consistency, Failure};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono, Version};

use self::attempt::{Attempt, Progress};
use self::delivery::{Delivery, DeliveryProgress};
use self::recovery::{Recovery, RecoveryProgress};
use crate::base::context::Context;
use crate::base::ids::{ByNumber, PendingId, TaskId};
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::command::{AttemptId, Command, CommitRecord, Operation, Writes};
use crate::replicas::LocalReplicas;
use crate::response::WorkResult;
use crate::serving::requests::{Action, Client, PendingRequest, Requests};
use crate::wire::Work;

/// The tasks of two-phase commit that run on this node.
#[derive(Debug, Default)]
pub(crate) struct Coordinator {
    /// The three maps share this sequence of ids.
    last_task: u64,
    attempts: ByNumber<Attempt>,
    deliveries: ByNumber<Delivery>,
    recoveries: ByNumber<Recovery>,
    /// The sum of the commands, values and writes that all tasks hold.
    held_bytes: u64,
    /// The commit records that all participants have applied, by coordinator group.
    to_forget: Vec<(GroupId, Vec<LogIndex>)>,
    /// The groups that did not respond to an attempt's latest request.
    unresponsive: Vec<GroupId>,
    /// The groups with a [`Client::Probe`] in progress.
    probed: Vec<GroupId>,
    /// `None` while there is nothing to forget or to recover.
    next_cleanup: Option<Mono>,
}

/// What a task borrows from the rest of the node.
pub(crate) struct Env<'a> {
    pub(crate) cx: &'a Context,
    pub(crate) replicas: &'a LocalReplicas,
    pub(crate) requests: &'a mut Requests,
}

impl<'a> Env<'a> {
    pub(crate) const fn new(
        cx: &'a Context,
        replicas: &'a LocalReplicas,
        requests: &'a mut Requests,
    ) -> Self {
        Self {
            cx,
            replicas,
            requests,
        }
    }
}

/// The lock that an attempt holds in one participant.
#[derive(Debug, Clone, Copy)]
struct HeldLock {
    group: GroupId,
    /// The index of the prepare entry in `group`.
    index: LogIndex,
    attempt: AttemptId,
}

impl Coordinator {
    /// Starts an attempt for a [`Work::Coordinate`] that has reached the coordinator group's leader.
    pub(crate) fn begin_attempt(&mut self, env: &mut Env<'_>, request: PendingId) -> Action {
        if self.task_count() >= TASKS_MAX || self.held_bytes > HELD_BYTES_MAX {
            return Action::Finish(Err(overloaded()));
        }
        let task = self.next_task();
        match Attempt::start(env, task, request, &self.unresponsive) {
            // Attempts that wait for an unavailable group must leave room for the others.
            Ok(attempt) if attempt.is_probing() && self.is_half_full() => {
                Action::Finish(Err(overloaded()))
            }
            Ok(attempt) => {
                self.held_bytes += attempt.held_bytes();
                self.attempts.insert(task.0, attempt);
                Action::Wait
            }
            Err(failure) => Action::Finish(Err(failure)),
        }
    }

    /// Serves a [`Work::Resolve`] that has reached the coordinator group's leader.
    pub(crate) fn resolve(&self, env: &mut Env<'_>, request: PendingId, id: AttemptId) -> Action {
        // An abort is always safe. The grace period only lets a slow attempt succeed.
        if self
            .attempts
            .any(|attempt| attempt.is_in_grace_period(env.cx, id))
        {
            return Action::reject(ErrorKind::Overloaded, "the attempt is still running");
        }
        // Each participant that asks would get the whole record, although its part is on the way.
        if self
            .deliveries
            .any(|delivery| delivery.has_large_record_of(id))
        {
            return Action::reject(ErrorKind::Overloaded, "the commit is being delivered");
        }
        // A read would not do. It could miss a prepare that is in the log but not committed yet, and
        // report an abort for an attempt that commits later. An entry is ordered after that prepare.
        let abort = repeatable_write(Operation::Abort(id));
        env.requests.replace_work(request, abort)
    }

    /// Called for every proposal that the local Raft has appended to its log.
    pub(crate) fn handle_appended(&mut self, env: &mut Env<'_>, request: PendingId, at: Version) {
        if self.attempts.len() > 0
            && let Some(pending) = env.requests.table().get(request)
            && let Client::Coordinator(task) = pending.client
            && let Some(attempt) = self.attempts.get_mut(task.0)
        {
            attempt.handle_appended(env, pending.group, at);
        }
    }

    /// Handles the result of a request that `task` has sent to `group`.
    pub(crate) fn handle_response(
        &mut self,
        env: &mut Env<'_>,
        task: TaskId,
        group: GroupId,
        result: Result<WorkResult, Failure>,
    ) {
        if let Some(attempt) = self.attempts.remove(task.0) {
            self.advance_attempt(env, task, attempt, group, result);
        } else if let Some(delivery) = self.deliveries.remove(task.0) {
            self.advance_delivery(env, task, delivery, &result);
        } else if let Some(mut recovery) = self.recoveries.remove(task.0) {
            match recovery.handle_response(env, task, result) {
                RecoveryProgress::Waiting => self.recoveries.insert(task.0, recovery),
                RecoveryProgress::Deliver(id, record) => self.deliver(env, id, record),
                RecoveryProgress::Ended => {}
            }
        } else if let Ok(WorkResult::Prepared(reading)) = result {
            // The attempt ended while this prepare was in flight, so it never proposed a `Commit`.
            env.release(HeldLock {
                group,
                index: reading.lock,
                attempt: reading.attempt,
            });
        }
        assert!(
            self.task_count() > 0 || self.held_bytes == 0,
            "each task returns the bytes that it held"
        );
    }

    /// Aborts the attempts that wait in `group` if its probe has failed.
    pub(crate) fn handle_probe(
        &mut self,
        env: &mut Env<'_>,
        group: GroupId,
        result: Result<WorkResult, Failure>,
    ) {
        self.probed.retain(|other| *other != group);
        let Some(failure) = result.err().filter(is_unreachable) else {
            return;
        };
        let stalled = self
            .attempts
            .select(|attempt| attempt.stalled_in(env.cx.now) == Some(group));
        for task in Vec::from_iter(stalled.map(|(task, _)| TaskId(*task))) {
            self.handle_response(env, task, group, Err(failure.clone()));
        }
    }

    /// The client's request for which `task` runs, if it is an attempt.
    pub(crate) fn request_of(&self, task: TaskId) -> Option<PendingId> {
        self.attempts.get(task.0).map(|attempt| attempt.request)
    }

    /// Arms the timer if a cleanup would have work. An idle node thus has no timer.
    pub(crate) fn schedule(&mut self, cx: &Context, requests: &Requests) {
        let has_work = !requests.locks.is_empty() || !self.to_forget.is_empty();
        if self.next_cleanup.is_none() && has_work {
            self.next_cleanup = Some(cx.now + CLEANUP_INTERVAL);
        }
    }

    /// Removes the delivered commit records, and starts to recover the old locks and commit records.
    pub(crate) fn handle_timeout(&mut self, env: &mut Env<'_>) {
        let cx = env.cx;
        if self.next_cleanup.take_if(|at| *at <= cx.now).is_none() {
            return;
        }
        let mut to_forget = core::mem::take(&mut self.to_forget);
        let stale_groups = env.requests.locks.take_stale();
        // An empty `Forget` changes nothing, but its outcome lists all that the group holds.
        to_forget.extend(stale_groups.into_iter().map(|group| (group, Vec::new())));
        for (group, indexes) in to_forget {
            let forget = repeatable_write(Operation::Forget(indexes));
            env.send(group, forget, Client::Forget);
        }
        for (group, unresolved) in env.requests.locks.take_overdue(cx.now) {
            let task = self.next_task();
            let lock = HeldLock {
                group,
                index: unresolved.index,
                attempt: unresolved.attempt,
            };
            #[cfg(feature = "mutants")]
            if mutants::releases_unasked() && group != lock.attempt.coordinator_group {
                env.release(lock);
                continue;
            }
            self.recoveries
                .insert(task.0, Recovery::start(env, task, lock));
        }
        env.requests.review_queue(cx);
        self.probe_stalled_attempts(env);
        let age_seconds = env.requests.locks.longest_held(cx.now).as_secs();
        cx.metrics
            .lock_age
            .set(i64::try_from(age_seconds).unwrap_or(i64::MAX));
        if age_seconds > 0 {
            // Even if the lock ends now, one more cleanup must reset the gauge.
            self.next_cleanup = Some(cx.now + CLEANUP_INTERVAL);
        }
        self.attempts.trim();
        self.deliveries.trim();
        self.recoveries.trim();
    }

    pub(crate) const fn poll_timeout(&self) -> Option<Mono> {
        self.next_cleanup
    }

    /// A prepare may wait until the client's deadline. If its group fails meanwhile, the attempt must not
    /// keep its other locks for so long.
    fn probe_stalled_attempts(&mut self, env: &mut Env<'_>) {
        let cx = env.cx;
        let timeout = cx.config.raft.election_timeout_max * 2;
        let before = cx.now - cx.config.raft.election_timeout_min;
        for (_, attempt) in self
            .attempts
            .select(|attempt| attempt.stalled_in(before).is_some())
        {
            if let Some(group) = attempt.stalled_in(before)
                && !self.probed.contains(&group)
            {
                self.probed.push(group);
                // No transaction can lock the empty key.
                let get = Work::Get {
                    key: Bytes::new(),
                    consistency: Consistency::Linearizable,
                };
                let probe = PendingRequest::new(group, get, Client::Probe, cx.now + timeout);
                env.requests.start_later(cx, probe);
            }
        }
    }

    fn advance_attempt(
        &mut self,
        env: &mut Env<'_>,
        task: TaskId,
        mut attempt: Attempt,
        group: GroupId,
        result: Result<WorkResult, Failure>,
    ) {
        self.unresponsive.retain(|other| *other != group);
        if result.as_ref().is_err_and(is_unreachable) {
            self.unresponsive.push(group);
        }
        self.held_bytes -= attempt.held_bytes();
        let bytes_max = HELD_BYTES_MAX.saturating_sub(self.held_bytes);
        let action = match attempt.handle_response(env, group, result, bytes_max) {
            Progress::Waiting => {
                self.held_bytes += attempt.held_bytes();
                return self.attempts.insert(task.0, attempt);
            }
            Progress::Aborted(action) => {
                attempt.roll_back(env);
                action
            }
            Progress::Committed { id, record, reply } => {
                // The client need not wait for the delivery. Each written key stays locked until its
                // participant has applied the write, so no later read can miss it.
                self.deliver(env, id, record);
                return attempt.respond(env, reply);
            }
            // The `Commit` may yet be applied, so the locks must stay. Recovery resolves them.
            Progress::Unknown => Action::RetryIfSafe("the commit got no response"),
        };
        attempt.resume_request(env, action);
    }

    fn deliver(&mut self, env: &mut Env<'_>, id: AttemptId, record: CommitRecord) {
        // If no other participant has writes, the coordinator group stores no record.
        if record.is_empty() {
            return;
        }
        #[cfg(feature = "mutants")]
        if mutants::forgets_unfinished() {
            self.to_forget
                .push((id.coordinator_group, alloc::vec![id.at.index]));
        }
        let task = self.next_task();
        let delivery = Delivery::start(env, task, id, record);
        self.held_bytes += delivery.held_bytes();
        self.deliveries.insert(task.0, delivery);
    }

    fn advance_delivery(
        &mut self,
        env: &mut Env<'_>,
        task: TaskId,
        mut delivery: Delivery,
        result: &Result<WorkResult, Failure>,
    ) {
        match delivery.handle_response(result) {
            DeliveryProgress::Waiting => return self.deliveries.insert(task.0, delivery),
            DeliveryProgress::Incomplete(id) => {
                env.recover_later(id.coordinator_group, id.at.index);
            }
            DeliveryProgress::Delivered(id) => {
                env.requests.locks.remove(id.coordinator_group, id.at.index);
                match self
                    .to_forget
                    .iter_mut()
                    .find(|(group, _)| *group == id.coordinator_group)
                {
                    Some((_, indexes)) => indexes.push(id.at.index),
                    None => self
                        .to_forget
                        .push((id.coordinator_group, alloc::vec![id.at.index])),
                }
            }
        }
        self.held_bytes -= delivery.held_bytes();
    }

    const fn next_task(&mut self) -> TaskId {
        self.last_task += 1;
        TaskId(self.last_task)
    }

    fn is_half_full(&self) -> bool {
        self.task_count() >= TASKS_MAX / 2 || self.held_bytes > HELD_BYTES_MAX / 2
    }

    fn task_count(&self) -> usize {
        self.attempts.len() + self.deliveries.len() + self.recoveries.len()
    }
}

impl Env<'_> {
    /// Starts a request whose deadline does not depend on a client.
    fn send(&mut self, group: GroupId, work: Work, client: Client) {
        let request = PendingRequest::new(group, work, client, self.cx.now + REQUEST_TIMEOUT);
        self.requests.start_later(self.cx, request);
    }

    /// Tells a participant to store `writes` and to release `lock`. A duplicate finds no lock, and
    /// changes nothing.
    fn send_finish(&mut self, lock: HeldLock, writes: Writes, client: Client) {
        let finish = Operation::Finish {
            attempt: lock.attempt,
            lock: lock.index,
            writes,
        };
        self.send(lock.group, repeatable_write(finish), client);
    }

    /// Releases a lock without writes, and does not wait. If that fails, recovery finds the lock.
    fn release(&mut self, lock: HeldLock) {
        self.send_finish(lock, Writes::new(), Client::Internal);
    }

    /// Schedules another recovery of a lock or a commit record, if its group is still led here.
    fn recover_later(&mut self, group: GroupId, index: LogIndex) {
        let delay = self.cx.config.resolve_locks_after.max(CLEANUP_INTERVAL);
        self.requests
            .locks
            .recover_at(group, index, self.cx.now + delay);
    }
}

fn repeatable_write(operation: Operation) -> Work {
    Work::Write {
        command: Command::new(operation, None).encode(),
        repeatable: true,
    }
}

/// Whether the request got no verdict from its group.
const fn is_unreachable(failure: &Failure) -> bool {
    matches!(
        failure.kind,
        ErrorKind::TimedOut | ErrorKind::NoLeader | ErrorKind::NotLeader
    )
}

fn overloaded() -> Failure {
    let message = "this node coordinates too many transactions across groups; slow down";
    Failure::rejected(ErrorKind::Overloaded, message)
}

/// Delivered commit records are collected for this long, so that one `Forget` removes many.
const CLEANUP_INTERVAL: Duration = Duration::from_millis(100);
/// The timeout of a command for which no client waits. Recovery repeats what has failed.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Beyond these limits, attempts are rejected. Deliveries and recoveries always run: they free locks.
const TASKS_MAX: usize = 4_096;
const HELD_BYTES_MAX: u64 = 64 << 20;
