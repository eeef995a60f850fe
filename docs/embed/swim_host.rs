// A host for the recipes in nori-swim.md: in-memory members and a virtual clock.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use nori_swim::{Config, Event, Input, Member, Mono, NodeId, Output, Swim};

pub struct Cluster {
    pub now: Mono,
    pub members: BTreeMap<NodeId, Swim>,
    /// Packets from and to these members are lost.
    pub cut_off: BTreeSet<NodeId>,
    /// Every event, with the member that reported it.
    pub events: Vec<(NodeId, Event)>,
}

impl Cluster {
    /// Members 1, 2 and 3 of cluster 7, which know each other.
    pub fn of_three() -> Self {
        let mut cluster = Self {
            now: Mono::ZERO,
            members: BTreeMap::new(),
            cut_off: BTreeSet::new(),
            events: Vec::new(),
        };
        for id in 1..=3 {
            cluster.start(Config::new(NodeId(id), 7, id));
        }
        cluster.run(5);
        cluster
    }

    /// Starts or restarts a member, which joins through member 1.
    pub fn start(&mut self, config: Config) {
        let id = config.id;
        let swim = Swim::new(config, self.now).expect("the settings are valid");
        self.members.insert(id, swim);
        let seeds = vec![NodeId(1)];
        self.input(id, Input::Join { seeds });
    }

    /// Advances the clock, and fires the timers that are due.
    pub fn run(&mut self, seconds: u32) {
        for _ in 0..seconds * 100 {
            self.now += Duration::from_millis(10);
            for id in Vec::from_iter(self.members.keys().copied()) {
                let due = self.members[&id].poll_timeout();
                if due.is_some_and(|due| due <= self.now) {
                    self.input(id, Input::Timeout);
                }
            }
        }
    }

    /// Feeds one input, and delivers all packets that result from it.
    pub fn input(&mut self, id: NodeId, input: Input) {
        let mut queue = VecDeque::from([(id, input)]);
        while let Some((from, input)) = queue.pop_front() {
            let Some(swim) = self.members.get_mut(&from) else {
                continue;
            };
            let taken = swim.handle_input(self.now, input);
            taken.expect("a member that left neither joins nor leaves again");
            while let Some(output) = swim.poll_output() {
                match output {
                    Output::Send { to, packet: bytes } => {
                        if !self.cut_off.contains(&from) && !self.cut_off.contains(&to) {
                            queue.push_back((to, Input::Packet { from, bytes }));
                        }
                    }
                    Output::Event(event) => self.events.push((from, event)),
                }
            }
        }
    }

    /// Member 1's record of `node`.
    pub fn record_of(&self, node: NodeId) -> &Member {
        let known = self.members[&NodeId(1)].member(node);
        known.expect("member 1 knows it")
    }
}
