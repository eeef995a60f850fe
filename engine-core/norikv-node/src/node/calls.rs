//! Passes calls to the modules that serve them, and runs each pending request until it waits or ends.

use alloc::vec::Vec;

use norikv_protocol::{Call, Failure, Source};
use norikv_types::{Applied, GroupId, Mono};

use super::Node;
use crate::base::context::metrics::CallKind;
use crate::base::ids::PendingId;
use crate::control::map_tasks;
use crate::io::Output;
use crate::ports::QueryResult;
use crate::reads::{Env, Reads};
use crate::response::{WorkResult, for_peers};
use crate::serving::admission::load;
use crate::serving::admission::memory::WRITE_RESERVATION;
use crate::serving::calls::{self, Route};
use crate::serving::limits;
use crate::serving::requests::{Action, Client, PendingRequest, read_failure};
use crate::serving::scans::{Routes, ScanEffect};
use crate::serving::watches::Watch;
use crate::{PortError, ReadToken, RequestId};

impl Node {
    pub(super) fn handle_call(
        &mut self,
        request: RequestId,
        source: Option<Source>,
        call: Call,
        deadline: Mono,
    ) {
        let (kind, now, halted) = (CallKind::of(&call), self.cx.now, self.halted.as_ref());
        if let Err(failure) = limits::check_serving(&self.cx, &self.bootstrap, &self.map, halted) {
            let result = Err(failure);
            self.cx.outbox.push_back(Output::Reply { request, result });
        } else if let Err(failure) = self.start_call(request, source, kind, call, deadline) {
            self.cx.reply_to_host(request, kind, now, Err(failure));
        }
    }

    /// Starts a call, or rejects it at once.
    fn start_call(
        &mut self,
        request: RequestId,
        source: Option<Source>,
        kind: CallKind,
        call: Call,
        deadline: Mono,
    ) -> Result<(), Failure> {
        self.map.check_call(&self.cx, &self.bootstrap, &call)?;
        limits::check(&self.cx, &self.bootstrap, &self.map, &call)?;
        load::check_call(&self.cx, self.call_count(), &call)?;
        let memory = call.is_write_with_reads().then_some(WRITE_RESERVATION);
        let (cx, caller) = (&self.cx, (request, source, deadline));
        match calls::classify(cx, self.cluster_version(), limits::clamp(cx, call)) {
            Route::Group(group, work) => {
                let new = PendingRequest::new(group, work, Client::Host(request, kind), deadline);
                self.start(new.sent_by(source).reserving(memory));
            }
            Route::Admin(admin) => self.handle_admin(request, admin, deadline)?,
            Route::Map => {
                let map = self.map.respond(cx, &self.bootstrap)?;
                self.cx.reply_to_host(request, kind, self.cx.now, Ok(map));
            }
            Route::MapTask(call) => {
                let peers = (&self.bootstrap, &self.liveness);
                let (goal, requester) = map_tasks::of_client(cx, peers, request, call)?;
                self.start_map_task(goal, requester, deadline);
            }
            Route::Watch(watch) => {
                let (cx, replicas) = (&mut self.cx, &mut self.replicas);
                (self.watches).handle_call(cx, replicas, (request, deadline), watch);
            }
            Route::Scan(scan) => self.scatter(|env| env.start_scan(caller, scan)),
            Route::Read(call) => self.in_reads(|reads, env| reads.start(env, caller, call)),
            Route::Namespace(call) => self.in_namespaces(|namespaces, env| {
                namespaces.handle_call(env, (request, kind, source, deadline), *call)
            })?,
        }
        Ok(())
    }

    pub(super) fn call_count(&self) -> usize {
        self.requests.table().len() + self.watches.len() + self.reads.len()
    }

    pub(super) fn start(&mut self, request: impl Into<Option<PendingRequest>>) {
        if let Some(request) = request.into() {
            let id = self.requests.insert(&self.cx, request);
            self.advance(id, Action::Dispatch);
        }
    }

    pub(super) fn start_all(&mut self, requests: impl IntoIterator<Item = PendingRequest>) {
        requests.into_iter().for_each(|request| self.start(request));
    }

