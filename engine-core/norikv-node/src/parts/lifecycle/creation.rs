//! Creates an empty replica on this node when a leader invites it.
//!
//! The steps are: report that there is no replica, store the origin, persist the leader's term,
//! start the Raft. Each write is durable before the next step.

use nori_raft as raft;
use norikv_types::{GroupId, NodeId, Term, Version};

use super::Transition;
use crate::node::Node;
#[cfg(feature = "mutants")]
use crate::parts::mutants;
use crate::wire::Item;
use crate::{Lane, Origin, Output};

impl Node {
    /// Whether there is a replica here whose vote is not in doubt.
    pub(crate) fn has_intact_replica(&self, group: GroupId) -> bool {
        let replica = self.replicas.get(group);
        replica.is_some_and(|replica| !replica.is_in_doubt())
    }

    /// Tells a leader that the group of its message has no replica here, or one whose vote is in
    /// doubt.
    pub(crate) fn report_no_replica(
        &mut self,
        from: NodeId,
        group: GroupId,
        message: &raft::Message,
    ) {
        let leads = matches!(message.body, raft::Body::Append(_) | raft::Body::Quiesce(_));
        if leads && self.cx.has_group(group) && !self.lifecycle.is_in_transition(group) {
            let boot = self.cx.config.boot;
            let item = Item::NoReplica { group, boot };
            self.cx.frames.push(from, Lane::Control, &item);
            #[cfg(feature = "mutants")]
            mutants::erase_voter_in_doubt(self, group);
        }
    }

    /// Starts to create an empty replica on the invitation of a confirmed leader. A replica whose
    /// vote is in doubt is erased first; then the leader hears that there is none, and invites
    /// again.
    pub(crate) fn create_replica(&mut self, group: GroupId, since: Version, boot: u64) {
        let outdated = boot != self.cx.config.boot || !self.cx.has_group(group);
        if outdated || self.has_intact_replica(group) || self.lifecycle.is_in_transition(group) {
            return;
        }
        if self.replicas.contains(group) {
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
        self.cx.outbox.push_back(Output::Clear { group, origin });
    }

    /// Persists the term of the inviting leader. The new replica must not follow an earlier leader,
    /// which may rely on the votes and acknowledgements of the previous replica.
    pub(crate) fn persist_invitation_term(&mut self, id: GroupId, term: Term, since: Version) {
        self.lifecycle
            .transitions
            .insert(id, Transition::Starting { since });
        let hard_state = raft::HardState {
            term,
            ..raft::HardState::default()
        };
        self.persist_state(id, hard_state, None);
    }

    /// Begins a replica without history.
    pub(crate) fn start_empty(&mut self, id: GroupId, since: Version) {
        self.replicas.start_empty(&mut self.cx, id, since);
        self.schedule_member_queries();
    }
}
