//! A whole cluster in one thread: virtual time, a network with drawn delays, workers run inline.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use nori_observe::Meter;
use norikv_node::adapters::{PlacementRouter, SwimMembership};
use norikv_node::config::NodeConfig;
use norikv_node::host::{
    ApplyWorker, JobWorker, LogWorker, ReadWorker, SnapshotWorker, Stored, begin, restore,
};
use norikv_node::io::{ApplyTask, Input, Output, PersistTask, ReadTask, SnapshotTask};
use norikv_node::node::Node;
use norikv_node::{
    BootstrapRole, Directory, DirectoryId, Event, Maintenance, PortError, PortErrorKind, RequestId,
    Router, SessionId, TrafficClass,
};
use norikv_protocol::{
    Call, Consistency, Expect, Failure, Get, NodeStatus, Put, Response, cluster_version,
};
use norikv_types::{GroupId, Mono, NodeId, Prng, ShardId, Version, WallMs};

use crate::memory::{MemoryLog, MemoryStorage};
use crate::{allocator, rot};

pub(crate) struct Cluster {
    pub(crate) now: Mono,
    pub(crate) servers: BTreeMap<NodeId, Server>,
    queue: BTreeMap<(Mono, u64), (NodeId, u64, Input)>,
    sequence: u64,
    prng: Prng,
    /// Pairs of nodes that cannot reach each other.
    cut: BTreeSet<(NodeId, NodeId)>,
    /// Traffic classes (from, to) that lose every frame.
    pub(crate) lossy_classes: BTreeSet<(NodeId, NodeId, TrafficClass)>,
    /// When the last frame of each traffic class arrives; a traffic class keeps the order of its frames.
    classes: BTreeMap<(NodeId, NodeId, TrafficClass), Mono>,
    pub(crate) replies: BTreeMap<RequestId, (Mono, Result<Response, Failure>)>,
    requests: u64,
    pub(crate) events: Vec<(NodeId, Event)>,
    /// The messages between hosts, with sender and receiver.
    pub(crate) host_messages: Vec<(NodeId, NodeId, Bytes)>,
    /// The calls that were reported as blocked.
    pub(crate) blocked: BTreeSet<RequestId>,
    boots: u64,
    pub(crate) duplicate_ppm: u32,
    pub(crate) delay_min: Duration,
    pub(crate) delay_max: Duration,
    /// The tasks that the snapshot workers got.
    pub(crate) snapshot_tasks: Vec<(NodeId, SnapshotTask)>,
    /// Frames sent, by sender and receiver.
    pub(crate) frames: BTreeMap<(NodeId, NodeId), u64>,
    /// The bytes of all frames.
    pub(crate) sent_bytes: usize,
    /// A node whose control frames are recorded, and these frames with their receivers.
    pub(crate) recorded: Option<NodeId>,
    pub(crate) records: Vec<(NodeId, Input)>,
    /// A node whose applier stands still, and what waits for it.
    pub(crate) stalled: Option<NodeId>,
    pub(crate) unapplied: Vec<ApplyTask>,
    /// The nodes whose syncs do not return, and the writes that wait for them.
    pub(crate) hung: BTreeMap<NodeId, Vec<PersistTask>>,
    /// The nodes on which every lookup meets damage.
    pub(crate) corrupt: BTreeSet<NodeId>,
    /// This node cannot export a snapshot.
    pub(crate) failing_exports: Option<NodeId>,
    /// The nodes on which every apply meets damage.
    pub(crate) stuck: BTreeSet<NodeId>,
    /// How many of the next installs find no space.
    pub(crate) installs_without_space: u32,
    /// How long a lookup in the storage takes, in milliseconds.
    pub(crate) lookup_ms: u64,
    /// If set, no node is told when another one stops or starts.
    pub(crate) silent: bool,
    /// A paused node, and the inputs that wait for it.
    paused: Option<(NodeId, Vec<Input>)>,
    /// The connections that there were: a node, its start, and the other node.
    met: BTreeSet<(NodeId, u64, NodeId)>,
    /// Whether the routers of nodes that start from now on place the map's group.
    pub(crate) has_map_group: bool,
}