    /// Runs a request, from `action` on, until it waits or ends. Does nothing if it has ended already.
    pub(super) fn advance(&mut self, id: PendingId, action: impl Into<Option<Action>>) {
        let Some(mut action) = action.into().filter(|_| self.requests.table().contains(id)) else {
            return;
        };
        // The request stays pending throughout the loop, since each arm that may end it returns.
        loop {
            let (cx, replicas, requests) = (&mut self.cx, &mut self.replicas, &mut self.requests);
            let (liveness, map, rounds) = (&mut self.liveness, &self.map, &mut self.term_rounds);
            let may_confirm = |cx: &_, replicas: &_, group| rounds.may_confirm(cx, replicas, group);
            action = match action {
                Action::Dispatch if !requests.pass_gate(cx, &self.bootstrap, map, id) => {
                    Action::RetryLater
                }
                Action::Dispatch => requests.dispatch(cx, replicas, liveness, may_confirm, id),
                Action::Resume => requests.resume(id),
                Action::Retry => requests.retry(id),
                Action::RetryLater => requests.retry_later(cx, id),
                Action::RetryAt(at) => requests.retry_at(id, at),
                Action::RetryIfSafe(reason) => requests.retry_if_safe(id, reason),
                Action::FindReplica => requests.find_replica(cx, replicas, liveness, map, id),
                Action::Forward(to) => requests.forward(cx, liveness, id, to),
                Action::Park => requests.park(cx, replicas, liveness, id),
                Action::Read => requests.read(cx, replicas, liveness, id),
                Action::Block(lock) => requests.block(cx, replicas, id, &lock),
                Action::Tick => requests.await_tick(cx, id),
                Action::Change => self
                    .changes
                    .advance(cx, replicas, liveness, map, requests, id)
                    .unwrap_or(Action::Wait),
                Action::JoinRound => rounds.join(requests, id),
                Action::Cut => self.cuts.begin(cx, requests, id),
                Action::Pause => self.in_reads(|reads, env| reads.queue_pause(env, id)),
                Action::Coordinate => {
                    self.coordinate(|coordinator, env| coordinator.begin_attempt(env, id))
                }
                Action::Resolve(attempt) => {
                    self.coordinate(|coordinator, env| coordinator.resolve(env, id, attempt))
                }
                Action::Poll => self.in_namespaces(|namespaces, env| namespaces.poll(env, id)),
                Action::Watch => {
                    let watch = Watch::of_peer(cx, replicas, id, &requests.table()[id]);
                    return self.watches.start(cx, replicas, watch);
                }
                Action::Scatter => return self.scatter(|env| env.start_scan_for_peer(id)),
                Action::Expire => return self.expire(id),
                Action::Finish(result) => return self.finish(id, result),
                Action::Wait => return,
            };
        }
    }

    /// Tells the client of a blocked request. A scan or a transaction is blocked with its request.
    pub(super) fn report_blocked(&mut self, id: PendingId) {
        let (cx, requests) = (&mut self.cx, &mut self.requests);
        let parent = match requests.report_blocked(cx, id) {
            Some(Client::Scan(scan)) => self.scans.report_blocked(cx, requests, scan),
            Some(Client::Coordinator(task)) => self.coordinator.request_of(task),
            _ => None,
        };
        self.requests.note_blocked(parent);
    }

