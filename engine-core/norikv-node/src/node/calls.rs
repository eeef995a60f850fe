//! Passes calls to the parts, and runs each pending request until it waits or ends.

use alloc::vec::Vec;

use norikv_protocol::{Answer, Call, Failure};
use norikv_types::{Applied, ErrorKind, GroupId, Mono};

use super::Node;
use crate::base::context::metrics::CallKind;
use crate::base::ids::{PendingId, WatchId};
use crate::control::map_tasks;
use crate::io::Output;
use crate::serving::requests::{Action, Client, NewRequest, read_failure};
use crate::serving::scans::ScanEffect;
use crate::serving::watches::Watch;
use crate::serving::{calls, limits};
use crate::{PortError, ReadToken, RequestId};

impl Node {
    pub(super) fn handle_call(&mut self, request: RequestId, call: Call, deadline: Mono) {
        let (kind, now) = (CallKind::of(&call), self.cx.now);
        if let Some(failure) = self.unavailability() {
            let result = Err(failure);
            self.cx.outbox.push_back(Output::Reply { request, result });
        } else if let Err(failure) = self.start_call(request, kind, call, deadline) {
            self.cx.reply_to_host(request, kind, now, Err(failure));
        }
    }

    /// Why this node takes no calls; `None` if it does.
    fn unavailability(&self) -> Option<Failure> {
        if self.halted.is_none() && self.cx.is_undecided() {
            let kind = ErrorKind::NoLeader;
            return Some(self.founding.undecided_failure(&self.cx, kind));
        }
        (self.halted.is_some() || self.map.is_dismissed()).then(|| self.final_failure(Applied::No))
    }

    /// Starts a call, or refuses it at once.
    fn start_call(
        &mut self,
        request: RequestId,
        kind: CallKind,
        call: Call,
        deadline: Mono,
    ) -> Result<(), Failure> {
        let version = self.cluster_version();
        limits::check(&self.cx, version, &call)?;
        limits::check_load(&self.cx, self.call_count(), matches!(call, Call::Watch(_)))?;
        match limits::clamp(&self.cx, call) {
            Call::Admin(admin) => self.handle_admin(request, admin, deadline)?,
            Call::Map => {
                let map = self.map.answer(&self.cx, &self.founding)?;
                self.cx.reply_to_host(request, kind, self.cx.now, Ok(map));
            }
            call @ (Call::ChangeMap(_) | Call::Leaders | Call::SetLeaders(_)) => {
                let peers = (&self.founding, &self.liveness);
                let (goal, requester) = map_tasks::of_client(&self.cx, peers, request, call)?;
                self.start_map_task(goal, requester, deadline);
            }
            Call::Watch(it) => self.start_watch(Watch::of_host(&self.cx, request, deadline, it)),
            Call::Scan(call) => {
                let routes = (&self.replicas, &self.term_rounds, &self.founding, &self.map);
                let parts =
                    (self.scans).start(&self.cx, routes, version, (request, call, deadline));
                self.start_all(parts);
            }
            call => {
                let (group, work) = calls::work_of(&self.cx, version, call);
                let client = Client::Host(request, kind);
                self.start(NewRequest::new(group, work, client, deadline));
            }
        }
        Ok(())
    }

    pub(super) fn call_count(&self) -> usize {
        self.requests.table().len() + self.watches.len()
    }

    pub(super) fn start(&mut self, request: impl Into<Option<NewRequest>>) {
        if let Some(request) = request.into() {
            let id = self.requests.insert(&self.cx, request);
            self.advance(id, Action::Dispatch);
        }
    }

    pub(super) fn start_all(&mut self, requests: impl IntoIterator<Item = NewRequest>) {
        requests.into_iter().for_each(|request| self.start(request));
    }

    /// Runs a request, from `action` on, until it waits or ends.
    pub(super) fn advance(&mut self, id: PendingId, action: impl Into<Option<Action>>) {
        let mut next = action.into();
        while let Some(action) = next {
            let (cx, replicas, requests) = (&mut self.cx, &mut self.replicas, &mut self.requests);
            let (founding, liveness, map) = (&self.founding, &self.liveness, &self.map);
            next = match action {
                Action::Dispatch => requests.dispatch(cx, replicas, liveness, id),
                Action::Resume => Some(requests.resume(id)),
                Action::Retry => requests.retry(id),
                Action::RetryLater => requests.retry_later(cx, id),
                Action::RetryIfSafe(why) => requests.retry_if_safe(id, why),
                Action::FindReplica => requests.find_replica(cx, replicas, liveness, map, id),
                Action::Forward(to) => requests.forward(cx, founding, liveness, id, to),
                Action::Park => requests.park(cx, replicas, liveness, id),
                Action::Read => requests.read(cx, replicas, id),
                Action::Change => self
                    .changes
                    .advance(cx, replicas, liveness, map, requests, id),
                Action::Watch => return self.watch_for_peer(id),
                Action::Scatter => {
                    let routes = (&*replicas, &self.term_rounds, founding, map);
                    let parts = self.scans.start_for_peer(cx, routes, requests, id);
                    return self.start_all(parts);
                }
                Action::JoinRound => return self.term_rounds.join(id),
                Action::Coordinate => self.coordinate(|own, parts| own.begin(parts, id)),
                Action::Cut => return self.cuts.begin(cx, requests, id),
                Action::Block(lock) => requests.block(replicas, id, lock),
                Action::Tick => return requests.await_tick(cx, id),
                Action::Expire => self.expire(id),
                Action::Finish(result) => return self.finish(id, result),
            };
        }
    }

