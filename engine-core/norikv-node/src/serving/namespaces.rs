//! Serves the requests to [namespaces](norikv_protocol::namespace), and does their leaders' duties.
//!
//! A read or a write becomes an ordinary pending request, so routing, admission and repair need nothing new.
//! This module adds what is more than one request:
//!
//! | term | meaning |
//! |---|---|
//! | renewal | a client's request to extend some leases |
//! | timer | the stored deadline of a lease |
//! | survey | a leader's lookup of the timers that are due |
//! | sweep | an entry that removes compacted history |
//! | poll | a feed's request for changes, which waits until there are some |
//!
//! | module | runs on | job |
//! |---|---|---|
//! | `renewals` | the client's node | batches the renewals of leases |
//! | `polls` | any replica | holds a feed's poll until there is a change |
//! | `upkeep` | the leader | proposes the entries that end leases and remove history |
//! | `refresh` | the leader | upgrades namespaces, and raises their revisions after a rebuild |
//! | `lease_clock` | the leader | decides whether a lease has had its time |
//!
//! **Invariant: no result depends on the state here.** It only decides when to read or to propose, and each
//! entry checks its own preconditions. The exception is a lease's time, for which see `lease_clock`.

mod lease_clock;
#[cfg(feature = "mutants")]
mod mutants;
mod polls;
mod refresh;
mod renewals;
mod upkeep;

use alloc::boxed::Box;

use nori_raft::{Entry, Payload};
use norikv_protocol::namespace::{self, Name, Read, Request};
use norikv_protocol::{Consistency, Failure, Response, Source, cluster_version};
use norikv_types::{GroupId, Mono};

use self::polls::Polls;
use self::refresh::Refreshes;
use self::renewals::Renewals;
use self::upkeep::Upkeep;
use super::admission::tenant_of_namespace;
use super::requests::{Action, Client, PendingRequest, Requests};
use super::watches::Watches;
use crate::RequestId;
use crate::base::context::Context;
use crate::base::context::metrics::CallKind;
use crate::base::ids::{NamespaceTask, PendingId};
use crate::command::{Command, NamespaceOp, Operation, Rules};
use crate::membership::map::MapCopy;
use crate::ports::namespace::Lookup;
use crate::replicas::LocalReplicas;
use crate::reservation::{Pool, Reservation};
use crate::response::WorkResult;
use crate::wire::{NamespaceRead, ReadRole, Work};

#[derive(Debug, Default)]
pub(crate) struct Namespaces {
    renewals: Renewals,
    polls: Polls,
    upkeep: Upkeep,
    refreshes: Refreshes,
}

/// What the namespaces borrow from the rest of the node.
pub(crate) struct Env<'a> {
    pub(crate) cx: &'a mut Context,
    pub(crate) map: &'a MapCopy,
    pub(crate) replicas: &'a mut LocalReplicas,
    pub(crate) requests: &'a mut Requests,
    pub(crate) watches: &'a mut Watches,
}

impl<'a> Env<'a> {
    pub(crate) const fn new(
        cx: &'a mut Context,
        map: &'a MapCopy,
        replicas: &'a mut LocalReplicas,
        requests: &'a mut Requests,
        watches: &'a mut Watches,
    ) -> Self {
        Self {
            cx,
            map,
            replicas,
            requests,
            watches,
        }
    }
}

impl Namespaces {
    /// Starts a client's request.
    pub(crate) fn handle_call(
        &mut self,
        env: &mut Env<'_>,
        (call, kind, source, deadline): (RequestId, CallKind, Option<Source>, Mono),
        request: Request,
    ) -> Result<(), Failure> {
        // Clients expect etcd's errors for invalid requests, so this is a response and not a failure.
        if let Err(rejection) = request.check() {
            let response =
                Response::Namespace(Box::new(namespace::Response::new(0, Err(rejection))));
            env.cx.reply_to_host(call, kind, env.cx.now, Ok(response));
            return Ok(());
        }
        let group = env.cx.group_of(request.name.as_str().as_bytes());
        let new = |work| PendingRequest::new(group, work, Client::Host(call, kind), deadline);
        let source = source.map(|source| {
            Source::new(
                tenant_of_namespace(request.name.as_str()),
                source.connection,
            )
        });
        let role = if request.is_continuation() {
            ReadRole::Continuation
        } else {
            ReadRole::Request
        };
        let name = request.name;
        let request = match request.action {
            namespace::Action::Read(read) => {
                // A long read stays at the nearest replica even without a term round, so that its values
                // cross no link.
                let consistency = if read.is_point() {
                    Consistency::Linearizable
                } else {
                    Consistency::Follower
                };
                new(read_work(name, read, consistency, 0, role))
            }
            namespace::Action::SerializableRead(read) => {
                // The local replica may not have a write that this node has acknowledged.
                let reported = env.requests.revisions.of(&name);
                new(read_work(name, read, Consistency::StaleOk, reported, role))
            }
            namespace::Action::Poll(changes) => {
                let read = Read::Changes(changes);
                new(read_work(
                    name,
                    read,
                    Consistency::StaleOk,
                    0,
                    ReadRole::Poll,
                ))
            }
            namespace::Action::Write(write) => {
                // A write cannot run again, so it reserves its response first.
                let memory = Some(write.response_bytes_max()).filter(|bytes| *bytes > 0);
                let memory = memory.map(|bytes| Reservation::new(Pool::Responses, bytes));
                // A member that only supports version 6 would stop at an entry of format 8.
                let rules = if env.map.version() >= cluster_version::SHORT_REVISIONS {
                    Rules::Format8
                } else {
                    Rules::Format7
                };
                new(write_work_under(rules, name, NamespaceOp::Write(write))).reserving(memory)
            }
            namespace::Action::Renew(leases) => {
                // This work runs only if its batch meets corruption.
                let alone = new(write_work(name.clone(), NamespaceOp::Renew(leases.clone())));
                return self.renewals.join(env, &name, leases, alone);
            }
        };
        env.requests.start_later(env.cx, request.sent_by(source));
        Ok(())
    }

