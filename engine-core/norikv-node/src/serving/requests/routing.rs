//! Serves a request at the local replica, or picks the node to which it is forwarded.

use alloc::vec::Vec;

use nori_raft as raft;
use norikv_protocol::{Consistency, MemberState};
use norikv_types::{ErrorKind, NodeId};

use super::pending::{Client, PendingRequest, Stage};
use super::reads::{DAMAGED_ATTEMPTS_MAX, read_failure};
use super::{Action, Requests};
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::base::time::offset::Offset;
use crate::command::{Command, Purpose};
use crate::disk::space::{self, Admission};
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::replicas::{LocalReplica, LocalReplicas};
use crate::wire::Work;

impl Requests {
    pub(crate) fn dispatch(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        id: PendingId,
    ) -> Option<Action> {
        let pending = self.table.get_mut(id)?;
        let growth = pending.growth.take();
        if pending.deadline <= cx.now {
            return Some(Action::Expire);
        }
        // A peer's request starts only when the lane has room for answers.
        if matches!(pending.client, Client::Peer { node, .. } if liveness.is_congested(node)) {
            #[cfg(feature = "mutants")]
            if mutants::drops_congested_answer() {
                return None;
            }
            return Some(Action::RetryLater);
        }
        let replica = replicas.get(pending.group);
        let leads = replica.is_some_and(LocalReplica::leads);
        let is_leaders_own = match pending.client {
            // A tick goes to the leader like any write.
            Client::Internal | Client::Placing => !pending.work.is_write(),
            client => client == Client::Sweep,
        };
        if is_leaders_own && !leads {
            // The next leader starts the same request itself.
            return Some(Action::refuse(ErrorKind::NotLeader, ""));
        }
        let is_local = pending.work.is_local();
        let elsewhere = |action| {
            Some(if is_local {
                Action::refuse(ErrorKind::NotLeader, "")
            } else {
                action
            })
        };
        let Some(replica) = replica else {
            return elsewhere(Action::FindReplica);
        };
        let consistency = pending.work.consistency().filter(|consistency| {
            let would_wait = *consistency == Consistency::Follower && replicas.is_held(replica.id);
            !pending.avoids_storage && !would_wait
        });
        match (consistency, replica.leader()) {
            _ if replicas.awaits_skip(cx, replica.id) => Some(Action::RetryLater),
            (Some(Consistency::StaleOk), _) => Some(Action::Read),
            _ if leads => {
                if let Some(error) = replicas.stuck_at(replica.id)
                    && !pending.work.is_admin()
                {
                    return Some(if pending.attempts < DAMAGED_ATTEMPTS_MAX {
                        Action::RetryLater
                    } else {
                        Action::Finish(Err(read_failure(error)))
                    });
                }
                if !pending.work.is_write() {
                    return self.submit(cx, replicas, id);
                }
                if let Err(action) = self.pass_waits(id) {
                    return action;
                }
                let Work::Write { command, .. } = &self.table.get(id)?.work else {
                    return Some(Action::Coordinate);
                };
                match space::admit(cx, liveness, replica, command, growth) {
                    Admission::Propose => self.propose(cx, replicas, id),
                    Admission::Measure => self.submit(cx, replicas, id),
                    Admission::Wait => Some(Action::RetryLater),
                    Admission::Refuse(failure) => Some(Action::Finish(Err(failure))),
                }
            }
            (Some(Consistency::Follower), Some(_)) => self.submit(cx, replicas, id),
            (_, Some(leader)) if leader != cx.config.id => elsewhere(Action::Forward(leader)),
            _ => elsewhere(Action::Park),
        }
    }

    /// Holds a write back while its group is paused, or others wait for its keys. `Ok` if it may go on.
    fn pass_waits(&mut self, id: PendingId) -> Result<(), Option<Action>> {
        if !self.write_pauses.is_empty() {
            self.pass_pause(id)?;
        }
        if !self.queue.is_empty() {
            self.pass_queue(id)?;
        }
        Ok(())
    }

