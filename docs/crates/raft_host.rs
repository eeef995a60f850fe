// A host for the recipes in nori-raft.md: replicas in memory, a virtual clock, no lost messages.
// It keeps the whole log, so it needs no snapshots.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use nori_raft::{
    Bytes, Config, Entry, HardState, Input, Mono, NodeId, Output, Payload, Raft, Restored, Role,
};

/// A replica, its disk and its state machine.
pub struct Node {
    pub raft: Raft,
    pub hard_state: HardState,
    /// The entry with index `i` is at `i - 1`.
    pub log: Vec<Entry>,
    /// The commands that were applied.
    pub applied: Vec<Bytes>,
}

pub struct Group {
    pub nodes: BTreeMap<NodeId, Node>,
    now: Mono,
}

impl Group {
    /// Starts nodes 1, 2 and 3. Returns the group, its leader and a follower.
    pub fn of_three() -> (Self, NodeId, NodeId) {
        let ids = [1, 2, 3].map(NodeId);
        let mut group = Self {
            nodes: BTreeMap::new(),
            now: Mono::ZERO,
        };
        for id in ids {
            group.start(Config::new(id, ids, id.0), Restored::fresh());
        }
        group.run_for_a_second();
        let find = |role| {
            ids.into_iter()
                .find(|id| group.nodes[id].raft.role() == role)
        };
        let leader = find(Role::Leader).expect("one replica leads");
        let follower = find(Role::Follower).expect("the others follow");
        (group, leader, follower)
    }

    /// Starts a replica with an empty state machine.
    pub fn start(&mut self, config: Config, restored: Restored) {
        let id = config.id;
        let node = Node {
            hard_state: restored.hard_state,
            log: restored.entries.clone(),
            applied: Vec::new(),
            raft: Raft::new(config, restored, self.now).expect("settings and state are valid"),
        };
        self.nodes.insert(id, node);
    }

    /// Advances the clock, and fires the timers that are due.
    pub fn run_for_a_second(&mut self) {
        for _ in 0..1_000 {
            self.now += Duration::from_millis(1);
            for id in Vec::from_iter(self.nodes.keys().copied()) {
                let due = self.nodes[&id].raft.poll_timeout();
                if due.is_some_and(|due| due <= self.now) {
                    self.input(id, Input::Timeout);
                }
            }
        }
    }

    /// Feeds one input and carries out all that follows. Returns the answers to requests.
    pub fn input(&mut self, id: NodeId, input: Input) -> Vec<Output> {
        let mut queue = VecDeque::from([(id, input)]);
        let mut answers = Vec::new();
        while let Some((id, input)) = queue.pop_front() {
            let Some(node) = self.nodes.get_mut(&id) else {
                continue;
            };
            let taken = node.raft.handle_input(self.now, input);
            taken.expect("host and peers keep the protocol");
            while let Some(output) = node.raft.poll_output() {
                match output {
                    Output::Send { to, message } => {
                        queue.push_back((to, Input::Receive { from: id, message }));
                    }
                    Output::Persist(persist) => {
                        node.hard_state = persist.hard_state.unwrap_or(node.hard_state);
                        if let Some(first) = persist.entries.first() {
                            node.log.truncate(first.index.0 as usize - 1);
                            node.log.extend_from_slice(&persist.entries);
                        }
                        // A real host syncs here.
                        queue.push_back((id, Input::Durable(persist.write)));
                    }
                    Output::Apply { entries } => {
                        for entry in &entries {
                            if let Payload::Command(command) = &entry.payload {
                                node.applied.push(command.clone());
                            }
                            queue.push_back((id, Input::Applied(entry.index)));
                        }
                    }
                    Output::FetchEntries { reader, from, .. } => {
                        // One entry is enough. A real host reads up to `up_to` or `bytes_max`.
                        let entry = node.log.get(from.0 as usize - 1);
                        let fetched = Input::EntriesFetched {
                            reader,
                            from,
                            entries: entry.map(|entry| vec![entry.clone()].into()),
                        };
                        queue.push_back((id, fetched));
                    }
                    Output::Event(_) => {}
                    answer => answers.push(answer),
                }
            }
        }
        answers
    }
}
