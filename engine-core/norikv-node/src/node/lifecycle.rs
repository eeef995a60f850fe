//! Replicas that come to this node and leave it.
//!
//! **Invariant: a replica has its whole history or none, and a replica without history counts for
//! nothing.** An empty replica begins only when a leader invites this node *after* this node
//! reported that it has none. By then this node is a learner by the configuration in force, and a
//! quorum has confirmed the leader since that report. Votes and acknowledgements that an earlier
//! replica here gave, and forgot, can then no longer decide anything (`ARCHITECTURE.md`, "Replicas
//! that move"). A removed replica is erased before another one of the group can begin here:
//! storage, then log, then the mark that the work is done, each durable before the next.
//!
//! **A replica whose vote is in doubt is treated as lost, but erased only once a confirmed leader
//! has it as a learner by a committed configuration.** Damage in its log may have taken the newest
//! term or vote, so it neither votes nor answers a leader ([`raft::Restored::amnesia`]). It tells
//! leaders that there is no replica here, and the leader makes this node a learner. By then a
//! majority of the other voters holds everything that is committed, and the data here is a spare
//! copy. If so many are in doubt that the others are no majority, no leader is confirmed and no
//! replica is erased: their data may be the only copy.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec;
use alloc::vec::Vec;

use nori_raft::{self as raft, Change, MembershipChange};
use norikv_types::{GroupId, LogIndex, Mono, Mutant, NodeId, Term, Version, breaks};

use super::Node;
use super::local_replica::LocalReplica;
use super::pending::{Client, PendingRequest};
use crate::driver::{empty_log_state, mark_missing_up_to};
use crate::wire::{Item, Work};
use crate::{Event, Lane, Origin, Output, PortError, ReadToken};

/// Replicas that are being created or removed.
#[derive(Debug, Default)]
pub(crate) struct Lifecycle {
    transitions: BTreeMap<GroupId, Transition>,
    /// Invitations that wait until a quorum confirms this leader, by the read that asks for it.
    invitations: BTreeMap<raft::ReadId, Invitation>,
    invitations_next: u64,
    /// When to ask again on behalf of replicas that may have been removed.
    query_at: Option<Mono>,
    /// The last terms of replicas that were removed since this node started.
    removed_terms: BTreeMap<GroupId, Term>,
}

#[derive(Debug)]
enum Transition {
    /// Removed: earlier writes, applies and lookups are still under way.
    Draining(Draining),
    /// Removed: the storage is being cleared.
    Clearing,
    /// Removed: the log is being reset.
    Forgetting,
    /// Removed: the mark that all of it is done is being set.
    Finishing,
    /// Invited: the mark that this is no founder is being set.
    Joining { since: Version },
    /// Invited: the term of that leader is being made durable.
    Starting { since: Version },
}

#[derive(Debug, Default, PartialEq, Eq)]
struct Draining {
    persisting: u32,
    applying: u32,
    installing: bool,
    /// Lookups: what they find must not be half erased.
    reading: BTreeSet<ReadToken>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Invitation {
    group: GroupId,
    node: NodeId,
    boot: u64,
}

impl Lifecycle {
    /// When to ask on behalf of replicas that may have been removed.
    pub(super) const fn poll_timeout(&self) -> Option<Mono> {
        self.query_at
    }

    /// Whether a message is a vote that an earlier replica here may have requested. The present one
    /// may campaign in the same term, but with less log, so it must ask again in the next term.
    pub(super) fn is_vote_for_earlier(&self, group: GroupId, message: &raft::Message) -> bool {
        let removed = self.removed_terms.get(&group);
        matches!(message.body, raft::Body::VoteReply { .. })
            && removed.is_some_and(|term| message.term <= *term)
            && !breaks(Mutant::LateVoteCounts)
    }

    /// Whether a replica of the group is being created or removed here.
    fn is_in_transition(&self, group: GroupId) -> bool {
        self.transitions.contains_key(&group)
    }
}

/// What is known of a replica's belonging to its group.
#[derive(Debug, Clone, Default)]
pub(crate) struct Bookkeeping {
    /// Writes to the log under way.
    pub(super) persisting: u32,
    /// Applies under way.
    pub(super) applying: u32,
    /// The newest configuration applied was in force at this index; 0: none is applied.
    pub(super) configuration_index: LogIndex,
    /// The configuration in force has stood in the log since this index.
    pub(super) in_force_index: LogIndex,
    /// Whether this replica is a member by the newest configuration applied.
    pub(super) member: bool,
    /// This replica belongs to the group by the configuration at this index. Earlier entries that
    /// name this node concern an earlier replica here. 0: none is known, as for a founder.
    pub(super) member_since: LogIndex,
    /// Configurations handed out for application, and whether this replica is a member by them.
    pub(super) configurations: Vec<(LogIndex, bool)>,
    /// Where the log ended when this replica last became the leader.
    pub(super) led_since: LogIndex,
}

impl Bookkeeping {
    /// Whether the configuration in force is applied, and so committed.
    fn is_configuration_applied(&self) -> bool {
        self.configuration_index > LogIndex(0) && self.in_force_index <= self.configuration_index
    }

