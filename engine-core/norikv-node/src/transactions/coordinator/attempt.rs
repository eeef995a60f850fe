//! One attempt at a transaction: it locks every group, evaluates, and commits in the home.
//!
//! The first attempt locks all groups at once, and never waits. After a conflict, the next one locks
//! them in ascending order and waits its turn. So without faults a transaction needs two at most.
//!
//! **Invariant: an attempt proposes each `Lock` and its `Commit` at most once, and every answer comes
//! from the home's log.** That includes a failed comparison, and a transaction that only reads.

use alloc::boxed::Box;
use alloc::string::ToString;
use alloc::vec::Vec;

use norikv_protocol::{Answer, Consistency, Failure};
use norikv_types::{Applied, ErrorKind, GroupId, Mono, Version};

use super::plan::Plan;
use super::{BYTES_MAX, Parts, TIMEOUT, Transactions, overloaded};
use crate::base::ids::{PendingId, TransactionId};
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::base::time::offset::Offset;
use crate::command::{AttemptId, Command, Commit, Lock, Operation, Outcome, Part, Reading, Seen};
use crate::internal::Internal;
use crate::serving::requests::{Action, Client, NewRequest, Stage, answer_of};
use crate::wire::Work;

#[derive(Debug)]
pub(super) struct Attempt {
    own: TransactionId,
    /// The client's request.
    request: PendingId,
    plan: Plan,
    /// Known once the home's `Lock` has its place in the log.
    pub(super) id: Option<AttemptId>,
    pub(super) began: Mono,
    /// When the client's request fails for lack of time.
    deadline: Mono,
    is_ordered: bool,
    /// Its part of [`Transactions::bytes`].
    bytes: u64,
    phase: Phase,
}

#[derive(Debug)]
enum Phase {
    /// So many groups have yet to answer a get. A dead group then holds no healthy keys.
    Confirming(usize),
    /// So many groups were asked for their locks, and so many have granted them.
    Locking { asked: usize, granted: usize },
    /// The `Commit` is proposed, with the client's outcome and this decision.
    Committing(Outcome, Vec<Part>),
}

/// How an attempt ends. Its request goes on with the action.
enum End {
    /// It has not committed, and never will. Its locks are released.
    Abandoned(Action),
    /// It has committed, or only the home knows whether it has.
    Proposed(Action),
}

impl Transactions {
    pub(super) fn begin_attempt(&mut self, parts: &mut Parts<'_>, id: PendingId) -> Option<Action> {
        let (cx, pending) = (parts.cx, parts.requests.table().get(id)?);
        let command = pending.work.command()?;
        let plan = Plan::new(cx, command);
        let Some(plan) = plan.filter(|plan| plan.shares[0].group == pending.group) else {
            let message = "the request is no transaction of this group";
            return Some(Action::refuse(ErrorKind::Internal, message));
        };
        let mut attempt = Attempt {
            own: self.next_id(),
            request: id,
            plan,
            id: None,
            began: cx.now,
            deadline: pending.early_deadline(),
            is_ordered: pending.attempts > 0,
            bytes: command.len() as u64,
            phase: Phase::Confirming(0),
        };
        cx.metrics.transaction_attempts.add(1);
        parts.requests.coordinate(id, Stage::Locking(attempt.own));
        let mut unconfirmed = 0;
        for share in &attempt.plan.shares[1..] {
            if parts.replicas.leader_of(share.group).is_none()
                || self.suspects.contains(&share.group)
            {
                let work = Work::Get {
                    key: share.keys[0].key.clone(),
                    consistency: Consistency::Linearizable,
                };
                attempt.start(parts, share.group, work, attempt.deadline);
                unconfirmed += 1;
            }
        }
        attempt.phase = Phase::Confirming(unconfirmed);
        if unconfirmed == 0 {
            attempt.begin_locking(parts);
        }
        self.bytes += attempt.bytes;
        self.attempts.insert(attempt.own.0, attempt);
        None
    }

    /// Notes the place of a proposal in the log. That of a home's `Lock` names its attempt, so the
    /// other groups can be locked in the same round.
    pub(crate) fn handle_appended(&mut self, parts: &mut Parts<'_>, id: PendingId, at: Version) {
        if self.attempts.len() > 0
            && let Some(pending) = parts.requests.table().get(id)
            && let Client::Transaction(own) = pending.client
            && let Some(attempt) = self.attempts.get_mut(own.0)
            && attempt.id.is_none()
            && !attempt.is_ordered
        {
            let home = pending.group;
            attempt.id = Some(AttemptId { home, at });
            attempt.lock_next(parts);
        }
    }

