//! Changes of a group's replicas and of its leader.
//!
//! **Invariant: each step depends only on the current configuration, never on earlier steps**, so a
//! change that was interrupted or lost its leader can simply be requested again. A learner becomes
//! a voter only after it has everything up to the configuration that made it a learner, and almost
//! everything after that.

pub(crate) mod placing;

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::time::Duration;

use nori_raft::{self as raft, Change, MembershipChange, PeerState};
use norikv_placement::ClusterMap;
use norikv_types::{ErrorKind, GroupId, NodeId};

use super::context::metrics::CallKind;
use super::ids::PendingId;
use super::replicas::LocalReplica;
use super::requests::{Action, Client, NewRequest, Stage};
use crate::node::Node;
use crate::wire::Work;
use crate::{Admin, Answer, Failure, RequestId};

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
    HandOver(NodeId),
}

impl Node {
    pub(crate) fn handle_admin(
        &mut self,
        request: RequestId,
        admin: Admin,
        deadline: norikv_types::Mono,
    ) {
        let kind = CallKind::Admin;
        let (group, work) = match admin {
            Admin::ChangeReplicas { group, add, remove } => (group, Work::Change { add, remove }),
            Admin::Transfer { group, to } => (group, Work::Transfer { to }),
            Admin::Flush { group } => {
                let begun = self.replicas.flush_for_client(&mut self.cx, group);
                return self.cx.reply_to_host(request, kind, self.cx.now, begun);
            }
            Admin::Recover {
                group,
                recovery,
                empty,
            } => return self.recover(request, group, recovery, empty, deadline),
        };
        if let Err(failure) = self.check_admin(group, &work) {
            return self
                .cx
                .reply_to_host(request, kind, self.cx.now, Err(failure));
        }
        if self.map.get().is_some() {
            return self.place_by_hand(request, group, work, deadline);
        }
        self.start(NewRequest::new(
            group,
            work,
            Client::Host(request, kind),
            deadline,
        ));
    }

    fn check_admin(&self, group: GroupId, work: &Work) -> Result<(), Failure> {
        let refuse = |message| Err(Failure::refused(ErrorKind::Invalid, message));
        if group.0 >= self.cx.router.groups() {
            let groups = self.cx.router.groups();
            return refuse(format!(
                "there is no {group}; the cluster has {groups} groups"
            ));
        }
        let named: Vec<NodeId> = match work {
            Work::Change { add, remove } => {
                if let Some(both) = add.iter().find(|node| remove.contains(node)) {
                    return refuse(format!("{both} is both added and removed"));
                }
                if add.is_empty() && remove.is_empty() {
                    return refuse(String::from("nothing is added or removed"));
                }
                add.clone()
            }
            Work::Transfer { to } => vec![*to],
            _ => Vec::new(),
        };
        match named.iter().find(|node| !self.map.nodes().contains(node)) {
            Some(stranger) => refuse(format!("{stranger} is no node of this cluster")),
            None => Ok(()),
        }
    }

    /// Takes the next step of a change at the leader, or waits for the one under way.
    pub(crate) fn advance_change(&mut self, id: PendingId) {
        let Some(pending) = self.requests.table().get(id) else {
            return;
        };
        let group = pending.group;
        let Some(replica) = self.replicas.get(group) else {
            return self.advance(id, Action::Retry);
        };
        let leader = replica.raft.leader();
        if leader != Some(self.cx.config.id) {
            return match &pending.work {
                // Do not forward the transfer: it could take leadership from a node that has become
                // the leader in the meantime.
                Work::Transfer { to } if leader == Some(*to) => {
                    let replicas = replica.members();
                    self.finish(id, Ok(Answer::Replicas(replicas)));
                }
                Work::Transfer { .. } if leader.is_none() => {
                    self.requests.table_mut().set_stage(id, Stage::Changing);
                    self.requests
                        .table_mut()
                        .set_timer(self.cx.now + POLL_INTERVAL, id);
                }
                // Raft has stepped down since its last event.
                _ if replica.leads() => self.advance(id, Action::RetryLater),
                _ => self.advance(id, Action::Retry),
            };
        }
        let own = pending.client == Client::Internal;
        let poll_interval = if own {
            POLL_INTERVAL * 10
        } else {
            POLL_INTERVAL
        };
        let step = match &pending.work {
            Work::Change { .. } if pending.client == Client::Placing => {
                self.next_placement(replica)
            }
            Work::Change { add, .. } if own => self.next_promotion(replica, add),
            Work::Change { add, remove } => match next_step(replica, add, remove) {
                Step::Propose(_) if self.map.get().is_some() => {
                    Step::Wait(String::from("the group's leader is about to begin"))
                }
                step => step,
            },
            Work::Transfer { to } if *to == self.cx.config.id => Step::Done,
            Work::Transfer { to }
                if self.map.get().is_some_and(|map| !leads_by(map, group, *to)) =>
            {
                Step::Wait(String::from("the group's leader is about to hear of it"))
            }
            Work::Transfer { to } => Step::HandOver(*to),
            _ => return,
        };
        match step {
            Step::Done => {
                let replicas = replica.members();
                self.finish(id, Ok(Answer::Replicas(replicas)));
            }
            Step::Wait(how_far) => {
                self.requests.table_mut().set_stage(id, Stage::Changing);
                self.requests.table_mut().set_progress(id, how_far);
                self.requests
                    .table_mut()
                    .set_timer(self.cx.now + poll_interval, id);
            }
            Step::Propose(change) => {
                self.requests.table_mut().set_stage(id, Stage::Changing);
                self.requests
                    .table_mut()
                    .set_timer(self.cx.now + POLL_INTERVAL, id);
                let proposal = raft::ProposalId(id.0);
                self.replicas.input(
                    &mut self.cx,
                    group,
                    raft::Input::ChangeMembership { proposal, change },
                );
            }
            Step::HandOver(to) => {
                if pending.client == Client::Placing {
                    self.note_hand_over(group);
                }
                self.requests.table_mut().set_stage(id, Stage::Changing);
                let proposal = raft::ProposalId(id.0);
                self.replicas
                    .input(&mut self.cx, group, raft::Input::Transfer { proposal, to });
            }
        }
    }

