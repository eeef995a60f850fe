//! The task that owns the node.
//!
//! **Invariant: this task waits only for its inbox and its clock**, except while the node's
//! founding is stored, and briefly for a new map. It does work itself only if that needs no disk. `now` is read
//! for each input, not once per turn, so that a lease is never checked against an outdated time.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use nori_env::Clock;
use norikv_node::io::{Input, Output, PersistTask};
use norikv_node::node::Node;
use norikv_node::ports::Storage;
use norikv_node::{Directory, Event, RequestId, TrafficClass};
use norikv_placement::ClusterMap;
use norikv_transport_quic::{Inbound, Rejection, SendError};
use norikv_types::{Mono, NodeId};
use slab::Slab;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::oneshot;
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::{Instant, Sleep, sleep, timeout};

use crate::backlog::Backlog;
use crate::disk_calls::DiskCalls;
use crate::inbox::{Inbox, Message, Progress, Release, Reply};
use crate::peers::Peers;
use crate::shared::Shared;
use crate::stores::{Settle, StoreMap};
use crate::traces::Proposals;
use crate::transport::Transport;
use crate::workers::{PanicGuard, WorkerQueues};
use crate::{Notice, events};

/// The node and all state that only its task accesses.
pub(crate) struct EventLoop {
    pub(crate) node: Node,
    pub(crate) storage: Arc<dyn Storage>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) inbox: UnboundedReceiver<Message>,
    pub(crate) inbox_sender: Inbox,
    pub(crate) queues: WorkerQueues,
    pub(crate) settle: Settle,
    pub(crate) store_map: StoreMap,
    /// The peers' addresses from the configuration file.
    pub(crate) peers: Peers,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) shared: Arc<Shared>,
    /// Traces of writes, if enabled.
    pub(crate) traces: Option<Proposals>,
    /// Reply channels of unanswered calls. A call's slot is its [`RequestId`].
    pub(crate) waiting: Slab<Reply>,
    /// When to pass the time of day and the disk's wait to the node again.
    pub(crate) wall_due: Mono,
    pub(crate) disk_calls: Arc<DiskCalls>,
    pub(crate) backlog: Backlog,
    /// When this process first had a connection to a peer.
    pub(crate) first_connected: Option<Mono>,
    /// Outputs of the current turn, collected so that they are sent together at its end.
    pub(crate) out: TurnOutputs,
}

/// Collected outputs of a turn.
#[derive(Default)]
pub(crate) struct TurnOutputs {
    log: Vec<PersistTask>,
    frames: Vec<(NodeId, TrafficClass, Bytes)>,
    /// Results of the work that the loop did itself.
    results: Vec<Input>,
}

/// A timer, and the deadline of the node that it is set to.
struct Alarm<'a> {
    timer: Pin<&'a mut Sleep>,
    set_to: Option<Mono>,
}

/// Whether the loop continues.
#[derive(PartialEq, Eq)]
enum Turn {
    Continue,
    Stop,
}

impl EventLoop {
    /// Runs until a stop message, or until the inbox is closed.
    pub(crate) async fn run(mut self, _guard: PanicGuard) {
        let mut alarm = Alarm {
            timer: pin!(sleep(Duration::ZERO)),
            set_to: None,
        };
        // The node has outputs before its first input.
        self.drain().await;
        while self.turn(&mut alarm).await == Turn::Continue {}
    }

    /// Feeds the node all that has arrived, then its timeout, and sends the outputs. One drain for
    /// many inputs lets the node batch writes and frames.
    ///
    /// So no heartbeat is still queued when an election timer is checked. A turn stays short: admission
    /// control only queues the calls beyond its windows.
    async fn turn(&mut self, alarm: &mut Alarm<'_>) -> Turn {
        let deadline = self.node.poll_timeout();
        let was_idle = self.inbox.is_empty();
        let mut first = self.wait(alarm, deadline).await;
        // Read before the sockets, so that a pause of this thread cannot come between the two.
        let is_due = deadline.is_some_and(|deadline| deadline <= self.clock.now());
        // A lone message has just woken the loop, so the sockets' tasks have run, and nothing else has arrived.
        let is_lone = was_idle && first.is_some() && self.inbox.is_empty();
        if is_due || !is_lone {
            Self::gather(&self.inbox).await;
        }
        let inputs = usize::from(first.is_some()) + self.inbox.len();
        for _ in 0..inputs {
            let message = first.take().or_else(|| self.inbox.try_recv().ok());
            if message.is_some_and(|message| self.take(message) == Turn::Stop) {
                return Turn::Stop;
            }
        }
        if is_due {
            self.feed(Input::Timeout);
        }
        self.shared
            .metrics
            .loop_inputs
            .record(inputs as u64 + u64::from(is_due));
        self.drain().await;
        Turn::Continue
    }