    /// Takes the next step of a poll that has reached a replica.
    pub(crate) fn poll(&mut self, env: &mut Env<'_>, id: PendingId) -> Action {
        self.polls.look(env, id)
    }

    /// Handles the result of a request that `task` has started.
    pub(crate) fn handle_response(
        &mut self,
        env: &mut Env<'_>,
        task: NamespaceTask,
        request: &PendingRequest,
        result: Result<WorkResult, Failure>,
    ) {
        match task {
            NamespaceTask::Poll(id) => self.polls.handle_lookup(env, id, request, result),
            NamespaceTask::Renewals(first) => {
                self.renewals.handle_batch(env, (first, request), &result);
            }
            NamespaceTask::Refresh => self.refreshes.handle_response(env, request.group, result),
            NamespaceTask::Discovery(term) => {
                self.upkeep
                    .handle_discovery(env, request.group, term, result);
            }
            NamespaceTask::Expiry(term) => self.upkeep.handle_expiry(env, request, term, result),
            NamespaceTask::Sweep(term) => self.upkeep.handle_sweep(env, request, term, result),
        }
    }

    /// Notes the entries that were applied to a group.
    pub(crate) fn note_applied(&mut self, env: &mut Env<'_>, group: GroupId, entries: &[Entry]) {
        for entry in entries {
            let Payload::Command(command) = &entry.payload else {
                // Every term begins with such an entry.
                self.upkeep.note_leadership(env, group);
                self.refreshes.schedule(env, group);
                continue;
            };
            if let Some(name) = Command::namespace_of(command) {
                self.polls.wake(env.requests, name);
                self.upkeep.note_entry(env, group, name);
            }
        }
    }

    /// Notes that a replica has skipped entries, which may have changed any of its namespaces.
    pub(crate) fn note_snapshot(&mut self, requests: &mut Requests) {
        self.polls.wake_all(requests);
    }

    /// Notes that the replica of `group` may have continued with the result of a rebuild.
    pub(crate) fn note_rebuild(&mut self, env: &Env<'_>, group: GroupId) {
        self.refreshes.schedule(env, group);
    }

    /// Notes that the cluster version has risen.
    pub(crate) fn note_upgrade(&mut self, env: &Env<'_>) {
        for replica in env.replicas.iter() {
            self.refreshes.schedule(env, replica.id);
        }
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        let timeouts = [
            self.renewals.poll_timeout(),
            self.upkeep.poll_timeout(),
            self.refreshes.poll_timeout(),
        ];
        timeouts.into_iter().flatten().min()
    }

    pub(crate) fn handle_timeout(&mut self, env: &mut Env<'_>) {
        self.renewals.handle_timeout(env);
        self.upkeep.handle_timeout(env);
        self.refreshes.handle_timeout(env);
    }
}

fn read_work(
    name: Name,
    read: Read,
    consistency: Consistency,
    reported: u64,
    role: ReadRole,
) -> Work {
    Work::Namespace(Box::new(NamespaceRead {
        at_least: read.known_revision().max(reported),
        lookup: Lookup::Client(name, read),
        consistency,
        role,
    }))
}

/// An entry in the oldest format that has `op`.
fn write_work(name: Name, op: NamespaceOp) -> Work {
    write_work_under(op.oldest_rules(), name, op)
}

fn write_work_under(rules: Rules, name: Name, op: NamespaceOp) -> Work {
    let repeatable = !matches!(&op, NamespaceOp::Write(write) if !write.is_repeatable());
    let op = Box::new(op);
    let mut command = Command::new(Operation::Namespace { name, op }, None);
    command.namespace_rules = rules;
    Work::Write {
        command: command.encode(),
        repeatable,
    }
}
