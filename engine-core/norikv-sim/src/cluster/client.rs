//! Simulated clients. Each client sends a call, retries it with the same idempotency key if
//! necessary, and records the answer.
//!
//! **Invariant: the history holds only information that the clients can observe.** An unanswered
//! attempt may have taken effect. An operation counts as refused only if every attempt was refused.

mod hearing;
mod probe;
mod visitor;

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_node::RequestId;
use norikv_node::io::Input;
use norikv_node::node::Node;
use norikv_placement::Tenant;
use norikv_protocol::{Answer, Call, Consistency, Executed, Expect, Failure, Put};
use norikv_testkit::{OperationId, ValueId};
use norikv_types::{ErrorKind, GroupId, Mono, Prng, Version, WallMs};

use crate::cluster::draw::draw_operation;
use crate::cluster::host::{WALL_AT_START, forgets_idempotency_keys_early};
use crate::cluster::invariant::answered;
use crate::cluster::operator;
use crate::cluster::plan::{Action, Wanted};
use crate::cluster::simulation::SimEvent;
use crate::cluster::task::Tasks;
use crate::cluster::view::Happened;
use crate::cluster::watcher::Watcher;
use crate::cluster::workload::{Freshness, Histories, Op, TAGS};
use crate::cluster::{SimConfig, Simulation};

/// The state of all clients and of their calls in flight.
#[derive(Debug)]
pub(crate) struct ClientSide {
    pub(crate) prng: Prng,
    pub(crate) histories: Histories,
    clients: Vec<Client>,
    pub(crate) watchers: Vec<Watcher>,
    pub(crate) tasks: Tasks,
    /// Whether the watchers keep polling.
    pub(crate) watching: bool,
    free: bool,
    /// Draws the next random operation of a client, given the number of keys.
    pub(crate) draw: fn(&mut Prng, u32, u32) -> Action,
    /// Whether leases are safe. If they are not, lease reads are sent as linearizable reads.
    pub(crate) leases: bool,
    /// Whether wall clocks are roughly correct, so that a client may send an absolute expiry time.
    pub(crate) accurate_wall_clocks: bool,
    pending: BTreeMap<RequestId, PendingCall>,
    next_request: u64,
    next_value: u64,
    /// The last version of each key that any client saw.
    versions: BTreeMap<u32, Version>,
    /// The newest acknowledged version of each key.
    acknowledged: BTreeMap<u32, Version>,
    /// The value last seen under the first key of each tag. A tag is a set of transaction keys.
    first_seen: BTreeMap<u32, ValueId>,
    /// Set once every value with a TTL must have expired.
    pub(crate) all_expired: bool,
    /// They send nothing more, not even retries.
    pub(crate) have_left: bool,
    pub(crate) counters: ClientCounters,
    /// The groups that have answered the current probe.
    probed: BTreeSet<GroupId>,
}

/// Counts the client operations of a run by outcome.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize)]
pub struct ClientCounters {
    /// Operations started.
    pub invoked: u64,
    /// Operations that got an answer.
    pub answered: u64,
    /// Operations that certainly had no effect.
    pub refused: u64,
    /// Operations whose outcome is unknown.
    pub unknown: u64,
    /// Calls sent, including retries.
    pub calls: u64,
    /// Planned operations that were skipped because the client's queue was full.
    pub let_be: u64,
    /// Changes that watchers received.
    pub watched: u64,
    /// Scan pages that were checked against the applied writes.
    pub scanned: u64,
    /// Watches whose cursor was already compacted.
    pub compacted: u64,
    /// Reads of a key with a TTL that found no value.
    pub ended: u64,
    /// Successful increments.
    pub added: u64,
    /// Transactions that were executed.
    pub transacted: u64,
    /// Retried writes that were refused because the group may have forgotten their idempotency
    /// keys.
    pub expired: u64,
}

impl ClientCounters {
    /// Adds the counts of another run.
    pub(crate) const fn add(&mut self, other: &Self) {
        self.invoked += other.invoked;
        self.answered += other.answered;
        self.refused += other.refused;
        self.unknown += other.unknown;
        self.calls += other.calls;
        self.let_be += other.let_be;
        self.watched += other.watched;
        self.scanned += other.scanned;
        self.compacted += other.compacted;
        self.ended += other.ended;
        self.added += other.added;
        self.transacted += other.transacted;
        self.expired += other.expired;
    }
}

