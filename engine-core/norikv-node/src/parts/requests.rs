//! Routes calls and answers each of them once.
//!
//! **Invariant: a write is retried only if the previous attempt can never be applied, or if the
//! write has an idempotency key.**

pub(crate) mod forwarding;
pub(crate) mod pending;
mod reads;
pub(crate) mod relays;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use nori_raft as raft;
use norikv_types::{Applied, ErrorKind, GroupId, Mono, NodeId};

use self::pending::{Client, PendingRequest, Stage};
use super::context::metrics::CallKind;
use super::ids::PendingId;
use super::replicas::LocalReplica;
use crate::node::Node;
use crate::wire::{Item, Reply, Work};
use crate::{
    Answer, Call, Command, Consistency, Failure, Lane, MemberState, Operation, Output, RequestId,
};

/// How many times a request may be forwarded: from a node without a replica to a replica, from
/// there to the leader, and once more when leadership moved meanwhile.
const HOPS: u8 = 3;
/// The first cluster version in which every member can read commands of format 3.
const AGES_SINCE: u16 = 2;

impl Node {
    pub(crate) fn handle_call(&mut self, request: RequestId, call: Call, deadline: Mono) {
        let kind = CallKind::of(&call);
        if let Err(failure) = self.check(&call) {
            self.cx
                .reply_to_host(request, kind, self.cx.now, Err(failure));
            return;
        }
        let (call, age_ms) = match self.clamp(call) {
            Call::Aged { write, age_ms } => (*write, Some(age_ms)),
            call => (call, None),
        };
        match call {
            Call::Aged { .. } => unreachable!("a checked age is that of a write"),
            Call::Admin(admin) => self.handle_admin(request, admin, deadline),
            Call::Map => {
                let map = self.map.answer(&self.cx, &self.founding);
                self.cx.reply_to_host(request, kind, self.cx.now, map);
            }
            Call::ChangeMap(change) => self.change_map(request, change, deadline),
            Call::Put {
                key,
                value,
                expect,
                idempotency,
                ttl_ms,
            } => {
                let operation = Operation::Put {
                    key,
                    value,
                    expect,
                    ttl_ms,
                };
                let command = Command::new(operation, idempotency);
                self.call_write(request, kind, deadline, &command, age_ms);
            }
            Call::PutUntil {
                key,
                value,
                expect,
                idempotency,
                expires_at,
            } => {
                let operation = Operation::Put {
                    key,
                    value,
                    expect,
                    ttl_ms: Some(expires_at.0.saturating_sub(self.cx.wall().0)),
                };
                let command = Command::new(operation, idempotency).until(expires_at);
                self.call_write(request, kind, deadline, &command, age_ms);
            }
            Call::Delete {
                key,
                expect,
                idempotency,
            } => {
                let operation = Operation::Delete { key, expect };
                let command = Command::new(operation, idempotency);
                self.call_write(request, kind, deadline, &command, age_ms);
            }
            Call::Increment {
                key,
                by,
                idempotency,
            } => {
                let operation = Operation::Increment { key, by };
                let command = Command::new(operation, idempotency);
                self.call_write(request, kind, deadline, &command, age_ms);
            }
            Call::Transaction {
                transaction,
                idempotency,
            } => {
                let operation = Operation::Transaction(transaction);
                let command = Command::new(operation, idempotency);
                self.call_write(request, kind, deadline, &command, age_ms);
            }
            Call::Watch {
                prefix,
                cursor,
                limit,
            } => self.start_watch(request, deadline, prefix, &cursor, limit),
            Call::Get { key, consistency } => {
                let group = self.cx.group_of(&key);
                let work = Work::Get { key, consistency };
                self.start_request(group, work, Client::Host(request, kind), deadline);
            }
            Call::Scan {
                prefix,
                after,
                limit,
                consistency,
                cursor,
            } => {
                let part = |limit| Work::Scan {
                    prefix: prefix.clone(),
                    after: after.clone(),
                    limit,
                    consistency,
                };
                self.scatter_scan(request, deadline, limit, cursor, part);
            }
            Call::ScanShards {
                shard,
                prefix,
                after,
                limit,
                consistency,
            } => {
                let work = Work::ScanShards {
                    shard,
                    prefix,
                    after,
                    limit,
                    consistency,
                };
                let group = self.cx.router.group_of(shard);
                self.start_request(group, work, Client::Host(request, kind), deadline);
            }
        }
    }