    /// Lets the sockets' tasks run: they send the outputs of the last turn, and add inputs to this
    /// turn. A larger turn needs fewer packets and syncs. Never waits for input that has not
    /// arrived.
    async fn gather(inbox: &UnboundedReceiver<Message>) {
        for _ in 0..GATHER_ROUNDS {
            let before = inbox.len();
            yield_now().await;
            if inbox.len() == before {
                return;
            }
        }
    }

    /// The next message; `None` if the node's `deadline` or a retry of the backlog comes first.
    async fn wait(&mut self, alarm: &mut Alarm<'_>, deadline: Option<Mono>) -> Option<Message> {
        loop {
            let now = self.clock.now();
            if deadline.is_some_and(|deadline| deadline <= now) {
                return None;
            }
            if let Some(deadline) = deadline.filter(|_| deadline != alarm.set_to) {
                let wait = deadline.since(now).min(WAIT_MAX);
                alarm.timer.as_mut().reset(Instant::now() + wait);
                alarm.set_to = Some(deadline);
            }
            // Lazy, so that a turn without a backlog creates no timer.
            let retry = async { sleep(Backlog::RETRY_INTERVAL).await };
            tokio::select! {
                biased;
                message = self.inbox.recv() => return Some(message.unwrap_or(Message::Stop)),
                () = retry, if !self.backlog.is_empty() => return None,
                () = &mut alarm.timer, if deadline.is_some() => alarm.set_to = None,
            }
        }
    }

    fn take(&mut self, message: Message) -> Turn {
        match message {
            Message::Call {
                mut call,
                source,
                queued_at,
                deadline,
                reply,
            } => {
                if let Some(age_ms) = call.idempotency_mut().and_then(|own| own.age_ms.as_mut()) {
                    let waited = self.clock.now().since(queued_at).as_millis();
                    *age_ms = age_ms.saturating_add(u64::try_from(waited).unwrap_or(u64::MAX));
                }
                let request = RequestId(self.waiting.insert(reply) as u64);
                self.feed(Input::Call {
                    request,
                    source,
                    call,
                    deadline,
                });
            }
            Message::Inputs(inputs) => self.handle_results(inputs),
            Message::Applied { tasks, inputs } => {
                self.queues.applies.received(tasks);
                self.handle_results(inputs);
            }
            Message::Peer(inbound) => self.handle_inbound(inbound),
            Message::Status(reply) => {
                let mut status = self.node.status();
                status.stored_bytes = self.storage.stored_bytes();
                let _gone = reply.send(status);
            }
            Message::Stop => return Turn::Stop,
        }
        Turn::Continue
    }

    fn handle_results(&mut self, inputs: impl IntoIterator<Item = Input>) {
        for input in inputs {
            match &input {
                Input::LogFailed(error) => tracing::error!(%error, "the log failed"),
                Input::StorageFailed(error) => tracing::error!(%error, "the storage failed"),
                Input::Applied { group, results } => {
                    if let Some(traces) = &mut self.traces {
                        traces.applied(*group, results, self.clock.now());
                    }
                }
                _ => {}
            }
            self.feed(input);
        }
    }

    fn handle_inbound(&mut self, inbound: Inbound) {
        match inbound {
            Inbound::Frame {
                from,
                class,
                bytes,
                credit,
            } => {
                self.feed(Input::Frame { from, class, bytes });
                drop(credit);
            }
            Inbound::Datagram { from, bytes } => self.feed(Input::Datagram { from, bytes }),
            Inbound::Up {
                peer,
                boot,
                introduction,
            } => {
                self.first_connected.get_or_insert_with(|| self.clock.now());
                self.shared.notify(Notice::PeerUp { peer, boot });
                let introduction = Some(introduction);
                self.feed(Input::PeerUp { peer, introduction });
            }
            Inbound::Down { peer, reason } => {
                self.backlog.forget(peer);
                self.feed(Input::PeerDown(peer));
                self.shared.notify(Notice::PeerDown { peer, reason });
            }
            Inbound::Rejected {
                peer,
                address,
                dialled,
                reason,
            } => {
                if dialled && matches!(reason, Rejection::IdInUse(_)) && self.is_newcomer() {
                    self.shared.fail(format!("{reason}; {ID_IN_USE_REMEDY}"));
                }
                self.shared.metrics.peers_rejected.add(1);
                self.shared.notify(Notice::PeerRejected {
                    peer,
                    address,
                    dialled,
                    reason,
                });
            }
        }
    }

