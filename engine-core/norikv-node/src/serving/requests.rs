//! Takes each pending request to its group's leader, and ends it once.
//!
//! **Invariant: a write is retried only if the previous attempt can never be applied, or if the
//! write has an idempotency key.**
//!
//! Each step returns the request's next [`Action`], or `None` if the request now waits.
//!
//! | file | concern |
//! |---|---|
//! | `pending` | the table of requests, by deadline and by stage |
//! | `by_number` | the map in which that table holds them |
//! | `routing` | serves a request here, or picks the node that does |
//! | `forwarding` | requests that are sent to peers, and those that come from them |
//! | `relays` | reaches a leader through another node |
//! | `reads` | lookups in the storage once an index is confirmed |
//! | `ticks` | reads that wait for their group's time to advance |
//! | `locked` | reads that meet the locks of transactions across groups |
//! | `queue` | writes that wait for such a lock |
//! | `pause` | writes that wait for a cut |
//! | `outcome` | turns the result of an applied entry into an answer |

mod by_number;
mod forwarding;
mod locked;
mod outcome;
mod pause;
mod pending;
mod queue;
mod reads;
mod relays;
mod routing;
mod ticks;

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use nori_raft as raft;
use norikv_protocol::{Answer, Failure};
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex, Mono, NodeId, Version};

pub(crate) use self::by_number::ByNumber;
use self::forwarding::SeenRequests;
pub(crate) use self::outcome::answer_of;
use self::pause::WritePauses;
pub(crate) use self::pending::{Client, PendingRequest, PendingRequests, Stage};
use self::queue::Queue;
pub(crate) use self::reads::read_failure;
use self::relays::Relay;
use super::locks::KnownLocks;
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::base::time::offset::Offset;
use crate::replicas::LocalReplicas;
use crate::wire::{PauseOrder, Work};

/// The requests in progress on this node.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    table: PendingRequests,
    seen: SeenRequests,
    /// For groups whose replica here has no leader that can be reached.
    relays: BTreeMap<GroupId, Relay>,
    /// Reads that wait for a tick, which advances their group's replicated time.
    ticks: BTreeMap<GroupId, Vec<PendingId>>,
    pub(crate) locks: KnownLocks,
    queue: Queue,
    pub(crate) write_pauses: WritePauses,
    deferred: VecDeque<Deferred>,
}

/// An action that waits until the current one has ended. One release may wake a long chain of
/// requests, which must not become a deep stack.
#[derive(Debug)]
struct Deferred {
    id: PendingId,
    /// The action is dropped if the request has moved on from this stage or attempt.
    from: (Stage, u32),
    action: Action,
}

/// A request that a part wants to be started.
#[derive(Debug)]
#[must_use]
pub(crate) struct NewRequest {
    pub(crate) group: GroupId,
    pub(crate) work: Work,
    pub(crate) client: Client,
    pub(crate) deadline: Mono,
}

/// The next thing to do with a pending request.
#[derive(Debug, Clone)]
#[must_use]
pub(crate) enum Action {
    /// Serve it here, forward it, or park it.
    Dispatch,
    /// Dispatch a parked request.
    Resume,
    /// Dispatch it as a new attempt. Repeating it is safe.
    Retry,
    /// Like `Retry`, but wait before all but the first retry: the node that refused needs time to
    /// learn of the leader.
    RetryLater,
    /// The outcome of its attempt will never be known, for this reason. Retry it if that is safe,
    /// and fail it otherwise.
    RetryIfSafe(&'static str),
    /// Pick a node that may have a replica of its group.
    FindReplica,
    /// Send it to this node.
    Forward(NodeId),
    /// Hold it until the group's leader is reachable, directly or through a relay.
    Park,
    /// Look it up in the storage.
    Read,
    /// Take the next step of its change of replicas or of the leader.
    Change,
    /// Start it as a watch.
    Watch,
    /// Start it as a scan of its groups.
    Scatter,
    /// Make it wait for the next round of terms.
    JoinRound,
    /// Start it as a transaction across groups, or as a question about one.
    Coordinate,
    /// Start it as a cut.
    Cut,
    /// Its entry has met a lock: the key, the lock, and the group that decides it.
    Block((Bytes, LogIndex, GroupId)),
    /// Read again once the group's time has advanced.
    Tick,
    /// Its deadline has come.
    Expire,
    /// End it with this result.
    Finish(Result<Answer, Failure>),
}

impl NewRequest {
    pub(crate) const fn new(group: GroupId, work: Work, client: Client, deadline: Mono) -> Self {
        Self {
            group,
            work,
            client,
            deadline,
        }
    }
}

impl Action {
    /// The action for a request whose log position a snapshot has covered.
    pub(crate) const COVERED_BY_SNAPSHOT: Self =
        Self::RetryIfSafe("a snapshot replaced the write's log entry");