    /// Picks a node to ask about a group that has no replica here: the last known leader, then the
    /// replicas of the plan in turn, then all other nodes, since replicas move. Silent nodes come
    /// last. If any replica will do, this node's id decides which one is asked first, so that not
    /// all nodes ask the same one.
    pub(crate) fn find_replica(
        &self,
        cx: &Context,
        replicas: &LocalReplicas,
        liveness: &Liveness,
        map: &MapCopy,
        id: PendingId,
    ) -> Option<Action> {
        let PendingRequest {
            group,
            attempts,
            work,
            ..
        } = self.table.get(id)?;
        let is_follower_read = work.consistency() == Some(Consistency::Follower);
        let is_up = |node: &NodeId| *node != cx.config.id && !liveness.is_down(*node);
        let is_responsive = |node: &NodeId| !liveness.is_silent(*node);
        let uses_hint = if is_follower_read {
            *attempts == 1
        } else {
            *attempts < 2
        };
        if uses_hint
            && let Some(hint) = replicas
                .leader_of(*group)
                .filter(is_up)
                .filter(is_responsive)
        {
            return Some(Action::Forward(hint));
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
        nodes.extend(silent);
        let nth = usize::try_from(*attempts)
            .unwrap_or(0)
            .checked_rem(nodes.len());
        Some(nth.map_or(Action::Park, |nth| Action::Forward(nodes[nth])))
    }

    pub(crate) fn park(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        liveness: &Liveness,
        id: PendingId,
    ) -> Option<Action> {
        self.table.set_stage(id, Stage::Parked);
        let pending = self.table.get(id)?;
        if matches!(pending.client, Client::Peer { .. }) {
            // The forwarding node can ask other replicas, so do not wait here until the deadline.
            self.table
                .set_timer(cx.now + cx.config.raft.election_timeout_max * 2, id);
            return None;
        }
        // Without a local replica, every reachable node was already considered.
        let replica = replicas.get(pending.group)?;
        self.find_relay(cx, replica, liveness, id)
            .map(Action::Forward)
    }

    /// Submits a request to the local replica. A write is only measured, which is a read.
    fn submit(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        id: PendingId,
    ) -> Option<Action> {
        let pending = self.table.get(id)?;
        let group = pending.group;
        let consistency = match pending.work {
            Work::Coordinate { .. } | Work::Resolve(_) => return Some(Action::Coordinate),
            Work::Cut(_) => return Some(Action::Cut),
            Work::Position { pause, .. } => {
                self.begin_pause(cx, group, pause);
                Consistency::Linearizable
            }
            Work::Write { .. } => Consistency::Linearizable,
            Work::Change { .. } | Work::Transfer { .. } => return Some(Action::Change),
            Work::Watch { .. }
            | Work::WatchWithExpiries { .. }
            | Work::Timers { .. }
            | Work::ScanGroups(_)
            | Work::ConfirmGroups(_)
            | Work::ReadGroups(_) => {
                return Some(Action::Read);
            }
            Work::Get { consistency, .. }
            | Work::Scan { consistency, .. }
            | Work::List { consistency, .. }
            | Work::Count { consistency, .. }
            | Work::ScanShards { consistency, .. }
            | Work::Confirm(consistency) => consistency,
        };
        let mode = match consistency {
            Consistency::Lease if cx.config.raft.lease_reads => raft::ReadMode::Lease,
            Consistency::Follower => raft::ReadMode::Follower { lease: false },
            Consistency::Lease | Consistency::Linearizable | Consistency::StaleOk => {
                raft::ReadMode::Linearizable
            }
        };
        let read = raft::ReadId(id.0);
        self.table.set_stage(id, Stage::AwaitsReadIndex);
        replicas.input(cx, group, raft::Input::Read { read, mode });
        None
    }

    /// Stamps a write, and proposes it.
    fn propose(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        id: PendingId,
    ) -> Option<Action> {
        let pending = self.table.get_mut(id)?;
        let group = pending.group;
        if let Err(failure) = replicas.check_storage(cx, group)
            && Command::purpose(pending.work.command()?) != Purpose::Unlock
        {
            return Some(Action::Finish(Err(failure)));
        }
        let time = replicas.time_of(cx, group);
        let replica = replicas.get_mut(group)?;
        let since = pending.key_since(cx, replica);
        let Work::Write { command, .. } = &mut pending.work else {
            unreachable!("only a write is proposed");
        };
        let stamped = |command| match since {
            Some(since) => Command::with_since(Command::stamped(command, time), since.0),
            None => Command::stamped(command, time),
        };
        let command = if Command::has_times_of_day(command) {
            // Another attempt needs the unstamped command, which holds the expiry time.
            stamped(Offset::of(replica.time, &cx.clocks, cx.now).add_to(command.clone()))
        } else {
            // Move the command out, so that an unshared buffer is stamped in place.
            *command = stamped(core::mem::take(command));
            command.clone()
        };
        // Note the stamp now: the next command may be stamped before this one is in the log.
        replica.time.note(time, cx.now);
        space::charge(cx, replica, &command, pending.written_bytes);
        cx.metrics.proposals.add(1);
        self.table.set_stage(id, Stage::Proposed);
        let proposal = raft::ProposalId(id.0);
        replicas.input(cx, group, raft::Input::Propose { proposal, command });
        None
    }
}