    /// Whether this process yields to another one with its id. An established member does not: a
    /// clone may merely have been first at a peer that restarted.
    fn is_newcomer(&self) -> bool {
        let is_recent = |first| self.clock.now().since(first) < NEWCOMER_PERIOD;
        self.first_connected.is_none_or(is_recent)
    }

    fn feed(&mut self, input: Input) {
        let now = self.clock.now();
        if now >= self.wall_due {
            let elapsed = now.since(self.wall_due) + WALL_INTERVAL;
            self.wall_due = now + WALL_INTERVAL;
            let wall = Input::Wall(self.clock.wall());
            self.node.handle_input(now, wall);
            self.shared.set_time(now, self.node.wall());
            *self.shared.clock_leads_ms.write() = self.node.clock_leads_ms();
            let wait = Input::DiskWait(self.disk_calls.step(elapsed));
            self.node.handle_input(now, wait);
            let abandoned = self.waiting.iter().filter(|(_, reply)| reply.is_closed());
            let abandoned = Vec::from_iter(abandoned.map(|(slot, _)| RequestId(slot as u64)));
            if !abandoned.is_empty() {
                self.node.handle_input(now, Input::Abandoned(abandoned));
            }
        }
        self.node.handle_input(now, input);
    }

    /// Handles all outputs of the node, in order, including any further outputs that their
    /// immediate results cause.
    async fn drain(&mut self) {
        self.queues.applies.begin_turn();
        loop {
            while let Some(output) = self.node.poll_output() {
                self.handle_output(output).await;
            }
            if self.out.results.is_empty() {
                self.shared.set_map_stale(self.node.is_map_stale());
                // Until there is a map, the rules also depend on the peers' introductions.
                if self.node.map().is_none() {
                    self.shared.set_access(self.node.access());
                }
                self.flush();
            }
            if self.out.results.is_empty() {
                return;
            }
            let mut results = core::mem::take(&mut self.out.results);
            self.handle_results(results.drain(..));
            self.out.results = results;
        }
    }

    async fn handle_output(&mut self, output: Output) {
        match output {
            Output::Persist(task) => {
                if let Some(traces) = &mut self.traces {
                    traces.appended(task.group, &task.persist.entries, self.clock.now());
                }
                self.out.log.push(task);
            }
            Output::Send { to, class, frame } => self.out.frames.push((to, class, frame)),
            Output::Apply(task) => {
                if let Some(traces) = &self.traces {
                    traces.committed(task.group, &task.entries, self.clock.now());
                }
                self.queues.applies.run(task, &mut self.out.results);
            }
            Output::Read(task) => {
                let terms = |read, query: &_| self.node.read_terms(read, query);
                self.out.results.extend(self.queues.reads.read(task, terms));
            }
            Output::Snapshot(task) => self.queues.snapshot(task),
            Output::Job(task) => self.queues.job(task),
            Output::Settle(directory) => self.settle(directory).await,
            Output::Map(map) => self.adopt(map.into()).await,
            Output::Datagram { to, packet } => {
                if let Err(error) = self.transport.send_datagram(to, packet) {
                    tracing::debug!(%error, "packet not sent");
                }
            }
            Output::Reply { request, result } => self.reply(request, Progress::Done(result)),
            Output::LargeReply {
                request,
                response,
                reservation,
            } => {
                let inbox = self.inbox_sender.clone();
                self.reply(
                    request,
                    Progress::Large(response, Release { reservation, inbox }),
                );
            }
            Output::Blocked(request) => {
                let slot = usize::try_from(request.0).unwrap_or(usize::MAX);
                if let Some(reply) = self.waiting.get_mut(slot) {
                    let (next, receiver) = oneshot::channel();
                    let _gone = core::mem::replace(reply, next).send(Progress::Blocked(receiver));
                }
            }
            Output::Event(event) => self.emit_event(event),
            Output::FromHost { from, bytes } => self.shared.peer_reports.receive(from, &bytes),
        }
    }

