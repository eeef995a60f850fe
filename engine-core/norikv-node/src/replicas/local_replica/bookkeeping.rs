//! Tracks a replica's configurations and its outputs in flight.
//!
//! **Invariant: a replica drops this state only when [`LocalReplica::bookkeeping`] can derive it
//! from the applied index.** Most quiesced replicas therefore need no memory for it.

use alloc::vec::Vec;

use nori_raft as raft;
use norikv_types::{LogIndex, Mono, NodeId};

use super::LocalReplica;
#[cfg(feature = "mutants")]
use crate::base::mutants;

/// A replica's configurations, and its outputs in flight.
#[derive(Debug, Clone, Default)]
pub(crate) struct Bookkeeping {
    /// Writes to the log under way.
    pub(crate) persisting: u32,
    /// Applies under way.
    pub(crate) applying: u32,
    /// An index at which the newest applied configuration was in force; 0 if none is applied.
    pub(crate) configuration_index: LogIndex,
    /// The index of the configuration in force, the newest one in the log.
    pub(crate) in_force_index: LogIndex,
    /// Whether this replica is a member by the newest configuration applied.
    pub(crate) member: bool,
    /// This replica belongs to the group by the configuration at this index. Earlier entries that
    /// name this node concern an earlier replica here. 0 if no such index is known, as for a
    /// founder.
    pub(crate) member_since: LogIndex,
    /// The index of each configuration that is being applied, and whether it contains this replica.
    pub(crate) configurations: Vec<(LogIndex, bool)>,
    /// Where the log ended when this replica last became the leader.
    pub(crate) led_since: LogIndex,
    /// Where the log ended when this replica last invited a learner.
    pub(crate) invited_at: LogIndex,
    /// A commit index that a leader has sent, and when. It is replaced only once it is applied.
    pub(crate) awaited_commit: (LogIndex, Mono),
}

impl Bookkeeping {
    /// The index that a learner must reach before its promotion. It votes only once its log has reached its
    /// invitation, or an entry of a later leader.
    pub(crate) fn promotion_index(&self) -> LogIndex {
        self.configuration_index
            .max(self.invited_at)
            .max(self.led_since.next())
    }

    /// Whether the configuration in force is applied, and so committed.
    fn is_configuration_applied(&self) -> bool {
        self.configuration_index > LogIndex(0) && self.in_force_index <= self.configuration_index
    }

    /// Whether nothing is under way, so that all fields can be derived from the applied state.
    pub(crate) fn is_derivable(&self) -> bool {
        let idle = self.persisting == 0 && self.applying == 0 && self.configurations.is_empty();
        self.is_configuration_applied() && self.member && idle
    }
}

impl LocalReplica {
    /// A copy of the bookkeeping. After quiescence it is derived from the applied index.
    pub(crate) fn bookkeeping(&self) -> Bookkeeping {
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

    pub(crate) fn bookkeeping_mut(&mut self) -> &mut Bookkeeping {
        if self.bookkeeping.is_none() {
            self.bookkeeping = Some(self.bookkeeping().into());
        }
        self.bookkeeping.get_or_insert_default()
    }

    /// Notes a leader's commit index. The replica's own is never beyond its log, so it does not show
    /// that the log has stopped growing, as it does on a hung disk or before a snapshot.
    pub(crate) fn note_leader_commit(&mut self, now: Mono, commit_index: LogIndex) {
        if commit_index > self.applied.index && self.lagging_since().is_none() {
            self.bookkeeping_mut().awaited_commit = (commit_index, now);
        }
    }

    /// Since when the replica has known of a committed entry that it has not applied.
    pub(crate) fn lagging_since(&self) -> Option<Mono> {
        let (index, since) = self.bookkeeping.as_ref()?.awaited_commit;
        (index > self.applied.index).then_some(since)
    }

    /// Notes the configurations among entries that are about to be applied.
    pub(crate) fn note_configurations(&mut self, entries: &[raft::Entry], own: NodeId) {
        for entry in entries {
            if let raft::Payload::Configuration(configuration) = &entry.payload {
                let member = configuration.contains(own);
                let noted = &mut self.bookkeeping_mut().configurations;
                noted.push((entry.index, member));
            }
        }
    }

    /// Adopts the configurations up to the applied index. Returns whether there were any, and
    /// whether they remove this replica. `id` is this node. The replica stays if a later
    /// configuration in its log adds it again: the leader that added it counts on its data.
    pub(crate) fn apply_configurations(&mut self, id: NodeId) -> (bool, bool) {
        let applied = self.applied.index;
        let in_force = self.raft.configuration();
        let is_added_again = in_force.is_some_and(|configuration| configuration.contains(id));
        #[cfg(feature = "mutants")]
        let is_added_again = is_added_again && !mutants::old_removal_counts();
        let Some(own) = &mut self.bookkeeping else {
            return (false, false);
        };
        let noted = own.configurations.iter();
        let applied_count = noted.take_while(|(index, _)| *index <= applied).count();
        let mut removed = false;
        let is_added_again = is_added_again && own.in_force_index > applied;
        for (index, member) in own.configurations.drain(..applied_count) {
            let was_member = own.member || own.member_since > LogIndex(0);
            // Removals from before this replica began refer to an earlier replica.
            removed = index > own.member_since && was_member && !member;
            own.member = member;
            own.configuration_index = index;
        }
        (applied_count > 0, removed && !is_added_again)
    }

    /// A snapshot replaced the state. `member`: whether its configuration contains this replica.
    pub(crate) fn note_snapshot(&mut self, index: LogIndex, member: Option<bool>) {
        let own = self.bookkeeping_mut();
        own.configurations.retain(|(at, _)| *at > index);
        if let Some(member) = member {
            own.member = member;
            own.configuration_index = index;
        }
    }

    /// Whether the configuration in force is applied, and so committed.
    pub(crate) fn is_configuration_applied(&self) -> bool {
        self.bookkeeping().is_configuration_applied()
    }
}

#[cfg(test)]
mod tests;