    /// Whether nothing is under way, so that all fields can be derived from what is applied.
    pub(super) fn is_derivable(&self) -> bool {
        let idle = self.persisting == 0 && self.applying == 0 && self.configurations.is_empty();
        self.is_configuration_applied() && self.member && idle
    }
}

impl LocalReplica {
    /// The replica's membership. After sleep it is derived from what is applied.
    pub(super) fn bookkeeping(&self) -> Bookkeeping {
        match &self.bookkeeping {
            Some(bookkeeping) => Bookkeeping::clone(bookkeeping),
            None => Bookkeeping {
                configuration_index: self.applied.index,
                in_force_index: self.applied.index,
                member: true,
                member_since: self.applied.index,
                ..Bookkeeping::default()
            },
        }
    }

    pub(super) fn bookkeeping_mut(&mut self) -> &mut Bookkeeping {
        if self.bookkeeping.is_none() {
            self.bookkeeping = Some(self.bookkeeping().into());
        }
        self.bookkeeping.get_or_insert_default()
    }

    /// Notes the configurations among entries that are handed out for application.
    pub(super) fn note_configurations(&mut self, entries: &[raft::Entry], own: NodeId) {
        for entry in entries {
            if let raft::Payload::Configuration(configuration) = &entry.payload {
                let member = configuration.contains(own);
                let noted = &mut self.bookkeeping_mut().configurations;
                noted.push((entry.index, member));
            }
        }
    }

    /// Entries were applied. Returns whether another configuration was, and whether it removes this
    /// replica, that of node `id`. The replica stays if a later configuration in its log adds it
    /// again: the leader that added it counts on its data.
    pub(super) fn apply_configurations(&mut self, id: NodeId) -> (bool, bool) {
        let applied = self.applied.index;
        let in_force = self.raft.configuration();
        let is_back = in_force.is_some_and(|configuration| configuration.contains(id))
            && !breaks(Mutant::OldRemovalCounts);
        let Some(own) = &mut self.bookkeeping else {
            return (false, false);
        };
        let noted = own.configurations.iter();
        let another = noted.take_while(|(index, _)| *index <= applied).count();
        let mut removed = false;
        let is_back = is_back && own.in_force_index > applied;
        for (index, member) in own.configurations.drain(..another) {
            let was_member = own.member || own.member_since > LogIndex(0);
            // Removals from before this replica began concern an earlier one.
            removed = index > own.member_since && was_member && !member;
            own.member = member;
            own.configuration_index = index;
        }
        (another > 0, removed && !is_back)
    }

    /// A snapshot replaced the state. `member`: whether its configuration contains this replica.
    pub(super) fn note_snapshot(&mut self, index: LogIndex, member: Option<bool>) {
        let own = self.bookkeeping_mut();
        own.configurations.retain(|(at, _)| *at > index);
        if let Some(member) = member {
            own.member = member;
            own.configuration_index = index;
        }
    }

    /// Whether the configuration in force is applied, and so committed.
    pub(super) fn is_configuration_applied(&self) -> bool {
        self.bookkeeping().is_configuration_applied()
    }
}

impl Node {
    /// Whether there is a replica here whose vote is not in doubt.
    pub(super) fn has_intact_replica(&self, group: GroupId) -> bool {
        let replica = self.replicas.get(&group);
        replica.is_some_and(|replica| !replica.is_in_doubt())
    }

    /// Tells a leader that the group of its message has no replica here, or one whose vote is in
    /// doubt.
    pub(super) fn report_no_replica(
        &mut self,
        from: NodeId,
        group: GroupId,
        message: &raft::Message,
    ) {
        let leads = matches!(message.body, raft::Body::Append(_) | raft::Body::Quiesce(_));
        if leads && self.has_group(group) && !self.lifecycle.is_in_transition(group) {
            let boot = self.config.boot;
            let item = Item::NoReplica { group, boot };
            self.frames.push(from, Lane::Control, &item);
            if breaks(Mutant::ErasesVoterInDoubt) {
                self.remove_replica(group);
            }
        }
    }