    pub(super) fn advance_attempt(
        &mut self,
        parts: &mut Parts<'_>,
        own: TransactionId,
        group: GroupId,
        result: Result<Answer, Failure>,
    ) {
        let internal = result.as_ref().ok().and_then(Internal::of);
        let Some(mut attempt) = self.attempts.remove(own.0) else {
            // The attempt was abandoned while this lock was under way.
            if let Some(Internal::Outcome(Outcome::Locked(reading))) = internal {
                parts.release((group, reading.lock), reading.attempt);
            }
            return;
        };
        self.suspects.retain(|suspect| *suspect != group);
        if result.as_ref().is_err_and(is_silence) {
            self.suspects.push(group);
        }
        let end = match (&mut attempt.phase, internal, result) {
            (Phase::Committing(..), internal, result) => {
                Some(self.committed(parts, &mut attempt, internal, result))
            }
            (_, _, Err(failure)) => Some(attempt.failed(parts, group, failure)),
            (Phase::Confirming(unconfirmed), ..) => {
                *unconfirmed -= 1;
                if *unconfirmed == 0 {
                    attempt.begin_locking(parts);
                }
                None
            }
            (_, Some(Internal::Outcome(Outcome::Locked(reading))), _) => {
                self.locked(parts, &mut attempt, group, *reading)
            }
            (_, Some(_), _) => {
                parts.cx.metrics.transaction_conflicts.add(1);
                Some(End::Abandoned(Action::RetryLater))
            }
            // The home remembers the idempotency key.
            (_, None, answer) => Some(End::Abandoned(Action::Finish(answer))),
        };
        let action = match end {
            None => return self.attempts.insert(own.0, attempt),
            Some(End::Proposed(action)) => action,
            Some(End::Abandoned(action)) => {
                for share in &attempt.plan.shares {
                    if let Some(reading) = &share.reading {
                        parts.release((share.group, reading.lock), reading.attempt);
                    }
                }
                if attempt.is_awaited(parts) {
                    parts
                        .requests
                        .coordinate(attempt.request, Stage::Locking(own));
                }
                action
            }
        };
        self.bytes -= attempt.bytes;
        if attempt.is_awaited(parts) {
            parts.requests.defer(attempt.request, action);
        }
    }

    fn locked(
        &mut self,
        parts: &mut Parts<'_>,
        attempt: &mut Attempt,
        group: GroupId,
        reading: Reading,
    ) -> Option<End> {
        // If the home's entry was replaced and proposed again, the other locks name the old one.
        let has_moved = *attempt.id.get_or_insert(reading.attempt) != reading.attempt;
        let bytes: u64 = reading.keys.iter().map(Seen::bytes).sum();
        (attempt.bytes, self.bytes) = (attempt.bytes + bytes, self.bytes + bytes);
        let shares = &mut attempt.plan.shares;
        let place = shares.binary_search_by_key(&group, |share| share.group);
        shares[place.ok()?].reading = Some(reading);
        let count = shares.len();
        if has_moved || !attempt.is_awaited(parts) {
            return Some(End::Abandoned(Action::RetryLater));
        }
        if self.bytes > BYTES_MAX {
            return Some(End::Abandoned(Action::Finish(Err(overloaded()))));
        }
        let Phase::Locking { granted, .. } = &mut attempt.phase else {
            return None;
        };
        *granted += 1;
        if *granted == count {
            return attempt.commit(parts);
        }
        attempt.lock_next(parts);
        None
    }

    /// Takes the result of an attempt's `Commit`.
    fn committed(
        &mut self,
        parts: &mut Parts<'_>,
        attempt: &mut Attempt,
        internal: Option<Internal>,
        result: Result<Answer, Failure>,
    ) -> End {
        let phase = core::mem::replace(&mut attempt.phase, Phase::Confirming(0));
        match (phase, internal, result) {
            (
                Phase::Committing(outcome, decision),
                Some(Internal::Outcome(Outcome::Committed { attempt: id, .. })),
                _,
            ) => {
                for share in &attempt.plan.shares[1..] {
                    let writes = decision.binary_search_by_key(&share.group, |part| part.group);
                    if let (Some(reading), Err(_)) = (&share.reading, writes) {
                        parts.release((share.group, reading.lock), id);
                    }
                }
                self.settle(parts, id, decision);
                End::Proposed(attempt.answer(&outcome))
            }
            (_, Some(Internal::Outcome(Outcome::Unlocked { .. })), _) => {
                End::Abandoned(Action::RetryLater)
            }
            (_, _, Err(failure)) if failure.applied == Applied::No => {
                attempt.failed(parts, attempt.plan.shares[0].group, failure)
            }
            #[cfg(feature = "mutants")]
            _ if mutants::takes_lost_commit_for_abort() => End::Abandoned(Action::RetryLater),
            _ => End::Proposed(Action::RetryIfSafe("the commit got no answer")),
        }
    }
}

impl Attempt {
    /// Whether the client's request still waits for this attempt.
    fn is_awaited(&self, parts: &Parts<'_>) -> bool {
        let stage = parts
            .requests
            .table()
            .get(self.request)
            .map(|own| own.stage);
        matches!(stage, Some(Stage::Locking(own) | Stage::Committing(own)) if own == self.own)
    }

    fn begin_locking(&mut self, parts: &mut Parts<'_>) {
        self.began = parts.cx.now;
        self.phase = Phase::Locking {
            asked: 0,
            granted: 0,
        };
        self.lock_next(parts);
    }

