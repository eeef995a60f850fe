//! The event loop, which connects the cluster with the parts that drive it.
//!
//! ```text
//!   verdict, incidents, playback     scripts: they act, run the loop, and check the result
//!                │
//!            Simulation              routes each upcall to its owner
//!       ┌────────┼─────────┐
//!   Workload  Nemesis ► Operator     each has private state, and gets the cluster as an argument
//!       └────────┼─────────┘
//!             Cluster ► Checkers
//! ```

use bytes::Bytes;
use norikv_node::RequestId;
use norikv_protocol::{Call, Put};
use norikv_types::{Mono, NodeId, Thresholds};

use crate::Tally;
use crate::cluster::health::HealthChecker;
use crate::cluster::host::Worker;
use crate::cluster::nemesis::{Nemesis, NemesisEvent};
use crate::cluster::operator::{Operator, OperatorEvent};
use crate::cluster::planned::{PLANNED, Planned};
use crate::cluster::playback::Camera;
use crate::cluster::system::{Caller, Cluster, Upcall};
use crate::cluster::workload::namespaces::NamespaceClients;
use crate::cluster::workload::{ClientEvent, Workload};
use crate::cluster::{Action, Mark, SimConfig, Task, TransactionState, Violation};
use crate::recording::Recorder;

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
    pub(crate) cluster: Cluster,
    pub(super) workload: Workload,
    pub(super) nemesis: Nemesis,
    pub(super) operator: Operator,
    pub(super) camera: Option<Camera>,
    health: HealthChecker,
    /// Every method that runs engine code enters them.
    pub(super) thresholds: Thresholds,
    planned: Option<&'static Planned>,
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

impl Simulation {
    /// Creates a simulation in which every machine has just been switched on.
    ///
    /// # Panics
    /// When the configuration is impossible: no nodes, more replicas than nodes, or a threshold that
    /// this build cannot set.
    #[must_use]
    pub fn new(config: SimConfig) -> Self {
        let recorder = config.recorded.then(|| Recorder::new(&config));
        let thresholds = config
            .thresholds()
            .unwrap_or_else(|error| panic!("{error}"));
        let _thresholds = thresholds.enter();
        Self {
            thresholds,
            planned: Some(&PLANNED),
            ..Self::with_recorder(config, recorder)
        }
    }

    /// A recorder writes TOML. A program that only calls this without one links none of that.
    /// The run can have no plan and no watchers until it gets [`PLANNED`].
    pub(crate) fn with_recorder(config: SimConfig, recorder: Option<Recorder>) -> Self {
        let mut cluster = Cluster::new(config, recorder);
        let workload = Workload::new(&mut cluster);
        let operator = Operator::new(cluster.config());
        operator.leave_out_absent_founder(&mut cluster);
        for host in 0..cluster.hosts().len() {
            cluster.start(host);
        }
        workload.begin_clients(&mut cluster);
        for nth in 0..cluster.config().plan.len() {
            cluster.set_timer_after(cluster.config().plan[nth].at_ms, Upcall::Entry(nth));
        }
        let end_ms = cluster.config().faults_end_ms();
        if end_ms > 0 {
            cluster.set_timer_after(end_ms, Upcall::Nemesis(NemesisEvent::End));
        }
        if operator.is_enabled() {
            cluster.set_timer_after(0, Upcall::Operator(OperatorEvent::Tick));
        }
        Self {
            cluster,
            workload,
            nemesis: Nemesis::default(),
            operator,
            camera: None,
            health: HealthChecker::default(),
            thresholds: Thresholds::PRODUCTION,
            planned: None,
        }
    }

    /// Runs the next event. Returns `None` if there is no event or an invariant was violated.
    pub fn step(&mut self) -> Option<Step> {
        if self.violation().is_some() {
            return None;
        }
        let _thresholds = self.thresholds.enter();
        let next = self.cluster.next_event()?;
        self.capture_before(next.at);
        let (step, upcall) = self.cluster.run_event(next);
        if let Some(upcall) = upcall {
            self.dispatch(upcall);
        }
        self.cluster.end_step();
        self.health.check(&mut self.cluster);
        self.capture_violation();
        Some(step)
    }

    /// Runs every event that is due up to `until`, then advances the time to `until`.
    pub fn run_until(&mut self, until: Mono) {
        while self.violation().is_none() && self.next_at().is_some_and(|at| at <= until) {
            self.step();
        }
        if self.violation().is_none() {
            self.capture_before(until);
            self.cluster.advance_to(until);
        }
    }

    /// When the next event is due.
    #[must_use]
    pub fn next_at(&mut self) -> Option<Mono> {
        self.cluster.next_event().map(|next| next.at)
    }

    /// The current virtual time.
    #[must_use]
    pub const fn now(&self) -> Mono {
        self.cluster.now()
    }

    /// Steps so far.
    #[must_use]
    pub const fn steps(&self) -> u64 {
        self.cluster.steps()
    }

    /// The xxh3-64 hash of the run so far. It covers every node input and output with its time and
    /// node, as little-endian bytes. Every 1,000 steps it also covers each node's state and disks.
    #[must_use]
    pub fn trace_hash(&self) -> u64 {
        self.cluster.trace().value()
    }

