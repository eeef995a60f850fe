//! Serves a request at the local replica, or picks the node to which it is forwarded.
//!
//! | the local replica | a stale read | a follower read | a linearizable read | anything else |
//! |---|---|---|---|---|
//! | leads | is looked up | gets a read index | gets a read index | is served here |
//! | knows the leader | is looked up | joins a term round | joins a term round | is forwarded |
//! | is corrupt or divergent, is no voter, or has failed a round | is looked up | gets a read index | is forwarded | is forwarded |
//! | knows no leader | is looked up | is parked | is parked | is parked |
//! | lags, or its disk is stalled | is looked up; a feed's poll is forwarded | is forwarded | is forwarded | is forwarded |
//! | is catching up | finds a replica | as above | as above | as above |
//! | does not exist | finds a replica | finds a replica | finds a replica | finds a replica |
//!
//! A leader's duty is never routed elsewhere. It waits while its replica is catching up.
//!
//! The replica's role is only a hint here. Raft checks it again for each proposal and read index.

mod admitting;
mod waiting;

use alloc::vec::Vec;
use core::ops::ControlFlow::{Break, Continue};

use nori_raft as raft;
use norikv_protocol::{Consistency, MemberState};
use norikv_types::{ErrorKind, GroupId, NodeId};

use super::corruption::Detour;
use super::pending::{Client, PendingRequest, Stage};
use super::reads::read_failure;
use super::{Action, Requests};
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::base::time::offset::Offset;
use crate::command::Command;
use crate::disk::space::{self, Admission, Growth};
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::replicas::{LocalReplica, LocalReplicas};
use crate::response::WorkResult;
use crate::serving::admission::load;
use crate::wire::{ReadRole, Work};