    /// The leader makes every learner a voter once it has caught up. No learner is permanent: a
    /// node is a learner only because it lost its replica, or because an operator added it and did
    /// not wait. If there is a map, the map decides which nodes vote.
    pub(crate) fn promote_learners(&mut self, group: GroupId) {
        if self.map.get().is_some() {
            return self.place(group);
        }
        let leads = self.replicas.led(group);
        let configuration = leads.and_then(|replica| replica.raft.configuration());
        let learners = configuration.map(|own| own.learners().to_vec());
        for node in learners.unwrap_or_default() {
            self.promote(group, node);
        }
    }

    fn promote(&mut self, group: GroupId, node: NodeId) {
        let work = Work::Change {
            add: vec![node],
            remove: vec![],
        };
        if self.requests.table().has_internal(group, &work) {
            return;
        }
        let deadline = self.cx.now + FOREVER;
        self.start(NewRequest::new(group, work, Client::Internal, deadline));
    }

    /// The next step in promoting learners to voters. Skips nodes that an operator has since
    /// removed.
    fn next_promotion(&self, replica: &LocalReplica, nodes: &[NodeId]) -> Step {
        let own = replica.raft.configuration();
        let learns = |node: &NodeId| own.is_some_and(|own| own.is_learner(*node));
        if !nodes.iter().all(learns) {
            return Step::Done;
        }
        if self.requests.table().is_added_by_client(replica.id, nodes) {
            return Step::Wait(String::from("an operator's change has the same node"));
        }
        next_step(replica, nodes, &[])
    }

    /// Continues the changes of a group after it has applied a configuration.
    pub(crate) fn advance_changes(&mut self, group: GroupId) {
        self.promote_learners(group);
        for id in self.requests.table().changing(group) {
            self.advance_change(id);
        }
    }

    /// Raft refused a change. Another change may have made the same step, or the step has to wait.
    pub(crate) fn change_refused(&mut self, id: PendingId, reason: raft::Refusal) {
        match reason {
            raft::Refusal::BadChange(fault) => {
                let message = format!("there is no such configuration: {fault}");
                self.finish(id, Err(Failure::refused(ErrorKind::Invalid, message)));
            }
            raft::Refusal::NotLeader => self.advance(id, Action::RetryLater),
            raft::Refusal::BadTarget => {
                let message = "the node does not vote in this group";
                self.finish(id, Err(Failure::refused(ErrorKind::Invalid, message)));
            }
            raft::Refusal::TransferTimedOut => {
                let message = "the node did not take over in time; the leader leads on";
                self.finish(id, Err(Failure::refused(ErrorKind::TimedOut, message)));
            }
            raft::Refusal::Transferring => self
                .requests
                .table_mut()
                .set_timer(self.cx.now + POLL_INTERVAL, id),
            // `advance_change` has already set a timer for the next attempt.
            _ => {}
        }
    }
}

/// The next step that makes `add` voters of the group and removes `remove` from its members.
pub(crate) fn next_step(replica: &LocalReplica, add: &[NodeId], remove: &[NodeId]) -> Step {
    let Some(configuration) = replica.raft.configuration() else {
        return Step::Wait(String::from("its configuration is not known yet"));
    };
    if !replica.is_configuration_applied() || configuration.is_joint() {
        return Step::Wait(String::from("a configuration waits for its majority"));
    }
    let strangers = add.iter().filter(|node| !configuration.contains(**node));
    let learners: Vec<Change> = strangers.map(|node| Change::AddLearner(*node)).collect();
    if !learners.is_empty() {
        return Step::Propose(MembershipChange::Auto(learners));
    }
    let status = replica.raft.status();
    for node in add.iter().filter(|node| configuration.is_learner(**node)) {
        let peer = status.peers.iter().find(|peer| peer.id == *node);
        let (matched, state) = peer.map_or((norikv_types::LogIndex(0), None), |peer| {
            (peer.match_index, Some(peer.state))
        });
        let behind = status.last.index.0.saturating_sub(matched.0);
        let knows_itself = matched >= replica.bookkeeping().configuration_index;
        if !knows_itself || behind > LAG_MAX || state != Some(PeerState::Replicate) {
            let how = match state {
                Some(PeerState::Snapshot) => "gets a snapshot",
                _ => "catches up",
            };
            let last = status.last.index;
            return Step::Wait(format!(
                "{node} is a learner and {how}: {matched} of {last}"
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
fn leads_by(map: &ClusterMap, group: GroupId, node: NodeId) -> bool {
    map.replicas(group).first() == Some(&node)
}

/// How often the progress of a change is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The maximum lag, in entries, at which a learner may be promoted to voter.
const LAG_MAX: u64 = 256;
/// The deadline of internal requests: longer than any node leads.
pub(crate) const FOREVER: Duration = Duration::from_secs(100 * 365 * 86_400);
