//! Changes of the map.
//!
//! **Invariant: a change applies to the newest map or fails.** A task reads the map, changes it,
//! and stores it by compare-and-set. The later of two concurrent changes reads the map again.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::string::{String, ToString};
use core::time::Duration;

use bytes::Bytes;
use norikv_placement::{ClusterMap, Leaders, MapChange};
use norikv_protocol::{Call, Consistency, Expect, Failure, Response};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono};

use crate::RequestId;
use crate::base::context::Context;
use crate::base::context::metrics::CallKind;
use crate::base::ids::MapTaskId;
use crate::command::{Command, Operation};
use crate::membership::bootstrap::Bootstrap;
use crate::membership::liveness::Liveness;
use crate::membership::map::{MapCopy, no_map};
use crate::membership::recovery;
use crate::replicas::LocalReplicas;
use crate::serving::requests::{Client, PendingRequest};
use crate::wire::Work;

/// The pending reads and changes of the map.
#[derive(Debug, Default)]
pub(crate) struct MapTasks {
    next: u64,
    by_id: BTreeMap<MapTaskId, MapTask>,
    /// The applied index of the map's group when the map was last looked up here.
    seen: LogIndex,
    must_republish: bool,
}

/// The next thing to do for a task.
#[derive(Debug)]
#[must_use]
pub(crate) enum TaskStep {
    /// Start this request to the map's group.
    Request(PendingRequest),
    /// Learn this stored map and its preference, then apply the task's goal to it. A write of the
    /// result has this condition.
    Apply(ClusterMap, Leaders, Expect),
    /// End the task.
    End(Result<ClusterMap, Failure>),
}

/// A read or a change of the map.
#[derive(Debug)]
pub(crate) struct MapTask {
    goal: MapGoal,
    requester: Requester,
    started: Mono,
    deadline: Mono,
    /// How many times a map was proposed.
    attempts: u32,
    /// The map that is being stored.
    proposed: Option<Box<ClusterMap>>,
    /// The preference that is stored with the map. Every write of the map carries it on.
    leaders: Leaders,
}

/// What a task is to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MapGoal {
    /// Look up the map in the replica here.
    Lookup,
    /// Make this change.
    Change(MapChange),
    /// Store this preference with the map.
    Prefer(Leaders),
    /// Make the planner's changes, as the leader of the map's group.
    Plan,
    /// Store the first map.
    Found(Box<ClusterMap>),
    /// Store the map under a new revision, so that every node replaces its copy.
    Republish,
}

/// The receiver of a task's result.
#[derive(Debug)]
pub(crate) enum Requester {
    Internal,
    /// The host's caller.
    Host(RequestId),
    /// The host's caller. It is answered once the group matches the changed map.
    Admin(RequestId, GroupId, Work),
    /// The host's caller, which gets the preference for leaders in place of the map.
    Leaders(RequestId),
}

/// The task for a client's call that changes the map, or concerns the preference for leaders.
pub(crate) fn of_client(
    cx: &Context,
    (bootstrap, liveness): (&Bootstrap, &Liveness),
    request: RequestId,
    call: Call,
) -> Result<(MapGoal, Requester), Failure> {
    if !cx.config.directory.has_map() {
        return Err(no_map(cx, bootstrap));
    }
    Ok(match call {
        Call::ChangeMap(change) => {
            recovery::check_map_change(cx, liveness, &change)?;
            (MapGoal::Change(change), Requester::Host(request))
        }
        Call::SetLeaders(leaders) => (MapGoal::Prefer(leaders), Requester::Leaders(request)),
        Call::Leaders => (MapGoal::Lookup, Requester::Leaders(request)),
        call @ (Call::Put(_)
        | Call::Delete(_)
        | Call::Increment(_)
        | Call::DeleteRange(_)
        | Call::Count(_)
        | Call::Get(_)
        | Call::Scan(_)
        | Call::SnapshotScan(_)
        | Call::SnapshotLease(_)
        | Call::ScanShards(_)
        | Call::Watch(_)
        | Call::Admin(_)
        | Call::Map
        | Call::Execute(_)
        | Call::Cut(_)
        | Call::Turn(_)
        | Call::GetGroup(_)
        | Call::Namespace(_)
        | Call::ListNamespaces(_)
        | Call::Branches(_)
        | Call::StartBranch(_)) => unreachable!("{call:?} is no task of the map"),
    })
}

