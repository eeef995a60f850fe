//! A deterministic cluster: a heap of packets in flight and one clock.
//!
//! After every step it checks what must always hold: packets keep within their size limit, no node
//! sees an incarnation fall, each forgotten member is reported, and no node suspects itself.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use nori_swim::{Config, Error, Event, Incarnation, Input, MemberState, Output, Swim};
use norikv_types::{Mono, NodeId, Prng};

pub(crate) struct Cluster {
    pub(crate) now: Mono,
    pub(crate) loss_ppm: u32,
    pub(crate) duplicate_ppm: u32,
    pub(crate) delay: (Duration, Duration),
    /// Metadata is an address: a packet arrives only if its sender knows the current one.
    pub(crate) by_address: bool,
    /// The events of all nodes, with time and node.
    pub(crate) events: Vec<(Mono, NodeId, Event)>,
    nodes: BTreeMap<NodeId, Swim>,
    /// Nodes that exist but do not run.
    paused: BTreeSet<NodeId>,
    /// Packets arrive only within a side; nodes without an entry are on side 0.
    sides: BTreeMap<NodeId, u32>,
    in_flight: BTreeMap<(Mono, u64), (NodeId, NodeId, Bytes)>,
    /// The highest incarnation that each running node has reported for each other node.
    highest: BTreeMap<(NodeId, NodeId), Incarnation>,
    prng: Prng,
    stamp: u64,
    trace: Vec<u64>,
}

pub(crate) const CLUSTER: u64 = 0xC0FFEE;

impl Cluster {
    pub(crate) fn new(seed: u64) -> Self {
        println!("seed {seed}");
        Self {
            now: Mono::ZERO,
            loss_ppm: 0,
            duplicate_ppm: 0,
            delay: (Duration::from_micros(200), Duration::from_millis(5)),
            by_address: false,
            events: Vec::new(),
            nodes: BTreeMap::new(),
            paused: BTreeSet::new(),
            sides: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            highest: BTreeMap::new(),
            prng: Prng::new(seed),
            stamp: 0,
            trace: Vec::new(),
        }
    }

    /// `count` nodes that all know the first three as seeds, after `settle` of running.
    pub(crate) fn formed(seed: u64, count: u64, settle: Duration) -> Self {
        let mut cluster = Self::new(seed);
        for node in 1..=count {
            cluster.start(node, &[1, 2, 3]);
        }
        cluster.run(settle);
        cluster.assert_all_alive();
        cluster
    }

    pub(crate) fn start(&mut self, node: u64, seeds: &[u64]) {
        let config = Config::new(NodeId(node), CLUSTER, self.prng.next_u64());
        self.start_with(config, seeds);
    }

    /// Starts a node, for the first time or again, without any state.
    pub(crate) fn start_with(&mut self, config: Config, seeds: &[u64]) {
        let node = config.id;
        let mut swim = Swim::new(config, self.now).unwrap();
        let seeds = seeds.iter().copied().map(NodeId).collect();
        swim.handle_input(self.now, Input::Join { seeds }).unwrap();
        self.adopt(node, swim);
    }

    /// Runs `node` as `swim` from now on.
    pub(crate) fn adopt(&mut self, node: NodeId, swim: Swim) {
        self.nodes.insert(node, swim);
        self.highest.retain(|(observer, _), _| *observer != node);
        self.drain(node);
    }

    pub(crate) fn crash(&mut self, node: u64) {
        self.nodes.remove(&NodeId(node));
    }

    pub(crate) fn pause(&mut self, node: u64) {
        self.paused.insert(NodeId(node));
    }

    pub(crate) fn resume(&mut self, node: u64) {
        self.paused.remove(&NodeId(node));
    }

    pub(crate) fn leave(&mut self, node: u64) {
        self.feed(NodeId(node), Input::Leave);
    }

    /// The events of `node`, in order.
    pub(crate) fn events_of(&self, node: u64) -> impl Iterator<Item = &Event> {
        let all = self.events.iter();
        all.filter_map(move |(_, who, event)| (who.0 == node).then_some(event))
    }

    pub(crate) fn partition(&mut self, sides: &[&[u64]]) {
        self.sides.clear();
        for (side, nodes) in (1..).zip(sides) {
            self.sides
                .extend(nodes.iter().map(|node| (NodeId(*node), side)));
        }
    }

    pub(crate) fn heal(&mut self) {
        self.sides.clear();
    }

    pub(crate) fn run(&mut self, time: Duration) {
        let end = self.now + time;
        while self.step(end) {}
        self.now = end;
    }

    /// Runs until `done` holds, and returns how long that took; panics after `limit`.
    pub(crate) fn run_until(&mut self, limit: Duration, done: impl Fn(&Self) -> bool) -> Duration {
        let start = self.now;
        while !done(self) {
            assert!(
                self.step(start + limit),
                "not within {limit:?}: {:#?}",
                self.table()
            );
        }
        self.now.since(start)
    }

    pub(crate) fn state(&self, observer: u64, node: u64) -> Option<MemberState> {
        let member = self.nodes.get(&NodeId(observer))?.member(NodeId(node))?;
        Some(member.state)
    }

    pub(crate) fn swim(&self, node: u64) -> &Swim {
        &self.nodes[&NodeId(node)]
    }

    /// Whether every other running node holds `node` to be in `state`.
    pub(crate) fn all_see(&self, node: u64, state: MemberState) -> bool {
        let mut observers = self.nodes.keys().filter(|observer| observer.0 != node);
        observers.all(|observer| self.state(observer.0, node) == Some(state))
    }