    fn call_write(
        &mut self,
        request: RequestId,
        kind: CallKind,
        deadline: Mono,
        command: &Command,
        age_ms: Option<u64>,
    ) {
        let Some(group) = command
            .operation
            .keys()
            .next()
            .map(|key| self.cx.group_of(key))
        else {
            unreachable!("a checked write names a key");
        };
        let work = Work::Write {
            // Older members cannot read commands that carry an age.
            command: command.encode_since(age_ms.filter(|_| self.map.version() >= AGES_SINCE)),
            repeatable: command.idempotency.is_some(),
        };
        self.start_request(group, work, Client::Host(request, kind), deadline);
    }

    pub(crate) fn start_request(
        &mut self,
        group: GroupId,
        work: Work,
        client: Client,
        deadline: Mono,
    ) -> PendingId {
        let pending = PendingRequest::new(group, work, client, self.cx.now, deadline, HOPS);
        let id = self.requests.insert(pending);
        self.dispatch(id);
        id
    }

    /// Starts a request at the local replica, forwards it, or parks it until a leader is known.
    pub(crate) fn dispatch(&mut self, id: PendingId) {
        let Some(pending) = self.requests.get(id) else {
            return;
        };
        let group = pending.group;
        let consistency = pending.work.consistency();
        let stale_ok = consistency == Some(Consistency::StaleOk);
        let follower = consistency == Some(Consistency::Follower);
        if pending.deadline <= self.cx.now {
            self.expire(id);
            return;
        }
        let leads = self.replicas.get(group).is_some_and(LocalReplica::leads);
        if matches!(pending.client, Client::Internal | Client::Placing) && !leads {
            // The next leader starts the same request itself.
            let failure = Failure::refused(ErrorKind::NotLeader, String::new());
            return self.finish(id, Err(failure));
        }
        match self.replicas.get(group) {
            Some(_) if stale_ok => self.start_read(id),
            Some(replica) if replica.leads() => self.submit(id),
            Some(replica) if follower && replica.leader.is_some() => self.submit(id),
            Some(_) if follower => self.park(id),
            Some(replica) => match replica.leader {
                Some(leader) if leader != self.cx.config.id => self.forward(id, leader),
                Some(_) | None => self.park(id),
            },
            None => match self.pick_replica(group, pending.attempts, follower) {
                Some(replica) => self.forward(id, replica),
                None => self.park(id),
            },
        }
    }

    /// Submits a request to the local replica.
    fn submit(&mut self, id: PendingId) {
        let Some(pending) = self.requests.get(id) else {
            return;
        };
        let (group, writes) = (pending.group, pending.work.is_write());
        if writes && let Err(failure) = self.replicas.check_storage(&self.cx, group) {
            return self.finish(id, Err(failure));
        }
        let time = self.replicas.time_of(&self.cx, group);
        let since = self.idempotency_key_since(id);
        let Some(pending) = self.requests.get_mut(id) else {
            return;
        };
        match &mut pending.work {
            Work::Write { command, .. } => {
                let stamped = |command| match since {
                    Some(since) => Command::with_since(Command::stamped(command, time), since.0),
                    None => Command::stamped(command, time),
                };
                let proposed = if Command::end(command).is_some() {
                    // Another attempt needs the unstamped command, which holds the expiry time.
                    stamped(command.clone())
                } else {
                    // Move the command out, so that an unshared buffer is stamped in place.
                    *command = stamped(core::mem::take(command));
                    command.clone()
                };
                if let Some(replica) = self.replicas.get_mut(group) {
                    // Note the stamp now: the next command may be stamped before this one is in the
                    // log.
                    replica.time.note(time, self.cx.now);
                }
                let input = raft::Input::Propose {
                    proposal: raft::ProposalId(id.0),
                    command: proposed,
                };
                self.cx.metrics.proposals.add(1);
                self.requests.set_stage(id, Stage::Proposed);
                self.replicas.input(&mut self.cx, group, input);
            }
            Work::Change { .. } | Work::Transfer { .. } => self.advance_change(id),
            Work::Get { consistency, .. }
            | Work::Scan { consistency, .. }
            | Work::ScanShards { consistency, .. } => {
                let mode = match consistency {
                    Consistency::Lease if self.cx.config.raft.lease_reads => raft::ReadMode::Lease,
                    Consistency::Follower => raft::ReadMode::Follower { lease: false },
                    Consistency::Lease | Consistency::Linearizable | Consistency::StaleOk => {
                        raft::ReadMode::Linearizable
                    }
                };
                let read = raft::ReadId(id.0);
                self.requests.set_stage(id, Stage::AwaitsReadIndex);
                self.replicas
                    .input(&mut self.cx, group, raft::Input::Read { read, mode });
            }
            Work::Watch { .. } => self.start_read(id),
        }
    }

