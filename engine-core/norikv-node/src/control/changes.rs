//! Changes of a group's replicas and of its leader.
//!
//! **Invariant: each step depends only on the current configuration, never on earlier steps**, so a
//! change that was interrupted or lost its leader can simply be requested again. A learner becomes
//! a voter only after it has everything up to the configuration that made it a learner, and almost
//! everything after that. A voter is removed only while a majority of the remaining ones is live.

mod divergent;
mod placing;
mod roll_call;
mod room;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::time::Duration;

use nori_raft::{self as raft, Change, MembershipChange, PeerState};
use norikv_placement::ClusterMap;
use norikv_protocol::{Failure, Response};
use norikv_types::{ErrorKind, GroupId, Mono, NodeId, Threshold};

pub(crate) use self::room::waiting_move;
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::mismatch::Ids;
use crate::replicas::{LocalReplica, LocalReplicas};
use crate::response::WorkResult;
use crate::serving::requests::{Action, Client, PendingRequest, Requests};
use crate::wire::Work;

/// The moves and leadership transfers that this node has started by the map.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    /// The groups that are being moved.
    groups: BTreeSet<GroupId>,
    /// Groups whose leadership this node has transferred, and when a transfer may be tried again.
    transferred: BTreeMap<GroupId, Mono>,
    /// The groups that are about to remove a voter, and when their roll calls began.
    roll_calls: BTreeMap<GroupId, Mono>,
    /// This node is about to stop, and hands over every group that another node can lead.
    is_leaving: bool,
}

/// The next step of a change.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The change is complete.
    Done,
    /// Wait for the current step. The text describes its progress.
    Wait(String),
    /// Ask Raft for this membership change.
    Propose(MembershipChange),
    /// Ask Raft to make this node the leader.
    TransferLeadership(NodeId),
}

impl Changes {
    /// Takes the next step of a change at the leader, or waits for the one under way.
    pub(crate) fn advance(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        map: &MapCopy,
        requests: &mut Requests,
        id: PendingId,
    ) -> Option<Action> {
        let pending = requests.table().get(id)?;
        let (group, client) = (pending.group, pending.client);
        let Some(replica) = replicas.get(group) else {
            return Some(Action::Retry);
        };
        let done = || {
            Some(Action::Finish(Ok(WorkResult::Client(Response::Replicas(
                replica.members(),
            )))))
        };
        let (leader, poll_at) = (replica.raft.leader(), cx.now + POLL_INTERVAL);
        if leader != Some(cx.config.id) {
            return match &pending.work {
                // Do not forward the transfer: it could take leadership from a node that has become
                // the leader in the meantime.
                Work::Transfer { to } if leader == Some(*to) => done(),
                Work::Transfer { .. } if leader.is_none() => {
                    requests.wait_for_change(id, Some(poll_at), None);
                    None
                }
                // Raft has stepped down since its last event.
                _ if replica.leads() => Some(Action::RetryLater),
                Work::Write { .. }
                | Work::Get { .. }
                | Work::Scan { .. }
                | Work::Watch { .. }
                | Work::Change { .. }
                | Work::Transfer { .. }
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
                | Work::Reserve => Some(Action::Retry),
            };
        }
        let step = match &pending.work {
            _ if replicas.awaits_skip(cx, group) => Step::Wait(String::from(
                "its log is skipping the entries of lost nodes",
            )),
            Work::Change { .. } if client == Client::Placing => {
                self.next_placement(cx, replicas, liveness, map, replica)
            }
            Work::Change { add, .. } if client == Client::Internal => {
                next_promotion(cx, liveness, requests, replica, add)
            }
            Work::Change { add, remove } => match next_step(cx, liveness, replica, add, remove) {
                Step::Propose(_) if map.get().is_some() => {
                    Step::Wait(String::from("the leader has not started it yet"))
                }
                step @ (Step::Done
                | Step::Wait(_)
                | Step::Propose(_)
                | Step::TransferLeadership(_)) => step,
            },
            Work::Transfer { to } if *to == cx.config.id => Step::Done,
            Work::Transfer { to }
                if map
                    .get()
                    .is_some_and(|map| !is_planned_leader(map, group, *to)) =>
            {
                Step::Wait(String::from("the leader has not received it yet"))
            }
            Work::Transfer { to } => Step::TransferLeadership(*to),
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
            | Work::Reserve => return None,
        };
        let proposal = raft::ProposalId(id.0);
        match step {
            Step::Done => return done(),
            Step::Wait(progress) => {
                // Nobody waits for the node's own promotions.
                let intervals = if client == Client::Internal { 10 } else { 1 };
                let poll_at = cx.now + POLL_INTERVAL * intervals;
                requests.wait_for_change(id, Some(poll_at), Some(progress));
            }
            Step::Propose(change) => {
                requests.wait_for_change(id, Some(poll_at), None);
                if self.awaits_roll_call(cx, replicas, group, &change) {
                    return None;
                }
                replicas.input(
                    cx,
                    group,
                    raft::Input::ChangeMembership { proposal, change },
                );
            }
            Step::TransferLeadership(to) => {
                if client == Client::Placing {
                    self.transferred.insert(group, cx.now + TRANSFER_COOLDOWN);
                }
                requests.wait_for_change(id, None, None);
                replicas.input(cx, group, raft::Input::Transfer { proposal, to });
            }
        }
        None
    }
}

