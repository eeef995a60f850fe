//! The connections between clients and nodes.
//!
//! **Invariant: every request gets exactly one result**: a response, a refused connection, or a timeout.

use alloc::collections::{BTreeMap, BTreeSet};
use core::time::Duration;

use norikv_node::RequestId;
use norikv_node::io::Input;
use norikv_protocol::{Call, Executed, Failure, Response, cluster_version};
use norikv_testkit::OperationId;
use norikv_types::{ErrorKind, GroupId, Mono, Prng, Version};

use super::{Cluster, SimEvent, Upcall};
use crate::cluster::invariant::answered;
use crate::cluster::view::Happened;
use crate::cluster::{SimConfig, operator};

/// The requests in flight.
#[derive(Debug)]
pub(super) struct Calls {
    prng: Prng,
    pending: BTreeMap<RequestId, PendingCall>,
    sent: u64,
    /// Responses may be lost until then.
    faults_end: Mono,
    /// The results for [`Caller::Script`].
    results: BTreeMap<RequestId, CallResult>,
}

/// The sender of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Caller {
    Client(usize),
    Watcher(usize),
    Task(usize),
    Namespaces,
    /// The operator. The fields are the target group and whether the call moves replicas.
    Operator(GroupId, bool),
    /// A script, which polls [`Cluster::result`].
    Script,
    /// A visitor of the demo page.
    Visitor,
    /// A visitor who uses the named keys, with the call's operation if it is in the history.
    Named(NamedCall, Option<OperationId>),
}

/// What a visitor asks of the named keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NamedCall {
    Get,
    /// Writes this value.
    Set(u32),
    /// Transfers this amount.
    Pay(u32),
}

/// A call in flight.
#[derive(Debug, Clone)]
pub(crate) struct PendingCall {
    pub(crate) caller: Caller,
    pub(crate) host: usize,
    /// The group that the call writes to, if it is a write.
    pub(crate) writes: Option<GroupId>,
    pub(crate) sent: Mono,
    pub(crate) arrives: Mono,
    /// When the node answered, and when that answer arrives.
    pub(crate) response: Option<(Mono, Mono)>,
}

/// The result of a call, as its client sees it.
#[derive(Debug)]
pub(crate) enum CallResult {
    Answered(Result<Response, Failure>),
    /// No process is running on the node.
    NotConnected,
    /// The connection broke, or the client's timeout passed.
    NoResponse,
}

#[derive(Debug)]
pub(super) enum CallEvent {
    /// A request reaches a node.
    Arrive {
        host: usize,
        /// The paused process in whose socket the request waits.
        generation: Option<u64>,
        request: RequestId,
        call: Call,
        timeout: Duration,
    },
    /// The client gets the result of its request.
    Receive {
        request: RequestId,
        call_result: CallResult,
    },
}

impl Calls {
    pub(super) fn new(config: &SimConfig, prng: Prng) -> Self {
        Self {
            prng,
            pending: BTreeMap::new(),
            sent: 0,
            faults_end: Mono::ZERO + Duration::from_millis(config.faults_end_ms()),
            results: BTreeMap::new(),
        }
    }

    fn request(&mut self, pending: PendingCall) -> RequestId {
        self.sent += 1;
        let request = RequestId(self.sent);
        self.pending.insert(request, pending);
        request
    }
}

impl Cluster {
    pub(crate) fn send_call(
        &mut self,
        caller: Caller,
        host: usize,
        call: Call,
        writes: Option<GroupId>,
    ) -> RequestId {
        let timeout = Duration::from_millis(match &call {
            Call::Admin(_) | Call::ChangeMap(_) => operator::CALL_TIMEOUT_MS,
            _ if call.is_write() => self.config.clients.patience_ms,
            _ => self.config.clients.read_patience_ms,
        });
        self.send_call_within(caller, host, call, writes, timeout)
    }

    pub(crate) fn send_call_within(
        &mut self,
        caller: Caller,
        host: usize,
        call: Call,
        writes: Option<GroupId>,
        timeout: Duration,
    ) -> RequestId {
        let arrives = self.now + self.config.links.delay.draw(&mut self.calls.prng);
        let request = self.calls.request(PendingCall {
            caller,
            host,
            writes,
            sent: self.now,
            arrives,
            response: None,
        });
        let arrive = CallEvent::Arrive {
            host,
            generation: None,
            request,
            call,
            timeout,
        };
        self.schedule.push(arrives, SimEvent::Call(arrive));
        // The client times out after the node's own deadline, so that the node can answer first.
        let nothing = CallEvent::Receive {
            request,
            call_result: CallResult::NoResponse,
        };
        let at = arrives + timeout + TIMEOUT_MARGIN;
        self.schedule.push(at, SimEvent::Call(nothing));
        request
    }

    pub(crate) fn pick_host(&mut self) -> usize {
        let bound = self.hosts.len() as u64;
        usize::try_from(self.calls.prng.below(bound)).unwrap_or(0)
    }

