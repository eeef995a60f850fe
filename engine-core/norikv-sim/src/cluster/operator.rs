//! The simulated operator. It moves leaders and replicas manually and replaces damaged disks,
//! concurrently with the other faults. It never requests work that the cluster does by itself.
//!
//! **Invariant: the operator requests no change that would leave a group with fewer voters than it
//! started with.** The group therefore tolerates other faults as well as before.
//!
//! Each group has at most one change in progress. If the result of a change is unknown, the next
//! change waits until the first has certainly finished. A node with new disks counts as lost until
//! every group is fully replicated again.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_node::RequestId;
use norikv_placement::{ClusterMap, MapChange, NodeRole};
use norikv_protocol::{Admin, Answer, Call};
use norikv_types::{GroupId, Mono, NodeId, Prng};

use crate::cluster::client::{CallResult, Caller};
use crate::cluster::nemesis::NemesisEvent;
use crate::cluster::plan::{Action, FaultKind};
use crate::cluster::{SimConfig, Simulation};

/// The operator's state.
#[derive(Debug)]
pub(crate) struct Operator {
    /// Whether the operator is active, which requires an operator action in the plan.
    pub(crate) enabled: bool,
    pub(crate) prng: Prng,
    /// How many nodes the visitor of the page has invited.
    pub(crate) invitations: u32,
    /// The size of the next invited node's volume, if that is small.
    pub(crate) next_volume_bytes: Option<u64>,
    /// The results of the calls that an incident waits for.
    pub(crate) results: BTreeMap<RequestId, CallResult>,
    /// Groups in which a change may be in progress, and the time by which it must have finished.
    busy: BTreeMap<GroupId, Mono>,
    /// Nodes whose recovery is not complete. Such a node has new disks, or is rebuilding a replica
    /// that may have forgotten its vote, or is lost and still has replicas to be moved elsewhere.
    pub(crate) incomplete: BTreeSet<NodeId>,
    /// Nodes that were drained and not restored since.
    drained: BTreeSet<NodeId>,
    pub(crate) counters: OperatorCounters,
}

/// Counts the completed operator actions of a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize)]
pub struct OperatorCounters {
    /// Groups whose leader was moved.
    pub transferred: u64,
    /// Groups whose replicas were changed.
    pub changed: u64,
    /// Replicas that were removed.
    pub removed: u64,
    /// Replicas that were created empty.
    pub begun: u64,
    /// Nodes that lost their disks or a vote, and vote again in all their groups.
    pub rejoined: u64,
    /// Nodes that were invited and started.
    pub joined: u64,
    /// Permanently lost nodes whose replicas have all been moved to other nodes.
    pub succeeded: u64,
}

impl OperatorCounters {
    /// Adds the counts of another run.
    pub(crate) const fn add(&mut self, other: &Self) {
        self.transferred += other.transferred;
        self.changed += other.changed;
        self.removed += other.removed;
        self.begun += other.begun;
        self.rejoined += other.rejoined;
        self.joined += other.joined;
        self.succeeded += other.succeeded;
    }
}

impl Operator {
    pub(crate) fn new(config: &SimConfig) -> Self {
        let mut faults = config.plan.iter().filter_map(|entry| entry.action.fault());
        Self {
            enabled: faults.any(FaultKind::is_operators) || config.absent_founder().is_some(),
            prng: Prng::new(config.seed ^ OPERATOR),
            invitations: 0,
            next_volume_bytes: None,
            results: BTreeMap::new(),
            busy: BTreeMap::new(),
            incomplete: BTreeSet::new(),
            drained: BTreeSet::new(),
            counters: OperatorCounters::default(),
        }
    }

    /// Whether a change of replicas may be in progress.
    pub(crate) fn is_busy(&self) -> bool {
        !self.busy.is_empty()
    }
}

