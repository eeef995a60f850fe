//! Reads of many keys that show one state of the whole cluster: scans, and the cuts at which backups end.
//!
//! No clock and no log orders the writes of different groups. So a read comes first, and is then
//! *validated*: the leaders confirm that its keys have not changed since.
//!
//! | term | meaning |
//! |---|---|
//! | round | one request to every node. It ends once each group has a view that is linearizable (`round`) |
//! | short read | one page, read from any replicas and then validated in one round |
//! | pin | a view of one node's storage, which it keeps under a lease (`serving/pins.rs`) |
//! | snapshot | the pins of all nodes that have the same validated contents in a range |
//! | attempt | three rounds that take a snapshot, or a cut (`attempt`) |
//! | pause | the leaders hold back the writes to a range during an attempt (`pauses`) |
//!
//! ```text
//! short read    read at i ───────────────────────────────► Validate: unchanged since i?
//! attempt       Settle: positions p ──► Pin: at least p ──► Validate: unchanged since p?
//!               └── if an earlier try met a write, the range is paused ──┘
//! ```
//!
//! **Invariant: every view that a read uses has the contents that its range had at the instant *T* just
//! before the validation began.** *T* lies within the first request, so the read is linearized there.
//!
//! 1. Each view was taken before *T*, and a replica applies only committed entries. So the view's index was
//!    committed by *T*. A pin that is reported too late for this is never sealed.
//! 2. The validation's view of each group has every entry that was committed by *T*.
//! 3. No entry between the two has written to the range: the history has no such event. A history that does
//!    not reach back far enough counts as a write.
//! 4. A transaction across groups takes effect at its `Commit`, perhaps in another group. If that came before
//!    *T*, so did all its locks. The validation then finds a lock, or else the event of a `Finish`, unless the
//!    read has that write already.
//!
//! An expiry has no event until its sweep. So a short read is valid only if none of its items has expired by the
//! validation, and all pins of a group judge expiry by one time, taken between `Settle` and `Validate`.
//!
//! No step trusts a clock, and no result depends on a pause or a lease. A read of one group needs no validation,
//! since any linearizable view of it without a lock is a state that existed.
//!
//! | where | job |
//! |---|---|
//! | `read` | decides the next step of each read |
//! | `serving/requests/visits.rs` | a node's half of a round |
//! | `serving/scans/pinned.rs` | reads a page from the pins |
//! | `norikv-sim`, invariant `serial` | checks all pages of each read against the model |

mod attempt;
mod env;
mod leases;
mod pauses;
mod read;
mod round;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::{Consistency, Failure, Response, SnapshotId, Source};
use norikv_types::Mono;

use self::attempt::{Attempt, Mode, Progress, Requester};
pub(crate) use self::env::Env;
use self::leases::Leases;
use self::pauses::Pauses;
use self::read::{Caller, Next, Read};
use self::round::{Findings, Obstacle, Round};
use crate::RequestId;
use crate::base::context::Context;
use crate::base::context::metrics::CallKind;
use crate::base::ids::{PendingId, ReadId, RoundId};
use crate::ports::inspection::Check;
use crate::response::{WorkResult, unexpected_response};
use crate::serving::calls::ReadCall;
use crate::serving::requests::{Action, Client, PendingRequest};
use crate::serving::scans::ReadPage;
use crate::wire::{Seal, Step, Taken, Target, Work};

/// The consistent reads that this node runs for its clients, and the pauses that it runs for all nodes.
#[derive(Debug, Default)]
pub(crate) struct Reads {
    last_id: u64,
    by_id: BTreeMap<ReadId, Read>,
    /// Each read has one timer: its deadline, or the end of its backoff.
    timers: BTreeSet<(Mono, ReadId)>,
    rounds: BTreeMap<RoundId, (Round, Owner)>,
    /// The short reads for the next validation.
    unvalidated: Vec<(ReadId, Check)>,
    /// The latest validation, while it runs, and the time until which the next one waits for it.
    validation: Option<(RoundId, Mono)>,
    /// The duration of the latest round that has succeeded.
    round_time: Option<Duration>,
    pauses: Pauses,
    leases: Leases,
}

