//! Changes of the map.
//!
//! **Invariant: a change applies to the newest map or fails.** A task reads the map, changes it,
//! and stores it by compare-and-set. The later of two concurrent changes reads the map again.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::format;
use core::time::Duration;

use bytes::Bytes;
use norikv_placement::{ClusterMap, MapChange};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono, Version};

use super::context::metrics::CallKind;
use super::ids::MapTaskId;
use super::map;
use super::requests::{Client, NewRequest};
use crate::node::Node;
use crate::wire::Work;
use crate::{Answer, Command, Consistency, Expect, Failure, Operation, RequestId};

/// The pending reads and changes of the map.
#[derive(Debug, Default)]
pub(crate) struct MapTasks {
    next: u64,
    by_id: BTreeMap<MapTaskId, MapTask>,
    /// The applied index of the map's group when the map was last looked up here.
    pub(crate) seen: LogIndex,
}

#[derive(Debug)]
struct MapTask {
    goal: MapGoal,
    requester: Requester,
    started: Mono,
    deadline: Mono,
    /// How many times a map was proposed.
    attempts: u32,
    /// The map that is being stored.
    proposed: Option<Box<ClusterMap>>,
}

/// What a task is to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MapGoal {
    /// Look up the map in the replica here.
    Look,
    /// Make this change.
    Change(MapChange),
    /// Make the planner's changes, as the leader of the map's group.
    Plan,
    /// Store the first map.
    Found(Box<ClusterMap>),
}

/// The receiver of a task's result.
#[derive(Debug)]
pub(crate) enum Requester {
    Internal,
    /// The host's caller.
    Host(RequestId),
    /// The host's caller. It is answered once the group matches the changed map.
    Admin(RequestId, GroupId, Work),
}

impl Node {
    /// Starts a client's change of the map.
    pub(crate) fn change_map(&mut self, request: RequestId, change: MapChange, deadline: Mono) {
        if !self.cx.config.directory.has_map() {
            let failure = map::no_map(&self.cx, &self.founding);
            return self
                .cx
                .reply_to_host(request, CallKind::Admin, self.cx.now, Err(failure));
        }
        if let Err(failure) = self.check_map_change(&change) {
            return self
                .cx
                .reply_to_host(request, CallKind::Admin, self.cx.now, Err(failure));
        }
        self.start_map_task(MapGoal::Change(change), Requester::Host(request), deadline);
    }

    /// Records an operator's move of replicas or of the leader in the map.
    pub(crate) fn place_by_hand(
        &mut self,
        request: RequestId,
        group: GroupId,
        work: Work,
        deadline: Mono,
    ) {
        let change = match &work {
            Work::Transfer { to } => MapChange::Lead { group, node: *to },
            Work::Change { add, remove } => MapChange::Place {
                group,
                add: add.clone(),
                remove: remove.clone(),
            },
            _ => return,
        };
        let requester = Requester::Admin(request, group, work);
        self.start_map_task(MapGoal::Change(change), requester, deadline);
    }

    /// Begins a task of the node itself, unless the same one is under way.
    pub(crate) fn start_map_task_once(&mut self, goal: MapGoal) {
        let mut tasks = self.map_tasks.by_id.values();
        if !tasks.any(|task| task.goal == goal && matches!(task.requester, Requester::Internal)) {
            self.start_map_task(goal, Requester::Internal, self.cx.now + MAP_TIMEOUT);
        }
    }

    pub(crate) fn start_map_task(&mut self, goal: MapGoal, requester: Requester, deadline: Mono) {
        let tasks = &mut self.map_tasks;
        tasks.next += 1;
        let id = MapTaskId(tasks.next);
        let task = MapTask {
            goal,
            requester,
            started: self.cx.now,
            deadline,
            attempts: 0,
            proposed: None,
        };
        tasks.by_id.insert(id, task);
        self.read_map(id);
    }

    fn read_map(&mut self, id: MapTaskId) {
        let Some(task) = self.map_tasks.by_id.get_mut(&id) else {
            return;
        };
        task.proposed = None;
        let deadline = task.deadline;
        let consistency = match task.goal {
            // A replica that replays its log passes through old maps, whose access rules are revoked.
            MapGoal::Look if self.map.get().is_some() => Consistency::StaleOk,
            _ => Consistency::Linearizable,
        };
        let key = Bytes::from_static(MAP_KEY);
        let work = Work::Get { key, consistency };
        self.start(NewRequest::new(
            GroupId::MAP,
            work,
            Client::Map(id),
            deadline,
        ));
    }