pub(crate) struct Server {
    pub(crate) config: NodeConfig,
    pub(crate) storage: MemoryStorage,
    pub(crate) log: MemoryLog,
    /// Counts starts and stops; messages under way to an earlier start are dropped.
    pub(crate) start: u64,
    /// Lookups that its storage answered.
    pub(crate) lookups: u64,
    running: Option<Running>,
}

struct Running {
    node: Node,
    log: LogWorker,
    apply: ApplyWorker,
    read: ReadWorker,
    snapshot: SnapshotWorker,
    job: JobWorker,
}

/// "hello" is in shard 309, so in the third of eight groups.
pub(crate) const HELLO: GroupId = GroupId(2);

impl Cluster {
    pub(crate) fn new(nodes: u64, seed: u64) -> Self {
        Self::with(nodes, seed, |_| {})
    }

    /// A cluster whose router has no group for the map, so that no planner moves replicas or leaders.
    pub(crate) fn with(nodes: u64, seed: u64, change: impl Fn(&mut NodeConfig)) -> Self {
        Self::start_all(nodes, seed, false, change)
    }

    /// A cluster that has a map.
    pub(crate) fn with_map(nodes: u64, seed: u64, change: impl Fn(&mut NodeConfig)) -> Self {
        Self::start_all(nodes, seed, true, change)
    }

    fn start_all(
        nodes: u64,
        seed: u64,
        has_map_group: bool,
        change: impl Fn(&mut NodeConfig),
    ) -> Self {
        println!("seed {seed}");
        let ids: Vec<NodeId> = (1..=nodes).map(NodeId).collect();
        let mut cluster = Self {
            now: Mono::from_nanos(1),
            servers: BTreeMap::new(),
            queue: BTreeMap::new(),
            sequence: 0,
            prng: Prng::new(seed),
            cut: BTreeSet::new(),
            lossy_classes: BTreeSet::new(),
            classes: BTreeMap::new(),
            replies: BTreeMap::new(),
            requests: 0,
            events: Vec::new(),
            host_messages: Vec::new(),
            blocked: BTreeSet::new(),
            boots: 0,
            duplicate_ppm: 0,
            delay_min: Duration::from_micros(200),
            delay_max: Duration::from_millis(3),
            snapshot_tasks: Vec::new(),
            frames: BTreeMap::new(),
            sent_bytes: 0,
            recorded: None,
            records: Vec::new(),
            stalled: None,
            unapplied: Vec::new(),
            hung: BTreeMap::new(),
            corrupt: BTreeSet::new(),
            failing_exports: None,
            stuck: BTreeSet::new(),
            installs_without_space: 0,
            lookup_ms: 1,
            silent: false,
            paused: None,
            met: BTreeSet::new(),
            has_map_group,
        };
        let founders: Vec<_> = ids.iter().map(|id| (*id, DirectoryId(id.0))).collect();
        for id in &ids {
            let mut config = NodeConfig::new(*id, ids.clone(), 7);
            config.seed = seed.wrapping_mul(31).wrapping_add(id.0);
            config.address = Bytes::from(format!("127.0.0.1:{}", 7_000 + id.0));
            config.directory = Directory {
                id: DirectoryId(id.0),
                standing: BootstrapRole::Founder,
                founders: founders.clone(),
                map_founders: Vec::new(),
            };
            config.version_max = cluster_version::MIN;
            change(&mut config);
            cluster.add(config);
        }
        for id in ids {
            cluster.start(id);
        }
        cluster
    }

    /// A machine that does not run yet.
    pub(crate) fn add(&mut self, config: NodeConfig) {
        let server = Server {
            storage: MemoryStorage::new(config.groups),
            log: MemoryLog::default(),
            start: 0,
            lookups: 0,
            running: None,
            config,
        };
        self.servers.insert(server.config.id, server);
    }