    /// Ends a request that was not applied.
    pub(crate) fn refuse(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self::Finish(Err(Failure::refused(kind, message)))
    }
}

impl Requests {
    /// Registers a request. The caller dispatches it.
    pub(crate) fn insert(&mut self, cx: &Context, request: NewRequest) -> PendingId {
        self.table.insert(PendingRequest::new(cx, request, HOPS))
    }

    /// Registers a request. It is dispatched once the current action has ended.
    pub(crate) fn start_later(&mut self, cx: &Context, request: NewRequest) {
        let id = self.insert(cx, request);
        self.defer(id, Action::Dispatch);
    }

    /// Runs a request from `action` on, once the current action has ended.
    pub(crate) fn defer(&mut self, id: PendingId, action: Action) {
        if let Some(pending) = self.table.get(id) {
            let from = (pending.stage, pending.attempts);
            self.deferred.push_back(Deferred { id, from, action });
        }
    }

    pub(crate) fn pop_deferred(&mut self) -> Option<(PendingId, Action)> {
        loop {
            let Deferred { id, from, action } = self.deferred.pop_front()?;
            if (self.table.get(id)).is_some_and(|own| (own.stage, own.attempts) == from) {
                return Some((id, action));
            }
        }
    }

    /// Makes a transaction or a cut wait for the part that works on it.
    pub(crate) fn coordinate(&mut self, id: PendingId, stage: Stage) {
        self.table.set_stage(id, stage);
    }

    /// Notes why a cut is not taken yet, for the message of its timeout.
    pub(crate) fn explain_wait(&mut self, id: PendingId, why: String) {
        self.table.set_progress(id, why);
        self.table.end_early(id);
    }

    /// Turns a request into other work for the same group.
    pub(crate) fn replace_work(&mut self, id: PendingId, work: Work) -> Action {
        if let Some(pending) = self.table.get_mut(id) {
            pending.work = work;
        }
        Action::Resume
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        let timeouts = [self.table.poll_timeout(), self.write_pauses.poll_timeout()];
        timeouts.into_iter().flatten().min()
    }

    pub(crate) fn resume(&mut self, id: PendingId) -> Action {
        self.table.set_stage(id, Stage::New);
        Action::Dispatch
    }

    pub(crate) fn retry(&mut self, id: PendingId) -> Option<Action> {
        self.table.get_mut(id)?.attempts += 1;
        Some(self.resume(id))
    }

    pub(crate) fn retry_later(&mut self, cx: &Context, id: PendingId) -> Option<Action> {
        let pending = self.table.get_mut(id)?;
        pending.attempts += 1;
        if pending.attempts == 1 {
            return Some(self.resume(id));
        }
        let doublings = pending.attempts.min(6) - 2;
        self.table.set_stage(id, Stage::Backoff);
        self.table
            .set_timer(cx.now + Duration::from_millis(5 << doublings), id);
        None
    }

