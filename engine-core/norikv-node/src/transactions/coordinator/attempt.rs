//! One attempt at a transaction: prepares every participant, evaluates, and commits.
//!
//! ```text
//! Probing ── all respond ──► Preparing ── all prepared ──► Committing ─┬─► Committed
//!    │                          │                              │       └─► Unknown
//!    │ failure                  │ failure, or a cut            │ not committed
//!    └──────────────────────────┴──────────► Aborted ◄─────────┘
//! ```
//!
//! It prepares in [rounds](super::rounds), and survives conflicts. Only a fault, or the pause of a cut,
//! causes a second attempt.
//!
//! **Invariant: an attempt never resends a command whose outcome is unknown, and returns an evaluated
//! result only after its `Commit` has succeeded.** A command that was overwritten in the log is
//! proposed again. And a duplicated frame can still run twice if its receiver restarts in between.

use alloc::boxed::Box;
use alloc::string::ToString;
use core::time::Duration;

use norikv_protocol::{Consistency, Failure};
use norikv_types::{Applied, ErrorKind, GroupId, Mono, Version};

use super::plan::{Evaluation, Participant, Plan};
use super::rounds::{Round, Rounds};
use super::{Env, HeldLock, REQUEST_TIMEOUT, is_unreachable, overloaded};
use crate::base::context::Context;
use crate::base::ids::{PendingId, TaskId};
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::base::time::offset::Offset;
use crate::command::{
    AttemptId, Command, Commit, CommitRecord, Lock, Operation, Outcome, Reading, Seen,
};
use crate::response::{WorkResult, unexpected_response};
use crate::serving::requests::{Action, Client, PendingRequest, Stage, response_of};
use crate::wire::Work;

#[derive(Debug)]
pub(super) struct Attempt {
    task: TaskId,
    /// The client's request. It may time out while the attempt runs.
    pub(super) request: PendingId,
    plan: Plan,
    /// Known once the coordinator group's prepare has a position in the log.
    id: Option<AttemptId>,
    /// When the current round began; while probing, when the probes began.
    began: Mono,
    /// Shortly before the client's deadline, so that a failure still reaches the client.
    deadline: Mono,
    /// The timeout of a round that does not wait for locks.
    round_timeout: Duration,
    rounds: Rounds,
    /// The participant in which a prepare first met a lock.
    conflict_in: Option<GroupId>,
    /// The client's command, and the values that the prepares have read.
    held_bytes: u64,
    phase: Phase,
}

#[derive(Debug)]
enum Phase {
    /// Waits for a get from each participant that may be down.
    Probing { outstanding: usize },
    /// The round's first `sent` participants have been sent their prepare, and `returned` have responded.
    Preparing {
        round: Round,
        sent: usize,
        returned: usize,
    },
    /// The `Commit` is sent.
    Committing {
        /// The client's result, if the commit succeeds.
        outcome: Outcome,
        has_lost_race: bool,
        record: CommitRecord,
    },
}

/// The state of an attempt after a response. Each [`Action`] is the next one of the client's request.
#[must_use]
pub(super) enum Progress {
    Waiting,
    /// It has not committed, and never will.
    Aborted(Action),
    Committed {
        id: AttemptId,
        record: CommitRecord,
        reply: Action,
    },
    /// The `Commit` got no response. Only the coordinator group's log knows the outcome.
    Unknown,
}

impl Attempt {
    /// # Errors
    /// `Internal` if a peer has sent an invalid command, or has sent it to the wrong group.
    pub(super) fn start(
        env: &mut Env<'_>,
        task: TaskId,
        request: PendingId,
        unresponsive: &[GroupId],
    ) -> Result<Self, Failure> {
        let pending = &env.requests.table()[request];
        let command = pending.work.command().expect("a transaction is a write");
        let plan = Plan::new(env.cx, command);
        let Some(plan) = plan.filter(|plan| plan.coordinator_group() == pending.group) else {
            let message = "the request is not a transaction for this group";
            return Err(Failure::rejected(ErrorKind::Internal, message));
        };
        let mut rounds = Rounds::new(plan.participants.len());
        if pending.retries > 0 {
            // Begin with the coordinator group alone. It may have stored an earlier attempt's result.
            rounds.note_conflict();
        }
        let mut attempt = Self {
            task,
            request,
            plan,
            id: None,
            began: env.cx.now,
            deadline: pending.early_deadline(),
            // Usually only a group without a leader takes this long. Retries allow for slow ones.
            round_timeout: env.cx.config.raft.election_timeout_max * (2 << pending.retries.min(5)),
            rounds,
            conflict_in: None,
            held_bytes: command.len() as u64,
            phase: Phase::Probing { outstanding: 0 },
        };
        env.cx.metrics.transaction_attempts.add(1);
        env.requests.wait_in(request, Stage::Preparing(task));
        attempt.send_probes(env, unresponsive);
        Ok(attempt)
    }

