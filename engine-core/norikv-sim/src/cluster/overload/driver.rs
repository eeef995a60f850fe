//! Drives a simulation with two tenants, and counts what they get: one makes the load, and the other
//! sends a few small requests.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::time::Duration;

use bytes::Bytes;
use nori_raft as raft;
use norikv_node::host::Task;
use norikv_node::io::Input;
use norikv_node::{Event, Lane, RequestId};
use norikv_placement::Tenant;
use norikv_protocol::{Call, Consistency, Get, Put, Source};
use norikv_types::{GroupId, LogIndex, Mono, NodeId, Prng};

use super::capacity::{Capacity, Rates};
use super::{APPEND_BYTES, GROUPS, Stall, TICK, groups};
use crate::cluster::{SimConfig, Simulation, frame};

#[derive(Debug)]
pub(super) struct Driver {
    pub(super) world: Simulation,
    pub(super) capacity: Capacity,
    /// The nodes to which clients connect.
    pub(super) entry_nodes: Vec<NodeId>,
    /// The groups that the load writes to, and the size of its values.
    pub(super) loaded_groups: Vec<GroupId>,
    pub(super) value_bytes: usize,
    /// The groups that the small requests go to, and their sender.
    pub(super) healthy_groups: Vec<GroupId>,
    pub(super) small_tenant: &'static str,
    pub(super) elections: u64,
    pub(super) resent_entries: u64,
    /// The last entry that each replica was sent.
    last_sent: BTreeMap<(NodeId, GroupId), LogIndex>,
    prng: Prng,
    last_request: u64,
    writes_in_progress: usize,
    /// When each small request was sent.
    small_requests: BTreeMap<RequestId, Mono>,
    phase: Phase,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Load {
    /// Closed-loop: each client waits for its response.
    Clients(usize),
    /// Open-loop.
    PerSecond(u64),
}

/// The counts of one measurement.
#[derive(Debug, Default)]
pub(super) struct Phase {
    successful_writes: u64,
    pub(super) small_sent: u64,
    /// The small requests that succeeded within [`PROMPT`].
    pub(super) small_prompt: u64,
}

impl Phase {
    /// The load's successful writes per second.
    pub(super) const fn goodput(&self) -> u64 {
        self.successful_writes / MEASURED.as_secs()
    }
}

/// Whether the driver handles `task` in place of the simulated host.
pub(crate) const fn diverts(task: &Task) -> bool {
    matches!(
        task,
        Task::Send { .. } | Task::Log(_) | Task::Reply { .. } | Task::Event(_)
    )
}

impl Driver {
    /// Starts a cluster, and lets its leaders settle.
    pub(super) fn start(seed: u64, nodes: u32, rates: Rates) -> Result<Self, Stall> {
        let mut config = SimConfig {
            seed,
            nodes,
            groups: GROUPS,
            ..SimConfig::default()
        };
        // A constant delay keeps each stream in order.
        config.links.delay.min = config.links.delay.max;
        config.storage.append_bytes_max = APPEND_BYTES;
        // A follower that lags gets entries, and no snapshot.
        config.storage.keep_log_bytes = 8 << 20;
        config.storage.keep_log_entries = 16_384;
        let mut world = Simulation::new(config);
        world.run_until(Mono::ZERO + SETTLING);
        world.cluster.take_diverted();
        let mut driver = Self {
            world,
            capacity: Capacity::new(rates),
            entry_nodes: (1..=nodes.into()).map(NodeId).collect(),
            loaded_groups: groups().collect(),
            value_bytes: 6_250,
            healthy_groups: groups().collect(),
            small_tenant: "small",
            elections: 0,
            resent_entries: 0,
            last_sent: BTreeMap::new(),
            prng: Prng::new(seed),
            last_request: 0,
            writes_in_progress: 0,
            small_requests: BTreeMap::new(),
            phase: Phase::default(),
        };
        driver.tick()?;
        Ok(driver)
    }

    /// Applies `load`, and counts once it has reached its steady state.
    pub(super) fn measure(&mut self, load: Load) -> Result<Phase, Stall> {
        let counted_from = self.world.now() + WARM_UP;
        let end = counted_from + MEASURED;
        let mut next_write = self.world.now();
        let mut next_small = counted_from;
        while self.world.now() < end {
            let now = self.world.now();
            if now <= counted_from {
                self.phase = Phase::default();
            }
            match load {
                Load::Clients(count) => {
                    (self.writes_in_progress..count).for_each(|_| self.send_write());
                }
                Load::PerSecond(rate) => {
                    while next_write <= now {
                        next_write += Duration::from_nanos(1_000_000_000 / rate.max(1));
                        self.send_write();
                    }
                }
            }
            if next_small <= now && now + PROMPT < end {
                next_small += SMALL_INTERVAL;
                self.send_small();
            }
            self.tick()?;
        }
        Ok(core::mem::take(&mut self.phase))
    }

