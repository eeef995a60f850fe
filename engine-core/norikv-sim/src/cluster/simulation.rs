//! The event loop that drives the machines, the network, the clients and the faults.
//!
//! **Invariant: the next event is the earliest of the scheduled events, the message arrivals and
//! the node deadlines.** Ties are broken in that order, and between nodes by id. Nothing else
//! affects the order, so the seed determines the whole run.

use alloc::string::ToString;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_node::adapters::PlacementRouter;
use norikv_node::host::Task;
use norikv_node::io::Input;
use norikv_node::{Directory, PortErrorKind, Router};
use norikv_testkit::{Message, Network, Schedule};
use norikv_types::{GroupId, Mono, NodeId, Prng};

use crate::cluster::client::{ClientEvent, ClientSide};
use crate::cluster::health::Claims;
use crate::cluster::host::{Host, Worker};
use crate::cluster::invariant::{Convergence, Invariants, content};
use crate::cluster::nemesis::{Nemesis, NemesisEvent};
use crate::cluster::operator::Operator;
use crate::cluster::packet::Packet;
use crate::cluster::planned::{PLANNED, Planned};
use crate::cluster::playback::{Camera, OtherChart, Witness};
use crate::cluster::view::EventLog;
use crate::cluster::workload::Tags;
use crate::cluster::{Action, SimConfig, Violation};
use crate::recording::Recorder;
use crate::trace::{Encode, Trace};

/// A deterministic simulation of a cluster.
///
/// ```
/// use norikv_sim::{SimConfig, Simulation};
/// use norikv_types::{Mono, NodeId};
/// use core::time::Duration;
///
/// let mut world = Simulation::new(SimConfig::calm(7, 3));
/// world.run_until(Mono::ZERO + Duration::from_secs(2));
/// world.kill(NodeId(1));
/// world.run_until(Mono::ZERO + Duration::from_secs(4));
/// let view = world.view();
/// assert!(!view.nodes[0].alive && view.nodes[1].alive);
/// assert_eq!(world.violation(), None);
/// ```
#[derive(Debug)]
pub struct Simulation {
    pub(crate) config: SimConfig,
    pub(crate) now: Mono,
    pub(crate) steps: u64,
    pub(crate) hosts: Vec<Host>,
    pub(crate) network: Network<Packet>,
    /// While the forward lanes are narrow: the frames that wait, with sender and receiver.
    pub(crate) backlog: Option<Vec<(usize, NodeId, Bytes)>>,
    /// In a run under [overload](super::overload): the tasks that its driver carries out, by host.
    pub(crate) diverted: Option<Vec<(usize, Task)>>,
    pub(crate) schedule: Schedule<SimEvent>,
    pub(crate) prng: Prng,
    pub(crate) router: PlacementRouter,
    pub(crate) tags: Tags,
    pub(crate) invariants: Invariants,
    pub(crate) convergence: Convergence,
    pub(crate) claims: Claims,
    /// A recovery has split the groups' histories, so the checks of Raft's rules no longer apply.
    pub(crate) is_split: bool,
    pub(crate) trace: Trace,
    pub(crate) clients: ClientSide,
    pub(crate) nemesis: Nemesis,
    pub(crate) operator: Operator,
    pub(crate) events: EventLog,
    pub(crate) camera: Option<Camera>,
    pub(crate) planned: Option<&'static Planned>,
    pub(crate) other_chart: Option<OtherChart>,
    /// Whether the run has the named keys of the page's lessons.
    pub(crate) has_named_keys: bool,
    pub(crate) violation: Option<Violation>,
    pub(crate) witness: Option<Witness>,
    /// A key for which the linearizability checker hit its search limit.
    pub(crate) undecided_key: Option<u32>,
    /// When every fault of the plan has ended.
    pub(crate) faults_end: Mono,
    pub(crate) delivered: u64,
    /// How often replicas quiesced and woke up.
    pub(crate) slept: u64,
    pub(crate) woke: u64,
    /// How often snapshots were installed, and interrupted transfers resumed.
    pub(crate) snapshots_installed: u64,
    pub(crate) snapshots_resumed: u64,
}