/// Rejects a change that names an unknown group or node, or contradicts itself.
pub(crate) fn check(
    cx: &Context,
    map: &MapCopy,
    group: GroupId,
    work: &Work,
) -> Result<(), Failure> {
    let reject = |message| Err(Failure::rejected(ErrorKind::Invalid, message));
    if group.0 >= cx.router.groups() {
        let (number, groups) = (group.0, cx.router.groups());
        return reject(format!(
            "there is no group {number}; the cluster has {groups} groups"
        ));
    }
    let named: Vec<NodeId> = match work {
        Work::Change { add, remove } => {
            if let Some(both) = add.iter().find(|node| remove.contains(node)) {
                return reject(format!("{both} is both added and removed"));
            }
            if add.is_empty() && remove.is_empty() {
                return reject(String::from("nothing is added or removed"));
            }
            add.clone()
        }
        Work::Transfer { to } => vec![*to],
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
        | Work::Reserve => Vec::new(),
    };
    match named.iter().find(|node| !map.nodes().contains(node)) {
        Some(unknown) => reject(format!("{unknown} is not a member of this cluster")),
        None => Ok(()),
    }
}

/// The requests that make the learners of a group that is led here voters, unless they are pending
/// already. No learner is permanent: a node is a learner only because it lost its replica, or because
/// an operator added it and did not wait.
pub(crate) fn promotions(
    cx: &Context,
    replicas: &LocalReplicas,
    requests: &Requests,
    group: GroupId,
) -> Vec<PendingRequest> {
    let members = replicas.led(group).map(LocalReplica::members);
    let promotion = |node| {
        let work = Work::Change {
            add: vec![node],
            remove: vec![],
        };
        let is_pending = requests.table().has_internal(group, &work);
        (!is_pending).then(|| PendingRequest::new(group, work, Client::Internal, cx.now + FOREVER))
    };
    members
        .unwrap_or_default()
        .learners
        .into_iter()
        .filter_map(promotion)
        .collect()
}

/// The next step in promoting learners to voters. Skips nodes that an operator has since
/// removed.
fn next_promotion(
    cx: &Context,
    liveness: &Liveness,
    requests: &Requests,
    replica: &LocalReplica,
    nodes: &[NodeId],
) -> Step {
    let own = replica.raft.configuration();
    let is_learner = |node: &NodeId| own.is_some_and(|members| members.is_learner(*node));
    if !nodes.iter().all(is_learner) {
        return Step::Done;
    }
    if requests.table().is_added_by_client(replica.id, nodes) {
        return Step::Wait(String::from("an operator is changing the same node"));
    }
    next_step(cx, liveness, replica, nodes, &[])
}

/// Raft rejected a request. If it is a change, another may have made the same step, or it has to wait.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "only a few of Raft's variants matter here"
)]
pub(crate) fn handle_rejection(
    cx: &Context,
    replicas: &mut LocalReplicas,
    requests: &mut Requests,
    id: PendingId,
    reason: raft::Refusal,
) -> Option<Action> {
    if !requests.table().get(id)?.work.is_admin() {
        return requests.handle_rejection(replicas, id, reason);
    }
    let (kind, message) = match reason {
        raft::Refusal::BadChange(fault) => (
            ErrorKind::Invalid,
            format!("invalid configuration: {fault}"),
        ),
        raft::Refusal::BadTarget => (
            ErrorKind::Invalid,
            "the node does not vote in this group".into(),
        ),
        raft::Refusal::TransferTimedOut => (
            ErrorKind::TimedOut,
            "the node did not take over in time; the leader is unchanged".into(),
        ),
        raft::Refusal::NotLeader => return Some(Action::RetryLater),
        raft::Refusal::Transferring => {
            requests.check_again(id, cx.now + POLL_INTERVAL);
            return None;
        }
        // `advance` has already set a timer for the next attempt.
        _ => return None,
    };
    Some(Action::reject(kind, message))
}