impl Requests {
    /// `may_confirm` tells whether a term round is likely to confirm the local replica of a group.
    pub(crate) fn dispatch(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        may_confirm: impl Fn(&Context, &LocalReplicas, GroupId) -> bool,
        id: PendingId,
    ) -> Action {
        let pending = &mut self.table[id];
        // A measurement is valid only for the dispatch that directly follows it.
        let growth = pending.growth.take();
        if !matches!(pending.detour, Detour::DryRunPassed) {
            pending.detour = Detour::None;
        }
        if pending.deadline <= cx.now {
            return Action::Expire;
        }
        // The reply to a congested peer could be dropped, so do not start its request yet.
        if matches!(pending.client, Client::Peer { node, .. } if liveness.is_congested(node))
            && !pending.work.is_namespace_upkeep()
        {
            #[cfg(feature = "mutants")]
            if mutants::drops_congested_response() {
                return Action::Wait;
            }
            return self.wait_for_link(cx, id);
        }
        if matches!(pending.work, Work::Reserve) {
            return match self.admission.reserve_response(cx, pending.applicant(id)) {
                Continue(()) => Action::Finish(Ok(WorkResult::Confirmed)),
                Break(decision) => self.hold_back(id, decision),
            };
        }
        if let Work::Visit(visit) = &pending.work {
            let node = visit.node;
            return self.dispatch_visit(cx, replicas, liveness, (id, node));
        }
        let replica = replicas.get(pending.group);
        let leads = replica.is_some_and(LocalReplica::leads);
        let is_leader_duty = match pending.client {
            // Any replica may ask for a tick or release a lock, so these writes are forwarded.
            Client::Internal | Client::Placing => !pending.work.is_write(),
            Client::Namespace(task) => task.is_leader_duty(),
            Client::Sweep => true,
            Client::Host(..)
            | Client::Peer { .. }
            | Client::Scan(_)
            | Client::Coordinator(_)
            | Client::Forget
            | Client::Probe
            | Client::Cut(_)
            | Client::Round(_)
            | Client::Read(_)
            | Client::Tick
            | Client::Watch(_)
            | Client::Map(_)
            | Client::Survey => false,
        };
        if is_leader_duty && !leads {
            // The next leader starts the same request itself.
            return Action::reject(ErrorKind::NotLeader, "this node no longer leads the group");
        }
        let is_local = pending.work.is_local();
        let unless_local = |action| {
            if is_local {
                Action::Finish(Ok(WorkResult::NotServedHere))
            } else {
                action
            }
        };
        let Some(replica) = replica else {
            return unless_local(Action::FindReplica);
        };
        if replicas.awaits_skip(cx, replica.id) {
            return Action::RetryLater;
        }
        if let Work::Namespace(read) = &mut pending.work
            && !replica.has_rejoined
        {
            read.distrust_restarted_replica();
        }
        // A read goes to the leader too if it would wait for a replica that is behind, or for a stalled
        // disk. A peer that takes this node for the leader is corrected only by a reply that is in time.
        let lags = || {
            (replica.follows() && liveness.stalled_since().is_some())
                || self.admission.storage.delays_reads(cx.now, replica)
        };
        let local_consistency =
            pending
                .work
                .consistency()
                .filter(|consistency| match (consistency, &pending.work) {
                    (Consistency::Follower, _) => !replicas.is_held(replica.id) && !lags(),
                    (_, Work::Namespace(read)) if read.role == ReadRole::Poll => !lags(),
                    _ => true,
                });
        let may_join_round = |leader| {
            // A lease read costs one round trip at the leader too, and no wait for the applier here.
            let has_lease = cx.config.raft.lease_reads
                && pending.work.consistency() == Some(Consistency::Lease);
            pending.work.is_read_of_any_replica()
                && !has_lease
                && liveness.may_respond(leader)
                && may_confirm(cx, replicas, replica.id)
                && !replicas.is_corrupt(replica.id)
                // While replicas are known to differ, all clients read the leader's copy.
                && !cx.divergent_groups.contains(&replica.id)
                && !lags()
        };
        match (local_consistency, replica.leader()) {
            (Some(Consistency::StaleOk), _) if replicas.is_catching_up(replica.id) => {
                if is_leader_duty {
                    // A leader acts only on its own state, so it waits until it has applied its log.
                    Action::RetryLater
                } else {
                    unless_local(Action::FindReplica)
                }
            }
            (Some(Consistency::StaleOk), _) => Action::Read,
            _ if leads => self.serve_as_leader(cx, replicas, liveness, id, growth),
            // At the leader's gate, so that a slow leader delays only the reads of its own groups.
            (_, Some(leader)) if may_join_round(leader) => match self.admit(cx, id, leader) {
                Continue(()) => Action::JoinRound,
                Break(action) => action,
            },
            (Some(Consistency::Follower), Some(_)) => match self.admit(cx, id, cx.config.id) {
                Continue(()) => self.submit(cx, replicas, id),
                Break(action) => action,
            },
            (_, Some(leader)) if leader != cx.config.id => unless_local(Action::Forward(leader)),
            _ => unless_local(Action::Park),
        }
    }

    fn serve_as_leader(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        id: PendingId,
        growth: Option<Growth>,
    ) -> Action {
        if let Break(action) = self.admit(cx, id, cx.config.id) {
            return action;
        }
        let pending = &self.table[id];
        // A leader that cannot apply its log hands over, which is itself an admin request.
        if let Some(error) = replicas.stuck_at(pending.group)
            && !pending.work.is_admin()
        {
            if matches!(pending.work, Work::Confirm(_)) {
                // The scan then reads this group by a request that can go to another replica.
                return Action::Finish(Ok(WorkResult::NotServedHere));
            }
            return self.avoid_corruption(cx, replicas, liveness, id, read_failure(error));
        }
        if !pending.work.is_write() {
            return self.submit(cx, replicas, id);
        }
        if let Break(action) = self.wait_for_keys(cx, id) {
            return action;
        }
        if self.table[id].is_wide_write
            && let Break(decision) =
                (self.admission).pass_wide_write(cx, self.table[id].applicant(id))
        {
            return self.hold_back(id, decision);
        }
        if matches!(self.table[id].work, Work::Write { .. }) && self.begin_dry_run(replicas, id) {
            return self.submit(cx, replicas, id);
        }
        let pending = &self.table[id];
        if matches!(pending.work, Work::Coordinate { .. }) {
            // Each participant checks its space when it is prepared.
            return Action::Coordinate;
        }
        let command = pending.work.command().expect("it is a write");
        let replica = replicas.get(pending.group).expect("it leads");
        match space::admit(cx, liveness, replica, command, growth) {
            Admission::Propose => self.propose(cx, replicas, id),
            Admission::Measure => self.submit(cx, replicas, id),
            Admission::Wait => Action::RetryLater,
            Admission::Reject(failure) => Action::Finish(Err(failure)),
        }
    }