/// Describes the event that one [`Simulation::step`] processed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
pub struct Step {
    /// The step number, starting at 1.
    pub number: u64,
    /// The virtual time of the step.
    pub at: Mono,
    /// The node, if the step happened at one.
    pub node: Option<NodeId>,
    /// The kind of event.
    pub kind: StepKind,
}

/// The kinds of [`Step`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum StepKind {
    /// A frame or packet arrived.
    Delivered,
    /// A node's timer fired.
    Timeout,
    /// A worker finished.
    Worked(Worker),
    /// A connection came up or went down.
    Connection,
    /// A client event was processed.
    Client,
    /// A fault began or ended, or a process started.
    Fault,
}

/// A scheduled event.
#[derive(Debug)]
pub(crate) enum SimEvent {
    Work {
        host: usize,
        generation: u64,
        worker: Worker,
    },
    /// A node's decision about bootstrapping the cluster becomes durable.
    Settle {
        host: usize,
        generation: u64,
        directory: Directory,
    },
    /// A message that arrived while the receiver was paused.
    Deliver(Message<Packet>),
    /// A connection may come up or go down, as `host` sees it.
    Connection {
        host: usize,
        peer: NodeId,
        up: bool,
    },
    Client(ClientEvent),
    /// The plan entry with this index.
    Entry(usize),
    Nemesis(NemesisEvent),
}

impl Simulation {
    /// Creates a simulation in which every machine has just been switched on.
    ///
    /// # Panics
    /// When the configuration is impossible: no nodes, or more replicas than nodes.
    #[must_use]
    pub fn new(config: SimConfig) -> Self {
        let recorder = config.recorded.then(|| Recorder::new(&config));
        Self {
            planned: Some(&PLANNED),
            ..Self::with_recorder(config, recorder)
        }
    }

    /// A recorder writes TOML. A program that only calls this without one links none of that.
    /// The run can have no plan and no watchers until it gets [`PLANNED`].
    pub(crate) fn with_recorder(config: SimConfig, recorder: Option<Recorder>) -> Self {
        let mut prng = Prng::new(config.seed);
        let ids: Vec<NodeId> = (1..=u64::from(config.nodes)).map(NodeId).collect();
        let router = match PlacementRouter::new(&ids, config.groups, config.replication) {
            Ok(router) => router,
            Err(error) => panic!("invalid cluster: {error}"),
        };
        let hosts = ids
            .iter()
            .map(|id| Host::new(*id, &config, &mut prng))
            .collect();
        let mut world = Self {
            now: Mono::ZERO,
            steps: 0,
            hosts,
            network: Network::new(config.links, prng.fork()),
            backlog: None,
            diverted: None,
            schedule: Schedule::new(),
            tags: Tags::new(|key| router.group_of(router.shard_of(key))),
            router,
            invariants: Invariants::new(config.replication as usize, config.groups),
            convergence: Convergence::default(),
            claims: Claims::default(),
            is_split: false,
            trace: Trace::new(&config, recorder),
            clients: ClientSide::new(&config, prng.fork()),
            nemesis: Nemesis::new(prng.fork()),
            operator: Operator::new(&config),
            events: EventLog::new(config.watched),
            camera: None,
            planned: None,
            other_chart: None,
            has_named_keys: false,
            violation: None,
            witness: None,
            undecided_key: None,
            faults_end: Mono::ZERO + Duration::from_millis(config.faults_end_ms()),
            delivered: 0,
            slept: 0,
            woke: 0,
            snapshots_installed: 0,
            snapshots_resumed: 0,
            prng,
            config,
        };
        world.leave_out_absent_founder();
        for host in 0..world.hosts.len() {
            world.start(host);
        }
        world.begin_clients();
        world.begin_plan();
        world
    }