    /// A peer reports that it has no replica, or one whose vote is in doubt. If it is a learner by
    /// a committed configuration, it may begin once a quorum confirms this leader. Before that, its
    /// vote, which has no log behind it, could still elect a leader by an older configuration. If
    /// the peer is a voter, it has lost its promises and is made a learner first, but only after
    /// two reports without an acknowledgement in between. A single report may be a late frame from
    /// before the replica began.
    pub(super) fn handle_no_replica(&mut self, from: NodeId, group: GroupId, boot: u64) {
        let Some(replica) = self.replicas.get(&group).filter(|replica| replica.leads()) else {
            return;
        };
        let Some(configuration) = replica.raft.configuration().cloned() else {
            return;
        };
        let is_configuration_applied = replica.is_configuration_applied();
        self.raft_input(group, raft::Input::PeerForgot(from));
        if configuration.is_learner(from) && is_configuration_applied {
            let invitation = Invitation {
                group,
                node: from,
                boot,
            };
            let mut under_way = self.lifecycle.invitations.values();
            if under_way.any(|other| *other == invitation) {
                return;
            }
            let read = raft::ReadId(INTERNAL | self.lifecycle.invitations_next);
            self.lifecycle.invitations_next += 1;
            self.lifecycle.invitations.insert(read, invitation);
            let mode = raft::ReadMode::Linearizable;
            self.raft_input(group, raft::Input::Read { read, mode });
        } else if configuration.is_voter(from)
            && is_configuration_applied
            && !configuration.is_joint()
            && self.reported_before(group, from)
        {
            self.emit_event(Event::ReplicaLost { group, node: from });
            let change = MembershipChange::Auto(vec![Change::AddLearner(from)]);
            let proposal = raft::ProposalId(INTERNAL);
            self.raft_input(group, raft::Input::ChangeMembership { proposal, change });
        }
    }

    /// Whether a peer that now reports no replica already did so a heartbeat interval ago or
    /// earlier, and has acknowledged nothing since. [`raft::Input::PeerForgot`] sets `last_contact`
    /// at the first such report, and again only after an acknowledgement.
    fn reported_before(&self, group: GroupId, node: NodeId) -> bool {
        let Some(replica) = self.replicas.get(&group) else {
            return false;
        };
        let peers = replica.raft.status().peers;
        let mut peer = peers.iter().filter(|peer| peer.id == node);
        peer.any(|peer| {
            let silence = self.now.since(peer.last_contact);
            peer.match_index == LogIndex(0) && silence >= self.config.raft.heartbeat_interval
        })
    }

    /// The leader makes every learner a voter once it has caught up. No learner is permanent: it
    /// had lost its replica, or an operator added it and did not wait. If there is a map, the map
    /// decides which nodes vote.
    pub(super) fn promote_learners(&mut self, group: GroupId) {
        if self.map().is_some() {
            return self.place(group);
        }
        let leads = self.replicas.get(&group).filter(|replica| replica.leads());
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
        if self.requests.has_internal(group, &work) {
            return;
        }
        let deadline = self.now + FOREVER;
        let pending = PendingRequest::new(group, work, Client::Internal, self.now, deadline, 1);
        let id = self.requests.insert(pending);
        self.dispatch(id);
    }

    /// A quorum confirmed this leader. Returns whether that was asked for an invitation.
    pub(super) fn leadership_confirmed(&mut self, read: raft::ReadId) -> bool {
        let Some(Invitation { group, node, boot }) = self.lifecycle.invitations.remove(&read)
        else {
            return read.0 & INTERNAL != 0;
        };
        let Some(replica) = self.replicas.get(&group).filter(|replica| replica.leads()) else {
            return true;
        };
        let configuration = replica.raft.configuration();
        let learns = configuration.is_some_and(|members| members.is_learner(node));
        if learns && replica.is_configuration_applied() {
            let status = replica.raft.status();
            let (term, index) = (status.term, status.last.index);
            let knows = self.founding.understands_maps(node) && self.config.directory.has_map();
            let item = match knows {
                true => Item::Invite {
                    group,
                    at: Version { term, index },
                    boot,
                },
                false => Item::Join { group, index, boot },
            };
            self.frames.push(node, Lane::Control, &item);
        }
        true
    }