    pub(crate) fn start(&mut self, id: NodeId) {
        self.boots += 1;
        let server = self.servers.get_mut(&id).unwrap();
        assert!(server.running.is_none());
        server.config.boot = self.boots;
        server.start += 1;
        let groups = Node::groups_of(&server.config).unwrap();
        let storage = Arc::new(server.storage.live().clone());
        begin(&server.log, &*storage, &server.config).unwrap();
        let restored = restore(&server.log, &*storage, groups.iter().copied()).unwrap();
        let log: Arc<MemoryLog> = Arc::new(server.log.clone());
        let config = server.config.clone();
        let node = if self.has_map_group {
            Node::new(config, restored, &Meter::new(), self.now).unwrap()
        } else {
            node_without_map_group(config, restored, self.now)
        };
        server.running = Some(Running {
            node,
            log: LogWorker::new(log.clone()),
            apply: ApplyWorker::new(storage.clone()),
            read: ReadWorker::new(storage.clone(), log.clone()),
            snapshot: SnapshotWorker::new(storage.clone()),
            job: JobWorker::new(storage, log, groups),
        });
        self.drain(id);
        for peer in self.others(id) {
            if self.servers[&peer].running.is_some() && !self.is_cut(id, peer) && !self.silent {
                // By then the peers have noticed that the previous start ended.
                self.meet_later(id, peer, Duration::from_millis(3));
            }
        }
    }

    /// Stops a node at once; data that its storage had not flushed is lost.
    pub(crate) fn kill(&mut self, id: NodeId) {
        let server = self.servers.get_mut(&id).unwrap();
        assert!(server.running.take().is_some());
        server.start += 1;
        server.storage.crash();
        for peer in self.others(id) {
            if self.servers[&peer].running.is_some() && !self.silent {
                self.input_later(peer, Input::PeerDown(id), Duration::from_millis(2));
            }
        }
    }

    /// Gives a stopped node an empty disk with a new directory id.
    pub(crate) fn lose_disk(&mut self, id: NodeId) {
        let server = self.servers.get_mut(&id).unwrap();
        assert!(server.running.is_none());
        server.storage = MemoryStorage::new(server.config.groups);
        server.log = MemoryLog::default();
        self.boots += 1;
        server.config.directory = Directory::new(DirectoryId(1 << 32 | self.boots));
    }

    /// Stops a node; returns the heap bytes of its state machine, without log, storage and workers.
    pub(crate) fn stop_and_measure_heap(&mut self, id: NodeId) -> usize {
        let running = self.servers.get_mut(&id).unwrap().running.take().unwrap();
        let Running { node, .. } = running;
        let before = allocator::live();
        drop(node);
        usize::try_from(before - allocator::live()).unwrap()
    }

    pub(crate) fn is_running(&self, id: NodeId) -> bool {
        self.servers[&id].running.is_some()
    }

    fn others(&self, id: NodeId) -> Vec<NodeId> {
        self.servers
            .keys()
            .copied()
            .filter(|peer| *peer != id)
            .collect()
    }

    fn is_cut(&self, a: NodeId, b: NodeId) -> bool {
        self.cut.contains(&(a, b)) || self.cut.contains(&(b, a))
    }

    /// Cuts `side` off from the others, silently.
    pub(crate) fn partition(&mut self, side: &[NodeId]) {
        for a in side {
            for b in self.others(*a) {
                if !side.contains(&b) {
                    self.cut.insert((*a, b));
                }
            }
        }
    }

    pub(crate) fn heal(&mut self) {
        self.cut.clear();
        let ids: Vec<NodeId> = self.servers.keys().copied().collect();
        for (nth, a) in ids.iter().enumerate() {
            for b in ids.iter().skip(nth + 1) {
                let met = self.met.contains(&(*a, self.servers[a].start, *b));
                if self.is_running(*a) && self.is_running(*b) && !met {
                    self.meet_later(*a, *b, Duration::from_millis(3));
                }
            }
        }
    }

