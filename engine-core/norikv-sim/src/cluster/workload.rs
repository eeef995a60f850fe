//! Simulated clients. Each client sends a call, retries it with the same idempotency key if
//! necessary, and records the response.
//!
//! **Invariant: the history holds only information that the clients can observe.** An unanswered
//! attempt may have taken effect. An operation counts as rejected only if every attempt was rejected.

mod histories;
mod named;
pub(crate) mod namespaces;
mod operation;
mod responses;
mod task;
mod visitor;
mod watcher;

pub(crate) use self::histories::{Histories, HistoryVerdict, Space};
pub(crate) use self::operation::{SPREAD, TAGS, decimal, key_bytes};

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_node::RequestId;
use norikv_placement::Tenant;
use norikv_protocol::{Consistency, Expect};
use norikv_testkit::{OperationId, ValueId};
use norikv_types::{Mono, Prng, Version, WallMs};

use self::namespaces::{NamespaceClients, Pace};
use self::operation::{Freshness, Op, Tags};
use self::task::Tasks;
use self::watcher::Watcher;
use crate::cluster::draw::draw_operation;
use crate::cluster::host::WALL_AT_START;
use crate::cluster::plan::{Action, Wanted};
use crate::cluster::system::{Caller, Cluster, Upcall};

/// The clients of a run, and the history of their operations.
#[derive(Debug)]
pub(crate) struct Workload {
    tags: Tags,
    histories: Histories,
    /// A key for which the linearizability checker hit its search limit.
    undecided_key: Option<u32>,
    clients: Vec<Client>,
    watchers: Vec<Watcher>,
    tasks: Tasks,
    pub(crate) namespaces: Option<Box<NamespaceClients>>,
    /// Whether the watchers keep polling.
    watching: bool,
    free: bool,
    /// Draws the next random operation of a client, given the number of keys.
    draw: fn(&mut Prng, u32, u32) -> Action,
    /// Whether leases are safe. If they are not, lease reads are sent as linearizable reads.
    leases: bool,
    /// Whether wall clocks are roughly correct, so that a client may send an absolute expiry time.
    accurate_wall_clocks: bool,

    next_value: u64,
    /// The last version of each key that any client saw.
    versions: BTreeMap<u32, Version>,
    /// The newest acknowledged version of each key.
    acknowledged: BTreeMap<u32, Version>,
    /// The value last seen under the first key of each tag. A tag is a set of transaction keys.
    first_seen: BTreeMap<u32, ValueId>,
    /// Set once every value with a TTL must have expired.
    all_expired: bool,
    /// They send nothing more, not even retries.
    have_left: bool,
    counters: ClientCounters,
}

/// Counts the client operations of a run by outcome.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize)]
pub struct ClientCounters {
    /// Operations started.
    pub invoked: u64,
    /// Operations that got a response.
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
    /// Retried writes that were rejected because the group may have forgotten their idempotency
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
    /// Whether its attempts tell the age of that key.
    sends_age: bool,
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

/// A timer of the workload.
#[derive(Debug)]
pub(crate) enum ClientEvent {
    /// The client continues its operation or starts a new one.
    Wake { client: usize },
    /// A watcher requests its next page.
    Watch { watcher: usize },
    /// A task sends its call.
    Task { id: usize },
    /// The clients of the namespaces take their next steps.
    Namespaces,
}

impl Workload {
    pub(crate) fn new(cluster: &mut Cluster) -> Self {
        let watchers = 0..cluster.config().clients.watchers;
        let watchers = watchers
            .map(|_| Watcher::new(cluster.client_prng()))
            .collect();
        let config = cluster.config();
        Self {
            watchers,
            tasks: Tasks::default(),
            namespaces: None,
            watching: true,
            tags: Tags::new(|key| cluster.group_of(key)),
            histories: Histories::new(),
            undecided_key: None,
            clients: (0..config.clients.count)
                .map(|_| Client::default())
                .collect(),
            free: config.clients.free,
            draw: draw_operation,
            leases: config.has_leases(),
            accurate_wall_clocks: config.has_accurate_wall_clocks(),

            next_value: 1,
            versions: BTreeMap::new(),
            acknowledged: BTreeMap::new(),
            first_seen: BTreeMap::new(),
            all_expired: false,
            have_left: false,
            counters: ClientCounters::default(),
        }
    }