    pub(crate) fn retry_if_safe(&mut self, id: PendingId, why: &str) -> Option<Action> {
        let pending = self.table.get_mut(id)?;
        pending.uncertain |= pending.work.is_write();
        let is_safe = pending.is_repeatable();
        #[cfg(feature = "mutants")]
        let is_safe = is_safe || mutants::proposes_lost_write_again();
        if is_safe {
            return Some(Action::Retry);
        }
        let failure = Failure::new(ErrorKind::TimedOut, Applied::Unknown, why);
        Some(Action::Finish(Err(failure)))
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

    /// Handles a proposal or a read that Raft refused. Raft keeps no state for it.
    pub(crate) fn handle_refusal(
        &self,
        replicas: &mut LocalReplicas,
        id: PendingId,
        reason: raft::Refusal,
    ) -> Option<Action> {
        let pending = self.table.get(id)?;
        Some(match reason {
            raft::Refusal::Overloaded => Action::refuse(
                ErrorKind::Overloaded,
                "too many bytes are uncommitted; slow down",
            ),
            // The transfer ends soon, with a new leader or the old one. A witness never serves
            // reads.
            raft::Refusal::Transferring | raft::Refusal::Witness => Action::RetryLater,
            _ => {
                if let Some(replica) = replicas.get_mut(pending.group) {
                    replica.refresh();
                }
                Action::Retry
            }
        })
    }

    /// Removes a timer that is due. Returns its request, and what to do with it.
    pub(crate) fn pop_due_timer(&mut self, now: Mono) -> Option<(PendingId, Option<Action>)> {
        let id = self.table.pop_due_timer(now)?;
        let action = match self
            .table
            .get(id)
            .map(|pending| (pending.stage, pending.client))
        {
            Some((Stage::Parked, Client::Peer { .. })) => {
                Some(Action::refuse(ErrorKind::NoLeader, "no leader is known"))
            }
            Some((Stage::Backoff | Stage::Parked, _)) => Some(Action::Dispatch),
            Some((Stage::Changing, _)) => Some(Action::Change),
            _ => None,
        };
        Some((id, action))
    }

    /// Fails a request whose deadline has come.
    pub(crate) fn time_out(&self, now: Mono, id: PendingId) -> Option<Action> {
        let pending = self.table.get(id)?;
        let (group, waited) = (pending.group, now.since(pending.started));
        let failure = match pending.stage {
            Stage::Parked => {
                let message = format!("{group} had no leader within {waited:?}");
                Failure::new(ErrorKind::NoLeader, pending.applied_so_far(), message)
            }
            Stage::Changing => {
                let message = match self.table.progress(id) {
                    Some(progress) => format!("not done within {waited:?}: {progress}"),
                    None => format!("not done within {waited:?}"),
                };
                Failure::new(ErrorKind::TimedOut, Applied::Unknown, message)
            }
            Stage::Cutting => {
                let why = self
                    .table
                    .progress(id)
                    .map_or("a group has not answered", String::as_str);
                Failure::refused(
                    ErrorKind::TimedOut,
                    format!("no cut within {waited:?}: {why}"),
                )
            }
            _ => {
                let applied = pending.applied_so_far();
                if let Some(home) = self.awaited_home(id) {
                    Failure::locked(waited, group, home, applied)
                } else {
                    let message = format!("no answer within {waited:?}");
                    Failure::new(ErrorKind::TimedOut, applied, message)
                }
            }
        };
        Some(Action::Finish(Err(failure)))
    }

    /// Removes a request. Returns it, and the result that its client gets.
    pub(crate) fn finish(
        &mut self,
        cx: &Context,
        replicas: &mut LocalReplicas,
        id: PendingId,
        mut result: Result<Answer, Failure>,
    ) -> Option<(PendingRequest, Result<Answer, Failure>)> {
        let pending = self.table.get(id)?;
        if let Some(replica) = replicas.get_mut(pending.group) {
            if matches!(pending.stage, Stage::Appended(_) | Stage::Reading) {
                let offset = Offset::of(replica.time, &cx.clocks, cx.now);
                match (&mut result, &pending.work) {
                    (Ok(answer), _) => offset.remove_from(answer),
                    (Err(failure), Work::Write { command, .. }) => {
                        offset.qualify_mismatch(command, failure);
                    }
                    (Err(_), _) => {}
                }
            }
            match pending.stage {
                Stage::Appended(version) => {
                    replica.proposals.remove(&(version.index, version.term));
                }
                Stage::AwaitsApply(index) => {
                    replica.reads.remove(&(index, id));
                }
                _ => {}
            }
        }
        let pending = self.table.remove(id)?;
        if !self.queue.is_empty() && self.queue.remove(pending.group, id) {
            self.wake_queue(pending.group);
        }
        if let Work::Position {
            pause: PauseOrder::End,
            ..
        } = pending.work
        {
            self.end_pause(cx, pending.group);
        }
        let result = result.map_err(|mut failure| {
            if pending.is_age_estimated && failure.kind == ErrorKind::IdempotencyExpired {
                // A client that still waits sends the write again, with its true age.
                let message = "the node was paused, and cannot tell how long the write has waited";
                failure = Failure::refused(ErrorKind::TimedOut, message);
            }
            let is_decided = matches!(
                failure.kind,
                ErrorKind::PreconditionFailed | ErrorKind::IdempotencyMismatch
            );
            if pending.uncertain && failure.applied == Applied::No && !is_decided {
                failure.applied = Applied::Unknown;
            }
            failure.leader = failure.leader.or_else(|| replicas.leader_of(pending.group));
            failure
        });
        Some((pending, result))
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

    /// Ends the pauses that have reached their limit, and frees the memory of a burst.
    pub(crate) fn handle_timeout(&mut self, cx: &Context) {
        self.end_long_pauses(cx);
        self.deferred.shrink_to(0);
        self.table.trim();
    }

    pub(crate) const fn table(&self) -> &PendingRequests {
        &self.table
    }
}

/// How many times a request may be forwarded: from a node without a replica to a replica, from
/// there to the leader, and once more when leadership moved meanwhile.
const HOPS: u8 = 3;