#[derive(Debug, Default)]
struct Client {
    active: Option<Active>,
    /// The queue of operations that the client has not started yet.
    script: VecDeque<Action>,
    /// Set for a visitor of the page, who sends one operation once, to this host.
    visits: Option<usize>,
}

/// An operation in progress.
#[derive(Debug)]
struct Active {
    op: Op,
    operations: Vec<OperationId>,
    idempotency_key: Bytes,
    /// When the operation started and its idempotency key was created.
    started_at: Mono,
    attempts: u32,
    attempts_max: u32,
    /// The versions of the operation's keys that were acknowledged before it started. The operation
    /// must not see an older version.
    floor: BTreeMap<u32, Version>,
    /// The attempt in flight.
    in_flight: Option<RequestId>,
    /// Whether some attempt may have taken effect, or may still do so.
    maybe_applied: bool,
}

/// The sender of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Caller {
    Client(usize),
    Watcher(usize),
    Task(usize),
    /// The operator. The fields are the target group and whether the call moves replicas.
    Operator(GroupId, bool),
    /// The script of an incident.
    Incident,
    /// The final read or write of a group.
    Probe(GroupId),
    /// A visitor of the demo page.
    Visitor,
    /// A visitor who writes this value to a named key, or transfers this amount.
    Named(u32),
}

/// A call in flight.
#[derive(Debug, Clone)]
struct PendingCall {
    caller: Caller,
    host: usize,
    /// The group that the call writes to, if it is a write.
    writes: Option<GroupId>,
    sent: Mono,
    arrives: Mono,
    /// When the node answered, and when that answer arrives.
    answer: Option<(Mono, Mono)>,
}

/// A scheduled client event.
#[derive(Debug)]
pub(crate) enum ClientEvent {
    /// The client continues its operation or starts a new one.
    Wake { client: usize },
    /// A watcher requests its next page.
    Watch { watcher: usize },
    /// A task sends its call.
    Task { id: usize },
    /// A call reaches a node.
    Arrive {
        host: usize,
        /// The paused process in whose socket the call waits.
        generation: Option<u64>,
        request: RequestId,
        call: Call,
        timeout: Duration,
    },
    /// The client gets the result of its call.
    Receive {
        request: RequestId,
        call_result: CallResult,
    },
}

/// The result of a call, as its client sees it.
#[derive(Debug)]
pub(crate) enum CallResult {
    Answered(Result<Answer, Failure>),
    /// No process is running on the node.
    NotConnected,
    /// The connection broke, or the client's timeout passed.
    NoResponse,
}

impl ClientSide {
    pub(crate) fn new(config: &SimConfig, mut prng: Prng) -> Self {
        let watchers = 0..config.clients.watchers;
        Self {
            watchers: watchers.map(|_| Watcher::new(&mut prng)).collect(),
            tasks: Tasks::default(),
            watching: true,
            prng,
            histories: Histories::new(),
            clients: (0..config.clients.count)
                .map(|_| Client::default())
                .collect(),
            free: config.clients.free,
            draw: draw_operation,
            leases: config.has_leases(),
            accurate_wall_clocks: config.has_accurate_wall_clocks(),
            pending: BTreeMap::new(),
            next_request: 1,
            next_value: 1,
            versions: BTreeMap::new(),
            acknowledged: BTreeMap::new(),
            first_seen: BTreeMap::new(),
            all_expired: false,
            have_left: false,
            counters: ClientCounters::default(),
            probed: BTreeSet::new(),
        }
    }

    /// Whether no client has an active or queued operation.
    pub(crate) fn is_idle(&self) -> bool {
        self.clients
            .iter()
            .all(|client| client.active.is_none() && client.script.is_empty())
            && self.tasks.are_idle()
    }

    /// Whether any client may have written a value that expires.
    pub(crate) fn has_written_ttl_values(&self) -> bool {
        !self.histories.expiring.operations().is_empty() || self.tasks.have_begun
    }