    /// One of the attempt's commands is in the local log of `group`, but not committed yet.
    pub(super) fn handle_appended(&mut self, env: &mut Env<'_>, group: GroupId, at: Version) {
        if let (Phase::Committing { .. }, Some(id)) = (&self.phase, self.id) {
            return env
                .requests
                .wake_before_release(env.cx, id.coordinator_group, id.at.index);
        }
        // The entry of a prepare that waits may be blocked, and so does not name the attempt yet.
        if self.id.is_some() || self.awaited_group().is_some() {
            return;
        }
        assert_eq!(
            group,
            self.plan.coordinator_group(),
            "no other participant is prepared before the attempt has an id"
        );
        // Preparing the others now saves a round of replication. If the entry is never committed,
        // their locks name an attempt that does not exist, which recovery treats as aborted.
        self.id = Some(AttemptId {
            coordinator_group: group,
            at,
        });
        self.send_prepares(env);
    }

    /// Handles a result from `group`. The attempt aborts if it would hold more than `bytes_max`.
    pub(super) fn handle_response(
        &mut self,
        env: &mut Env<'_>,
        group: GroupId,
        result: Result<WorkResult, Failure>,
        bytes_max: u64,
    ) -> Progress {
        match (&mut self.phase, result) {
            (Phase::Committing { .. }, result) => self.handle_commit_result(env, group, result),
            (Phase::Preparing { .. }, Err(failure)) if failure.kind == ErrorKind::TooLarge => {
                if self.rounds.note_too_large() {
                    return self.continue_round(env);
                }
                self.abort_after(env.cx, group, failure)
            }
            (_, Err(failure)) => self.abort_after(env.cx, group, failure),
            (Phase::Probing { outstanding }, Ok(_)) => {
                *outstanding -= 1;
                if *outstanding == 0 {
                    self.begin_round(env);
                }
                Progress::Waiting
            }
            (Phase::Preparing { round, .. }, Ok(response)) => match response {
                WorkResult::Prepared(reading) => {
                    self.handle_prepared(env, group, *reading, bytes_max)
                }
                WorkResult::Conflict => {
                    if self.conflict_in.is_none() {
                        self.conflict_in = Some(group);
                        env.cx.metrics.transaction_conflicts.add(1);
                    }
                    if round.waits {
                        // A read or a cut has paused these keys, and needs this attempt's locks to end.
                        return Progress::Aborted(Action::RetryLater);
                    }
                    self.rounds.note_conflict();
                    self.continue_round(env)
                }
                // An earlier attempt has committed. The coordinator group has recognised the
                // idempotency key, and has returned the stored result instead of locking.
                WorkResult::Client(_) => Progress::Aborted(Action::Finish(Ok(response))),
                WorkResult::Committed { .. }
                | WorkResult::Unlocked { .. }
                | WorkResult::Inspected(_)
                | WorkResult::Report(_)
                | WorkResult::Taken(_)
                | WorkResult::Position(_)
                | WorkResult::Findings(_)
                | WorkResult::Unfinished(_)
                | WorkResult::Confirmed
                | WorkResult::NotServedHere => {
                    self.abort_after(env.cx, group, unexpected_response("a prepare"))
                }
            },
        }
    }

    /// Releases the locks of an aborted attempt. The coordinator releases those that arrive later.
    pub(super) fn roll_back(&self, env: &mut Env<'_>) {
        for lock in self.plan.participants.iter().filter_map(lock_of) {
            env.release(lock);
        }
        if self.is_awaited(env) {
            // In `Stage::Committing`, a timeout would tell the client that the outcome is unknown.
            env.requests
                .wait_in(self.request, Stage::Preparing(self.task));
        }
    }