    /// Picks a node to ask about a group that has no replica here: the last known leader, then the
    /// replicas of the plan in turn, then all other nodes, since replicas move. Silent nodes come
    /// last, and only if all replicas of the plan are silent. If any replica will do, this node's id
    /// decides which one is asked first, so that not all nodes ask the same one.
    pub(crate) fn find_replica(
        &self,
        cx: &Context,
        replicas: &LocalReplicas,
        liveness: &Liveness,
        map: &MapCopy,
        id: PendingId,
    ) -> Action {
        let PendingRequest {
            group,
            retries,
            work,
            ..
        } = &self.table[id];
        let is_follower_read = work.consistency() == Some(Consistency::Follower);
        let is_up = |node: &NodeId| *node != cx.config.id && !liveness.is_down(*node);
        let is_responsive = |node: &NodeId| !liveness.is_silent(*node);
        // A follower read tries a replica of its own choice first, and the leader second.
        let uses_hint = if is_follower_read {
            *retries == 1
        } else {
            *retries < 2
        };
        if uses_hint
            && let Some(hint) = replicas
                .leader_of(*group)
                .filter(is_up)
                .filter(is_responsive)
        {
            return Action::Forward(hint);
        }
        let mut plan = map.plan_of(cx, *group).to_vec();
        let first = cx.config.id.0.checked_rem(plan.len() as u64);
        if let Some(first) = first.filter(|_| is_follower_read) {
            plan.rotate_left(usize::try_from(first).unwrap_or(0));
        }
        let others = map.nodes().iter().filter(|node| !plan.contains(node));
        let reachable = plan.iter().chain(others).copied().filter(is_up);
        let alive = liveness.nodes_in(&[MemberState::Alive]);
        let (mut nodes, silent): (Vec<NodeId>, Vec<NodeId>) =
            reachable.partition(|node| alive.contains(node) && is_responsive(node));
        // Nothing tells this node of a new leader, so a request at a silent node would wait for its connection to end.
        if !nodes.iter().any(|node| plan.contains(node)) {
            nodes.extend(silent);
        }
        let nth = usize::try_from(*retries)
            .unwrap_or(0)
            .checked_rem(nodes.len());
        nth.map_or(Action::Park, |nth| Action::Forward(nodes[nth]))
    }

    pub(crate) fn park(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        liveness: &Liveness,
        id: PendingId,
    ) -> Action {
        self.table.set_stage(id, Stage::Parked);
        let pending = &self.table[id];
        let group = pending.group;
        if matches!(pending.client, Client::Peer { .. }) {
            // The forwarding node can ask other replicas, so do not wait here until the deadline.
            self.table
                .set_timer(cx.now + cx.config.raft.election_timeout_max * 2, id);
        } else if let Some(replica) = replicas.get(group)
            // Without a local replica, every reachable node was already considered.
            && let Some(relay) = self.find_relay(cx, replica, liveness, id)
        {
            return Action::Forward(relay);
        }
        if let Err(failure) = load::check_parked(cx, self.table.len(), self.table[id].applicant(id))
        {
            return Action::Finish(Err(failure));
        }
        self.note_blocked([id]);
        Action::Wait
    }