    /// Converts a plan action to a client operation. Returns `None` for a fault.
    fn op(&mut self, action: &Action, now: Mono) -> Option<Op> {
        let expect = |key: &u32, wanted: &Wanted| match (wanted, self.versions.get(key)) {
            (Wanted::Any, _) | (Wanted::Seen, None) => Expect::Any,
            (Wanted::Absent, _) => Expect::Absent,
            (Wanted::Seen, Some(version)) => Expect::Version(*version),
        };
        Some(match action {
            Action::Put {
                key,
                expect: want,
                once,
                ..
            } => {
                let expect = expect(key, want);
                let value = self.new_value();
                Op::Put {
                    key: *key,
                    value,
                    expect,
                    once: *once,
                }
            }
            Action::Delete {
                key, expect: want, ..
            } => Op::Delete {
                key: *key,
                expect: expect(key, want),
            },
            Action::Get {
                key, consistency, ..
            } => Op::Get {
                key: *key,
                consistency: self.effective_consistency(*consistency),
            },
            Action::Scan { consistency, .. } => Op::Scan {
                consistency: self.effective_consistency(*consistency),
            },
            Action::Lend {
                key,
                ttl_ms,
                expect: want,
                ..
            } => Op::Lend {
                key: *key,
                value: self.new_value(),
                ttl_ms: *ttl_ms,
                until: (self.accurate_wall_clocks && ttl_ms % 2 == 0)
                    .then(|| WallMs(WALL_AT_START + now.as_nanos() / 1_000_000 + ttl_ms)),
                expect: match want {
                    Wanted::Absent => Expect::Absent,
                    Wanted::Any | Wanted::Seen => Expect::Any,
                },
            },
            Action::TakeBack { key, .. } => Op::TakeBack { key: *key },
            Action::Look {
                key, consistency, ..
            } => Op::Look {
                key: *key,
                consistency: self.effective_consistency(*consistency),
            },
            Action::Add { key, by, .. } => Op::Add { key: *key, by: *by },
            Action::Count {
                key, consistency, ..
            } => Op::Count {
                key: *key,
                consistency: self.effective_consistency(*consistency),
            },
            Action::Transact { tag, deal, .. } => Op::Transact {
                tag: *tag % (TAGS + 1),
                deal: *deal,
                values: [self.new_value(), self.new_value()],
                seen: self.first_seen.get(&(*tag % (TAGS + 1))).copied(),
            },
            _ => return None,
        })
    }

    const fn new_value(&mut self) -> ValueId {
        let value = ValueId(self.next_value);
        self.next_value += 1;
        value
    }

    const fn effective_consistency(&self, wanted: Consistency) -> Consistency {
        match wanted {
            Consistency::Lease if !self.leases => Consistency::Linearizable,
            wanted => wanted,
        }
    }

    fn request(&mut self, pending: PendingCall) -> RequestId {
        let request = RequestId(self.next_request);
        self.next_request += 1;
        self.counters.calls += 1;
        self.pending.insert(request, pending);
        request
    }
}

impl Simulation {
    pub(crate) fn begin_clients(&mut self) {
        for watcher in 0..self.clients.watchers.len() {
            let at = self.now + Duration::from_millis(self.clients.prng.below(500));
            let wake = ClientEvent::Watch { watcher };
            self.schedule.push(at, SimEvent::Client(wake));
        }
        for client in 0..self.clients.clients.len() {
            if !self.clients.free {
                return;
            }
            let at = self.now + Duration::from_millis(100 + self.clients.prng.below(400));
            self.wake(client, at);
        }
    }

    /// Queues a linearizable read of every key. The keys are divided among the clients.
    pub(crate) fn read_all_keys(&mut self) {
        let count = self.clients.clients.len();
        for key in 0..self.config.clients.keys {
            let Some(client) = (key as usize).checked_rem(count) else {
                return;
            };
            self.clients.clients[client].script.push_back(Action::Get {
                client: u32::try_from(client).unwrap_or(0),
                key,
                consistency: Consistency::Linearizable,
            });
        }
        for client in 0..count {
            self.wake(client, self.now);
        }
    }

    /// Queues reads that check that every value with a TTL has expired.
    pub(crate) fn read_all_ttl_keys(&mut self) {
        let count = self.clients.clients.len();
        for key in 0..self.config.clients.keys {
            let Some(client) = (key as usize).checked_rem(count) else {
                return;
            };
            self.clients.clients[client].script.push_back(Action::Look {
                client: u32::try_from(client).unwrap_or(0),
                key,
                consistency: Consistency::Linearizable,
            });
            self.wake(client, self.now);
        }
    }

    /// Queues an action for a client. A client whose queue is full skips it.
    pub(crate) fn enqueue_action(&mut self, client: u32, action: Action) {
        let nth = client as usize;
        match self.clients.clients.get_mut(nth) {
            Some(client) if client.script.len() < SCRIPT_MAX => {
                client.script.push_back(action);
                self.wake(nth, self.now);
            }
            _ => self.clients.counters.let_be += 1,
        }
    }

