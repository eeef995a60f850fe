//! A replica is destroyed only when it is missing from the newest committed configuration or from
//! one that was committed after its invitation, or when its vote is in doubt and the newest one has it as
//! a learner. Only in that last case may it rejoin with its tables. An empty replica begins only where there is none and nothing is left of an earlier
//! one. A node without a replica sends nothing (dissertation §4.2.2, §4.4: a removed server does
//! not count).

use alloc::collections::{BTreeMap, BTreeSet};

use nori_raft::{Configuration, Entry, Payload, Persist, SnapshotMeta};
use norikv_types::{GroupId, LogIndex, NodeId};

use super::Invariants;
use super::recovered::{Presence, Replica};
use crate::cluster::Violation;

/// The configurations of a group that are known to be committed, by index; at 0 the first one.
#[derive(Debug, Default)]
pub(super) struct CommittedConfigurations(BTreeMap<LogIndex, Configuration>);

impl CommittedConfigurations {
    /// Sets the first members of the group.
    pub(super) fn founded(&mut self, founders: &[NodeId]) {
        if let Ok(first) = Configuration::new(founders.iter().copied()) {
            self.0.entry(LogIndex(0)).or_insert(first);
        }
    }

    /// A node applies entries, so they are committed.
    pub(super) fn apply(&mut self, entries: &[Entry]) {
        for entry in entries {
            if let Payload::Configuration(own) = &entry.payload {
                self.0.insert(entry.index, Configuration::clone(own));
            }
        }
    }

    fn newest(&self) -> Option<(LogIndex, &Configuration)> {
        self.0.last_key_value().map(|(at, own)| (*at, own))
    }

    /// Whether a configuration after `index` is without the node.
    fn excludes(&self, node: NodeId, index: LogIndex) -> bool {
        let later = self.0.range(index.next()..);
        later.into_iter().any(|(_, own)| !own.contains(node))
    }
}

/// Whether this write empties the log of a replica that was removed or rejoins.
pub(super) fn is_erase(persist: &Persist) -> bool {
    persist
        .hard_state
        .is_some_and(|hard_state| hard_state.voted_for.is_none())
        && persist.reset == Some(SnapshotMeta::default())
        && persist.entries.is_empty()
}

impl Invariants {
    /// The newest configuration of a group that is committed, and where it stands.
    pub(crate) fn committed_config(&self, group: GroupId) -> Option<(LogIndex, &Configuration)> {
        self.groups.get(&group)?.committed_config.newest()
    }

    /// The newest configuration of a group that is committed.
    pub(crate) fn configuration(&self, group: GroupId) -> Option<&Configuration> {
        self.committed_config(group).map(|(_, own)| own)
    }

    /// Each group's newest committed configuration, and any newer one in a log: replicas already use that one.
    pub(crate) fn configurations_in_use(&self) -> impl Iterator<Item = (GroupId, &Configuration)> {
        let committed = (self.groups.iter())
            .filter_map(|(group, state)| Some((*group, state.committed_config.newest()?.1)));
        let present = self.replicas.iter().filter(|(_, own)| own.is_present());
        let newer = present.filter_map(|((_, group), own)| {
            let (at, _) = self.committed_config(*group)?;
            let current = own.configurations.current();
            Some((*group, current.filter(|_| own.configurations.index() > at)?))
        });
        committed.chain(newer)
    }

    /// The learners of groups that have fewer than `enough` voters.
    pub(crate) fn demoted(&self, enough: usize) -> BTreeSet<NodeId> {
        let all = self.configurations_in_use().map(|(_, own)| own);
        let few = all.filter(|own| own.voters().len() < enough);
        few.flat_map(|own| own.learners().iter().copied()).collect()
    }

    /// Whether the node has a replica that holds everything up to `index`.
    pub(crate) fn holds_up_to(&self, node: NodeId, group: GroupId, index: LogIndex) -> bool {
        let replica = self.replicas.get(&(node, group));
        replica.is_some_and(|own| own.is_present() && own.is_durable_up_to(index))
    }