    /// Ends the attempt. The client's request continues with `action`, if it still waits.
    pub(super) fn resume_request(self, env: &mut Env<'_>, action: Action) {
        if self.is_awaited(env) {
            env.requests.defer(self.request, action);
        }
    }

    /// Ends a committed attempt. The client gets the `reply`, if it still waits.
    pub(super) fn respond(self, env: &mut Env<'_>, reply: Action) {
        if let Phase::Committing {
            has_lost_race: true,
            ..
        } = self.phase
            && let Some(group) = self.conflict_in
            && self.is_awaited(env)
        {
            let key = self.plan.first_key_in(group);
            env.requests
                .report_lost_race(env.cx, self.request, key, reply);
        } else {
            self.resume_request(env, reply);
        }
    }

    /// Whether this is attempt `id`, and recovery should let it run.
    pub(super) fn is_in_grace_period(&self, cx: &Context, id: AttemptId) -> bool {
        // Tests set the time to zero, so that recovery races with every attempt.
        self.id == Some(id) && cx.now < self.deadline && !cx.config.resolve_locks_after.is_zero()
    }

    /// The participant in which the attempt has waited since `before`, while it holds locks.
    pub(super) fn stalled_in(&self, before: Mono) -> Option<GroupId> {
        self.awaited_group()
            .filter(|_| self.id.is_some() && self.began <= before)
    }

    /// The participant whose prepare may wait for a lock.
    fn awaited_group(&self) -> Option<GroupId> {
        match &self.phase {
            Phase::Preparing { round, .. } if round.waits => {
                Some(self.plan.participants[round.participants[0]].group)
            }
            Phase::Probing { .. } | Phase::Preparing { .. } | Phase::Committing { .. } => None,
        }
    }

    pub(super) const fn is_probing(&self) -> bool {
        matches!(self.phase, Phase::Probing { .. })
    }

    pub(super) const fn held_bytes(&self) -> u64 {
        self.held_bytes
    }

    /// Checks the participants that may be down before anything is locked. Otherwise the keys of the
    /// healthy participants would stay locked until a prepare times out.
    fn send_probes(&mut self, env: &mut Env<'_>, unresponsive: &[GroupId]) {
        let mut outstanding = 0;
        for participant in self.plan.other_participants() {
            let group = participant.group;
            if env.replicas.leader_of(group).is_none() || unresponsive.contains(&group) {
                let probe = Work::Get {
                    key: participant.keys[0].key.clone(),
                    consistency: Consistency::Linearizable,
                };
                self.send(env, group, probe, self.deadline);
                outstanding += 1;
            }
        }
        self.phase = Phase::Probing { outstanding };
        if outstanding == 0 {
            self.begin_round(env);
        }
    }

    fn begin_round(&mut self, env: &mut Env<'_>) {
        let participants = &mut self.plan.participants;
        let is_prepared = |position: usize| participants[position].reading.is_some();
        let round = self.rounds.next(participants.len(), is_prepared);
        // This is safe, since no `Commit` is sent yet, and the one that follows will name new locks. A
        // late release cannot hit those: it names the index of the old one.
        for participant in &mut participants[round.release_from..] {
            if let Some(lock) = lock_of(participant) {
                env.release(lock);
            }
            if let Some(reading) = participant.reading.take() {
                self.held_bytes -= reading.keys.iter().map(Seen::bytes).sum::<u64>();
            }
        }
        if round.release_from == 0 {
            self.id = None;
        }
        self.began = env.cx.now;
        self.phase = Phase::Preparing {
            round,
            sent: 0,
            returned: 0,
        };
        self.send_prepares(env);
    }

    /// Sends the rest of the round's prepares, or only the coordinator group's if there is no id yet.
    fn send_prepares(&mut self, env: &mut Env<'_>) {
        let Phase::Preparing { round, sent, .. } = &self.phase else {
            unreachable!("prepares are sent only while preparing");
        };
        let count = round.participants.len();
        let end = if self.id.is_some() { count } else { 1 };
        let unread_bytes = Lock::READ_BYTES_MAX.saturating_sub(self.plan.read_bytes());
        let deadline = if round.waits {
            self.deadline
        } else {
            self.deadline.min(self.began + self.round_timeout)
        };
        for position in &round.participants[*sent..end] {
            let participant = &self.plan.participants[*position];
            let prepare = Operation::Lock(Box::new(Lock {
                fingerprint: self.plan.fingerprint,
                attempt: self.id,
                waits: round.waits,
                lead_ms: 0,
                read_bytes_max: unread_bytes / count as u64,
                stored_bytes: participant.stored_bytes,
                keys: participant.keys.clone(),
            }));
            self.send_once(env, participant.group, prepare, deadline);
        }
        if let Phase::Preparing { sent, .. } = &mut self.phase {
            *sent = end;
        }
    }