    /// Lets every client run random operations.
    pub(crate) fn start_random_operations(&mut self) {
        self.clients.free = true;
        for client in 0..self.clients.clients.len() {
            self.wake(client, self.now);
        }
    }

    /// Stops random operations. From now on, clients only follow the plan.
    pub(crate) fn stop_random_operations(&mut self) {
        self.clients.free = false;
    }

    /// Sends a write for a visitor of the demo page. The result appears in the events of the view.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> RequestId {
        let call = Call::Put(Put::new(
            Bytes::copy_from_slice(key),
            Bytes::copy_from_slice(value),
        ));
        let writes = Some(self.group_of(key));
        let host = self.pick_host();
        self.send_call(Caller::Visitor, host, call, writes)
    }

    pub(crate) fn client(&mut self, event: ClientEvent) {
        match event {
            ClientEvent::Wake { .. } | ClientEvent::Task { .. } if self.clients.have_left => {}
            ClientEvent::Wake { client } => self.step_client(client),
            ClientEvent::Watch { watcher } => (self.planned().poll_watcher)(self, watcher),
            ClientEvent::Task { id } => (self.planned().send_task_call)(self, id),
            ClientEvent::Arrive {
                host,
                generation,
                request,
                call,
                timeout,
            } => {
                let machine = &mut self.hosts[host];
                if generation.is_some_and(|own| own != machine.generation) {
                    // A socket dies with its process.
                    return self.schedule_result(request, CallResult::NoResponse);
                }
                let deadline = machine.local(self.now + timeout);
                // A node without the cluster map strips the age from a call, because it cannot know
                // that every member can decode the field.
                let drops_age = |node: &Node| {
                    node.map().is_none() && forgets_idempotency_keys_early(&self.config)
                };
                let has_age = call.idempotency().is_some_and(|own| own.age_ms.is_some());
                let process = machine.process.as_mut();
                let process = process.filter(|own| !has_age || !drops_age(&own.node));
                let Some(process) = process else {
                    self.schedule_result(request, CallResult::NotConnected);
                    return;
                };
                process.calls.insert(request);
                self.feed(
                    host,
                    Input::ClientCall {
                        request,
                        source: norikv_protocol::Source::default(),
                        call,
                        deadline,
                    },
                );
            }
            ClientEvent::Receive {
                request,
                call_result,
            } => {
                if let Some(pending) = self.clients.pending.remove(&request) {
                    self.on_call_result(request, &pending, call_result);
                }
            }
        }
    }

    /// Handles a node's answer to a call.
    pub(crate) fn reply(
        &mut self,
        host: usize,
        request: RequestId,
        result: Result<Answer, Failure>,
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
            .clients
            .pending
            .get(&request)
            .and_then(|pending| pending.writes)
            .filter(|_| !self.is_split);
        if let (
            Some(group),
            Ok(
                Answer::Written { version }
                | Answer::Counted { version, .. }
                | Answer::Transacted { version, .. }
                | Answer::Edited { version, .. }
                | Answer::RangeDeleted { version, .. }
                | Answer::Executed(Executed { version, .. }),
            ),
        ) = (writes, &result)
            // The check `serial` judges a transaction across groups.
            && *version != Version::default()
        {
            let checked = self.invariants.acknowledged(group, *version);
            self.check(checked);
            self.events
                .push_for_playback(self.now, || Happened::Acknowledged(group));
        }
        let lost = self.config.clients.answer_loss_ppm;
        if self.now < self.faults_end && self.clients.prng.chance_ppm(lost) {
            return;
        }
        self.schedule_result(request, CallResult::Answered(result));
    }

    /// Fails the calls that were waiting for a process when it stopped.
    pub(crate) fn fail_calls(&mut self, calls: BTreeSet<RequestId>) {
        for request in calls {
            self.schedule_result(request, CallResult::NoResponse);
        }
    }

    fn step_client(&mut self, client: usize) {
        if self.clients.clients[client].active.is_none() {
            let side = &mut self.clients;
            let action = match side.clients[client].script.pop_front() {
                Some(action) => action,
                None if side.free && side.clients[client].visits.is_none() => {
                    let own = u32::try_from(client).unwrap_or(0);
                    (side.draw)(&mut side.prng, own, self.config.clients.keys)
                }
                None => return,
            };
            if let Some(op) = side.op(&action, self.now) {
                self.begin(client, op);
            }
        }
        let value_bytes_max = self.config.clients.value_bytes_max;
        let Some(active) = &mut self.clients.clients[client].active else {
            return;
        };
        if active.in_flight.is_some() {
            return;
        }
        active.attempts += 1;
        let mut call = active
            .op
            .call(active.idempotency_key.clone(), value_bytes_max, &self.tags);
        // An upper bound on the age of the call when it reaches a node.
        let age = self.now.since(active.started_at)
            + Duration::from_millis(self.config.clients.patience_ms);
        let age = if active.maybe_applied {
            age
        } else {
            Duration::ZERO
        };
        let has_idempotency_key = active.op.is_write() && !active.op.is_once();
        let written = call.keys().next().filter(|_| call.is_write());
        let writes = written.map(|key| self.group_of(key));
        if let Some(idempotency) = call.idempotency_mut().filter(|_| has_idempotency_key) {
            idempotency.age_ms = Some(u64::try_from(age.as_millis()).unwrap_or(u64::MAX));
            if client % 4 == 3 {
                idempotency.tenant = Tenant::named("other");
            }
        }
        let host = self.clients.clients[client]
            .visits
            .unwrap_or_else(|| self.pick_host());
        let request = self.send_call(Caller::Client(client), host, call, writes);
        if let Some(active) = &mut self.clients.clients[client].active {
            active.in_flight = Some(request);
        }
    }

    fn begin(&mut self, client: usize, op: Op) {
        let keys = self.config.clients.keys;
        let side = &mut self.clients;
        side.counters.invoked += 1;
        let operations = if self.config.clients.judged {
            op.invoke(&mut side.histories, client as u64, keys, self.now)
        } else {
            Vec::new()
        };
        let may_retry = side.clients[client].visits.is_none()
            && !op.is_once()
            && (side.prng.below(10) != 0 || !op.is_write());
        let mut floor = BTreeMap::new();
        match op.freshness() {
            Freshness::Key(key) => floor.extend(side.acknowledged.get_key_value(&key)),
            Freshness::Everything => floor.clone_from(&side.acknowledged),
            Freshness::MaybeStale => {}
        }
        side.clients[client].active = Some(Active {
            op,
            operations,
            idempotency_key: Bytes::from(format!("client-{client}/{}", side.counters.invoked)),
            started_at: self.now,
            attempts: 0,
            attempts_max: if may_retry { ATTEMPTS_MAX } else { 1 },
            floor,
            in_flight: None,
            maybe_applied: false,
        });
    }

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
        let arrives = self.now + self.config.links.delay.draw(&mut self.clients.prng);
        let request = self.clients.request(PendingCall {
            caller,
            host,
            writes,
            sent: self.now,
            arrives,
            answer: None,
        });
        let arrive = ClientEvent::Arrive {
            host,
            generation: None,
            request,
            call,
            timeout,
        };
        self.schedule.push(arrives, SimEvent::Client(arrive));
        // The client times out after the node's own deadline, so that the node can answer first.
        let nothing = ClientEvent::Receive {
            request,
            call_result: CallResult::NoResponse,
        };
        let at = arrives + timeout + TIMEOUT_MARGIN;
        self.schedule.push(at, SimEvent::Client(nothing));
        request
    }

    fn schedule_result(&mut self, request: RequestId, call_result: CallResult) {
        let at = self.now + self.config.links.delay.draw(&mut self.clients.prng);
        if let (CallResult::Answered(_), Some(call)) =
            (&call_result, self.clients.pending.get_mut(&request))
        {
            call.answer = Some((self.now, at));
        }
        let hear = ClientEvent::Receive {
            request,
            call_result,
        };
        self.schedule.push(at, SimEvent::Client(hear));
    }

    fn wake(&mut self, client: usize, at: Mono) {
        let wake = ClientEvent::Wake { client };
        self.schedule.push(at, SimEvent::Client(wake));
    }

    pub(crate) fn pick_host(&mut self) -> usize {
        let bound = self.hosts.len() as u64;
        usize::try_from(self.clients.prng.below(bound)).unwrap_or(0)
    }
}

impl ClientEvent {
    /// The host whose pause delays this event, if any.
    pub(crate) const fn host(&self) -> Option<usize> {
        match self {
            Self::Arrive { host, .. } => Some(*host),
            Self::Wake { .. } | Self::Watch { .. } | Self::Task { .. } | Self::Receive { .. } => {
                None
            }
        }
    }
}

/// The maximum number of queued actions per client.
const SCRIPT_MAX: usize = 4;
const ATTEMPTS_MAX: u32 = 40;
const TIMEOUT_MARGIN: Duration = Duration::from_millis(200);