    /// Two nodes get a connection, and introduce themselves.
    fn meet_later(&mut self, a: NodeId, b: NodeId, after: Duration) {
        for (at, peer) in [(a, b), (b, a)] {
            let input = self.peer_up(peer);
            self.input_later(at, input, after);
        }
    }

    fn peer_up(&self, peer: NodeId) -> Input {
        let server = &self.servers[&peer];
        let running = server.running.as_ref();
        let config = running.map_or(&server.config, |running| running.node.config());
        let introduction = Some(config.introduction());
        Input::PeerUp { peer, introduction }
    }

    /// Cuts two nodes off from each other, silently.
    pub(crate) fn partition_pair(&mut self, a: NodeId, b: NodeId) {
        self.cut.insert((a, b));
    }

    /// Breaks the connection of two nodes: both notice, and reach each other no more.
    pub(crate) fn disconnect(&mut self, a: NodeId, b: NodeId) {
        self.cut.insert((a, b));
        self.input(a, Input::PeerDown(b));
        self.input(b, Input::PeerDown(a));
    }

    /// Connects what [`disconnect`](Self::disconnect) broke.
    pub(crate) fn connect(&mut self, a: NodeId, b: NodeId) {
        self.cut.remove(&(a, b));
        for (at, peer) in [(a, b), (b, a)] {
            let input = self.peer_up(peer);
            self.input(at, input);
        }
    }

    pub(crate) fn node(&self, id: NodeId) -> &Node {
        &self.servers[&id].running.as_ref().unwrap().node
    }

    pub(crate) fn log(&self, id: NodeId) -> &MemoryLog {
        &self.servers[&id].log
    }

    pub(crate) fn status(&self, id: NodeId) -> NodeStatus {
        self.node(id).status()
    }

    pub(crate) fn leader(&self, group: GroupId) -> Option<NodeId> {
        self.servers
            .iter()
            .filter_map(|(id, server)| Some((*id, server.running.as_ref()?.node.status())))
            .filter_map(|(id, status)| {
                let replica = status.groups.into_iter().nth(group.0 as usize)?.replica?;
                (replica.role == norikv_protocol::Role::Leader).then_some((replica.term, id))
            })
            .max()
            .map(|(_, id)| id)
    }

    /// The voters of `group` according to its leader, which must exist.
    pub(crate) fn voters(&self, group: GroupId) -> Vec<NodeId> {
        self.voters_if_led(group).expect("the group has a leader")
    }

    pub(crate) fn voters_if_led(&self, group: GroupId) -> Option<Vec<NodeId>> {
        let status = self.status(self.leader(group)?);
        let replica = status.groups[group.0 as usize].replica.clone()?;
        Some(replica.configuration?.voters)
    }

    /// Flushes everything that was applied, and tells the node.
    pub(crate) fn flush(&mut self, id: NodeId) {
        let server = self.servers.get_mut(&id).unwrap();
        server.storage.flush();
        let (_, inputs) = server.running.as_mut().unwrap().job.step(1 << 20);
        for input in inputs {
            self.input(id, input);
        }
    }

    pub(crate) fn input(&mut self, id: NodeId, input: Input) {
        if let Some((_, waiting)) = self.paused.as_mut().filter(|(paused, _)| *paused == id) {
            waiting.push(input);
        } else if let Some(running) = &mut self.servers.get_mut(&id).unwrap().running {
            running.node.handle_input(self.now, input);
            self.drain(id);
        }
    }

    fn input_later(&mut self, id: NodeId, input: Input, after: Duration) {
        self.input_at(id, input, self.now + after);
    }

    fn input_at(&mut self, id: NodeId, input: Input, at: Mono) {
        self.sequence += 1;
        // An invited node may not exist yet.
        let Some(start) = self.servers.get(&id).map(|server| server.start) else {
            return;
        };
        self.queue.insert((at, self.sequence), (id, start, input));
    }

