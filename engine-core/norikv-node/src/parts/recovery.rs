//! Groups that lost a majority for good.
//!
//! **Invariant: a replica leads without a majority only if an operator asks for it, and only while
//! every node that the operator calls lost is unreachable.** The operator picks the survivor with
//! the newest log, and Raft makes the checks that are possible on that node ([`raft::Recovery`]).
//! The map then forgets the lost nodes. They are ignored if they come back: they may be a majority
//! of the group's former voters.

use alloc::format;

use nori_raft as raft;
use norikv_placement::MapChange;
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono, NodeId, Term, Version};

use super::context::metrics::CallKind;
use super::requests::{Client, NewRequest};
use crate::node::Node;
use crate::wire::Work;
use crate::{Failure, MemberState, RequestId};

impl Node {
    /// Makes the local replica the leader of its group without the lost nodes. The call is answered
    /// once the group has committed the new configuration. A repeated call continues the recovery.
    pub(crate) fn recover(
        &mut self,
        request: RequestId,
        group: GroupId,
        recovery: raft::Recovery,
        empty: bool,
        deadline: Mono,
    ) {
        if let Err(failure) = self.begin_recovery(group, recovery, empty) {
            return self
                .cx
                .reply_to_host(request, CallKind::Admin, self.cx.now, Err(failure));
        }
        let client = Client::Host(request, CallKind::Admin);
        self.start(NewRequest::new(group, Work::no_change(), client, deadline));
    }

    fn begin_recovery(
        &mut self,
        group: GroupId,
        recovery: raft::Recovery,
        empty: bool,
    ) -> Result<(), Failure> {
        let own = self.cx.config.id;
        if self.map.get().is_none() {
            let message = format!(
                "{own} knows no map of the cluster, and a cluster without one cannot go on without a majority; restore a backup"
            );
            return Err(Failure::refused(ErrorKind::Invalid, message));
        }
        if !self.cx.has_group(group) {
            let message = format!("there is no {group} in this cluster");
            return Err(Failure::refused(ErrorKind::Invalid, message));
        }
        self.check_gone(&recovery.gone)?;
        let Some(replica) = self.replicas.get(group) else {
            if !empty {
                let message = format!("{own} holds no replica of {group}; name a node that does");
                return Err(Failure::refused(ErrorKind::Invalid, message));
            }
            let leader = self.replicas.leader_of(group);
            if let Some(leader) = leader.filter(|leader| !recovery.gone.contains(leader)) {
                let message = format!("{leader} led {group} when it was last heard of; ask there");
                return Err(Failure::refused(ErrorKind::Invalid, message));
            }
            let since = Version {
                term: Term(recovery.term.0.max(1)),
                index: LogIndex(0),
            };
            if self
                .lifecycle
                .awaits_invitation(&self.cx, &self.replicas, group)
            {
                self.lifecycle.create_empty(&mut self.cx, group, since);
            }
            let message = format!("an empty replica of {group} begins on {own}");
            return Err(Failure::refused(ErrorKind::NoLeader, message));
        };
        let configuration = replica.raft.configuration();
        if configuration.is_none() && !empty {
            let message = format!("{own} holds nothing of {group} yet; name a node that does");
            return Err(Failure::refused(ErrorKind::Invalid, message));
        }
        let votes = |node: &NodeId| configuration.is_some_and(|members| members.is_voter(*node));
        if replica.leads() && !recovery.gone.iter().any(votes) {
            return Ok(());
        }
        // A sleeping replica does not notice that its leader is gone.
        let heard = self.cx.now;
        self.replicas
            .input(&mut self.cx, group, raft::Input::Wake { heard });
        let input = raft::Input::Recover(recovery);
        if let Err(error) = self.replicas.try_input(self.cx.now, group, input) {
            let kind = match error {
                // A replica takes a moment to notice that its leader is gone.
                raft::Error::NotRecovered {
                    fault: raft::RecoveryFault::HasLeader | raft::RecoveryFault::Installing,
                } => ErrorKind::NoLeader,
                // Another survivor has more of the log and can lead.
                raft::Error::NotRecovered {
                    fault: raft::RecoveryFault::Behind,
                } => ErrorKind::PreconditionFailed,
                _ => ErrorKind::Invalid,
            };
            let message = format!("{own} does not lead {group} alone: {error}");
            return Err(Failure::refused(kind, message));
        }
        Ok(())
    }

    /// Rejects a change that gives up a node as lost while that node is still alive.
    pub(crate) fn check_map_change(&self, change: &MapChange) -> Result<(), Failure> {
        match change {
            MapChange::GiveUp(node) => self.check_gone(&[*node]),
            _ => Ok(()),
        }
    }

    fn check_gone(&self, gone: &[NodeId]) -> Result<(), Failure> {
        let alive = self.liveness.nodes_in(&[MemberState::Alive]);
        let answers = |node: &NodeId| alive.contains(node) || *node == self.cx.config.id;
        let Some(node) = gone.iter().find(|node| answers(node)) else {
            return Ok(());
        };
        let message = format!(
            "{node} answered a moment ago, so it is not lost; leave it out, or stop it for good and ask again in half a minute"
        );
        Err(Failure::refused(ErrorKind::Invalid, message))
    }
}