    /// Whether no client has an active or queued operation.
    pub(crate) fn is_idle(&self) -> bool {
        self.clients
            .iter()
            .all(|client| client.active.is_none() && client.script.is_empty())
            && self.tasks.are_idle()
    }

    /// Makes tasks go on after a write whose idempotency key is too old, or end there again.
    pub(crate) const fn skip_expired_writes(&mut self, skips: bool) {
        self.tasks.skips_expired_writes = skips;
    }

    /// Until this time a client keeps the run waiting by its own choice.
    pub(crate) const fn paused_until(&self) -> Mono {
        self.tasks.paused_until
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
            } => Op::PutWithTtl {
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
            Action::TakeBack { key, .. } => Op::DeleteExpiring { key: *key },
            Action::Look {
                key, consistency, ..
            } => Op::GetExpiring {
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

    pub(crate) fn begin_clients(&self, cluster: &mut Cluster) {
        for watcher in 0..self.watchers.len() {
            let at = cluster.now() + Duration::from_millis(cluster.client_prng().below(500));
            let wake = ClientEvent::Watch { watcher };
            cluster.set_timer(at, Upcall::Client(wake));
        }
        for client in 0..self.clients.len() {
            if !self.free {
                return;
            }
            let at = cluster.now() + Duration::from_millis(100 + cluster.client_prng().below(400));
            self.wake(cluster, client, at);
        }
    }

    /// Queues a linearizable read of every key. The keys are divided among the clients.
    pub(crate) fn read_all_keys(&mut self, cluster: &mut Cluster) {
        let count = self.clients.len();
        for key in 0..cluster.config().clients.keys {
            let Some(client) = (key as usize).checked_rem(count) else {
                return;
            };
            self.clients[client].script.push_back(Action::Get {
                client: u32::try_from(client).unwrap_or(0),
                key,
                consistency: Consistency::Linearizable,
            });
        }
        for client in 0..count {
            self.wake(cluster, client, cluster.now());
        }
    }

    /// Queues reads that check that every value with a TTL has expired.
    pub(crate) fn read_all_ttl_keys(&mut self, cluster: &mut Cluster) {
        let count = self.clients.len();
        for key in 0..cluster.config().clients.keys {
            let Some(client) = (key as usize).checked_rem(count) else {
                return;
            };
            self.clients[client].script.push_back(Action::Look {
                client: u32::try_from(client).unwrap_or(0),
                key,
                consistency: Consistency::Linearizable,
            });
            self.wake(cluster, client, cluster.now());
        }
    }

    /// Queues an action for a client. A client whose queue is full skips it.
    pub(crate) fn enqueue_action(&mut self, cluster: &mut Cluster, client: u32, action: Action) {
        let nth = client as usize;
        match self.clients.get_mut(nth) {
            Some(client) if client.script.len() < SCRIPT_MAX => {
                client.script.push_back(action);
                self.wake(cluster, nth, cluster.now());
            }
            _ => self.counters.let_be += 1,
        }
    }

    /// Lets every client run random operations.
    pub(crate) fn start_random_operations(&mut self, cluster: &mut Cluster) {
        self.free = true;
        self.pace_namespaces(Pace::Everything);
        for client in 0..self.clients.len() {
            self.wake(cluster, client, cluster.now());
        }
    }

    /// Stops random operations. From now on, clients only follow the plan.
    pub(crate) fn stop_random_operations(&mut self) {
        self.free = false;
        self.pace_namespaces(Pace::Quiet);
    }

    pub(crate) fn pace_namespaces(&mut self, pace: Pace) {
        if let Some(clients) = &mut self.namespaces {
            clients.set_pace(pace);
        }
    }

    pub(crate) fn step_client(&mut self, cluster: &mut Cluster, client: usize) {
        if self.clients[client].active.is_none() {
            let action = match self.clients[client].script.pop_front() {
                Some(action) => action,
                None if self.free && self.clients[client].visits.is_none() => {
                    let own = u32::try_from(client).unwrap_or(0);
                    let keys = cluster.config().clients.keys;
                    (self.draw)(cluster.client_prng(), own, keys)
                }
                None => return,
            };
            if let Some(op) = self.op(&action, cluster.now()) {
                self.begin(cluster, client, op);
            }
        }
        let value_bytes_max = cluster.config().clients.value_bytes_max;
        let Some(active) = &mut self.clients[client].active else {
            return;
        };
        if active.in_flight.is_some() {
            return;
        }
        active.attempts += 1;
        let may_avoid =
            active.attempts > 1 && cluster.damage().left_broken.len() < cluster.hosts().len();
        let mut call = active
            .op
            .call(active.idempotency_key.clone(), value_bytes_max, &self.tags);
        // An upper bound on the age of the call when it reaches a node.
        let age = cluster.now().since(active.started_at)
            + Duration::from_millis(cluster.config().clients.patience_ms);
        let age = if active.maybe_applied {
            age
        } else {
            Duration::ZERO
        };
        let has_idempotency_key = active.op.is_write() && !active.op.is_once();
        let written = call.keys().next().filter(|_| call.is_write());
        let writes = written.map(|key| cluster.group_of(key));
        if let Some(idempotency) = call.idempotency_mut().filter(|_| has_idempotency_key) {
            let age_ms = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
            idempotency.age_ms = active.sends_age.then_some(age_ms);
            if client % 4 == 3 {
                idempotency.tenant = Tenant::named("other");
            }
        }
        let host = self.clients[client].visits.unwrap_or_else(|| {
            let mut host = cluster.pick_host();
            // Each attempt at a node that is left broken takes a timeout. A real client would retry elsewhere.
            while may_avoid && (cluster.damage().left_broken).contains(&cluster.host(host).id) {
                host = cluster.pick_host();
            }
            host
        });
        let request = cluster.send_call(Caller::Client(client), host, call, writes);
        if let Some(active) = &mut self.clients[client].active {
            active.in_flight = Some(request);
        }
    }

    fn begin(&mut self, cluster: &mut Cluster, client: usize, op: Op) {
        let keys = cluster.config().clients.keys;

        self.counters.invoked += 1;
        let operations = if cluster.config().clients.judged {
            op.invoke(&mut self.histories, client as u64, keys, cluster.now())
        } else {
            Vec::new()
        };
        let may_retry = self.clients[client].visits.is_none()
            && !op.is_once()
            && (cluster.client_prng().below(10) != 0 || !op.is_write());
        let mut floor = BTreeMap::new();
        match op.freshness() {
            Freshness::Key(key) => floor.extend(self.acknowledged.get_key_value(&key)),
            Freshness::Everything => floor.clone_from(&self.acknowledged),
            Freshness::MaybeStale => {}
        }
        self.clients[client].active = Some(Active {
            op,
            operations,
            idempotency_key: Bytes::from(format!("client-{client}/{}", self.counters.invoked)),
            started_at: cluster.now(),
            sends_age: client.is_multiple_of(2) || !cluster.retains_idempotency_keys(),
            attempts: 0,
            attempts_max: if may_retry { ATTEMPTS_MAX } else { 1 },
            floor,
            in_flight: None,
            maybe_applied: false,
        });
    }

    fn wake(&self, cluster: &mut Cluster, client: usize, at: Mono) {
        let wake = ClientEvent::Wake { client };
        cluster.set_timer(at, Upcall::Client(wake));
    }

    pub(crate) const fn stop_watching(&mut self) {
        self.watching = false;
    }

    /// From now on, no read may find a value that has a TTL.
    pub(crate) const fn expect_all_expired(&mut self, all_expired: bool) {
        self.all_expired = all_expired;
    }

    /// The clients send nothing more, not even retries.
    pub(crate) const fn leave(&mut self) {
        self.have_left = true;
    }

    /// The clients stop sending absolute expiry times.
    pub(crate) const fn distrust_wall_clocks(&mut self) {
        self.accurate_wall_clocks = false;
    }

    /// Replaces the generator of random operations.
    pub(crate) const fn set_generator(&mut self, draw: fn(&mut Prng, u32, u32) -> Action) {
        self.draw = draw;
    }

    pub(crate) const fn has_left(&self) -> bool {
        self.have_left
    }

    pub(crate) const fn histories(&self) -> &Histories {
        &self.histories
    }

    pub(crate) const fn undecided_key(&self) -> Option<u32> {
        self.undecided_key
    }

    pub(crate) const fn counters(&self, cluster: &Cluster) -> ClientCounters {
        ClientCounters {
            calls: cluster.calls_sent(),
            ..self.counters
        }
    }
}

/// The maximum number of queued actions per client.
const SCRIPT_MAX: usize = 4;
const ATTEMPTS_MAX: u32 = 40;