    fn reply(&mut self, request: RequestId, result: Progress) {
        let slot = usize::try_from(request.0).unwrap_or(usize::MAX);
        if let Some(reply) = self.waiting.try_remove(slot) {
            // The caller may have gone away.
            let _gone = reply.send(result);
        }
    }

    /// Stores a new map, then connects to its members.
    #[expect(
        clippy::needless_pass_by_ref_mut,
        reason = "the node is not `Sync`, so a shared reference cannot cross the await"
    )]
    async fn adopt(&mut self, map: Arc<ClusterMap>) {
        let (store_map, stored) = (Arc::clone(&self.store_map), Arc::clone(&map));
        let stored = run_blocking(move || store_map(&stored));
        // The write goes on. A stalled disk must not silence the node.
        let _late = timeout(MAP_WRITE_WAIT, stored).await;
        let own = self.node.config().id;
        self.peers.connect(&*self.transport, own, Some(&map));
        self.shared.set_directories(&self.node);
        self.shared.log_members(&map);
        self.shared.set_access(self.node.access());
    }

    /// Makes the node's decision about the cluster's founding durable. The node waits for the disk,
    /// which is acceptable: it happens rarely, while the node has nothing else to do.
    async fn settle(&mut self, directory: Directory) {
        let settle = Arc::clone(&self.settle);
        let input = match run_blocking(move || settle(&directory)).await {
            Ok(()) => Input::Settled,
            Err(error) => Input::StorageFailed(error),
        };
        self.feed(input);
        self.shared.set_access(self.node.access());
        let introduction = self.node.config().introduction();
        self.transport.introduce(introduction);
    }

    /// Sends the collected outputs of the turn, starting with the disk writes, because the disk is
    /// slower.
    fn flush(&mut self) {
        if !self.out.log.is_empty() {
            // The next turn will have about as many.
            let next = Vec::with_capacity(self.out.log.len());
            self.queues.log(core::mem::replace(&mut self.out.log, next));
        }
        self.queues.applies.flush();
        let send = |to, class: TrafficClass, frame| {
            let sent = self.transport.send(to, class, frame);
            match sent {
                // The node may still send to a removed member for a moment.
                Ok(()) | Err(SendError::NotConnected(_) | SendError::UnknownPeer(_)) => {}
                Err(SendError::Full(_))
                    if matches!(class, TrafficClass::Forward | TrafficClass::Snapshot) => {}
                Err(error) => tracing::warn!(class = class.word(), %error, "frame not sent"),
            }
            sent
        };
        self.backlog.retry(send, &mut self.out.results);
        for (to, class, frame) in self.out.frames.drain(..) {
            if matches!(class, TrafficClass::Forward | TrafficClass::Snapshot) {
                let congested = self.backlog.send(to, class, frame, send);
                self.out.results.extend(congested);
            } else {
                let _logged = send(to, class, frame);
            }
        }
        if let Some(traces) = &mut self.traces {
            traces.answered(|| self.clock.now());
        }
    }

    fn emit_event(&mut self, event: Event) {
        if let Some(traces) = &mut self.traces {
            traces.observe(&event);
        }
        let own = self.node.config().id;
        events::log(own, &event);
        self.shared.recent.note(own, &event, || self.node.wall());
        if let Event::Halted(error) = &event {
            self.shared.fail(error.to_string());
        }
        self.shared.notify(Notice::Node(event));
    }
}

/// Runs `work` on a thread that may block, while the sockets keep being served.
async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match spawn_blocking(work).await {
        Ok(done) => done,
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The executor is ending, and drops this task next.
        Err(_cancelled) => core::future::pending().await,
    }
}

const ID_IN_USE_REMEDY: &str = "if this machine is a copy, delete its data directory and join \
    with a new `norikv cluster invite`; if the node has moved, stop the other process first";
/// How long after its first connection a process yields to another one with its id.
const NEWCOMER_PERIOD: Duration = Duration::from_secs(5);
/// The timer is never set further ahead, so that a distant deadline cannot overflow it.
const WAIT_MAX: Duration = Duration::from_secs(3_600);
/// How long the node waits for the write of a new map.
const MAP_WRITE_WAIT: Duration = Duration::from_secs(1);
/// How often the node gets the time of day, the disk's wait and the abandoned calls, while it has inputs.
const WALL_INTERVAL: Duration = Duration::from_millis(500);
/// The maximum number of times that the sockets are read before a turn, as long as they deliver
/// more input.
const GATHER_ROUNDS: u32 = 3;