    /// No quorum confirmed this leader. Returns whether that was asked for an invitation.
    pub(super) fn leadership_unconfirmed(&mut self, read: raft::ReadId) -> bool {
        self.lifecycle.invitations.remove(&read);
        read.0 & INTERNAL != 0
    }

    /// A confirmed leader invites this node to hold a replica. A replica whose vote is in doubt is
    /// erased first; then the leader hears that there is none, and invites again.
    pub(super) fn create_replica(&mut self, group: GroupId, since: Version, boot: u64) {
        let outdated = boot != self.config.boot || !self.has_group(group);
        if outdated || self.has_intact_replica(group) || self.lifecycle.is_in_transition(group) {
            return;
        }
        if self.replicas.contains_key(&group) {
            return self.remove_replica(group);
        }
        self.lifecycle
            .transitions
            .insert(group, Transition::Joining { since });
        let origin = match since.term {
            // No term was sent: an older release may still have to read what is stored here.
            Term(0) => Origin::Invited,
            _ => Origin::Since(since),
        };
        self.outbox.push_back(Output::Clear { group, origin });
    }

    /// Tells a node that campaigns in a group if it is no longer a member.
    pub(super) fn tell_removed_candidate(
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

    /// Plans to ask whether replicas here were removed.
    pub(super) fn schedule_member_queries(&mut self) {
        let at = self.now + QUERY_INTERVAL;
        self.lifecycle.query_at.get_or_insert(at);
    }

    /// A replica without a leader may have been removed while this node was away. The members that
    /// it knows may have left, too, and ignore its campaigns, so this node asks all nodes.
    pub(super) fn send_member_queries(&mut self) {
        if self.lifecycle.query_at.is_none_or(|at| self.now < at) {
            return;
        }
        self.lifecycle.query_at = None;
        let own = self.config.id;
        let leaderless = self
            .replicas
            .values()
            .filter(|replica| replica.leader.is_none());
        let leaderless: Vec<GroupId> = leaderless.map(|replica| replica.id).collect();
        if !leaderless.is_empty() {
            self.schedule_member_queries();
        }
        for group in leaderless {
            for node in self.map.nodes.iter().filter(|node| **node != own) {
                let item = Item::MemberQuery { group };
                self.frames.push(*node, Lane::Control, &item);
            }
        }
    }

    /// Tells a node that it is not a member of a group, if that is certain.
    pub(super) fn answer_member_query(&mut self, from: NodeId, id: GroupId) {
        let Some(replica) = self.replicas.get(&id) else {
            return;
        };
        let in_force = replica.raft.configuration();
        let known = in_force.is_none_or(|configuration| configuration.contains(from));
        if !known && replica.is_configuration_applied() {
            let index = replica.bookkeeping().configuration_index;
            let item = Item::NotMember { group: id, index };
            self.frames.push(from, Lane::Control, &item);
        }
    }

    /// A member says that this node is not one, by a configuration committed at `index`.
    pub(super) fn handle_not_member(&mut self, id: GroupId, index: LogIndex) {
        let own = self.config.id;
        let Some(replica) = self.replicas.get(&id) else {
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

    /// This node's replica is removed: from here on there is none, and what is left is erased.
    pub(super) fn remove_replica(&mut self, id: GroupId) {
        let installing = self.abandon_inbound(id);
        self.abandon_offers(id);
        self.abandon_exports(id);
        let Some(replica) = self.replicas.remove(&id) else {
            return;
        };
        self.dirty.remove(&id);
        let term = replica.raft.status().term;
        self.lifecycle.removed_terms.insert(id, term);
        self.remove_timers(&replica);
        self.unflushed_bytes -= replica.unflushed_bytes;
        if replica.leads() {
            self.metrics.groups_led.add(-1);
        }
        if let Some(leader) = replica.leader.filter(|leader| *leader != self.config.id) {
            self.leader_hints.insert(id, leader);
        }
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
        self.emit_event(Event::ReplicaRemoved { group: id });
        self.erase_if_drained(id);
    }

    /// A write, an apply or an install is done. Returns whether it belongs to a replica that is
    /// being created or removed.
    pub(super) fn note_completed(&mut self, id: GroupId, what: Completed) -> bool {
        let Some(transition) = self.lifecycle.transitions.get_mut(&id) else {
            return false;
        };
        match (transition, what) {
            (Transition::Draining(draining), Completed::Persist) => draining.persisting -= 1,
            (Transition::Draining(draining), Completed::Apply) => draining.applying -= 1,
            (Transition::Draining(draining), Completed::Install) => draining.installing = false,
            (Transition::Starting { since }, Completed::Persist) => {
                let since = *since;
                self.lifecycle.transitions.remove(&id);
                self.start_empty(id, since);
            }
            (transition @ Transition::Forgetting, Completed::Persist) => {
                *transition = Transition::Finishing;
                let origin = Origin::Invited;
                self.outbox.push_back(Output::Clear { group: id, origin });
            }
            _ => return false,
        }
        self.erase_if_drained(id);
        true
    }

    /// A lookup is done.
    pub(super) fn note_read_completed(&mut self, read: ReadToken) {
        let groups: Vec<GroupId> = self.lifecycle.transitions.keys().copied().collect();
        for id in groups {
            if let Some(Transition::Draining(draining)) = self.lifecycle.transitions.get_mut(&id)
                && draining.reading.remove(&read)
            {
                self.erase_if_drained(id);
            }
        }
    }

    fn erase_if_drained(&mut self, id: GroupId) {
        if let Some(transition) = self.lifecycle.transitions.get_mut(&id)
            && matches!(transition, Transition::Draining(draining) if *draining == Draining::default())
        {
            *transition = Transition::Clearing;
            let origin = Origin::Cleared;
            self.outbox.push_back(Output::Clear { group: id, origin });
        }
    }

    pub(super) fn handle_cleared(&mut self, id: GroupId, result: Result<(), PortError>) {
        if let Err(error) = result {
            return self.halt(error);
        }
        match self.lifecycle.transitions.remove(&id) {
            Some(Transition::Clearing) => {
                self.lifecycle
                    .transitions
                    .insert(id, Transition::Forgetting);
                let (hard_state, _) = empty_log_state();
                self.persist_state(id, hard_state, Some(raft::SnapshotMeta::default()));
            }
            Some(Transition::Finishing) => {}
            Some(Transition::Joining { since }) => {
                self.emit_event(Event::ReplicaBegun { group: id });
                match since.term {
                    Term(0) => self.start_empty(id, since),
                    term => self.persist_invitation_term(id, term, since),
                }
            }
            Some(other) => unreachable!("nothing is cleared while {other:?}"),
            None => unreachable!("{id} was not asked to be cleared"),
        }
    }

    /// An empty replica begins in the term of the leader that invited it. It must not follow an
    /// earlier leader, which may count on promises of the replica before.
    fn persist_invitation_term(&mut self, id: GroupId, term: Term, since: Version) {
        self.lifecycle
            .transitions
            .insert(id, Transition::Starting { since });
        let hard_state = raft::HardState {
            term,
            ..raft::HardState::default()
        };
        self.persist_state(id, hard_state, None);
    }

    /// Writes a hard state for a group that has no Raft here.
    fn persist_state(
        &mut self,
        group: GroupId,
        hard_state: raft::HardState,
        reset: Option<raft::SnapshotMeta>,
    ) {
        let persist = raft::Persist {
            write: raft::WriteId {
                number: 0,
                term: Term(0),
            },
            hard_state: Some(hard_state),
            reset,
            rewrites: vec![].into(),
            entries: vec![].into(),
        };
        self.outbox.push_back(Output::Persist { group, persist });
    }

    /// Begins a replica without history.
    fn start_empty(&mut self, id: GroupId, since: Version) {
        // Not fresh: it must not vote at once.
        let mut restored = raft::Restored {
            fresh: false,
            ..raft::Restored::fresh()
        };
        if since.term > Term(0) {
            mark_missing_up_to(&mut restored, since);
        }
        match LocalReplica::new(&self.config, &self.common, id, &[], restored, self.now) {
            Ok(mut replica) => {
                replica.bookkeeping_mut().member_since = since.index;
                self.replicas.insert(id, replica.into());
                self.dirty.insert(id);
                self.leader_hints.remove(&id);
                self.metrics.starts_at(id, LogIndex(0));
                self.schedule_member_queries();
            }
            Err(error) => unreachable!("a replica begins like any other: {error}"),
        }
    }
}

/// What was given out to the host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Completed {
    Persist,
    Apply,
    Install,
}

/// Marks proposals and reads that no errand waits for.
const INTERNAL: u64 = 1 << 63;
/// How often a replica without a leader asks whether it was removed. Elections take less time.
const QUERY_INTERVAL: core::time::Duration = core::time::Duration::from_secs(3);
/// Longer than any node leads.
const FOREVER: core::time::Duration = core::time::Duration::from_secs(100 * 365 * 86_400);

#[cfg(test)]
mod tests;