    /// Runs the next event. Returns `None` if there is no event or an invariant was violated.
    pub fn step(&mut self) -> Option<Step> {
        if self.violation.is_some() {
            return None;
        }
        let scheduled = self.schedule.next_at().unwrap_or(Mono::MAX);
        let arriving = self.network.next_at().unwrap_or(Mono::MAX);
        let (due, host) = self.next_deadline();
        let at = scheduled.min(arriving).min(due);
        if at == Mono::MAX {
            return None;
        }
        self.capture_before(at);
        self.now = self.now.max(at);
        self.steps += 1;
        let (node, kind) = if scheduled == at {
            self.next_scheduled()
        } else if arriving == at {
            self.next_arrival()
        } else {
            self.feed(host, Input::Timeout);
            (Some(self.hosts[host].id), StepKind::Timeout)
        };
        if self.steps.is_multiple_of(DIGEST_INTERVAL_STEPS) {
            self.digest();
        }
        if self.convergence.waits() {
            self.check_leaders();
        }
        self.check_health();
        Some(Step {
            number: self.steps,
            at: self.now,
            node,
            kind,
        })
    }

    /// Runs every event that is due up to `until`, then advances the time to `until`.
    pub fn run_until(&mut self, until: Mono) {
        while self.violation.is_none() && self.next_at().is_some_and(|at| at <= until) {
            self.step();
        }
        if self.violation.is_none() {
            self.capture_before(until);
            self.now = self.now.max(until);
        }
    }

    /// When the next event is due.
    #[must_use]
    pub fn next_at(&mut self) -> Option<Mono> {
        let scheduled = self.schedule.next_at().unwrap_or(Mono::MAX);
        let arriving = self.network.next_at().unwrap_or(Mono::MAX);
        let next = scheduled.min(arriving).min(self.next_deadline().0);
        (next < Mono::MAX).then_some(next)
    }

    /// The current virtual time.
    #[must_use]
    pub const fn now(&self) -> Mono {
        self.now
    }

    /// Steps so far.
    #[must_use]
    pub const fn steps(&self) -> u64 {
        self.steps
    }

    /// The xxh3-64 hash of the run so far. It covers every node input and output with its time and
    /// node, as little-endian bytes. Every 1,000 steps it also covers each node's state and disks.
    #[must_use]
    pub fn trace_hash(&self) -> u64 {
        self.trace.value()
    }

    /// The invariant violation that stopped the run, if any.
    #[must_use]
    pub const fn violation(&self) -> Option<&Violation> {
        self.violation.as_ref()
    }

    /// Kills a node's process. Its unsynced writes survive, as they do in a page cache.
    pub fn kill(&mut self, node: NodeId) {
        if let Some(host) = self.host_of(node) {
            self.stop(host, false);
        }
    }

    /// Cuts a node's power. Unsynced writes are lost or torn.
    pub fn cut_power(&mut self, node: NodeId) {
        if let Some(host) = self.host_of(node) {
            self.stop(host, true);
        }
    }

    /// Starts a node's process, stopping it first if it is running.
    pub fn restart(&mut self, node: NodeId) {
        if let Some(host) = self.host_of(node) {
            self.stop(host, false);
            self.start(host);
        }
    }

    /// Partitions the network into the given sets of nodes.
    pub fn partition(&mut self, groups: &[&[NodeId]]) {
        for group in groups {
            let apart = groups.iter().filter(|other| *other != group);
            let others: Vec<NodeId> = apart.flat_map(|other| other.iter().copied()).collect();
            let cuts = group
                .iter()
                .flat_map(|from| others.iter().map(|to| (*from, *to)));
            self.cut_until(Mono::MAX, cuts);
        }
    }

    /// Cuts one direction of one link.
    pub fn cut(&mut self, from: NodeId, to: NodeId) {
        self.cut_until(Mono::MAX, [(from, to)]);
    }

    /// Restores every link.
    pub fn heal(&mut self) {
        self.heal_links();
    }

    pub(crate) fn host_of(&self, node: NodeId) -> Option<usize> {
        let host = usize::try_from(node.0.checked_sub(1)?).ok()?;
        (host < self.hosts.len()).then_some(host)
    }