    fn handle_prepared(
        &mut self,
        env: &mut Env<'_>,
        group: GroupId,
        reading: Reading,
        bytes_max: u64,
    ) -> Progress {
        let id = *self.id.get_or_insert(reading.attempt);
        // If a new leader has overwritten the coordinator group's prepare, it was proposed again at
        // another position. The other locks name the old one, and recovery may release them.
        let has_other_id = reading.attempt != id;
        self.held_bytes += reading.keys.iter().map(Seen::bytes).sum::<u64>();
        // Before any abort, so that `roll_back` releases this lock too.
        self.plan.record_prepared(group, reading);
        if has_other_id {
            return Progress::Aborted(Action::RetryLater);
        }
        if self.held_bytes > bytes_max {
            return Progress::Aborted(Action::Finish(Err(overloaded())));
        }
        self.continue_round(env)
    }

    /// Counts the result of a prepare. After the round's last one, commits or begins the next round.
    fn continue_round(&mut self, env: &mut Env<'_>) -> Progress {
        if !self.is_awaited(env) {
            return Progress::Aborted(Action::RetryLater);
        }
        let Phase::Preparing { sent, returned, .. } = &mut self.phase else {
            unreachable!("the caller has matched the phase");
        };
        *returned += 1;
        assert!(returned <= sent, "each prepare has one result");
        if returned < sent {
            return Progress::Waiting;
        }
        if self
            .plan
            .participants
            .iter()
            .all(|participant| participant.reading.is_some())
        {
            return self.send_commit(env, self.id.expect("a prepare has named the attempt"));
        }
        self.begin_round(env);
        Progress::Waiting
    }

    fn send_commit(&mut self, env: &mut Env<'_>, id: AttemptId) -> Progress {
        let Evaluation {
            outcome,
            has_lost_race,
            coordinator_writes,
            record,
        } = match self.plan.evaluate(env.cx) {
            Ok(evaluation) => evaluation,
            Err(error) => {
                return Progress::Aborted(Action::reject(ErrorKind::Internal, error.to_string()));
            }
        };
        #[cfg(feature = "mutants")]
        if mutants::responds_without_commit(coordinator_writes.is_empty() && record.is_empty()) {
            return Progress::Aborted(reply(&self.plan, &outcome));
        }
        // Even a transaction without writes commits. Recovery may have aborted the attempt between
        // two prepares, and only a successful `Commit` proves that all locks were held at once.
        let commit = Operation::Commit(Box::new(Commit {
            fingerprint: self.plan.fingerprint,
            attempt: id,
            outcome: outcome.clone(),
            writes: coordinator_writes,
            decision: record.clone(),
        }));
        // The participants need the outcome even if the client has left.
        let deadline = self.deadline.max(env.cx.now + REQUEST_TIMEOUT);
        self.send_once(env, self.plan.coordinator_group(), commit, deadline);
        env.requests
            .wait_in(self.request, Stage::Committing(self.task));
        self.phase = Phase::Committing {
            outcome,
            has_lost_race,
            record,
        };
        Progress::Waiting
    }

    fn handle_commit_result(
        &mut self,
        env: &mut Env<'_>,
        group: GroupId,
        result: Result<WorkResult, Failure>,
    ) -> Progress {
        assert_eq!(
            group,
            self.plan.coordinator_group(),
            "all prepares have returned"
        );
        let Phase::Committing {
            outcome, record, ..
        } = &mut self.phase
        else {
            unreachable!("the caller has matched the phase");
        };
        match result {
            Ok(WorkResult::Committed { attempt: id, .. }) => {
                // Participants that only read are not in the record, so no delivery releases them.
                for lock in self.plan.other_participants().iter().filter_map(lock_of) {
                    let position = record.binary_search_by_key(&lock.group, |writer| writer.group);
                    if position.is_err() {
                        env.release(lock);
                    }
                }
                Progress::Committed {
                    id,
                    record: core::mem::take(record),
                    reply: reply(&self.plan, outcome),
                }
            }
            // Recovery has aborted the attempt, or its idempotency key is already recorded or has
            // expired. This was the only `Commit` of the attempt, so none can succeed any more.
            Ok(WorkResult::Unlocked { .. }) => Progress::Aborted(Action::RetryLater),
            Err(failure) if failure.applied == Applied::No => {
                self.abort_after(env.cx, group, failure)
            }
            #[cfg(feature = "mutants")]
            _ if mutants::takes_lost_commit_for_abort() => Progress::Aborted(Action::RetryLater),
            Ok(_) | Err(_) => Progress::Unknown,
        }
    }