/// The next step that makes `add` voters of the group and removes `remove` from its members.
pub(crate) fn next_step(
    cx: &Context,
    liveness: &Liveness,
    replica: &LocalReplica,
    add: &[NodeId],
    remove: &[NodeId],
) -> Step {
    let Some(configuration) = replica.raft.configuration() else {
        return Step::Wait(String::from("its configuration is not known yet"));
    };
    if !replica.is_configuration_applied() || configuration.is_joint() {
        return Step::Wait(String::from("a configuration is not committed yet"));
    }
    let absent = add.iter().filter(|node| !configuration.contains(**node));
    let learners: Vec<Change> = absent.map(|node| Change::AddLearner(*node)).collect();
    if !learners.is_empty() {
        return Step::Propose(MembershipChange::Auto(learners));
    }
    let status = replica.raft.status();
    for node in add.iter().filter(|node| configuration.is_learner(**node)) {
        let peer = status.peers.iter().find(|peer| peer.id == *node);
        let (matched, state) = peer.map_or((norikv_types::LogIndex(0), None), |peer| {
            (peer.match_index, Some(peer.state))
        });
        let lag = status.last.index.0.saturating_sub(matched.0);
        let can_vote = matched
            >= replica
                .bookkeeping()
                .promotion_index()
                .min(status.last.index);
        if !can_vote || lag > LAG_MAX.get() || state != Some(PeerState::Replicate) {
            let how = match state {
                Some(PeerState::Snapshot) => "is receiving a snapshot",
                _ => "is catching up",
            };
            let last = status.last.index;
            return Step::Wait(format!(
                "{node} is a learner and {how}: {matched} of {last}"
            ));
        }
    }
    let removes_voter = remove.iter().any(|node| configuration.is_voter(*node));
    #[cfg(feature = "mutants")]
    let removes_voter = removes_voter && !mutants::removes_live_voter();
    if removes_voter {
        let voters = configuration.voters().iter().chain(add).copied();
        let voters: BTreeSet<NodeId> = voters.filter(|node| !remove.contains(node)).collect();
        // A node may be back with an empty disk, so it must also have accepted entries since.
        let lags = |node: NodeId| {
            let mut peers = status.peers.iter();
            peers.any(|peer| peer.id == node && peer.state != PeerState::Replicate)
        };
        let away = voters
            .iter()
            .filter(|node| !liveness.is_live(cx, **node) || lags(**node));
        let away: Vec<NodeId> = away.copied().collect();
        if !away.is_empty() && away.len() * 2 >= voters.len() {
            return Step::Wait(format!(
                "the remaining voters would have no majority until these nodes are back: {}",
                Ids(&away)
            ));
        }
    }
    let promoted = add
        .iter()
        .filter(|node| !configuration.voters().contains(node))
        .map(|node| Change::AddVoter(*node));
    let removed = remove
        .iter()
        .filter(|node| configuration.contains(**node))
        .map(|node| Change::Remove(*node));
    let changes: Vec<Change> = promoted.chain(removed).collect();
    if changes.is_empty() {
        Step::Done
    } else {
        Step::Propose(MembershipChange::Auto(changes))
    }
}

/// Whether the map names `node` as the group's leader.
fn is_planned_leader(map: &ClusterMap, group: GroupId, node: NodeId) -> bool {
    map.replicas(group).first() == Some(&node)
}

/// How often the progress of a change is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The maximum lag, in entries, at which a learner may be promoted to voter.
const LAG_MAX: Threshold<u64> = Threshold::new("node_promotion_lag", 256);
/// The deadline of internal requests: longer than any node leads.
pub(crate) const FOREVER: Duration = Duration::from_secs(100 * 365 * 86_400);
/// The shortest time between two leadership transfers of a group. Writes wait during a transfer.
const TRANSFER_COOLDOWN: Duration = Duration::from_secs(5);