    fn drain(&mut self, id: NodeId) {
        let mut batch: Vec<PersistTask> = Vec::new();
        let mut inputs: Vec<(u64, Input)> = Vec::new();
        loop {
            let server = self.servers.get_mut(&id).unwrap();
            let running = server.running.as_mut().unwrap();
            let Some(output) = running.node.poll_output() else {
                break;
            };
            match output {
                Output::Persist(task) => batch.push(task),
                Output::Apply(task) if self.stalled == Some(id) => self.unapplied.push(task),
                Output::Apply(task) if self.stuck.contains(&id) => {
                    let (group, entries, error) = (task.group, task.entries, rot::damage());
                    inputs.push((
                        2,
                        Input::NotApplied {
                            group,
                            entries,
                            error,
                        },
                    ));
                }
                Output::Apply(task) => {
                    inputs.extend(running.apply.run(&task).map(|input| (2, input)));
                    let pressure = running.apply.pressure();
                    inputs.extend(pressure.map(|input| (2, input)));
                }
                Output::Read(ReadTask::Query { read, .. }) if self.corrupt.contains(&id) => {
                    let result = Err(PortError::new(PortErrorKind::Corrupt, "a block"));
                    inputs.extend(
                        [Input::ReadDone { read, result }, rot::report(&[])].map(|it| (1, it)),
                    );
                }
                // These tests only report damage, so a repair by key range must fail and fall back to a
                // snapshot. The steps with the highest bit copy origins or rejoin, and are no repairs.
                Output::Read(ReadTask::Repair { step, .. }) if step >> 63 == 0 => {
                    let result = Box::new(Err(PortError::new(PortErrorKind::Other, "unsupported")));
                    inputs.push((1, Input::Repaired { step, result }));
                }
                Output::Read(task) => {
                    let is_lookup =
                        matches!(task, ReadTask::Query { .. } | ReadTask::Events { .. });
                    server.lookups += u64::from(is_lookup);
                    let millis = if is_lookup { self.lookup_ms } else { 1 };
                    inputs.push((millis, running.read.run(&task)));
                }
                Output::Snapshot(SnapshotTask::Install { session, .. })
                    if self.installs_without_space > 0 =>
                {
                    self.installs_without_space -= 1;
                    running.snapshot.run(&SnapshotTask::Abandon { session });
                    inputs.push((3, not_installed(session)));
                }
                Output::Snapshot(SnapshotTask::Export { session, .. })
                    if self.failing_exports == Some(id) =>
                {
                    let result = Err(rot::damage());
                    inputs.push((3, Input::Exported { session, result }));
                }
                Output::Snapshot(task) => {
                    inputs.extend(running.snapshot.run(&task).map(|input| (3, input)));
                    self.snapshot_tasks.push((id, task));
                }
                Output::Job(task) => {
                    inputs.extend(running.job.run(&task).into_iter().map(|input| (3, input)));
                    loop {
                        let (rest, results) = running.job.step(1 << 20);
                        inputs.extend(results.into_iter().map(|input| (3, input)));
                        if rest != (Maintenance::More {}) {
                            break;
                        }
                    }
                }
                Output::Settle(directory) => {
                    server.config.directory = directory;
                    let storage = server.storage.live();
                    begin(&server.log, storage, &server.config).unwrap();
                    inputs.push((1, Input::Settled));
                }
                Output::Map(map) => server.config.map = Some(*map),
                Output::Send { to, class, frame } => self.send(id, to, class, frame),
                Output::Datagram { to, packet } => self.datagram(id, to, packet),
                Output::Reply { request, result } => {
                    let before = self.replies.insert(request, (self.now, result));
                    assert!(before.is_none(), "{request:?} was answered twice");
                }
                // This caller never takes its response, so the memory stays reserved.
                Output::LargeReply {
                    request, response, ..
                } => {
                    self.replies.insert(request, (self.now, Ok(response)));
                }
                Output::Event(event) => self.events.push((id, event)),
                Output::Blocked(request) => assert!(self.blocked.insert(request), "reported twice"),
                Output::FromHost { from, bytes } => self.host_messages.push((from, id, bytes)),
            }
        }
        if let Some(waiting) = self.hung.get_mut(&id) {
            waiting.append(&mut batch);
        }
        let running = self.servers.get_mut(&id).unwrap().running.as_mut().unwrap();
        inputs.extend(running.log.run(&batch).into_iter().map(|input| (1, input)));
        for (millis, input) in inputs {
            self.input_later(id, input, Duration::from_millis(millis));
        }
    }