    /// Asks the home for its lock, or the next group, or all others.
    fn lock_next(&mut self, parts: &mut Parts<'_>) {
        let Phase::Locking { asked, .. } = &mut self.phase else {
            return;
        };
        let count = self.plan.shares.len();
        let is_alone = self.is_ordered || self.id.is_none();
        let next = *asked..if is_alone { *asked + 1 } else { count };
        *asked = next.end;
        let (read_bytes_max, timeout) = if self.is_ordered {
            let left = Lock::READ_BYTES_MAX.saturating_sub(self.plan.read_bytes());
            (left, TIMEOUT)
        } else {
            // It waits for no lock, so only a group that has lost its leader takes this long.
            let timeout = parts.cx.config.raft.election_timeout_max * 2;
            (Lock::READ_BYTES_MAX / count as u64, timeout)
        };
        for (nth, share) in next.clone().zip(&self.plan.shares[next]) {
            let lock = Operation::Lock(Box::new(Lock {
                fingerprint: self.plan.fingerprint,
                attempt: self.id,
                waits: self.is_ordered,
                lead_ms: 0,
                read_bytes_max,
                stored_bytes: share.stored_bytes,
                keys: share.keys.clone(),
            }));
            let work = self.once(parts, lock, nth == 0);
            self.start(
                parts,
                share.group,
                work,
                self.deadline.min(self.began + timeout),
            );
        }
    }

    fn commit(&mut self, parts: &mut Parts<'_>) -> Option<End> {
        let (outcome, mut decision) = match self.plan.evaluate(parts.cx) {
            Ok(evaluated) => evaluated,
            Err(error) => {
                let action = Action::refuse(ErrorKind::Internal, error.to_string());
                return Some(End::Abandoned(action));
            }
        };
        #[cfg(feature = "mutants")]
        if mutants::answers_without_commit(decision.is_empty()) {
            return Some(End::Abandoned(self.answer(&outcome)));
        }
        let attempt = self.id?;
        let has_own = (decision.first()).is_some_and(|first| first.group == attempt.home);
        let commit = Commit {
            fingerprint: self.plan.fingerprint,
            attempt,
            outcome: outcome.clone(),
            writes: if has_own {
                decision.remove(0).writes
            } else {
                Vec::new()
            },
            decision: decision.clone(),
        };
        let work = self.once(parts, Operation::Commit(Box::new(commit)), true);
        // The other groups wait for its outcome, even if the client no longer does.
        self.start(parts, attempt.home, work, parts.cx.now + TIMEOUT);
        parts
            .requests
            .coordinate(self.request, Stage::Committing(self.own));
        self.phase = Phase::Committing(outcome, decision);
        None
    }

    /// Ends the attempt after a request to `group` has failed, and no `Commit` can be applied.
    fn failed(&self, parts: &Parts<'_>, group: GroupId, mut failure: Failure) -> End {
        // An ordered attempt asks the home first, which may remember the answer. It also passes on
        // what is left of the bytes that it may read.
        let is_home = group == self.plan.shares[0].group;
        let may_pass = !self.is_ordered && (!is_home || failure.kind == ErrorKind::TooLarge);
        if (may_pass || is_silence(&failure)) && self.has_time(parts.cx.now) {
            return End::Abandoned(Action::RetryLater);
        }
        // A lock whose fate is unknown changes no key.
        if failure.kind != ErrorKind::IdempotencyExpired {
            failure.applied = Applied::No;
        }
        failure.leader = None;
        End::Abandoned(Action::Finish(Err(failure)))
    }

    /// Whether another attempt is worth starting. A lock that waits fails a little before its deadline,
    /// and its failure tells the client more than a later timeout.
    fn has_time(&self, now: Mono) -> bool {
        now + now.since(self.began) / 4 < self.deadline
    }

    fn answer(&self, outcome: &Outcome) -> Action {
        let mut result = answer_of(outcome);
        if let (Ok(answer), Some(home)) = (&mut result, &self.plan.shares[0].reading) {
            Offset::from_ms(home.lead_ms).remove_from(answer);
        }
        Action::Finish(result)
    }

    /// A write that is never repeated. If it `is_named`, it has the client's idempotency key, whose age
    /// counts from the client's request.
    fn once(&self, parts: &Parts<'_>, operation: Operation, is_named: bool) -> Work {
        let mut command = Command::new(operation, None);
        let mut age_ms = None;
        if is_named {
            command.idempotency.clone_from(&self.plan.name.idempotency);
            command.tenant = self.plan.name.tenant;
            let request = parts.requests.table().get(self.request);
            age_ms = request.and_then(|request| request.key_age_ms(parts.cx.now));
        }
        Work::Write {
            command: command.encode_since(age_ms),
            repeatable: false,
        }
    }

    fn start(&self, parts: &mut Parts<'_>, group: GroupId, work: Work, deadline: Mono) {
        let request = NewRequest::new(group, work, Client::Transaction(self.own), deadline);
        parts.requests.start_later(parts.cx, request);
    }
}

/// Whether the group has given no answer of its own.
const fn is_silence(failure: &Failure) -> bool {
    matches!(
        failure.kind,
        ErrorKind::TimedOut | ErrorKind::NoLeader | ErrorKind::NotLeader
    )
}