    /// Whether the node has a replica.
    pub(crate) fn is_present(&self, node: NodeId, group: GroupId) -> bool {
        let replica = self.replicas.get(&(node, group));
        replica.is_some_and(Replica::is_present)
    }

    /// The disks of a node are gone, and with them all that it promised.
    pub(crate) fn lost(&mut self, node: NodeId) {
        self.installing.retain(|(own, _), _| *own != node);
        self.stale_leaders.retain(|(own, _)| *own != node);
        for group in self.groups.values_mut() {
            group.votes.end_candidacies(node);
        }
        let own = self
            .replicas
            .iter_mut()
            .filter(|((own, _), _)| *own == node);
        for (_, replica) in own {
            replica.leads = None;
            replica.presence = match replica.presence {
                Presence::Present | Presence::Lost => Presence::Lost,
                Presence::None | Presence::Erasing | Presence::Rejoining => Presence::None,
            };
            if replica.presence == Presence::None {
                *replica = Replica::default();
            }
        }
    }

    /// A node gives its replica up.
    pub(crate) fn removed(&mut self, node: NodeId, group: GroupId) -> Result<(), Violation> {
        self.stale_leaders.remove(&(node, group));
        let state = self.groups.entry(group).or_default();
        let replica = self.replicas.entry((node, group)).or_default();
        let begun = replica.created_after;
        let newest = state.committed_config.newest();
        let learns = newest.is_some_and(|(_, own)| own.is_learner(node));
        // A late invitation may reach a node that was removed since. It begins, hears that it is no
        // member, and gives up.
        let is_non_member = newest.is_some_and(|(_, own)| !own.contains(node));
        // Without a map, the position of an invitation is not stored. After a restart the learner
        // takes an earlier removal for its own, and is invited again.
        let has_forgotten = !replica.has_stored_invitation && !replica.is_durable_up_to(begun);
        let is_spare = is_non_member
            || state.committed_config.excludes(node, begun)
            || (learns && (replica.is_doubtful() || has_forgotten));
        if !replica.is_present() || !is_spare {
            return Err(Violation::RemovedMember { node, group });
        }
        state.votes.remove_voter(node);
        replica.presence = Presence::Erasing;
        replica.leads = None;
        Ok(())
    }

    /// A node gives up the log and the votes of its replica.
    pub(crate) fn rejoins(&mut self, node: NodeId, group: GroupId) -> Result<(), Violation> {
        if !self.is_doubtful(node, group) {
            return Err(Violation::RemovedMember { node, group });
        }
        self.removed(node, group)?;
        let replica = self.replicas.entry((node, group)).or_default();
        replica.presence = Presence::Rejoining;
        Ok(())
    }

    /// The storage of a node holds nothing of a group.
    pub(crate) fn cleared(&mut self, node: NodeId, group: GroupId) {
        if let Some(replica) = self.replicas.get_mut(&(node, group))
            && replica.presence == Presence::Erasing
        {
            replica.cleared();
        }
    }

    /// A node begins an empty replica.
    pub(crate) fn begun(&mut self, node: NodeId, group: GroupId) -> Result<(), Violation> {
        let newest = self.committed_config(group).map(|(at, _)| at);
        // A slow disk may delay the beginning until after the next removal.
        let invited = self.invited.remove(&(node, group));
        let newest = invited.or(newest).min(newest);
        let replica = self.replicas.entry((node, group)).or_default();
        let empty = match replica.presence {
            Presence::Present | Presence::Rejoining => false,
            Presence::Lost => true,
            Presence::None | Presence::Erasing => replica.is_erased(),
        };
        if !empty {
            return Err(Violation::BegunOverPast { node, group });
        }
        *replica = Replica::empty(newest.unwrap_or_default());
        replica.has_stored_invitation = invited.is_some();
        Ok(())
    }
}