    /// Lets the stalled applier run the first task of `group` that waits.
    pub(crate) fn apply_next(&mut self, group: GroupId) {
        let id = self.stalled.unwrap();
        let first = self.unapplied.iter().position(|task| task.group == group);
        let task = self.unapplied.remove(first.unwrap());
        let running = self.servers.get_mut(&id).unwrap().running.as_mut();
        let input = running.unwrap().apply.run(&task).unwrap();
        self.input(id, input);
    }

    /// Lets the stalled applier go on, with the waiting tasks first.
    pub(crate) fn resume_applier(&mut self) {
        let Some(id) = self.stalled.take() else {
            return;
        };
        for task in std::mem::take(&mut self.unapplied) {
            let running = self.servers.get_mut(&id).unwrap().running.as_mut();
            if let Some(input) = running.unwrap().apply.run(&task) {
                self.input_later(id, input, Duration::from_millis(2));
            }
        }
    }

    /// Lets the syncs of a hung disk return.
    pub(crate) fn resume_disk(&mut self, id: NodeId) {
        let waiting = self.hung.remove(&id).unwrap();
        let running = self.servers.get_mut(&id).unwrap().running.as_mut().unwrap();
        for input in running.log.run(&waiting) {
            self.input(id, input);
        }
    }

    fn delay(&mut self) -> Duration {
        self.prng.duration(self.delay_min, self.delay_max)
    }

    fn send(&mut self, from: NodeId, to: NodeId, class: TrafficClass, bytes: Bytes) {
        *self.frames.entry((from, to)).or_default() += 1;
        self.sent_bytes += bytes.len();
        if self.lossy_classes.contains(&(from, to, class)) {
            return;
        }
        let arrival = self.now + self.delay();
        let last = self.classes.entry((from, to, class)).or_default();
        let arrival = arrival.max(*last + Duration::from_nanos(1));
        *last = arrival;
        let frame = Input::Frame { from, class, bytes };
        if self.recorded == Some(from) && class == TrafficClass::Control {
            self.records.push((to, frame.clone()));
        }
        if self.prng.chance_ppm(self.duplicate_ppm) {
            let again = arrival + self.delay();
            self.input_at(to, frame.clone(), again);
        }
        self.input_at(to, frame, arrival);
    }

    fn datagram(&mut self, from: NodeId, to: NodeId, bytes: Bytes) {
        let arrival = self.now + self.delay();
        self.input_at(to, Input::Datagram { from, bytes }, arrival);
    }

    /// Handles the next input or timeout.
    pub(crate) fn step(&mut self) {
        let queued = self.queue.first_key_value().map(|((at, _), _)| *at);
        let timer = self
            .servers
            .iter()
            .filter_map(|(id, server)| Some((server.running.as_ref()?.node.poll_timeout()?, *id)))
            .min();
        match (queued, timer) {
            (Some(at), Some((timer, id))) if timer < at => self.fire(timer, id),
            (None, Some((timer, id))) => self.fire(timer, id),
            (Some(_), _) => {
                let ((at, _), (id, start, input)) = self.queue.pop_first().unwrap();
                self.now = self.now.max(at);
                let crossing = match &input {
                    Input::Frame { from, .. } | Input::Datagram { from, .. } => Some(*from),
                    _ => None,
                };
                let mut lost = crossing.is_some_and(|from| self.is_cut(from, id));
                if let Input::PeerUp { peer, .. } = &input {
                    lost = !self.is_running(*peer) || self.is_cut(*peer, id);
                    if !lost {
                        self.met.insert((id, start, *peer));
                    }
                }
                if !lost && self.servers[&id].start == start {
                    // A frame arrives only after its connection was reported.
                    if let Some(from) = crossing.filter(|from| self.is_running(*from))
                        && !self.met.contains(&(id, start, from))
                    {
                        self.met.insert((id, start, from));
                        let input = self.peer_up(from);
                        self.input(id, input);
                    }
                    self.input(id, input);
                }
            }
            // Every node is down: time goes on all the same.
            (None, None) => self.now += Duration::from_millis(10),
        }
    }