    /// Holds a request until the group's leader is reachable, directly or through a relay.
    pub(crate) fn park(&mut self, id: PendingId) {
        self.requests.set_stage(id, Stage::Parked);
        let Some(pending) = self.requests.get(id) else {
            return;
        };
        // The forwarding node can ask other replicas, so do not wait here until the deadline.
        if matches!(pending.client, Client::Peer { .. }) {
            let at = self.cx.now + self.cx.config.raft.election_timeout_max * 2;
            self.requests.set_timer(at, id);
        } else {
            self.forward_by_relay(id, pending.group);
        }
    }

    /// Dispatches a request again. The caller has made sure that repeating it is safe.
    pub(crate) fn retry(&mut self, id: PendingId) {
        if let Some(pending) = self.requests.get_mut(id) {
            pending.attempts += 1;
            self.requests.set_stage(id, Stage::New);
            self.dispatch(id);
        }
    }

    /// Tries again like `retry`, but waits before all but the first retry: the node that refused
    /// needs time to learn of the leader.
    pub(crate) fn retry_later(&mut self, id: PendingId) {
        let Some(pending) = self.requests.get_mut(id) else {
            return;
        };
        pending.attempts += 1;
        if pending.attempts == 1 {
            self.requests.set_stage(id, Stage::New);
            self.dispatch(id);
            return;
        }
        let doublings = pending.attempts.min(6) - 2;
        let at = self.cx.now + Duration::from_millis(5 << doublings);
        self.requests.set_stage(id, Stage::Backoff);
        self.requests.set_timer(at, id);
    }

    /// Resumes parked requests: the group has a leader, or a peer can be reached again.
    pub(crate) fn resume_parked(&mut self, group: GroupId) {
        for id in self.requests.parked(group) {
            self.requests.set_stage(id, Stage::New);
            self.dispatch(id);
        }
    }

    pub(crate) fn expire_requests(&mut self) {
        while let Some(id) = self.requests.expired(self.cx.now) {
            self.expire(id);
        }
        while let Some(id) = self.requests.pop_due_timer(self.cx.now) {
            match self
                .requests
                .get(id)
                .map(|pending| (pending.stage, pending.client))
            {
                Some((Stage::Backoff, _)) => self.dispatch(id),
                Some((Stage::Changing, _)) => self.advance_change(id),
                Some((Stage::Parked, Client::Peer { .. })) => {
                    let message = "no leader is known here";
                    self.finish(id, Err(Failure::refused(ErrorKind::NoLeader, message)));
                }
                Some((Stage::Parked, _)) => self.dispatch(id),
                _ => {}
            }
        }
    }

    fn expire(&mut self, id: PendingId) {
        let Some(pending) = self.requests.get(id) else {
            return;
        };
        let group = pending.group;
        if matches!(
            (&pending.work, pending.client),
            (Work::Watch { .. }, Client::Peer { .. })
        ) {
            // If the watch has started, it answers with its cursor instead of a timeout.
            self.expire_watches();
        }
        let Some(pending) = self.requests.get(id) else {
            return;
        };
        let waited = self.cx.now.since(pending.started);
        let failure = match pending.stage {
            Stage::Parked => {
                let message = format!("{group} had no leader within {waited:?}");
                Failure::new(ErrorKind::NoLeader, pending.applied_so_far(), message)
            }
            Stage::Changing => {
                let message = match self.requests.progress(id) {
                    Some(how_far) => format!("not done within {waited:?}: {how_far}"),
                    None => format!("not done within {waited:?}"),
                };
                Failure::new(ErrorKind::TimedOut, Applied::Unknown, message)
            }
            _ => {
                let message = format!("no answer within {waited:?}");
                Failure::new(ErrorKind::TimedOut, pending.applied_so_far(), message)
            }
        };
        self.finish(id, Err(failure));
    }