    pub(super) fn in_reads<T>(&mut self, step: impl FnOnce(&mut Reads, &mut Env<'_>) -> T) -> T {
        let routes = Routes {
            replicas: &self.replicas,
            term_rounds: &self.term_rounds,
            bootstrap: &self.bootstrap,
            map: &self.map,
            liveness: &self.liveness,
        };
        let (cx, requests, scans) = (&mut self.cx, &mut self.requests, &mut self.scans);
        step(&mut self.reads, &mut Env::new(cx, routes, requests, scans))
    }

    /// Takes a `step` of a scan, and carries out its effect.
    fn scatter(&mut self, step: impl FnOnce(&mut Env<'_>) -> ScanEffect) {
        match self.in_reads(|_, env| step(env)) {
            ScanEffect::Start(requests) => self.start_all(requests),
            ScanEffect::Finish(id, result) => self.finish(id, result),
            ScanEffect::Page(page) => self.in_reads(|reads, env| reads.handle_page(env, page)),
            ScanEffect::Nothing => {}
        }
    }

    /// Runs each of the requests from `action` on.
    pub(super) fn advance_all(&mut self, ids: Vec<PendingId>, action: &Action) {
        (ids.into_iter()).for_each(|id| self.advance(id, action.clone()));
    }

    /// Resumes parked requests: the group has a leader, or a peer can be reached again.
    pub(super) fn resume_parked(&mut self, group: GroupId) {
        self.advance_all(self.requests.table().parked(group), &Action::Resume);
    }

    pub(super) fn expire_requests(&mut self) {
        while let Some(id) = self.requests.table().expired(self.cx.now) {
            self.advance(id, Action::Expire);
        }
        while let Some((id, action)) = self.requests.pop_due_timer(self.cx.now) {
            self.advance(id, action);
        }
    }

    fn expire(&mut self, id: PendingId) {
        if self.requests.table()[id].is_watch_of_peer() {
            // If the watch has started, this ends it with its cursor instead of a timeout.
            self.expire_watches();
        }
        let (cx, bootstrap, map) = (&self.cx, &self.bootstrap, &self.map);
        if let Some(failure) = self.requests.expiry_failure(cx, bootstrap, map, id) {
            self.finish(id, Err(failure));
        }
    }

    /// Removes a request and passes its result to its client.
    pub(super) fn finish(&mut self, id: PendingId, result: Result<WorkResult, Failure>) {
        let (cx, replicas, requests) = (&mut self.cx, &mut self.replicas, &mut self.requests);
        let Some(finished) = requests.finish(cx, replicas, &self.liveness, id, result) else {
            return;
        };
        if let Client::Scan(scan) = finished.request.client {
            return self.scatter(|env| env.continue_scan(scan, finished));
        }
        let (pending, result) = (finished.request, finished.result);
        let group = pending.group;
        let respond =
            |result: Result<WorkResult, Failure>| result.and_then(WorkResult::into_result);
        match pending.client {
            Client::Host(request, kind) => {
                let call = (request, kind, pending.started);
                cx.hand_over(call, respond(result), finished.memory);
            }
            Client::Peer { node, boot, token } => {
                let result = respond(result).map(|it| for_peers(it, self.map.version()));
                cx.reply_to_peer(node, (boot, token), replicas.leader_of(group), result);
            }
            Client::Scan(_) => unreachable!("a scan takes its whole request"),
            Client::Coordinator(task) => {
                self.coordinate(|coordinator, env| {
                    coordinator.handle_response(env, task, group, result);
                });
            }
            Client::Probe => {
                self.coordinate(|coordinator, env| coordinator.handle_probe(env, group, result));
            }
            Client::Forget if result.is_err() => requests.locks.mark_stale(group),
            Client::Cut(round) => (self.cuts).handle_response(cx, requests, round, group, result),
            Client::Round(_) | Client::Read(_) => {
                self.in_reads(|reads, env| reads.handle_response(env, &pending, result));
            }
            Client::Tick => {
                let waiting = requests.finish_tick(group);
                self.advance_all(waiting, &Action::after_tick(result));
            }
            Client::Sweep => (self.sweeps).handle_response(cx, requests, group, respond(result)),
            Client::Watch(watch) => {
                self.watches
                    .handle_response(cx, replicas, watch, group, respond(result));
            }
            Client::Namespace(task) => {
                self.in_namespaces(|all, env| all.handle_response(env, task, &pending, result));
            }
            Client::Map(task) => self.handle_map_response(task, respond(result)),
            Client::Survey => self.handle_survey_response(group, respond(result)),
            Client::Placing => {
                self.changes.finish_placing(group);
                if result.is_ok() {
                    // Another move can start.
                    self.map.poll_soon(self.cx.now);
                }
            }
            Client::Internal | Client::Forget => {}
        }
    }

    pub(super) fn handle_read_done(
        &mut self,
        read: ReadToken,
        result: Result<QueryResult, PortError>,
    ) {
        let result = result.map_err(|error| read_failure(&error));
        let (cx, replicas, liveness) = (&mut self.cx, &mut self.replicas, &self.liveness);
        let (id, requests) = (PendingId(read.0), &mut self.requests);
        let action = requests.handle_lookup(cx, replicas, liveness, id, result);
        self.advance(id, action);
        self.lifecycle.note_read_completed(&mut self.cx, read);
    }

    pub(super) fn fail_all(&mut self) {
        let failure = limits::final_failure(&self.cx, self.halted.as_ref(), Applied::No);
        self.in_reads(|reads, env| reads.fail_all(env, &failure));
        for id in self.requests.table().ids() {
            if let Some(pending) = self.requests.table().get(id) {
                let (halted, applied) = (self.halted.as_ref(), pending.applied_so_far());
                self.finish(id, Err(limits::final_failure(&self.cx, halted, applied)));
            }
        }
        self.watches.fail_all(&mut self.cx, &failure);
        self.repairs.fail_commands(&mut self.cx, &failure);
        self.verification.fail_commands(&mut self.cx, &failure);
    }

    /// Retries the requests whose attempts are lost for this reason, or fails them if that is
    /// unsafe.
    pub(super) fn retry_if_safe(&mut self, ids: Vec<PendingId>, reason: &'static str) {
        self.advance_all(ids, &Action::RetryIfSafe(reason));
    }
}