impl Simulation {
    /// Performs an operator action of the plan. Returns `false` if the action is skipped.
    pub(super) fn operate(&mut self, action: &Action) -> bool {
        let ids = |nodes: &[u32]| -> Vec<NodeId> {
            let ids = nodes.iter().map(|node| NodeId(u64::from(*node)));
            ids.collect()
        };
        let group_of = |group: u32| GroupId(group % self.config.groups);
        match action {
            Action::Transfer { group, to } => {
                let group = group_of(*group);
                let to = NodeId(u64::from(*to));
                let host = self.pick_host();
                let call = Call::Admin(Admin::Transfer { group, to });
                self.send_call(Caller::Operator(group, false), host, call, None);
                true
            }
            Action::ChangeReplicas { group, add, remove } => {
                let (add, remove) = (ids(add), ids(remove));
                self.change(group_of(*group), add, remove)
            }
            Action::Drain { node, for_ms } => {
                let node = NodeId(u64::from(*node));
                let Some(host) = self.host_of(node) else {
                    return false;
                };
                self.operator.drained.insert(node);
                self.change_map(MapChange::Drain(node));
                self.nemesis_after(*for_ms, NemesisEvent::Restore { host });
                true
            }
            _ => false,
        }
    }

    /// Requests that a drained node takes replicas again, and retries until it is active.
    pub(super) fn restore(&mut self, host: usize) {
        let node = self.hosts[host].id;
        let active = |map: &ClusterMap| {
            let member = map.member(node);
            member.is_none_or(|member| member.role == NodeRole::Active)
        };
        let newest = self.newest_map();
        if newest.is_none_or(active) && !self.operator.drained.contains(&node) {
            return;
        }
        self.operator.drained.remove(&node);
        self.change_map(MapChange::Restore(node));
        self.nemesis_after(CALL_TIMEOUT_MS + GRACE_MS, NemesisEvent::Restore { host });
    }

    pub(super) fn change_map(&mut self, change: MapChange) {
        let host = self.pick_host();
        let call = Call::ChangeMap(change);
        self.send_call(Caller::Operator(GroupId::MAP, false), host, call, None);
    }

    /// Requests a replica change. Returns `false` if the change is skipped.
    fn change(&mut self, group: GroupId, add: Vec<NodeId>, remove: Vec<NodeId>) -> bool {
        if self.operator.busy.contains_key(&group)
            || !self.keeps_enough_voters(group, &add, &remove)
        {
            return false;
        }
        let over = Duration::from_millis(CALL_TIMEOUT_MS + GRACE_MS);
        self.operator.busy.insert(group, self.now + over);
        let host = self.pick_host();
        let call = Call::Admin(Admin::ChangeReplicas { group, add, remove });
        self.send_call(Caller::Operator(group, true), host, call, None);
        true
    }

    /// Handles the result of an operator call.
    pub(crate) fn on_operator_result(
        &mut self,
        group: GroupId,
        moves: bool,
        call_result: &CallResult,
    ) {
        if let CallResult::Answered(Ok(Answer::Replicas(_))) = call_result {
            if moves {
                self.operator.busy.remove(&group);
                self.operator.counters.changed += 1;
            } else {
                self.operator.counters.transferred += 1;
            }
        }
    }

    /// Replaces the disks of a node with empty ones.
    pub(super) fn replace(&mut self, host: usize, for_ms: u64) {
        self.lose_disks(host);
        let machine = &mut self.hosts[host];
        machine.replace_disks();
        machine.retired = false;
        machine.halted = false;
        self.restart_after(host, for_ms);
    }

    /// Stops a node and records that all its durable state is lost.
    pub(super) fn lose_disks(&mut self, host: usize) {
        self.stop(host, true);
        let id = self.hosts[host].id;
        self.nemesis.damaged_disks.remove(&id);
        self.nemesis.damaged_logs.remove(&id);
        self.nemesis.in_repair.retain(|(node, _)| *node != id);
        self.operator.incomplete.insert(id);
        self.invariants.lost(id);
    }

    /// Runs the operator's periodic check of the nodes.
    pub(super) fn operator_tick(&mut self) {
        let now = self.now;
        self.operator.busy.retain(|_, until| *until > now);
        self.start_invited();
        self.replace_retired();
        self.count_rejoined();
        self.nemesis_after(CHECK_INTERVAL_MS, NemesisEvent::Operator);
    }

    /// Once every group is fully replicated, counts the nodes in `incomplete` as recovered.
    pub(super) fn count_rejoined(&mut self) {
        if self
            .all_groups()
            .all(|group| self.under_replicated(group).is_none())
        {
            for node in core::mem::take(&mut self.operator.incomplete) {
                let gone = self.is_gone(node);
                let counters = &mut self.operator.counters;
                if gone {
                    counters.succeeded += 1;
                } else {
                    counters.rejoined += 1;
                }
            }
        }
    }