    /// Aborts because a request to `group` has failed. No `Commit` of the attempt can be applied.
    fn abort_after(&self, cx: &Context, group: GroupId, mut failure: Failure) -> Progress {
        if failure.is_locked() {
            // The lock is orphaned, or the deadline is near. Each retry locks healthy keys again.
            let retry_at = cx.now + cx.config.raft.election_timeout_max;
            if self.has_time_to_retry(retry_at) {
                return Progress::Aborted(Action::RetryAt(retry_at));
            }
        } else {
            // The coordinator group has not responded, and may have stored an earlier attempt's result.
            let may_be_stored = group != self.plan.coordinator_group()
                && !self.is_probing()
                && self.plan.participants[0].reading.is_none();
            if (may_be_stored || is_unreachable(&failure)) && self.has_time_to_retry(cx.now) {
                return Progress::Aborted(Action::RetryLater);
            }
        }
        // A prepare with an unknown outcome has at most taken a lock, so this attempt wrote nothing.
        // That says nothing about earlier attempts: whoever has retried remembers their unknown
        // outcomes. Only an expired idempotency key is reported as unknown here.
        if failure.kind != ErrorKind::IdempotencyExpired {
            failure.applied = Applied::No;
        }
        // The hint may name a participant's leader, which is of no use to the client.
        failure.leader = None;
        Progress::Aborted(Action::Finish(Err(failure)))
    }

    /// A prepare that waits for a lock fails shortly before the deadline, and names that lock. A
    /// retry would only replace this failure with a plain timeout.
    fn has_time_to_retry(&self, now: Mono) -> bool {
        now + now.since(self.began) / 4 < self.deadline
    }

    /// Whether the client's request has neither ended nor moved on to another attempt.
    fn is_awaited(&self, env: &Env<'_>) -> bool {
        env.requests.table().get(self.request).is_some_and(|pending| {
            matches!(pending.stage, Stage::Preparing(task) | Stage::Committing(task) if task == self.task)
        })
    }

    /// Sends a command that is not repeated if its outcome is unknown.
    fn send_once(&self, env: &mut Env<'_>, group: GroupId, operation: Operation, deadline: Mono) {
        let mut command = Command::new(operation, None);
        let mut key_age_ms = None;
        // Only the coordinator group stores the result under the client's idempotency key.
        if group == self.plan.coordinator_group() {
            command.idempotency.clone_from(&self.plan.idempotency_key);
            command.tenant = self.plan.tenant;
            let request = env.requests.table().get(self.request);
            key_age_ms = request.and_then(|request| request.key_age_ms(env.cx.now));
        }
        let write = Work::Write {
            command: command.encode_since(key_age_ms),
            repeatable: false,
        };
        self.send(env, group, write, deadline);
    }

    fn send(&self, env: &mut Env<'_>, group: GroupId, work: Work, deadline: Mono) {
        let request = PendingRequest::new(group, work, Client::Coordinator(self.task), deadline);
        env.requests.start_later(env.cx, request);
    }
}

/// `None` until the participant is prepared.
fn lock_of(participant: &Participant) -> Option<HeldLock> {
    let reading = participant.reading.as_ref()?;
    Some(HeldLock {
        group: participant.group,
        index: reading.lock,
        attempt: reading.attempt,
    })
}

/// Ends the client's request with `outcome`, whose expiry times become times of day.
fn reply(plan: &Plan, outcome: &Outcome) -> Action {
    let mut result = response_of(outcome);
    if let Ok(response) = &mut result {
        Offset::from_ms(plan.coordinator_lead_ms()).remove_from(response);
    }
    Action::Finish(result)
}