    fn fire(&mut self, at: Mono, id: NodeId) {
        self.now = self.now.max(at);
        self.input(id, Input::Timeout);
    }

    /// Pauses one node for `time`. Then it gets its timeout first, then the waiting messages.
    pub(crate) fn pause(&mut self, id: NodeId, time: Duration) {
        self.pause_during(id, |cluster| cluster.run_for(time));
    }

    /// Like [`pause`](Self::pause), for as long as `meanwhile` takes.
    pub(crate) fn pause_during(&mut self, id: NodeId, meanwhile: impl FnOnce(&mut Self)) {
        let still = self.servers.get_mut(&id).unwrap().running.take();
        self.paused = Some((id, Vec::new()));
        meanwhile(self);
        self.servers.get_mut(&id).unwrap().running = still;
        let (_, waiting) = self.paused.take().unwrap();
        self.input(id, Input::Timeout);
        for input in waiting {
            self.input(id, input);
        }
    }

    pub(crate) fn run_for(&mut self, time: Duration) {
        let end = self.now + time;
        while self.now < end {
            self.step();
        }
    }

    /// Runs until `done`, at most `limit`.
    pub(crate) fn run_until(&mut self, limit: Duration, what: &str, done: impl Fn(&Self) -> bool) {
        let end = self.now + limit;
        while !done(self) {
            if self.now >= end {
                self.describe();
                panic!("no {what} within {limit:?}");
            }
            self.step();
        }
    }

    /// Prints every replica that is not ready.
    fn describe(&self) {
        for (id, server) in &self.servers {
            let Some(running) = &server.running else {
                println!("{id} is down");
                continue;
            };
            let status = running.node.status();
            println!("{id}: halted {}, {} calls", status.halted, status.calls);
            for group in status.groups {
                if let Some(replica) = group.replica.filter(|replica| !replica.ready) {
                    println!("  {} led by {:?}: {replica:?}", group.group, group.leader);
                    if let Some(leader) = self.leader(group.group) {
                        let status = self.status(leader);
                        println!("    {leader}: {:?}", status.groups[group.group.0 as usize]);
                    }
                }
            }
        }
    }

    pub(crate) fn until_ready(&mut self) {
        self.run_until(Duration::from_secs(5), "ready cluster", |cluster| {
            let mut running = cluster
                .servers
                .values()
                .filter_map(|server| server.running.as_ref());
            running.all(|running| running.node.ready())
        });
    }

    pub(crate) fn begin(&mut self, at: NodeId, call: Call, timeout: Duration) -> RequestId {
        self.requests += 1;
        let request = RequestId(self.requests);
        let deadline = self.now + timeout;
        self.input(
            at,
            Input::Call {
                request,
                source: None,
                call,
                deadline,
            },
        );
        request
    }

    /// Like [`begin`](Self::begin), for a call of `tenant` that must pass admission control.
    pub(crate) fn begin_for(
        &mut self,
        tenant: &str,
        at: NodeId,
        call: Call,
        timeout: Duration,
    ) -> RequestId {
        self.requests += 1;
        let request = RequestId(self.requests);
        let input = Input::Call {
            request,
            source: Some(norikv_protocol::Source::new(
                norikv_placement::Tenant::named(tenant),
                0,
            )),
            call,
            deadline: self.now + timeout,
        };
        self.input(at, input);
        request
    }