    pub(crate) fn all_alive(&self) -> bool {
        self.nodes
            .keys()
            .all(|node| self.all_see(node.0, MemberState::Alive))
    }

    pub(crate) fn assert_all_alive(&self) {
        assert!(self.all_alive(), "{:#?}", self.table());
    }

    /// How often any node declared any other `state`.
    pub(crate) fn reported(&self, state: MemberState) -> usize {
        let reported = self.events.iter().filter(|(_, _, event)| {
            matches!(event, Event::MemberChanged { state: reported, .. } if *reported == state)
        });
        reported.count()
    }

    /// Everything that was sent, in order, as numbers.
    pub(crate) fn trace(&self) -> &[u64] {
        &self.trace
    }

    fn table(&self) -> Vec<String> {
        let row = |(node, swim): (&NodeId, &Swim)| {
            let known = swim
                .members()
                .map(|m| format!("{}:{}@{}", m.node.0, m.state, m.incarnation));
            format!("{node} sees {}", known.collect::<Vec<_>>().join(" "))
        };
        self.nodes.iter().map(row).collect()
    }

    /// Handles the next timeout or packet before `end`; false if there is none.
    fn step(&mut self, end: Mono) -> bool {
        let running = self
            .nodes
            .iter()
            .filter(|(node, _)| !self.paused.contains(node));
        let timeouts = running.filter_map(|(node, swim)| Some((swim.poll_timeout()?, *node)));
        let timeout = timeouts.min();
        let arrival = self.in_flight.keys().next().copied();
        let timeout_first = match (timeout, arrival) {
            (None, None) => return false,
            (Some(_), None) => true,
            (None, Some(_)) => false,
            (Some((due, _)), Some((at, _))) => due <= at,
        };
        let at = if timeout_first {
            timeout.unwrap().0
        } else {
            arrival.unwrap().0
        };
        if at > end {
            return false;
        }
        self.now = self.now.max(at);
        if timeout_first {
            let node = timeout.unwrap().1;
            self.feed(node, Input::Timeout);
            let due = self.nodes[&node].poll_timeout();
            assert!(
                due.is_none_or(|due| due > self.now),
                "{node} is stuck at {}",
                self.now
            );
        } else {
            let (from, to, bytes) = self.in_flight.remove(&arrival.unwrap()).unwrap();
            let side = |node| self.sides.get(&node).copied().unwrap_or(0);
            if self.nodes.contains_key(&to) && !self.paused.contains(&to) && side(from) == side(to)
            {
                self.feed(to, Input::Packet { from, bytes });
            }
        }
        true
    }

    fn feed(&mut self, node: NodeId, input: Input) {
        self.call(node.0, |swim, now| swim.handle_input(now, input));
    }

    /// Calls `node` as its host would.
    pub(crate) fn call(
        &mut self,
        node: u64,
        call: impl FnOnce(&mut Swim, Mono) -> Result<(), Error>,
    ) {
        let node = NodeId(node);
        let swim = self.nodes.get_mut(&node).unwrap();
        let (before, members) = (swim.incarnation(), swim.members().count());
        call(swim, self.now).unwrap();
        assert!(
            swim.incarnation() >= before,
            "{node} went back from {before}"
        );
        let known = swim.members().count();
        let own = swim.member(node).unwrap().state;
        assert!(
            matches!(own, MemberState::Alive | MemberState::Left),
            "{node} is {own} to itself"
        );
        let events_before = self.events.len();
        self.drain(node);
        let new = self.events.iter().skip(events_before);
        let forgotten = new.filter(|(_, _, event)| matches!(event, Event::MemberForgotten { .. }));
        assert!(
            known + forgotten.count() >= members,
            "{node} forgot a member and did not say so"
        );
    }

    fn drain(&mut self, node: NodeId) {
        while let Some(output) = self.nodes.get_mut(&node).unwrap().poll_output() {
            match output {
                Output::Send { to, packet } => self.send(node, to, &packet),
                Output::Event(event) => {
                    if let Event::MemberChanged {
                        node: about,
                        incarnation,
                        ..
                    } = &event
                    {
                        let highest = self.highest.entry((node, *about)).or_default();
                        assert!(*incarnation >= *highest, "{node} let {about} fall back");
                        *highest = *incarnation;
                    }
                    if let Event::MemberForgotten { node: about, .. } = &event {
                        self.highest.remove(&(node, *about));
                    }
                    self.events.push((self.now, node, event));
                }
            }
        }
    }

    fn knows_address(&self, from: NodeId, to: NodeId) -> bool {
        let address = |observer| {
            let swim = self.nodes.get(&observer)?;
            swim.member(to).map(|member| &member.metadata)
        };
        address(from) == address(to)
    }

    fn send(&mut self, from: NodeId, to: NodeId, packet: &Bytes) {
        assert!(packet.len() <= 1_100, "a packet of {} bytes", packet.len());
        assert_ne!(from, to, "{from} talks to itself");
        let digest = packet
            .iter()
            .fold(0_u64, |sum, byte| sum.rotate_left(5) ^ u64::from(*byte));
        self.trace
            .extend([self.now.as_nanos(), from.0, to.0, digest]);
        if self.by_address && !self.knows_address(from, to) {
            return;
        }
        let copies = 1 + u64::from(self.prng.chance_ppm(self.duplicate_ppm));
        for _ in 0..copies {
            if self.prng.chance_ppm(self.loss_ppm) {
                continue;
            }
            self.stamp += 1;
            let at = self.now + self.prng.duration(self.delay.0, self.delay.1);
            self.in_flight
                .insert((at, self.stamp), (from, to, packet.clone()));
        }
    }
}