#[derive(Debug)]
enum Owner {
    /// The short reads, in the order of their checks.
    Validation(Vec<ReadId>),
    Attempt(Box<Attempt>),
}

impl Reads {
    pub(crate) fn start(
        &mut self,
        env: &mut Env<'_>,
        (request, source, deadline): (RequestId, Option<Source>, Mono),
        call: ReadCall,
    ) {
        let caller = Caller {
            request,
            source,
            deadline,
        };
        let mut read = match call {
            ReadCall::Scan(scan) => Read::new(env.cx, caller, Some(scan)),
            ReadCall::Cut => Read::new(env.cx, caller, None),
            ReadCall::Lease(lease) => {
                leases::handle_call(env, caller.tenant(), lease);
                let (now, response) = (env.cx.now, Ok(Response::Absent));
                return env
                    .cx
                    .reply_to_host(caller.request, CallKind::Scan, now, response);
            }
        };
        let id = ReadId(self.next_id());
        let next = read.begin(env);
        self.timers.insert((read.timer, id));
        self.by_id.insert(id, read);
        self.run(env, id, next);
    }

    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(crate) fn handle_page(&mut self, env: &mut Env<'_>, page: ReadPage) {
        let ReadPage {
            read: id,
            result,
            memory,
        } = page;
        let Some(read) = self.by_id.get_mut(&id) else {
            return memory
                .into_iter()
                .for_each(|memory| env.requests.release(env.cx, memory));
        };
        read.memory = memory;
        let next = read.handle_page(env, &mut self.leases, result);
        self.run(env, id, next);
    }

    /// Handles the result of a request for [`Client::Round`] or [`Client::Read`].
    pub(crate) fn handle_response(
        &mut self,
        env: &mut Env<'_>,
        request: &PendingRequest,
        result: Result<WorkResult, Failure>,
    ) {
        match (request.client, &request.work, result) {
            (Client::Round(id), Work::Visit(visit), result) => {
                // A round ends as soon as it can, and ignores the slower nodes.
                if let Some((round, _)) = self.rounds.get_mut(&id)
                    && let Some(result) = round.add(visit.node, result)
                {
                    let (_, owner) = self.rounds.remove(&id).expect("it was just found");
                    self.end_round(env, id, owner, result);
                }
            }
            (Client::Read(id), Work::PausedAttempt(pause), result) => {
                let result = match result {
                    Ok(WorkResult::Taken(taken)) => Ok(taken),
                    // After a conflict or a failure, the read retries without a pause.
                    Ok(_) | Err(_) => Err(Obstacle::Changed),
                };
                self.handle_attempt(env, id, pause.target.tenant, result);
            }
            (Client::Read(id), _, result) => {
                self.step(env, id, |read, env| read.handle_probe(env, result.err()));
            }
            _ => unreachable!("{request:?} was not started here"),
        }
    }

    /// Queues a [`Work::PausedAttempt`] that has reached its group's leader.
    pub(crate) fn queue_pause(&mut self, env: &mut Env<'_>, id: PendingId) -> Action {
        self.pauses.queue(env.requests, id)
    }

