//! Batches the renewals of each namespace.
//!
//! A renewal that is shed or queued can cost a client its lock, so renewals bypass admission control. This
//! bounds them instead: **a node has one batch per namespace in flight**, and the other renewals wait for the
//! next. The busier the log, the larger the batches.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::namespace::{self, LeaseId, Name, Reply, limits};
use norikv_protocol::{Answer, Failure};
use norikv_types::{ErrorKind, GroupId};

#[cfg(feature = "mutants")]
use super::mutants;
use super::{Env, write_work};
use crate::base::ids::{NamespaceTask, PendingId};
use crate::command::NamespaceOp;
use crate::response::Response;
use crate::serving::requests::{Action, Client, NewRequest, PendingRequest, Requests, Stage};

/// Exactly the namespaces that have a batch in flight.
#[derive(Debug, Default)]
pub(super) struct Renewals(BTreeMap<Name, Queue>);

#[derive(Debug, Default)]
struct Queue {
    in_flight: Vec<Renewal>,
    waiting: VecDeque<Renewal>,
    /// The batches in a row that have timed out.
    timeouts: u32,
}

#[derive(Debug)]
struct Renewal {
    request: PendingId,
    leases: Vec<LeaseId>,
}

impl Renewals {
    /// Adds a client's `request` to the next batch. Its own work is run only if it must go alone.
    pub(super) fn join(
        &mut self,
        env: &mut Env<'_>,
        name: &Name,
        leases: Vec<LeaseId>,
        request: NewRequest,
    ) -> Result<(), Failure> {
        let queue = self.0.entry(name.clone()).or_default();
        // Requests time out in about the order of their arrival.
        while (queue
            .waiting
            .pop_front_if(|first| !first.is_waiting(env.requests)))
        .is_some()
        {}
        if queue.waiting.len() >= WAITING_MAX {
            let message = format!(
                "{WAITING_MAX} renewals of the namespace {name} are waiting; send several leases in each"
            );
            return Err(Failure::refused(ErrorKind::Overloaded, message));
        }
        let group = request.group;
        let request = env.requests.insert(env.cx, request);
        env.requests.wait_in(request, Stage::Batched);
        queue.waiting.push_back(Renewal { request, leases });
        if queue.in_flight.is_empty() {
            queue.send_batch(env, group, name);
        }
        Ok(())
    }

    pub(super) fn handle_batch(
        &mut self,
        env: &mut Env<'_>,
        batch: &PendingRequest,
        result: Result<Response, Failure>,
    ) {
        let entry = batch
            .work
            .namespace()
            .and_then(|name| self.0.remove_entry(name));
        let (name, mut queue) = entry.expect("a batch has a queue");
        let renewals = core::mem::take(&mut queue.in_flight);
        if result.is_err() && env.cx.now >= batch.deadline {
            // Its frame may be lost, and the clients have more time than one attempt.
            queue.timeouts += 1;
            (renewals.into_iter().rev()).for_each(|renewal| queue.waiting.push_front(renewal));
        } else {
            queue.timeouts = 0;
            let mut offset = 0;
            for renewal in renewals {
                let own = offset..offset + renewal.leases.len();
                offset = own.end;
                if renewal.is_waiting(env.requests) {
                    env.requests.defer(renewal.request, share_of(&result, own));
                }
            }
        }
        queue.send_batch(env, batch.group, &name);
        if !queue.in_flight.is_empty() {
            self.0.insert(name, queue);
        }
    }
}

impl Queue {
    /// Sends the first renewals, if any still wait.
    fn send_batch(&mut self, env: &mut Env<'_>, group: GroupId, name: &Name) {
        assert!(
            self.in_flight.is_empty(),
            "one batch is in flight at a time"
        );
        let mut leases = Vec::new();
        while let Some(renewal) =
            (self.waiting).pop_front_if(|next| leases.len() + next.leases.len() <= limits::RENEWALS)
        {
            if renewal.is_waiting(env.requests) {
                leases.extend(&renewal.leases);
                self.in_flight.push(renewal);
            }
        }
        if self.in_flight.is_empty() {
            return;
        }
        // A lost frame must not hold up the whole namespace for long, but a slow log must still get through.
        let deadline = env.cx.now + FIRST_TIMEOUT * (1 << self.timeouts.min(DOUBLINGS_MAX));
        let work = write_work(name.clone(), NamespaceOp::Renew(leases));
        let client = Client::Namespace(NamespaceTask::Renewals);
        let batch = NewRequest::new(group, work, client, deadline);
        #[cfg(feature = "mutants")]
        let batch = mutants::admit_like_a_write(batch, name);
        env.requests.start_later(env.cx, batch);
    }
}

impl Renewal {
    /// False once it has timed out, or was dispatched alone.
    fn is_waiting(&self, requests: &Requests) -> bool {
        (requests.table().get(self.request)).is_some_and(|pending| pending.stage == Stage::Batched)
    }
}

/// What the `result` of a batch means for the renewal of the leases at the positions `own`.
fn share_of(result: &Result<Response, Failure>, own: core::ops::Range<usize>) -> Action {
    match result {
        Ok(Response::Answer(Answer::Namespace(response))) => {
            let result = match &response.result {
                Ok(Reply::Renewed(ttls)) => {
                    Ok(Reply::Renewed(ttls.get(own).unwrap_or(&[]).to_vec()))
                }
                other => other.clone(),
            };
            let response = namespace::Response::new(response.revision, result);
            Action::Finish(Ok(Response::Answer(Answer::Namespace(Box::new(response)))))
        }
        // One unreadable lease must not end the others.
        Err(failure) if failure.kind == ErrorKind::Corrupt => Action::Resume,
        other => Action::Finish(other.clone()),
    }
}

const WAITING_MAX: usize = 4_096;
const FIRST_TIMEOUT: Duration = Duration::from_millis(500);
const DOUBLINGS_MAX: u32 = 3;
