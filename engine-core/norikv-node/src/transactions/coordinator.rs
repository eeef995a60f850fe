//! Coordinates transactions across groups, and ends those whose coordinator is gone.
//!
//! ```text
//! home     Lock ─┐             ┌─► Commit ──► the client's answer    ┌─► Forget
//!                ├─► evaluate ─┘      │                              │
//! others   Lock ─┘                    └─────► Finish ────────────────┘
//! ```
//!
//! **Invariant: a lock is released without its home's word only by its own coordinator, and only
//! while no `Commit` of the attempt can be applied.** Timers decide when to ask, and nothing else.
//!
//! | file | concern |
//! |---|---|
//! | `plan` | splits a request by group, and evaluates it on what the locks have read |
//! | `attempt` | takes the locks, and commits |
//! | `settlement` | carries a decision to its groups; asks the home about an old lock |

mod attempt;
mod plan;
mod settlement;

use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::{Answer, Failure};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono};

use self::attempt::Attempt;
use self::settlement::Settlement;
use crate::base::context::Context;
use crate::base::ids::{PendingId, TransactionId};
use crate::command::{AttemptId, Command, Operation, Writes};
use crate::replicas::LocalReplicas;
use crate::serving::limits::ACROSS_GROUPS_VERSION_MIN;
use crate::serving::requests::{Action, ByNumber, Client, NewRequest, Requests};
use crate::wire::Work;

/// The transactions across groups that this node works on.
#[derive(Debug, Default)]
pub(crate) struct Transactions {
    next: u64,
    attempts: ByNumber<Attempt>,
    settlements: ByNumber<Settlement>,
    /// The requests, readings and decisions in both.
    bytes: u64,
    /// The decisions that every group has stored, by home.
    settled: Vec<(GroupId, Vec<LogIndex>)>,
    /// The groups whose last lock got no answer.
    suspects: Vec<GroupId>,
    /// `None` while there is nothing to forget or to ask about.
    next_round: Option<Mono>,
}

/// What the coordinator needs of the other parts.
pub(crate) struct Parts<'a> {
    cx: &'a Context,
    replicas: &'a LocalReplicas,
    requests: &'a mut Requests,
}

impl Transactions {
    pub(crate) const fn poll_timeout(&self) -> Option<Mono> {
        self.next_round
    }

    /// Sets the timer, if there is work for it.
    pub(crate) fn schedule(&mut self, cx: &Context, requests: &Requests) {
        if self.next_round.is_none() && !(requests.locks.is_empty() && self.settled.is_empty()) {
            self.next_round = Some(cx.now + ROUND);
        }
    }

    /// Serves a request that has reached the leader of its home.
    pub(crate) fn begin(&mut self, parts: &mut Parts<'_>, id: PendingId) -> Option<Action> {
        match parts.requests.table().get(id)?.work {
            Work::Resolve(attempt) => Some(self.answer_query(parts, id, attempt)),
            _ if self.is_full() => Some(Action::Finish(Err(overloaded()))),
            _ => self.begin_attempt(parts, id),
        }
    }

    /// Takes the result of one of its requests to the group `asked`.
    pub(crate) fn handle_answer(
        &mut self,
        parts: &mut Parts<'_>,
        id: TransactionId,
        asked: GroupId,
        result: Result<Answer, Failure>,
    ) {
        if let Some(settlement) = self.settlements.remove(id.0) {
            self.advance_settlement(parts, (id, settlement), asked, result);
        } else {
            self.advance_attempt(parts, id, asked, result);
        }
    }

    /// Forgets the settled decisions, and asks about the locks and decisions that are old. `version`
    /// is the cluster's.
    pub(crate) fn handle_timeout(&mut self, parts: &mut Parts<'_>, version: u16) {
        let cx = parts.cx;
        if self.next_round.take_if(|at| *at <= cx.now).is_none() {
            return;
        }
        let mut settled = core::mem::take(&mut self.settled);
        let stale = parts.requests.locks.take_stale();
        if version >= ACROSS_GROUPS_VERSION_MIN {
            // The outcome lists what the group keeps.
            settled.extend(stale.into_iter().map(|group| (group, Vec::new())));
        }
        for (home, decisions) in settled {
            parts.write(home, Operation::Forget(decisions), Client::Forget);
        }
        for (group, record) in parts.requests.locks.take_overdue(cx.now) {
            self.ask_home(parts, group, record);
        }
        let age = parts.requests.locks.longest_held(cx.now).as_secs();
        (cx.metrics.lock_age).set(i64::try_from(age).unwrap_or(i64::MAX));
        if age > 0 {
            // One more round resets the gauge.
            self.next_round = Some(cx.now + ROUND);
        }
        self.attempts.trim();
        self.settlements.trim();
    }

    const fn next_id(&mut self) -> TransactionId {
        self.next += 1;
        TransactionId(self.next)
    }

    fn is_full(&self) -> bool {
        self.attempts.len() + self.settlements.len() >= ATTEMPTS_MAX || self.bytes > BYTES_MAX
    }
}

impl<'a> Parts<'a> {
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

    /// Proposes an operation that is safe to repeat.
    fn write(&mut self, group: GroupId, operation: Operation, client: Client) {
        let work = repeatable(operation);
        let request = NewRequest::new(group, work, client, self.cx.now + TIMEOUT);
        self.requests.start_later(self.cx, request);
    }

    fn finish(
        &mut self,
        (group, lock): (GroupId, LogIndex),
        attempt: AttemptId,
        writes: Writes,
        client: Client,
    ) {
        let finish = Operation::Finish {
            attempt,
            lock,
            writes,
        };
        self.write(group, finish, client);
    }

    /// Releases a lock. If that fails, the group's leader asks the home.
    fn release(&mut self, lock: (GroupId, LogIndex), attempt: AttemptId) {
        self.finish(lock, attempt, Writes::new(), Client::Internal);
    }
}

fn repeatable(operation: Operation) -> Work {
    Work::Write {
        command: Command::new(operation, None).encode(),
        repeatable: true,
    }
}

fn overloaded() -> Failure {
    let message = "this node coordinates too many transactions across groups; slow down";
    Failure::refused(ErrorKind::Overloaded, message)
}

/// Settled decisions are collected for this long, so that they share an entry.
const ROUND: Duration = Duration::from_millis(100);
/// The limit on an attempt's locks, and on each later command.
const TIMEOUT: Duration = Duration::from_secs(5);
const ATTEMPTS_MAX: usize = 4_096;
const BYTES_MAX: u64 = 64 << 20;