    /// The source of the clients' choices, and of the delays of their requests.
    pub(crate) const fn client_prng(&mut self) -> &mut Prng {
        &mut self.calls.prng
    }

    pub(crate) fn take_result(&mut self, request: RequestId) -> Option<CallResult> {
        self.calls.results.remove(&request)
    }

    /// The result of a script's request, once it has one.
    pub(crate) fn result(&self, request: RequestId) -> Option<&CallResult> {
        self.calls.results.get(&request)
    }

    pub(crate) fn has_succeeded(&self, request: RequestId) -> bool {
        matches!(self.result(request), Some(CallResult::Answered(Ok(_))))
    }

    pub(crate) fn pending_calls(&self) -> impl Iterator<Item = &PendingCall> {
        self.calls.pending.values()
    }

    pub(crate) const fn calls_sent(&self) -> u64 {
        self.calls.sent
    }

    pub(super) fn on_call_event(&mut self, event: CallEvent) -> Option<Upcall> {
        match event {
            CallEvent::Arrive {
                host,
                generation,
                request,
                call,
                timeout,
            } => {
                self.arrive(host, generation, request, call, timeout);
                None
            }
            CallEvent::Receive {
                request,
                call_result,
            } => {
                let pending = self.calls.pending.remove(&request)?;
                if pending.caller == Caller::Script {
                    self.calls.results.insert(request, call_result);
                    return None;
                }
                Some(Upcall::Result(request, pending, call_result))
            }
        }
    }

    /// Handles a node's response to a call.
    pub(super) fn reply(
        &mut self,
        host: usize,
        request: RequestId,
        result: Result<Response, Failure>,
    ) {
        if let Some(process) = &mut self.hosts[host].process {
            process.calls.remove(&request);
            if let Err(failure) = &result
                && (failure.needs_upgrade || failure.kind == ErrorKind::SeveralGroups)
            {
                let version = process.node.map().map_or(1, |map| map.version);
                self.check(answered::check_upgrade(failure, version));
            }
        }
        let writes = self
            .calls
            .pending
            .get(&request)
            .and_then(|pending| pending.writes)
            .filter(|_| !self.checkers.is_split);
        if let (
            Some(group),
            Ok(
                Response::Written { version }
                | Response::Counted { version, .. }
                | Response::Transacted { version, .. }
                | Response::Edited { version, .. }
                | Response::RangeDeleted { version, .. }
                | Response::Executed(Executed { version, .. }),
            ),
        ) = (writes, &result)
            // The check `serial` judges a transaction across groups.
            && *version != Version::default()
        {
            let checked = self.checkers.invariants.acknowledged(group, *version);
            self.check(checked);
            self.events
                .push_for_playback(self.now, || Happened::Acknowledged(group));
        }
        let lost = self.config.clients.answer_loss_ppm;
        if self.now < self.calls.faults_end && self.calls.prng.chance_ppm(lost) {
            return;
        }
        self.schedule_result(request, CallResult::Answered(result));
    }

    /// Whether a retry is safe without the age of its idempotency key: every node that runs has learned of the
    /// cluster version that retains such keys.
    pub(crate) fn retains_idempotency_keys(&self) -> bool {
        self.serves_version(cluster_version::RETAINED_KEYS)
    }

    /// Whether some node runs, and every node that does has learned of this cluster version.
    pub(crate) fn serves_version(&self, version: u16) -> bool {
        let mut processes = self
            .hosts
            .iter()
            .filter_map(|host| host.process.as_ref())
            .peekable();
        processes.peek().is_some()
            && processes.all(|process| process.node.cluster_version() >= version)
    }

    /// Fails the calls that were waiting for a process when it stopped.
    pub(super) fn fail_calls(&mut self, calls: BTreeSet<RequestId>) {
        for request in calls {
            self.schedule_result(request, CallResult::NoResponse);
        }
    }

    fn arrive(
        &mut self,
        host: usize,
        generation: Option<u64>,
        request: RequestId,
        call: Call,
        timeout: Duration,
    ) {
        let machine = &mut self.hosts[host];
        if generation.is_some_and(|own| own != machine.generation) {
            // A socket dies with its process.
            return self.schedule_result(request, CallResult::NoResponse);
        }
        let deadline = machine.local(self.now + timeout);
        let Some(process) = machine.process.as_mut() else {
            self.schedule_result(request, CallResult::NotConnected);
            return;
        };
        process.calls.insert(request);
        self.feed(
            host,
            Input::Call {
                request,
                source: Some(norikv_protocol::Source::default()),
                call,
                deadline,
            },
        );
    }

    fn schedule_result(&mut self, request: RequestId, call_result: CallResult) {
        let at = self.now + self.config.links.delay.draw(&mut self.calls.prng);
        if let (CallResult::Answered(_), Some(call)) =
            (&call_result, self.calls.pending.get_mut(&request))
        {
            call.response = Some((self.now, at));
        }
        let receive = CallEvent::Receive {
            request,
            call_result,
        };
        self.schedule.push(at, SimEvent::Call(receive));
    }
}

const TIMEOUT_MARGIN: Duration = Duration::from_millis(200);