    /// Runs each of the requests from `action` on.
    pub(super) fn advance_all(&mut self, ids: Vec<PendingId>, action: &Action) {
        for id in ids {
            self.advance(id, action.clone());
        }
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

    fn expire(&mut self, id: PendingId) -> Option<Action> {
        if self.requests.table().get(id)?.is_watch_of_peer() {
            // If the watch has started, it answers with its cursor instead of a timeout.
            self.expire_watches();
        }
        self.requests.time_out(self.cx.now, id)
    }

    /// Removes a request and passes its result to its client.
    pub(super) fn finish(&mut self, id: PendingId, result: Result<Answer, Failure>) {
        let (cx, replicas) = (&self.cx, &mut self.replicas);
        let Some((pending, result)) = self.requests.finish(cx, replicas, id, result) else {
            return;
        };
        let group = pending.group;
        match pending.client {
            Client::Host(request, kind) => {
                self.cx
                    .reply_to_host(request, kind, pending.started, result);
            }
            Client::Peer { node, boot, token } => {
                let leader = self.replicas.leader_of(group);
                self.cx.reply_to_peer(node, (boot, token), leader, result);
            }
            Client::Scan(scan) => {
                let (cx, replicas) = (&mut self.cx, &self.replicas);
                match self.scans.advance(cx, replicas, scan, &pending, result) {
                    Some(ScanEffect::Start(requests)) => self.start_all(requests),
                    Some(ScanEffect::Finish(id, result)) => self.finish(id, result),
                    None => {}
                }
            }
            Client::Transaction(id) => {
                self.coordinate(|own, parts| own.handle_answer(parts, id, group, result));
            }
            Client::Forget if result.is_err() => self.requests.locks.mark_stale(group),
            Client::Cut(id) => (self.cuts).take_position(cx, &mut self.requests, id, group, result),
            Client::Tick => {
                let waiting = self.requests.finish_tick(group);
                self.advance_all(waiting, &Action::after_tick(result));
            }
            Client::Sweep => {
                let next = self.sweeps.handle_answer(&self.cx, group, result);
                self.start_all(next);
            }
            Client::Watch(watch) => self.handle_remote_watch_answer(watch, group, result),
            Client::Map(task) => self.handle_map_answer(task, result),
            Client::Survey => self.handle_survey_answer(group, result),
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

    pub(super) fn handle_read_done(&mut self, read: ReadToken, result: Result<Answer, PortError>) {
        let result = result.map_err(|error| read_failure(&error));
        if let Some(watch) = WatchId::of(read) {
            let effect = self
                .watches
                .handle_read(&mut self.cx, &self.replicas, watch, result);
            return self.run_watch(watch, effect);
        }
        let id = PendingId(read.0);
        let (cx, replicas, peers) = (&self.cx, &mut self.replicas, (&self.liveness, &self.map));
        let action = self.requests.after_read(cx, replicas, peers, id, result);
        self.advance(id, action);
        self.lifecycle.note_read_completed(&mut self.cx, read);
    }

    pub(super) fn fail_all(&mut self) {
        for id in self.requests.table().ids() {
            if let Some(pending) = self.requests.table().get(id) {
                let failure = self.final_failure(pending.applied_so_far());
                self.finish(id, Err(failure));
            }
        }
        self.fail_watches();
    }

    /// The failure of every call after this node has halted or was removed from the cluster.
    pub(super) fn final_failure(&self, applied: Applied) -> Failure {
        limits::final_failure(&self.cx, self.halted.as_ref(), applied)
    }

    /// Retries the requests whose attempts are lost for this reason, or fails them if that is
    /// unsafe.
    pub(super) fn retry_if_safe(&mut self, ids: Vec<PendingId>, why: &'static str) {
        self.advance_all(ids, &Action::RetryIfSafe(why));
    }
}