    /// Passes an input to a node and executes its outputs. The input is dropped if the node's
    /// process is not running.
    pub(crate) fn feed(&mut self, host: usize, input: Input) {
        let machine = &mut self.hosts[host];
        let id = machine.id;
        let local = machine.read_clock(self.now);
        let (wall, space) = (machine.wall(), machine.space(self.now));
        let Some(process) = &mut machine.process else {
            return;
        };
        self.trace.input(self.now, id, &input);
        self.invariants.set_time(self.now);
        match &input {
            Input::Durable { group, write } => self.invariants.durable(id, *group, *write),
            Input::Cleared {
                group,
                result: Ok(()),
            } => self.invariants.cleared(id, *group),
            _ => {}
        }
        if let Input::Installed {
            session,
            result: Ok(configuration),
            ..
        } = &input
        {
            let configuration = configuration.clone();
            self.invariants.installed(id, *session, configuration);
        }
        if process.is_wall_update_due(local) {
            process.queues.reclaim = Some((local, wall));
            let wall = Input::Wall(wall);
            self.trace.input(self.now, id, &wall);
            process.node.handle_input(local, wall);
            if let Some(space) = space {
                self.trace.input(self.now, id, &space);
                process.node.handle_input(local, space);
            }
        }
        if let Some(wait) = process.disk_wait(local) {
            self.trace.input(self.now, id, &wait);
            process.node.handle_input(local, wait);
        }
        let restored = match &input {
            Input::Restored { group, result } => {
                (**result).clone().ok().map(|stored| (*group, stored))
            }
            _ => None,
        };
        process.node.handle_input(local, input);
        if !machine.input_cost.is_zero() {
            let busy_until = self.now + machine.input_cost;
            machine.paused_until = machine.paused_until.max(busy_until);
        }
        if let Some((group, stored)) = restored {
            self.check_late_start(host, group, stored);
        }
        self.drain(host);
    }

    /// Stops the run with `violation`, unless an earlier violation was recorded.
    pub(crate) fn record_violation(&mut self, violation: Violation) {
        self.violation.get_or_insert(violation);
        self.capture(self.now);
    }

    pub(crate) fn check(&mut self, checked: Result<(), Violation>) {
        if let Err(violation) = checked {
            self.record_violation(violation);
        }
    }

    /// The earliest node deadline, and that node's index in `hosts`.
    fn next_deadline(&self) -> (Mono, usize) {
        let mut next = (Mono::MAX, 0);
        for (nth, host) in self.hosts.iter().enumerate() {
            if let Some(deadline) = host.deadline {
                let due = deadline.max(host.paused_until);
                if due < next.0 {
                    next = (due, nth);
                }
            }
        }
        next
    }

    fn next_scheduled(&mut self) -> (Option<NodeId>, StepKind) {
        let Some((_, mut event)) = self.schedule.pop() else {
            return (None, StepKind::Fault);
        };
        let paused_until = event
            .host()
            .map_or(Mono::ZERO, |host| self.hosts[host].paused_until);
        if paused_until > self.now {
            let kind = event.kind();
            if let SimEvent::Client(ClientEvent::Arrive {
                host, generation, ..
            }) = &mut event
            {
                generation.get_or_insert(self.hosts[*host].generation);
            }
            self.schedule.push(paused_until, event);
            return (None, kind);
        }
        let node = event.host().map(|host| self.hosts[host].id);
        let kind = event.kind();
        match event {
            SimEvent::Work {
                host,
                generation,
                worker,
            } => self.work(host, generation, worker),
            SimEvent::Settle {
                host,
                generation,
                directory,
            } => self.settle(host, generation, directory),
            SimEvent::Deliver(message) => self.deliver(message),
            SimEvent::Connection { host, peer, up } => self.connection_changes(host, peer, up),
            SimEvent::Client(event) => self.client(event),
            SimEvent::Entry(nth) => (self.planned().execute_entry)(self, nth),
            SimEvent::Nemesis(event) => self.nemesis(event),
        }
        (node, kind)
    }

