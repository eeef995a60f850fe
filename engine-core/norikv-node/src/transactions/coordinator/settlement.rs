//! Carries a decision to its groups, and asks the home about a lock or a decision that is old.
//!
//! **Invariant: a decision is forgotten only after every group has applied its part.** So a group
//! that asks, and finds neither a lock nor a decision, knows that its own lock has no writes.

use alloc::vec::Vec;

use norikv_protocol::{Answer, Failure};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono};

use super::{Parts, ROUND, TIMEOUT, Transactions, repeatable};
use crate::base::ids::{PendingId, TransactionId};
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::command::{AttemptId, Operation, Outcome, Part, Unresolved, bytes_of};
use crate::internal::Internal;
use crate::serving::requests::{Action, Client, NewRequest};
use crate::wire::Work;

/// The work on one lock or one decision.
#[derive(Debug)]
pub(super) struct Settlement {
    attempt: AttemptId,
    /// The group that keeps it, and its index there.
    subject: (GroupId, LogIndex),
    /// Whether the home keeps a decision, to be forgotten at the end.
    is_decision: bool,
    /// The requests under way.
    pending: usize,
    has_failed: bool,
    /// Its part of [`Transactions::bytes`].
    bytes: u64,
}

impl Transactions {
    /// Sends each group its part of a decision.
    pub(super) fn settle(
        &mut self,
        parts: &mut Parts<'_>,
        attempt: AttemptId,
        decision: Vec<Part>,
    ) {
        if decision.is_empty() {
            return;
        }
        let (own, subject) = (self.next_id(), (attempt.home, attempt.at.index));
        let bytes = decision.iter().map(|part| bytes_of(&part.writes) as u64);
        let settlement = Settlement {
            is_decision: true,
            pending: decision.len(),
            bytes: bytes.sum(),
            ..Settlement::new(attempt, subject)
        };
        #[cfg(feature = "mutants")]
        if mutants::forgets_unfinished() {
            self.settled.push((subject.0, alloc::vec![subject.1]));
        }
        self.bytes += settlement.bytes;
        self.settlements.insert(own.0, settlement);
        (parts.requests.locks).ask_at(subject.0, subject.1, Mono::MAX);
        for part in decision {
            let client = Client::Transaction(own);
            parts.finish((part.group, part.lock), attempt, part.writes, client);
        }
    }

    /// Asks the home about an old lock or decision of `group`.
    pub(super) fn ask_home(&mut self, parts: &mut Parts<'_>, group: GroupId, record: Unresolved) {
        let (own, attempt) = (self.next_id(), record.attempt);
        #[cfg(feature = "mutants")]
        if mutants::releases_unasked() && group != attempt.home {
            return parts.release((group, record.index), attempt);
        }
        (self.settlements).insert(own.0, Settlement::new(attempt, (group, record.index)));
        let (work, client) = (Work::Resolve(attempt), Client::Transaction(own));
        let request = NewRequest::new(attempt.home, work, client, parts.cx.now + TIMEOUT);
        parts.requests.start_later(parts.cx, request);
    }

    /// Answers such a question at the home's leader. It aborts the attempt, unless that still runs here.
    /// Only an entry can tell: a read would miss a `Lock` that is not committed yet.
    pub(super) fn answer_query(
        &self,
        parts: &mut Parts<'_>,
        id: PendingId,
        attempt: AttemptId,
    ) -> Action {
        let (now, spared_for) = (
            parts.cx.now,
            parts.cx.config.resolve_locks_after * SPARED_FOR,
        );
        if (self.attempts).any(|own| own.id == Some(attempt) && now < own.began + spared_for) {
            return Action::refuse(ErrorKind::Overloaded, "the attempt still runs");
        }
        (parts.requests).replace_work(id, repeatable(Operation::Abort(attempt)))
    }

    pub(super) fn advance_settlement(
        &mut self,
        parts: &mut Parts<'_>,
        (own, mut settlement): (TransactionId, Settlement),
        asked: GroupId,
        result: Result<Answer, Failure>,
    ) {
        let (attempt, (group, index)) = (settlement.attempt, settlement.subject);
        settlement.pending -= 1;
        match result.as_ref().ok().and_then(Internal::of) {
            Some(Internal::Outcome(Outcome::Unlocked { lock, decision })) => {
                let is_query = asked == attempt.home;
                if !settlement.is_decision && asked == group && lock.is_some() {
                    parts.cx.metrics.locks_recovered.add(1);
                }
                if is_query && group != attempt.home {
                    let is_own = |part: &Part| (part.group, part.lock) == (group, index);
                    let writes = decision.into_iter().find(is_own).map(|part| part.writes);
                    let client = Client::Transaction(own);
                    parts.finish((group, index), attempt, writes.unwrap_or_default(), client);
                    settlement.pending += 1;
                } else if !decision.is_empty() {
                    return self.settle(parts, attempt, decision);
                }
            }
            _ => settlement.has_failed = true,
        }
        if settlement.pending > 0 {
            return self.settlements.insert(own.0, settlement);
        }
        self.bytes -= settlement.bytes;
        if settlement.has_failed {
            let wait = parts.cx.config.resolve_locks_after.max(ROUND);
            return (parts.requests.locks).ask_at(group, index, parts.cx.now + wait);
        }
        parts.requests.locks.remove(group, index);
        if !settlement.is_decision {
            return parts.requests.wake_queue(group);
        }
        match self.settled.iter_mut().find(|(home, _)| *home == group) {
            Some((_, decisions)) => decisions.push(index),
            None => self.settled.push((group, alloc::vec![index])),
        }
    }
}

impl Settlement {
    /// The work on a `subject` about which one request is under way.
    const fn new(attempt: AttemptId, subject: (GroupId, LogIndex)) -> Self {
        Self {
            attempt,
            subject,
            is_decision: false,
            pending: 1,
            has_failed: false,
            bytes: 0,
        }
    }
}

/// A running attempt is not aborted for so many times the age at which leaders ask about a lock.
const SPARED_FOR: u32 = 10;