    /// Gives new disks, after a random delay, to nodes that lost their disks or found permanent
    /// damage on them. Such nodes already count as lost.
    fn replace_retired(&mut self) {
        for host in 0..self.hosts.len() {
            let machine = &self.hosts[host];
            let left = machine.gone || self.nemesis.left_broken.contains(&machine.id);
            if !left && machine.retired && self.operator.prng.below(8) == 0 {
                self.replace(host, CHECK_INTERVAL_MS);
            }
        }
    }

    /// Returns the reason why a group is not fully replicated, or `None` if it is.
    pub(crate) fn under_replicated(&self, group: GroupId) -> Option<String> {
        let (at, own) = self.invariants.committed_config(group)?;
        let few = own.voters().len() < self.config.replication as usize;
        if own.is_joint() || !own.learners().is_empty() || few {
            return Some(format!("{group} is left with {own:?}"));
        }
        if let Some(node) = own.voters().iter().find(|node| self.is_gone(**node)) {
            return Some(format!(
                "{node} is gone, but its replica of {group} has not been replaced"
            ));
        }
        let lacks = |node: &&NodeId| {
            !self.is_retired(**node) && !self.invariants.holds_up_to(**node, group, at)
        };
        let lacking = own.voters().iter().find(lacks);
        lacking.map(|node| format!("{node} has no replica of {group}"))
    }

    /// The data groups, followed by the group that stores the cluster map.
    pub(crate) fn all_groups(&self) -> impl Iterator<Item = GroupId> + use<> {
        (0..self.config.groups).map(GroupId).chain([GroupId::MAP])
    }

    /// Describes a node that still has a replica of `group` but is no longer a member, if any.
    pub(crate) fn stray_replica(&self, group: GroupId) -> Option<String> {
        let own = self.invariants.configuration(group)?;
        let ids = self.hosts.iter().map(|host| host.id);
        let mut up = ids.filter(|id| !self.is_retired(*id));
        let stray_replica =
            |id: &NodeId| !own.contains(*id) && self.invariants.is_present(*id, group);
        let node = up.find(stray_replica)?;
        Some(format!("{node} still has a replica of {group}"))
    }

    /// Whether the group has enough voters after the change.
    fn keeps_enough_voters(&self, group: GroupId, add: &[NodeId], remove: &[NodeId]) -> bool {
        let Some(configuration) = self.invariants.configuration(group) else {
            return false;
        };
        let mut voters: BTreeSet<NodeId> = configuration.voters().iter().copied().collect();
        if let Some(map) = self.newest_map() {
            // The planner may put a replica there before the removal is carried out.
            let is_unplanned = |node| !map.replicas(group).contains(node);
            if add.is_empty() && remove.iter().any(is_unplanned) {
                return false;
            }
            // Count the replicas as the map places them, since some may still be moving.
            let planned = map.replicas(group).iter().copied();
            let mut planned: BTreeSet<NodeId> = planned.chain(add.iter().copied()).collect();
            planned.retain(|voter| !remove.contains(voter));
            if planned.len() < self.config.replication as usize {
                return false;
            }
        }
        let before = voters.len();
        voters.extend(add);
        voters.retain(|voter| !remove.contains(voter));
        let enough = self.config.replication as usize;
        let living = voters.iter().filter(|node| !self.is_retired(**node));
        !configuration.is_joint()
            && voters.len() >= enough.min(before + 1)
            && living.count() * 2 > voters.len()
    }

    fn is_gone(&self, node: NodeId) -> bool {
        self.host_of(node).is_some_and(|host| self.hosts[host].gone)
    }

    pub(super) fn is_retired(&self, node: NodeId) -> bool {
        let host = self.host_of(node);
        host.is_none_or(|host| self.hosts[host].retired)
    }
}

/// How long the operator waits for an answer.
pub(crate) const CALL_TIMEOUT_MS: u64 = 4_000;
/// How long a change may still be in progress after the operator's timeout.
pub(crate) const GRACE_MS: u64 = 1_000;
/// The interval between the operator's checks of the nodes.
const CHECK_INTERVAL_MS: u64 = 500;
const OPERATOR: u64 = 0x4f50_4552_4154_4f52;