    fn work(&mut self, host: usize, generation: u64, worker: Worker) {
        let machine = &mut self.hosts[host];
        let id = machine.id;
        if machine.generation != generation {
            return;
        }
        let local = machine.read_clock(self.now);
        let Some(process) = &mut machine.process else {
            return;
        };
        if machine.hung == Some(worker) {
            (process.hung_since, process.disk_report_at) = (Some(local), Some(local));
            return;
        }
        process.queues.busy &= !worker.bit();
        let worked = process.work(worker);
        for input in worked.inputs {
            if let (Input::Applied { group, results }, Some(task)) = (&input, &worked.applied)
                && !self.is_split
            {
                let checked = self.invariants.decided(id, *group, &task.entries, results);
                self.check(checked);
                let last = task.entries.last();
                if last.is_some_and(|entry| content::is_due(entry.index)) {
                    self.check_content(host, *group);
                }
            }
            self.feed(host, input);
        }
        if matches!(worker, Worker::Apply | Worker::Snapshot) {
            self.read_named_keys(host);
        }
        self.schedule_work(host);
    }

    /// Checks the content of a replica. A read error is allowed if the disk is damaged.
    pub(crate) fn check_content(&mut self, host: usize, group: GroupId) {
        let machine = &self.hosts[host];
        let (id, Some(process)) = (machine.id, &machine.process) else {
            return;
        };
        let checked = match content::digest(&*process.storage, group) {
            Ok((at, digest)) => self.invariants.content(id, group, at, digest),
            // The disk may have lost power, or be about to.
            Err(_) if machine.disk_failing || machine.data_disk.is_off() => Ok(()),
            Err(error) if error.kind == PortErrorKind::Corrupt && self.has_disk_damage(host) => {
                Ok(())
            }
            Err(error) => Err(Violation::CannotOpen {
                node: id,
                error: error.to_string(),
            }),
        };
        self.check(checked);
    }

    fn check_leaders(&mut self) {
        let is_led = |group| {
            let up = self.hosts.iter().filter(|host| host.process.is_some());
            let reachable = up.filter(|host| !self.nemesis.left_broken.contains(&host.id));
            self.invariants.is_led(group, reachable.map(|host| host.id))
        };
        let checked = self.convergence.poll(self.now, is_led);
        self.check(checked);
    }

    pub(super) fn execute_entry(&mut self, nth: usize) {
        let action = self.config.plan[nth].action.clone();
        if let Action::Task { task, seed } = action {
            return self.begin_task(nth, task, seed);
        }
        match action.client() {
            Some(client) => self.enqueue_action(client, action),
            None => self.inject(&action),
        }
    }

    fn digest(&mut self) {
        for host in &self.hosts {
            let status = host.process.as_ref().map(|process| process.node.status());
            let mut bytes = Vec::new();
            status.encode(&mut bytes);
            let state = xxhash_rust::xxh3::xxh3_64(&bytes);
            for digest in [state, host.log_disk.digest(), host.data_disk.digest()] {
                self.trace.digest(self.now, host.id, digest);
            }
        }
    }

    pub(crate) fn group_of(&self, key: &[u8]) -> GroupId {
        self.router.group_of(self.router.shard_of(key))
    }
}

impl SimEvent {
    fn host(&self) -> Option<usize> {
        match self {
            Self::Work { host, .. } | Self::Connection { host, .. } | Self::Settle { host, .. } => {
                Some(*host)
            }
            Self::Deliver(message) => usize::try_from(message.to.0.checked_sub(1)?).ok(),
            Self::Client(event) => event.host(),
            Self::Entry(_) | Self::Nemesis(_) => None,
        }
    }

    const fn kind(&self) -> StepKind {
        match self {
            Self::Work { worker, .. } => StepKind::Worked(*worker),
            Self::Settle { .. } => StepKind::Worked(Worker::Log),
            Self::Deliver(_) => StepKind::Delivered,
            Self::Connection { .. } => StepKind::Connection,
            Self::Client(_) => StepKind::Client,
            Self::Entry(_) | Self::Nemesis(_) => StepKind::Fault,
        }
    }
}

const DIGEST_INTERVAL_STEPS: u64 = 1_000;