    /// The map's group answered.
    pub(crate) fn handle_map_answer(&mut self, id: MapTaskId, result: Result<Answer, Failure>) {
        let Some(task) = self.map_tasks.by_id.get_mut(&id) else {
            return;
        };
        match (result, task.proposed.take()) {
            (Ok(Answer::Written { .. }), Some(map)) => self.end_map_task(id, Ok(*map)),
            (Ok(Answer::Value { value, version, .. }), _) => {
                self.handle_map_value(id, &value, version);
            }
            (Ok(Answer::Absent), _) => {
                if let MapGoal::Found(map) = &task.goal {
                    let map = map.clone();
                    self.propose_map(id, map, Expect::Absent);
                } else if let (MapGoal::Change(MapChange::GiveUp(_)), Some(copy)) =
                    (&task.goal, self.map.get())
                {
                    // The map's group lost every replica and is empty now. This node's copy becomes
                    // the map.
                    let copy = copy.clone();
                    self.apply_map_goal(id, &copy, Expect::Absent);
                } else {
                    let failure = map::no_map(&self.cx, &self.founding);
                    self.end_map_task(id, Err(failure));
                }
            }
            // A concurrent change won the compare-and-set.
            (Err(failure), Some(_)) if failure.kind == ErrorKind::PreconditionFailed => {
                self.read_map(id);
            }
            (Err(failure), _) => self.end_map_task(id, Err(failure)),
            (Ok(_), _) => {
                let message = "the map's group gave an answer to something else";
                let failure = Failure::refused(ErrorKind::Internal, message);
                self.end_map_task(id, Err(failure));
            }
        }
    }

    fn handle_map_value(&mut self, id: MapTaskId, value: &Bytes, version: Version) {
        let map = match ClusterMap::try_decode(value) {
            Ok(map) => map,
            Err(error) => {
                let failure = Failure::refused(ErrorKind::Internal, format!("{error}"));
                return self.end_map_task(id, Err(failure));
            }
        };
        self.learn_map(map.clone());
        self.apply_map_goal(id, &map, Expect::Version(version));
    }

    /// Applies the task's change to `map`, and stores the result if `map` is still the newest one.
    fn apply_map_goal(&mut self, id: MapTaskId, map: &ClusterMap, expect: Expect) {
        let Some(task) = self.map_tasks.by_id.get(&id) else {
            return;
        };
        let next = match &task.goal {
            MapGoal::Look | MapGoal::Found(_) => Ok(map.clone()),
            MapGoal::Change(change) => map.change(change),
            MapGoal::Plan => Ok(self.planned(map)),
        };
        match next {
            Ok(next) if next == *map && expect != Expect::Absent => {
                self.end_map_task(id, Ok(next));
            }
            Ok(next) => self.propose_map(id, Box::new(next), expect),
            Err(refusal) => {
                let failure = Failure::refused(ErrorKind::Invalid, format!("{refusal}"));
                self.end_map_task(id, Err(failure));
            }
        }
    }

    fn propose_map(&mut self, id: MapTaskId, map: Box<ClusterMap>, expect: Expect) {
        let boot = self.cx.config.boot;
        let Some(task) = self.map_tasks.by_id.get_mut(&id) else {
            return;
        };
        task.attempts += 1;
        let operation = Operation::Put {
            key: Bytes::from_static(MAP_KEY),
            value: map.encode().into(),
            expect,
            ttl_ms: None,
        };
        task.proposed = Some(map);
        // The idempotency key makes the write safe to repeat.
        let name = [boot, id.0, u64::from(task.attempts)].map(u64::to_be_bytes);
        let command = Command::new(operation, Some(name.concat().into()));
        let work = Work::Write {
            command: command.encode(),
            repeatable: true,
        };
        let deadline = task.deadline;
        self.start(NewRequest::new(
            GroupId::MAP,
            work,
            Client::Map(id),
            deadline,
        ));
    }

    fn end_map_task(&mut self, id: MapTaskId, result: Result<ClusterMap, Failure>) {
        let Some(task) = self.map_tasks.by_id.remove(&id) else {
            return;
        };
        match &result {
            Ok(map) => self.learn_map(map.clone()),
            // Make the next poll read the map again.
            Err(_) if task.goal == MapGoal::Look => self.map_tasks.seen = LogIndex(0),
            Err(_) => {}
        }
        if let MapGoal::Change(
            MapChange::CreateToken(_) | MapChange::RevokeToken(_) | MapChange::SetAccess(_),
        ) = task.goal
        {
            // Tell the peers now: until then they refuse a new token and accept a revoked one.
            self.map.broadcast(&mut self.cx);
        }
        match (task.requester, result) {
            (Requester::Internal, _) => {}
            (Requester::Host(request), result) => {
                let result = result.map(|map| Answer::Map(Box::new(map)));
                self.cx
                    .reply_to_host(request, CallKind::Admin, task.started, result);
            }
            (Requester::Admin(request, group, work), Ok(_)) => {
                let client = Client::Host(request, CallKind::Admin);
                self.start(NewRequest::new(group, work, client, task.deadline));
            }
            (Requester::Admin(request, ..), Err(failure)) => {
                self.cx
                    .reply_to_host(request, CallKind::Admin, task.started, Err(failure));
            }
        }
    }
}

/// The timeout of the node's own reads and changes of the map.
pub(crate) const MAP_TIMEOUT: Duration = Duration::from_secs(5);
/// The key that holds the map, in the map's group.
const MAP_KEY: &[u8] = b"map";