    /// Asks the local Raft for a read index, or hands the request to the module that runs it.
    fn submit(&mut self, cx: &mut Context, replicas: &mut LocalReplicas, id: PendingId) -> Action {
        let pending = &self.table[id];
        let group = pending.group;
        let consistency = match pending.work {
            Work::Coordinate { .. } => return Action::Coordinate,
            Work::Resolve(attempt) => return Action::Resolve(attempt),
            Work::Cut(_) => return Action::Cut,
            Work::PausedAttempt(_) => return Action::Pause,
            Work::Reserve | Work::Visit(_) => unreachable!("this work needs no leader"),
            Work::Turn(ref turn) => return self.serve_turn(cx, id, &turn.clone()),
            Work::Position { pause, .. } => {
                self.write_pauses.begin(cx.now, group, pause);
                Consistency::Linearizable
            }
            // On a nearly full disk, or beside corruption, a lookup first tries the write out.
            Work::Write { .. } => Consistency::Linearizable,
            Work::Branches => Consistency::Linearizable,
            Work::Change { .. } | Work::Transfer { .. } => return Action::Change,
            // These need no read index, or get theirs for each group in another request.
            Work::Watch { .. }
            | Work::WatchWithExpiries { .. }
            | Work::CatchUp(_)
            | Work::Timers { .. }
            | Work::ScanGroups(_)
            | Work::ConfirmGroups(_)
            | Work::ReadGroups(_) => {
                return Action::Read;
            }
            Work::Get { consistency, .. }
            | Work::GetGroup { consistency, .. }
            | Work::Scan { consistency, .. }
            | Work::List { consistency, .. }
            | Work::Count { consistency, .. }
            | Work::ScanShards { consistency, .. }
            | Work::Confirm(consistency) => consistency,
            Work::ListUnlocked(ref scan) => scan.consistency,
            Work::Namespace(ref read) => read.consistency,
        };
        let mode = match consistency {
            Consistency::Lease if cx.config.raft.lease_reads => raft::ReadMode::Lease,
            Consistency::Follower => raft::ReadMode::Follower { lease: false },
            Consistency::Lease
            | Consistency::Linearizable
            | Consistency::PerGroup
            | Consistency::StaleOk => raft::ReadMode::Linearizable,
        };
        let read = raft::ReadId(id.0);
        self.table.set_stage(id, Stage::AwaitsReadIndex);
        replicas.input(cx, group, raft::Input::Read { read, mode });
        Action::Wait
    }

    /// Gives a write the group's time as its timestamp, and proposes it.
    fn propose(&mut self, cx: &mut Context, replicas: &mut LocalReplicas, id: PendingId) -> Action {
        let pending = &mut self.table[id];
        let group = pending.group;
        let unapplied = replicas.get(group).map_or(0, LocalReplica::unapplied_bytes);
        if let Err(failure) =
            (self.admission.storage).check_proposal(cx, pending.applicant(id), unapplied)
        {
            return Action::Finish(Err(failure));
        }
        let time = replicas.time_of(cx, group);
        let replica = replicas.get_mut(group).expect("it leads");
        let since = pending.key_since(cx, replica);
        let Work::Write { command, .. } = &mut pending.work else {
            unreachable!("only a write is proposed");
        };
        let timestamped = |command| match since {
            Some(since) => Command::with_since(Command::timestamped(command, time), since.0),
            None => Command::timestamped(command, time),
        };
        let command = if Command::has_times_of_day(command) {
            // Another attempt needs the untimestamped command, which holds the expiry time.
            timestamped(Offset::of(replica.time, &cx.clocks, cx.now).add_to(command.clone()))
        } else {
            // Move the command out, so that an unshared buffer is timestamped in place.
            *command = timestamped(core::mem::take(command));
            command.clone()
        };
        // Note the timestamp now: the next command may be timestamped before this one is in the log.
        replica.time.note(time, cx.now);
        space::charge(cx, replica, &command, pending.written_bytes);
        cx.metrics.raft.proposals.add(1);
        self.table.set_stage(id, Stage::Proposed);
        let proposal = raft::ProposalId(id.0);
        replicas.input(cx, group, raft::Input::Propose { proposal, command });
        Action::Wait
    }
}