    /// The invariant violation that stopped the run, if any.
    #[must_use]
    pub const fn violation(&self) -> Option<&Violation> {
        self.cluster.violation()
    }

    /// How many answers showed the effect of their task: a changed value, a removed or listed key, an
    /// expiry event. A task without a count was not tested.
    #[must_use]
    pub const fn task_successes(&self) -> &Tally<Task> {
        self.workload.successes()
    }

    /// How often the run has reached the code that only old clusters need.
    #[must_use]
    pub const fn marks(&self) -> &Tally<Mark> {
        &self.cluster.counters().marks
    }

    /// How many faults were injected while a transaction across groups was in each state.
    #[must_use]
    pub const fn faults_in_transactions(&self) -> &Tally<TransactionState> {
        self.nemesis.in_transactions()
    }

    /// Sends a write for a visitor of the demo page. The result appears in the events of the view.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> RequestId {
        let call = Call::Put(Put::new(
            Bytes::copy_from_slice(key),
            Bytes::copy_from_slice(value),
        ));
        let writes = Some(self.cluster.group_of(key));
        let host = self.cluster.pick_host();
        self.cluster.send_call(Caller::Visitor, host, call, writes)
    }

    /// Kills a node's process. Its unsynced writes survive, as they do in a page cache.
    pub fn kill(&mut self, node: NodeId) {
        let _thresholds = self.thresholds.enter();
        self.cluster.kill(node);
    }

    /// Cuts a node's power. Unsynced writes are lost or torn.
    pub fn cut_power(&mut self, node: NodeId) {
        let _thresholds = self.thresholds.enter();
        self.cluster.cut_power(node);
    }

    /// Starts a node's process, stopping it first if it is running.
    pub fn restart(&mut self, node: NodeId) {
        let _thresholds = self.thresholds.enter();
        self.cluster.restart(node);
    }

    /// Partitions the network into the given sets of nodes.
    pub fn partition(&mut self, groups: &[&[NodeId]]) {
        self.cluster.partition(groups);
    }

    /// Cuts one direction of one link.
    pub fn cut(&mut self, from: NodeId, to: NodeId) {
        self.cluster.cut(from, to);
    }

    /// Restores every link.
    pub fn heal(&mut self) {
        self.cluster.heal();
    }

    /// Lets the camera take the scene of a violation.
    pub(super) fn capture_violation(&mut self) {
        if let Some(camera) = &mut self.camera
            && self.cluster.violation().is_some()
        {
            camera.capture(&self.cluster, &self.workload, self.cluster.now());
        }
    }

    pub(super) fn execute_entry(&mut self, nth: usize) {
        let cluster = &mut self.cluster;
        let action = cluster.config().plan[nth].action.clone();
        if let Action::Task { task, seed } = action {
            self.workload.begin_task(cluster, nth, task, seed);
        } else if let Action::Namespaces { seed } = action {
            let clients = &mut self.workload.namespaces;
            clients.get_or_insert_with(|| NamespaceClients::start(cluster, seed).into());
        } else if let Action::Compact { node } = action {
            if let Some(host) = cluster.host_of(NodeId(node.into())) {
                cluster.compact(host);
            }
        } else if let Some(client) = action.client() {
            self.workload.enqueue_action(cluster, client, action);
        } else {
            let pausing = self.workload.pausing_reads();
            self.nemesis
                .inject(cluster, &mut self.operator, &action, pausing);
        }
    }

    fn dispatch(&mut self, upcall: Upcall) {
        let (cluster, workload) = (&mut self.cluster, &mut self.workload);
        let planned = || {
            self.planned
                .expect("a calm run has no plan and no watchers")
        };
        match upcall {
            Upcall::Entry(nth) => (planned().execute_entry)(self, nth),
            Upcall::Nemesis(event) => event.run(cluster),
            Upcall::Operator(event) => self.operator.on_event(cluster, event),
            Upcall::Client(ClientEvent::Watch { watcher }) => {
                (planned().poll_watcher)(workload, cluster, watcher);
            }
            Upcall::Client(ClientEvent::Namespaces) => {
                let clients = workload.namespaces.as_mut().expect("they set the timer");
                (planned().tick_namespaces)(clients, cluster);
            }
            Upcall::Client(_) if workload.has_left() => {}
            Upcall::Client(ClientEvent::Wake { client }) => workload.step_client(cluster, client),
            Upcall::Client(ClientEvent::Task { id }) => {
                (planned().send_task_call)(workload, cluster, id);
            }
            Upcall::Result(request, call, result) => match call.caller {
                Caller::Watcher(nth) => {
                    (planned().on_watcher_result)(workload, cluster, nth, request, result);
                }
                Caller::Task(id) => (planned().on_task_result)(workload, cluster, id, result),
                Caller::Namespaces => {
                    let clients = workload.namespaces.as_mut().expect("they sent it");
                    (planned().on_namespace_result)(clients, cluster, request, result);
                }
                Caller::Operator(group, moves) => self
                    .operator
                    .on_operator_result(cluster, group, moves, &result),
                _ => workload.on_call_result(cluster, request, &call, result),
            },
        }
    }

    fn capture_before(&mut self, next: Mono) {
        if let Some(camera) = &mut self.camera {
            camera.capture_before(&self.cluster, &self.workload, next);
        }
    }
}