impl MapGoal {
    /// The goal that records an operator's move of replicas or of the leader in the map.
    pub(crate) fn of_operator(group: GroupId, work: &Work) -> Self {
        Self::Change(match work {
            Work::Transfer { to } => MapChange::Lead { group, node: *to },
            Work::Change { add, remove } => MapChange::Place {
                group,
                add: add.clone(),
                remove: remove.clone(),
            },
            Work::Write { .. }
            | Work::Get { .. }
            | Work::Scan { .. }
            | Work::Watch { .. }
            | Work::ScanShards { .. }
            | Work::List { .. }
            | Work::Count { .. }
            | Work::WatchWithExpiries { .. }
            | Work::ScanGroups(_)
            | Work::Coordinate { .. }
            | Work::Resolve(_)
            | Work::Cut(_)
            | Work::Position { .. }
            | Work::CatchUp(_)
            | Work::Turn(_)
            | Work::GetGroup { .. }
            | Work::Namespace(_)
            | Work::Branches
            | Work::ListUnlocked(_)
            | Work::Visit(_)
            | Work::PausedAttempt(_)
            | Work::Timers { .. }
            | Work::Confirm(_)
            | Work::ConfirmGroups(_)
            | Work::ReadGroups(_)
            | Work::Reserve => unreachable!("an operator moves replicas or the leader"),
        })
    }
}

impl MapTask {
    /// Whether it changes the clients' access rules.
    pub(crate) const fn changes_access(&self) -> bool {
        matches!(
            self.goal,
            MapGoal::Change(
                MapChange::CreateToken(_)
                    | MapChange::RevokeToken(_)
                    | MapChange::SetAccess(_)
                    | MapChange::AddClientCas(_)
                    | MapChange::RemoveClientCas(_)
                    | MapChange::LimitRate(_)
            )
        )
    }

    /// Answers the requester of an ended task, or returns the request that will.
    pub(crate) fn respond(
        self,
        cx: &mut Context,
        result: Result<ClusterMap, Failure>,
    ) -> Option<PendingRequest> {
        let (request, result) = match self.requester {
            Requester::Internal => return None,
            Requester::Admin(request, group, work) if result.is_ok() => {
                let client = Client::Host(request, CallKind::Admin);
                return Some(PendingRequest::new(group, work, client, self.deadline));
            }
            Requester::Host(request) | Requester::Admin(request, ..) => {
                (request, result.map(|map| Response::Map(Box::new(map))))
            }
            Requester::Leaders(request) => {
                (request, result.map(|_| Response::Leaders(self.leaders)))
            }
        };
        cx.reply_to_host(request, CallKind::Admin, self.started, result);
        None
    }
}

impl MapTasks {
    /// Registers a task. Returns its first request.
    pub(crate) fn insert(
        &mut self,
        cx: &Context,
        map: &MapCopy,
        goal: MapGoal,
        requester: Requester,
        deadline: Mono,
    ) -> PendingRequest {
        let task = MapTask {
            goal,
            requester,
            started: cx.now,
            deadline,
            attempts: 0,
            proposed: None,
            leaders: Leaders::Spread,
        };
        self.next += 1;
        let id = MapTaskId(self.next);
        let request = read_map(map, id, &task);
        self.by_id.insert(id, task);
        request
    }

    /// After a rebuild of the map's group, nodes may hold copies of the wrong map with the right revision.
    pub(crate) fn note_discard(&mut self, group: GroupId) {
        self.must_republish |= group == GroupId::MAP;
    }

    /// The task that this node should start. It looks the map up when its replica has applied new entries.
    pub(crate) fn take_due_goal(&mut self, replicas: &LocalReplicas) -> Option<MapGoal> {
        if core::mem::take(&mut self.must_republish) {
            return Some(MapGoal::Republish);
        }
        let applied = replicas.get(GroupId::MAP)?.applied.index;
        (core::mem::replace(&mut self.seen, applied) != applied).then_some(MapGoal::Lookup)
    }

    /// The map's group answered.
    pub(crate) fn handle_response(
        &mut self,
        cx: &Context,
        bootstrap: &Bootstrap,
        map: &MapCopy,
        id: MapTaskId,
        result: Result<Response, Failure>,
    ) -> Option<TaskStep> {
        let task = self.by_id.get_mut(&id)?;
        let fail =
            |message: String| TaskStep::End(Err(Failure::rejected(ErrorKind::Internal, message)));
        Some(match (result, task.proposed.take()) {
            (Ok(Response::Written { .. }), Some(proposed)) => TaskStep::End(Ok(*proposed)),
            (Ok(Response::Value { value, version, .. }), _) => {
                match ClusterMap::try_decode_with(&value) {
                    Ok((stored, leaders)) => {
                        task.leaders.clone_from(&leaders);
                        // The group is behind this node's copy if its logs were discarded. Nobody
                        // would adopt a change of that older map. If the copy is newer only because
                        // of a concurrent change, the condition fails and the task reads again.
                        let newest = match map.get() {
                            Some(copy)
                                if copy.revision > stored.revision
                                    && task.goal != MapGoal::Lookup =>
                            {
                                copy.clone()
                            }
                            _ => stored,
                        };
                        TaskStep::Apply(newest, leaders, Expect::Version(version))
                    }
                    Err(error) => fail(error.to_string()),
                }
            }
            (Ok(Response::Absent), _) => match (&task.goal, map.get()) {
                (MapGoal::Found(first), _) => {
                    let first = first.clone();
                    TaskStep::Request(propose_map(cx, id, task, first, Expect::Absent))
                }
                // The map's group lost every replica, or every log, and is empty now. This node's
                // copy becomes the map.
                (MapGoal::Change(_) | MapGoal::Prefer(_) | MapGoal::Plan, Some(copy)) => {
                    TaskStep::Apply(copy.clone(), task.leaders.clone(), Expect::Absent)
                }
                _ => TaskStep::End(Err(no_map(cx, bootstrap))),
            },
            // A concurrent change won the compare-and-set.
            (Err(failure), Some(_)) if failure.kind == ErrorKind::PreconditionFailed => {
                TaskStep::Request(read_map(map, id, task))
            }
            (Err(failure), _) => TaskStep::End(Err(failure)),
            (Ok(_), _) => fail("unexpected response from the map's group".into()),
        })
    }