    /// Begins the validation and the pauses that are due. The node calls this once it has handled its inputs, so
    /// that their reads share a round. Returns whether it has started requests.
    pub(crate) fn advance(&mut self, env: &mut Env<'_>) -> bool {
        let round_count = self.rounds.len();
        if !self.unvalidated.is_empty()
            && self.validation.is_none_or(|(_, until)| until <= env.cx.now)
        {
            // They cannot join a running round, which may have begun before their reads ended (step 1).
            let (reads, checks): (_, Vec<Check>) = self.unvalidated.drain(..).unzip();
            let step = |_| Step::Validate {
                checks: checks.clone(),
                ending: None,
            };
            let groups = env.cx.data_groups().collect();
            let id = RoundId(self.next_id());
            let round = Round::begin(env, id, groups, round::timeout(self.round_time, 0), step);
            self.rounds.insert(id, (round, Owner::Validation(reads)));
            self.validation = Some((id, env.cx.now + VALIDATION_DELAY_MAX));
        }
        for (target, limit, requests) in self.pauses.begin_window(env.cx, env.requests) {
            self.begin_attempt(
                env,
                target,
                Mode::Paused(limit),
                Requester::Pauses(requests),
            );
        }
        self.rounds.len() > round_count
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        let validation = self.validation.filter(|_| !self.unvalidated.is_empty());
        let timeouts = [
            self.timers.first().map(|(at, _)| *at),
            validation.map(|(_, until)| until),
            self.pauses.poll_timeout(),
        ];
        timeouts.into_iter().flatten().min()
    }

    pub(crate) fn handle_timeout(&mut self, env: &mut Env<'_>) {
        while let Some(&(at, id)) = self.timers.first()
            && at <= env.cx.now
        {
            self.timers.pop_first();
            self.step(env, id, |read, env| read.handle_timeout(env));
        }
    }

    pub(crate) fn fail_all(&mut self, env: &mut Env<'_>, failure: &Failure) {
        for id in Vec::from_iter(self.by_id.keys().copied()) {
            self.run(env, id, Next::Respond(Err(failure.clone())));
        }
        let last_id = self.last_id;
        *self = Self {
            last_id,
            ..Self::default()
        };
    }