    /// Hands a node many calls at once, before it is drained.
    pub(crate) fn begin_all(&mut self, at: NodeId, calls: Vec<Call>) -> Vec<RequestId> {
        let deadline = self.now + Duration::from_secs(5);
        let mut requests = Vec::new();
        for call in calls {
            self.requests += 1;
            let request = RequestId(self.requests);
            let input = Input::Call {
                request,
                source: None,
                call,
                deadline,
            };
            let server = self.servers.get_mut(&at).unwrap();
            server
                .running
                .as_mut()
                .unwrap()
                .node
                .handle_input(self.now, input);
            requests.push(request);
        }
        self.drain(at);
        requests
    }

    pub(crate) fn finish(&mut self, request: RequestId) -> Result<Response, Failure> {
        self.run_until(Duration::from_secs(30), "answer", |cluster| {
            cluster.replies.contains_key(&request)
        });
        self.replies[&request].1.clone()
    }

    pub(crate) fn call(&mut self, at: NodeId, call: Call) -> Result<Response, Failure> {
        let request = self.begin(at, call, Duration::from_secs(5));
        self.finish(request)
    }

    pub(crate) fn put(&mut self, at: NodeId, key: &str, value: &str) -> Version {
        written(self.call(at, put(key, value)))
    }

    pub(crate) fn get(
        &mut self,
        at: NodeId,
        key: &str,
        consistency: Consistency,
    ) -> Option<String> {
        let key = Bytes::copy_from_slice(key.as_bytes());
        match self.call(at, Call::Get(Get::new(key, consistency))) {
            Ok(Response::Value { value, .. }) => Some(String::from_utf8(value.to_vec()).unwrap()),
            Ok(Response::Absent) => None,
            other => panic!("{other:?}"),
        }
    }
}

pub(crate) fn node_without_map_group(
    config: NodeConfig,
    restored: BTreeMap<GroupId, Stored>,
    now: Mono,
) -> Node {
    let router = PlacementRouter::new(&config.nodes, config.groups, config.replication).unwrap();
    let router = Box::new(DataGroupsOnly(router));
    let membership = Box::new(SwimMembership::from_config(&config, now).unwrap());
    Node::compose(config, router, membership, restored, &Meter::new(), now).unwrap()
}

#[derive(Debug)]
struct DataGroupsOnly(PlacementRouter);

impl Router for DataGroupsOnly {
    fn shard_of(&self, key: &[u8]) -> ShardId {
        self.0.shard_of(key)
    }

    fn group_of(&self, shard: ShardId) -> GroupId {
        self.0.group_of(shard)
    }

    fn replicas(&self, group: GroupId) -> &[NodeId] {
        if group == GroupId::MAP {
            &[]
        } else {
            self.0.replicas(group)
        }
    }

    fn groups(&self) -> u32 {
        self.0.groups()
    }
}

fn not_installed(session: SessionId) -> Input {
    Input::Installed {
        session,
        result: Err(PortError::new(PortErrorKind::NoSpace, "a table")),
        time: WallMs(0),
    }
}

pub(crate) fn put(key: &str, value: &str) -> Call {
    put_if(key, value, Expect::Any, None)
}

pub(crate) fn put_if(key: &str, value: &str, expect: Expect, idempotency: Option<&str>) -> Call {
    Call::Put(
        Put::new(
            Bytes::copy_from_slice(key.as_bytes()),
            Bytes::copy_from_slice(value.as_bytes()),
        )
        .with_expect(expect)
        .with_idempotency(idempotency.map(|key| Bytes::copy_from_slice(key.as_bytes()))),
    )
}

pub(crate) fn written(result: Result<Response, Failure>) -> Version {
    match result {
        Ok(Response::Written { version }) => version,
        other => panic!("{other:?}"),
    }
}