    /// Applies the task's change to `stored`, and proposes the result. `plan` makes the planner's
    /// changes.
    pub(crate) fn apply_goal(
        &mut self,
        cx: &Context,
        id: MapTaskId,
        stored: &ClusterMap,
        expect: Expect,
        plan: impl FnOnce(&ClusterMap) -> ClusterMap,
    ) -> Option<TaskStep> {
        let task = self.by_id.get_mut(&id)?;
        let mut must_write = expect == Expect::Absent;
        let next = match &task.goal {
            MapGoal::Lookup | MapGoal::Found(_) => Ok(stored.clone()),
            MapGoal::Change(change) => stored.change(change),
            MapGoal::Prefer(leaders) => {
                must_write |= core::mem::replace(&mut task.leaders, leaders.clone()) != *leaders;
                leaders.check(stored).map(|()| stored.clone())
            }
            MapGoal::Plan => Ok(plan(stored)),
            MapGoal::Republish => {
                let mut next = stored.clone();
                next.revision += 1;
                Ok(next)
            }
        };
        Some(match next {
            Ok(next) if next == *stored && !must_write => TaskStep::End(Ok(next)),
            Ok(next) => TaskStep::Request(propose_map(cx, id, task, Box::new(next), expect)),
            Err(rejection) => TaskStep::End(Err(Failure::rejected(
                ErrorKind::Invalid,
                rejection.to_string(),
            ))),
        })
    }

    /// Removes a task that has ended.
    pub(crate) fn remove(&mut self, id: MapTaskId, has_failed: bool) -> Option<MapTask> {
        let task = self.by_id.remove(&id)?;
        if has_failed && task.goal == MapGoal::Lookup {
            // Make the next poll read the map again.
            self.seen = LogIndex(0);
        }
        self.must_republish |= has_failed && task.goal == MapGoal::Republish;
        Some(task)
    }

    /// Whether `goal` is a change that the node itself is making already.
    pub(crate) fn is_redundant(&self, goal: &MapGoal) -> bool {
        let mut tasks = self.by_id.values();
        matches!(goal, MapGoal::Change(_) | MapGoal::Plan)
            && tasks.any(|task| task.goal == *goal && matches!(task.requester, Requester::Internal))
    }
}

fn read_map(map: &MapCopy, id: MapTaskId, task: &MapTask) -> PendingRequest {
    let consistency = match task.goal {
        // A replica that replays its log passes through old maps, whose access rules are revoked.
        MapGoal::Lookup if map.get().is_some() => Consistency::StaleOk,
        MapGoal::Lookup
        | MapGoal::Change(_)
        | MapGoal::Prefer(_)
        | MapGoal::Plan
        | MapGoal::Found(_)
        | MapGoal::Republish => Consistency::Linearizable,
    };
    let key = Bytes::from_static(MAP_KEY);
    let work = Work::Get { key, consistency };
    PendingRequest::new(GroupId::MAP, work, Client::Map(id), task.deadline)
}

fn propose_map(
    cx: &Context,
    id: MapTaskId,
    task: &mut MapTask,
    next: Box<ClusterMap>,
    expect: Expect,
) -> PendingRequest {
    task.attempts += 1;
    let operation = Operation::Put {
        key: Bytes::from_static(MAP_KEY),
        value: next.encode_with(&task.leaders).into(),
        expect,
        ttl_ms: None,
    };
    task.proposed = Some(next);
    // The idempotency key makes the write safe to repeat.
    let key = [cx.config.boot, id.0, u64::from(task.attempts)].map(u64::to_be_bytes);
    let command = Command::new(operation, Some(key.concat().into())).encode();
    let work = Work::Write {
        command,
        repeatable: true,
    };
    PendingRequest::new(GroupId::MAP, work, Client::Map(id), task.deadline)
}

/// The timeout of the node's own reads and changes of the map.
pub(crate) const MAP_TIMEOUT: Duration = Duration::from_secs(5);
/// The key that holds the map, in the map's group.
const MAP_KEY: &[u8] = b"map";