    /// Removes a request and sends its result to its client.
    pub(crate) fn finish(&mut self, id: PendingId, result: Result<Answer, Failure>) {
        let Some(pending) = self.requests.get(id) else {
            return;
        };
        if let Some(replica) = self.replicas.get_mut(pending.group) {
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
        let Some(pending) = self.requests.remove(id) else {
            return;
        };
        let leader = self.replicas.leader_of(pending.group);
        let result = result.map_err(|mut failure| {
            let decided = matches!(
                failure.kind,
                ErrorKind::PreconditionFailed | ErrorKind::IdempotencyMismatch
            );
            if pending.uncertain && failure.applied == Applied::No && !decided {
                failure.applied = Applied::Unknown;
            }
            failure.leader = failure.leader.or(leader);
            failure
        });
        match pending.client {
            Client::Host(request, kind) => {
                self.cx
                    .reply_to_host(request, kind, pending.started, result);
            }
            Client::Peer { node, boot, token } => {
                let item = Item::Reply(Reply {
                    token,
                    boot,
                    leader,
                    result,
                });
                self.cx.frames.push(node, Lane::Forward, &item);
            }
            Client::Scan(scan) => self.gather_scan(scan, result),
            Client::Tick => self.finish_tick(pending.group, result),
            Client::Watch(watch) => self.handle_remote_watch_answer(watch, pending.group, result),
            Client::Map(task) => self.handle_map_answer(task, result),
            Client::Survey => self.handle_survey_answer(pending.group, result),
            Client::Placing => self.finish_placement(pending.group, result.is_ok()),
            Client::Internal => {}
        }
    }

    /// Picks a node to ask about a group that has no replica here: the last known leader, then the
    /// replicas of the plan in turn, then all other nodes, since replicas move. Silent nodes come
    /// last. If any replica will do, this node's id decides which one is asked first, so that not
    /// all nodes ask the same one.
    fn pick_replica(&self, group: GroupId, attempts: u32, any: bool) -> Option<NodeId> {
        let up = |node: &NodeId| *node != self.cx.config.id && !self.liveness.is_down(*node);
        let hint = if any { attempts == 1 } else { attempts < 2 };
        let speaks = |node: &NodeId| !self.liveness.is_silent(*node);
        let leader = self.replicas.leader_of(group);
        if hint && let Some(hint) = leader.filter(up).filter(speaks) {
            return Some(hint);
        }
        let mut plan = self.map.plan_of(&self.cx, group).to_vec();
        let first = self.cx.config.id.0.checked_rem(plan.len() as u64);
        if let Some(first) = first.filter(|_| any) {
            plan.rotate_left(usize::try_from(first).unwrap_or(0));
        }
        let others = self.map.nodes().iter().filter(|node| !plan.contains(node));
        let reachable: Vec<NodeId> = plan.iter().chain(others).copied().filter(up).collect();
        let alive = self.liveness.nodes_in(&[MemberState::Alive]);
        let (heard, silent): (Vec<NodeId>, Vec<NodeId>) =
            (reachable.into_iter()).partition(|node| alive.contains(node) && speaks(node));
        let asked = usize::try_from(attempts).unwrap_or(0);
        let nth = asked.checked_rem(heard.len() + silent.len())?;
        heard.into_iter().chain(silent).nth(nth)
    }

    /// Refuses a call because this node has halted or was removed from the cluster.
    pub(crate) fn refuse_call(&mut self, request: RequestId) {
        let failure = self.final_failure(Applied::No);
        self.cx.outbox.push_back(Output::Reply {
            request,
            result: Err(failure),
        });
    }

    pub(crate) fn fail_all(&mut self) {
        for id in self.requests.ids() {
            if let Some(pending) = self.requests.get(id) {
                let failure = self.final_failure(pending.applied_so_far());
                self.finish(id, Err(failure));
            }
        }
        self.fail_watches();
    }

    /// The failure of every call after this node has halted or was removed from the cluster.
    pub(crate) fn final_failure(&self, applied: Applied) -> Failure {
        let own = self.cx.config.id;
        let (kind, message) = match &self.halted {
            Some(error) => (error.error_kind(), format!("{own} stopped: {error}")),
            None => (
                ErrorKind::NoLeader,
                format!("{own} was removed from the cluster"),
            ),
        };
        Failure::new(kind, applied, message)
    }
}

impl PendingRequest {
    /// Whether the request's write was applied, as far as this node knows.
    pub(crate) const fn applied_so_far(&self) -> Applied {
        if !self.work.is_write() {
            return Applied::No;
        }
        match self.stage {
            Stage::Proposed | Stage::Appended(_) | Stage::Forwarded { .. } => Applied::Unknown,
            _ if self.uncertain => Applied::Unknown,
            _ => Applied::No,
        }
    }
}
