//! Finds out that a replica on this node was removed from its group, and starts to erase it.
//!
//! **Invariant: erasing starts only after the replica's writes, applies, install and reads are
//! done.**

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use nori_raft as raft;
use norikv_types::{GroupId, LogIndex, NodeId};

use super::Transition;
use crate::node::Node;
use crate::wire::Item;
use crate::{Event, Lane, Origin, Output, ReadToken};

/// The outputs of a removed replica that the host has not completed yet.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Draining {
    pub(crate) persisting: u32,
    pub(crate) applying: u32,
    pub(crate) installing: bool,
    /// Reads in flight. They must not see a partly erased group.
    reading: BTreeSet<ReadToken>,
}

impl Node {
    /// Tells a node that campaigns in a group if it is no longer a member.
    pub(crate) fn tell_removed_candidate(
        &mut self,
        from: NodeId,
        id: GroupId,
        message: &raft::Message,
    ) {
        let campaigns = matches!(
            message.body,
            raft::Body::PreVote { .. } | raft::Body::Vote { .. }
        );
        if campaigns {
            self.answer_member_query(from, id);
        }
    }

    /// Schedules [`send_member_queries`](Self::send_member_queries), unless it is scheduled
    /// already.
    pub(crate) fn schedule_member_queries(&mut self) {
        let at = self.cx.now + QUERY_INTERVAL;
        self.lifecycle.query_at.get_or_insert(at);
    }

    /// Asks all nodes whether the leaderless local replicas are still members. Such a replica may
    /// have been removed while this node was down. Its campaigns do not find that out if the
    /// members that it knows have left too.
    pub(crate) fn send_member_queries(&mut self) {
        if self.lifecycle.query_at.is_none_or(|at| self.cx.now < at) {
            return;
        }
        self.lifecycle.query_at = None;
        let own = self.cx.config.id;
        let leaderless = self
            .replicas
            .groups_where(|replica| replica.leader.is_none());
        if !leaderless.is_empty() {
            self.schedule_member_queries();
        }
        for group in leaderless {
            for node in self.map.nodes().iter().filter(|node| **node != own) {
                let item = Item::MemberQuery { group };
                self.cx.frames.push(*node, Lane::Control, &item);
            }
        }
    }

    /// Tells a node that it is not a member of a group, if that is certain.
    pub(crate) fn answer_member_query(&mut self, from: NodeId, id: GroupId) {
        let Some(replica) = self.replicas.get(id) else {
            return;
        };
        let in_force = replica.raft.configuration();
        let known = in_force.is_none_or(|configuration| configuration.contains(from));
        if !known && replica.is_configuration_applied() {
            let index = replica.bookkeeping().configuration_index;
            let item = Item::NotMember { group: id, index };
            self.cx.frames.push(from, Lane::Control, &item);
        }
    }

    /// Handles a report that the configuration committed at `index` does not contain this node.
    pub(crate) fn handle_not_member(&mut self, id: GroupId, index: LogIndex) {
        let own = self.cx.config.id;
        let Some(replica) = self.replicas.get(id) else {
            return;
        };
        let bookkeeping = replica.bookkeeping();
        let known_until = match bookkeeping.member {
            true => replica.applied.index.max(bookkeeping.member_since),
            false => bookkeeping.member_since,
        };
        // A newer configuration in the log may have added this node again.
        let in_force = replica.raft.configuration();
        let newer = in_force.is_some_and(|configuration| configuration.contains(own))
            && bookkeeping.in_force_index > index;
        if index > known_until && !newer {
            self.remove_replica(id);
        }
    }

    /// Stops the local replica at once, and starts to erase its data.
    pub(crate) fn remove_replica(&mut self, id: GroupId) {
        let installing = self.abandon_inbound(id);
        self.abandon_offers(id);
        self.abandon_exports(id);
        let Some(replica) = self.replicas.remove(&self.cx, id) else {
            return;
        };
        let term = replica.raft.status().term;
        self.lifecycle.removed_terms.insert(id, term);
        self.liveness.unwatch_leader(&replica);
        self.lifecycle.transitions.insert(
            id,
            Transition::Draining(Draining {
                persisting: replica.bookkeeping().persisting,
                applying: replica.bookkeeping().applying,
                installing,
                reading: self
                    .requests
                    .reading(id)
                    .map(|id| ReadToken(id.0))
                    .collect(),
            }),
        );
        self.wake_watches(id);
        for request in self.requests.of_group_here(id) {
            self.handle_lost_attempt(request, "the replica that had it was removed");
        }
        self.cx.emit_event(Event::ReplicaRemoved { group: id });
        self.erase_if_drained(id);
    }

    /// Notes a completed read, which a removed replica may be waiting for.
    pub(crate) fn note_read_completed(&mut self, read: ReadToken) {
        let groups: Vec<GroupId> = self.lifecycle.transitions.keys().copied().collect();
        for id in groups {
            if let Some(Transition::Draining(draining)) = self.lifecycle.transitions.get_mut(&id)
                && draining.reading.remove(&read)
            {
                self.erase_if_drained(id);
            }
        }
    }

    pub(crate) fn erase_if_drained(&mut self, id: GroupId) {
        if let Some(transition) = self.lifecycle.transitions.get_mut(&id)
            && matches!(transition, Transition::Draining(draining) if *draining == Draining::default())
        {
            *transition = Transition::Clearing;
            let origin = Origin::Cleared;
            self.cx
                .outbox
                .push_back(Output::Clear { group: id, origin });
        }
    }
}

/// How often a replica without a leader asks whether it was removed. Elections take less time.
const QUERY_INTERVAL: core::time::Duration = core::time::Duration::from_secs(3);