    pub(super) fn leader_of(&self, group: GroupId) -> Option<NodeId> {
        let mut processes = self
            .world
            .cluster
            .hosts()
            .iter()
            .flat_map(|host| &host.process);
        processes.find_map(|process| process.node.replica(group)?.leader())
    }

    fn send_write(&mut self) {
        let group = pick(&mut self.prng, &self.loaded_groups);
        let put = Put::new(
            self.key_in(group, "load"),
            Bytes::from(vec![b'x'; self.value_bytes]),
        );
        self.writes_in_progress += 1;
        self.send(LOAD_TENANT, Call::Put(put));
    }

    fn send_small(&mut self) {
        let group = pick(&mut self.prng, &self.healthy_groups);
        let key = self.key_in(group, "small");
        let call = match self.prng.below(2) {
            0 => Call::Put(Put::new(key, Bytes::from_static(b"x"))),
            _ => Call::Get(Get::new(key, Consistency::Linearizable)),
        };
        self.phase.small_sent += 1;
        let request = self.send(self.small_tenant, call);
        self.small_requests.insert(request, self.world.now());
    }

    fn send(&mut self, tenant: &str, call: Call) -> RequestId {
        self.last_request += 1;
        let request = RequestId(self.last_request);
        let node = pick(&mut self.prng, &self.entry_nodes);
        let host = self.world.cluster.host_of(node).expect("it is a member");
        let input = Input::ClientCall {
            request,
            source: Source::new(Tenant::named(tenant), self.prng.below(8)),
            call,
            deadline: self.world.cluster.host(host).local(self.world.now()) + TIMEOUT,
        };
        self.world.cluster.feed(host, input);
        request
    }

    fn key_in(&self, group: GroupId, prefix: &str) -> Bytes {
        let mut keys = (0..u32::MAX).map(|number| Bytes::from(format!("{prefix}-{number}")));
        keys.find(|key| self.world.cluster.group_of(key) == group)
            .expect("every group has keys")
    }

    fn tick(&mut self) -> Result<(), Stall> {
        self.world.run_until(self.world.now() + TICK);
        for (host, task) in self.world.cluster.take_diverted() {
            self.count(&task);
            match task {
                Task::Reply { .. } => {}
                Task::Event(_) => self.world.cluster.run_task(host, task),
                _ => self.capacity.push(host, task),
            }
        }
        for (host, task) in self.capacity.tick() {
            self.world.cluster.run_task(host, task);
            self.world.cluster.schedule_work(host);
        }
        match self.world.violation() {
            Some(violation) => Err(Stall::Unsafe(violation.clone().into())),
            None => Ok(()),
        }
    }

    fn count(&mut self, task: &Task) {
        match task {
            Task::Reply { request, result } => match self.small_requests.remove(request) {
                Some(sent_at) => {
                    let is_prompt = result.is_ok() && self.world.now().since(sent_at) <= PROMPT;
                    self.phase.small_prompt += u64::from(is_prompt);
                }
                None => {
                    self.writes_in_progress -= 1;
                    self.phase.successful_writes += u64::from(result.is_ok());
                }
            },
            Task::Event(Event::Raft {
                event: raft::Event::RoleChanged { role, .. },
                ..
            }) => {
                self.elections += u64::from(*role == raft::Role::Leader);
            }
            Task::Send {
                to,
                lane: Lane::Append,
                frame,
            } => {
                for (group, message) in frame::raft_messages(frame) {
                    if let raft::Body::Append(append) = message.body {
                        let last = self.last_sent.entry((*to, group)).or_default();
                        for entry in &append.entries {
                            self.resent_entries += u64::from(entry.index <= *last);
                            *last = entry.index.max(*last);
                        }
                    }
                }
            }
            _ => {}
        }
    }
}

fn pick<T: Copy>(prng: &mut Prng, items: &[T]) -> T {
    items[usize::try_from(prng.below(items.len() as u64)).expect("it is below a length")]
}

/// Long enough for the first elections, and for the leaders to be balanced.
const SETTLING: Duration = Duration::from_secs(20);
/// As long as a request's timeout, so that no request of an earlier phase is counted.
const WARM_UP: Duration = TIMEOUT;
const MEASURED: Duration = Duration::from_secs(6);
const TIMEOUT: Duration = Duration::from_secs(5);
const PROMPT: Duration = Duration::from_secs(1);
const SMALL_INTERVAL: Duration = Duration::from_millis(50);
pub(super) const LOAD_TENANT: &str = "load";