    /// Passes an event to a read, unless that has ended.
    fn step(
        &mut self,
        env: &mut Env<'_>,
        id: ReadId,
        event: impl FnOnce(&mut Read, &mut Env<'_>) -> Next,
    ) {
        if let Some(read) = self.by_id.get_mut(&id) {
            let next = event(read, env);
            self.run(env, id, next);
        }
    }

    /// Carries out the next step of a read.
    fn run(&mut self, env: &mut Env<'_>, id: ReadId, next: Next) {
        let read = self.by_id.get_mut(&id).expect("it has not ended");
        let Caller {
            request,
            source,
            deadline,
        } = read.caller;
        // A read keeps memory only while it keeps its page.
        if !matches!(next, Next::Wait | Next::Validate(_) | Next::Respond(Ok(_)))
            && let Some(memory) = read.memory.take()
        {
            env.requests.release(env.cx, memory);
        }
        let timer = if let Next::Sleep(until) = next {
            until.min(deadline)
        } else {
            deadline
        };
        if !matches!(next, Next::Wait) {
            self.timers
                .remove(&(core::mem::replace(&mut read.timer, timer), id));
            self.timers.insert((timer, id));
        }
        match next {
            Next::Wait | Next::Sleep(_) => {}
            Next::Scan(scan, mut options) => {
                options.read = Some(id);
                let (caller, cx) = ((request, source), &*env.cx);
                let first = (env.scans).start(
                    cx,
                    env.routes,
                    env.requests,
                    caller,
                    (*scan, options),
                    deadline,
                );
                for request in first {
                    env.requests.start_later(cx, request);
                }
            }
            Next::Validate(check) => self.unvalidated.push((id, check)),
            Next::Attempt(target, mode) => {
                self.begin_attempt(env, target, mode, Requester::Read(id));
            }
            Next::Pause(pause, deadline) => {
                let (group, work) = (pause.group(), Work::PausedAttempt(Box::new(pause)));
                let request = PendingRequest::new(group, work, Client::Read(id), deadline);
                env.requests.start_later(env.cx, request);
            }
            Next::Probe(groups) => {
                // A get of no key waits for the leader, wakes a quiesced group, and says what is wrong.
                let work = Work::GetGroup {
                    keys: Vec::new(),
                    keys_only: true,
                    consistency: Consistency::Linearizable,
                };
                for group in groups {
                    let request =
                        PendingRequest::new(group, work.clone(), Client::Read(id), deadline);
                    env.requests.start_later(env.cx, request);
                }
            }
            Next::Respond(result) => {
                self.timers.remove(&(timer, id));
                let read = self.by_id.remove(&id).expect("it has not ended");
                (env.cx).hand_over((request, CallKind::Scan, read.started), result, read.memory);
            }
        }
    }

    fn begin_attempt(
        &mut self,
        env: &mut Env<'_>,
        target: Target,
        mode: Mode,
        requester: Requester,
    ) {
        let id = self.snapshot_id(env.cx);
        self.begin_round(env, Attempt::new(env.cx, id, target, mode, requester));
    }

    fn begin_round(&mut self, env: &mut Env<'_>, attempt: Attempt) {
        let id = RoundId(self.next_id());
        let sleeps = match &attempt.requester {
            Requester::Read(read) => self.by_id.get(read).map_or(0, |read| read.sleeps),
            Requester::Pauses(_) => 0,
        };
        let round = attempt.begin_round(env, id, round::timeout(self.round_time, sleeps));
        self.rounds
            .insert(id, (round, Owner::Attempt(Box::new(attempt))));
    }

    fn end_round(
        &mut self,
        env: &mut Env<'_>,
        id: RoundId,
        owner: Owner,
        result: Result<Findings, Obstacle>,
    ) {
        if let Ok(findings) = &result {
            self.round_time = Some(env.cx.now.since(findings.began));
        }
        let mut attempt = match owner {
            Owner::Attempt(attempt) => *attempt,
            Owner::Validation(reads) => {
                self.validation.take_if(|(latest, _)| *latest == id);
                for (check, id) in (0..).zip(reads) {
                    self.step(env, id, |read, env| {
                        read.handle_validation(env, result.as_ref().ok(), check)
                    });
                }
                return;
            }
        };
        let Progress::Done(result) = attempt.end_round(env, result) else {
            return self.begin_round(env, attempt);
        };
        let tenant = attempt.target.tenant;
        match &attempt.requester {
            Requester::Read(id) => {
                if let Some(read) = self.by_id.get_mut(id) {
                    read.note_round_trip(attempt.round_trip);
                }
                self.handle_attempt(env, *id, tenant, result);
            }
            Requester::Pauses(requests) => {
                self.pauses
                    .end_attempt(env.cx, tenant, attempt.paused_for(env.cx.now));
                for (nth, &id) in (0..).zip(requests) {
                    let response = match &result {
                        Ok(Taken::Snapshot(first)) => {
                            WorkResult::Taken(Taken::Snapshot(SnapshotId(first.0 + nth)))
                        }
                        Ok(cut) => WorkResult::Taken(cut.clone()),
                        Err(_) => WorkResult::Conflict,
                    };
                    env.requests.defer(id, Action::Finish(Ok(response)));
                }
            }
        }
    }

    fn handle_attempt(
        &mut self,
        env: &mut Env<'_>,
        id: ReadId,
        tenant: [u8; 8],
        result: Result<Taken, Obstacle>,
    ) {
        if let (None, Ok(Taken::Snapshot(snapshot))) = (self.by_id.get(&id), &result) {
            leases::release(env, *snapshot, tenant);
        }
        self.step(env, id, |read, env| match result {
            Ok(taken) => read
                .handle_taken(env, taken)
                .unwrap_or_else(|| Next::Respond(Err(unexpected_response("a read")))),
            Err(obstacle) => read.handle_obstacle(env, obstacle),
        });
    }

    const fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// The boot number is random, so no other process makes the same id.
    fn snapshot_id(&mut self, cx: &Context) -> SnapshotId {
        let number = u128::from(self.next_id()) * Seal::IDS_PER_ATTEMPT;
        SnapshotId(
            u128::from(cx.config.boot ^ cx.config.id.0.rotate_right(16)) << u64::BITS | number,
        )
    }
}

/// Short reads wait for the running validation, and so share the next. Over slow links that would double their time.
const VALIDATION_DELAY_MAX: Duration = Duration::from_millis(5);
