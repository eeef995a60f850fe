//! The members of a group and their roles.
//!
//! **Invariant: a configuration has a voter that holds data, no node has two roles, and joint
//! configurations are never nested.** A configuration that breaks this can neither be built nor
//! deserialised. Only a [change] leads from one configuration to another, and every majority before
//! it shares a voter with every majority after it: at most one voter differs (dissertation §4.1),
//! or the two sets decide together until the group leaves the joint configuration (dissertation
//! §4.3).
//!
//! [change]: Configuration::change

use alloc::vec::Vec;

use norikv_types::NodeId;
use serde::{Deserialize, Serialize};

use super::quorum::{JointQuorum, MajorityQuorum};

/// The members of a group and their roles. All lists are sorted by node id.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "Parts")]
pub struct Configuration {
    voters: Vec<NodeId>,
    outgoing: Vec<NodeId>,
    learners: Vec<NodeId>,
    learners_next: Vec<NodeId>,
    witnesses: Vec<NodeId>,
    auto_leave: bool,
}

/// A deserialised configuration, not checked yet.
#[derive(Deserialize)]
struct Parts {
    voters: Vec<NodeId>,
    outgoing: Vec<NodeId>,
    learners: Vec<NodeId>,
    learners_next: Vec<NodeId>,
    witnesses: Vec<NodeId>,
    auto_leave: bool,
}

/// A membership change for a single node.
///
/// Repeating a change, or removing a node that is not a member, has no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Adds a member that votes and holds data, or promotes a learner.
    AddVoter(NodeId),
    /// Adds a learner, or demotes a voter to one. A learner receives entries, but neither votes nor
    /// counts towards a majority.
    AddLearner(NodeId),
    /// Adds a witness, which votes and acknowledges entries but receives no commands. Only a new
    /// node can become a witness.
    AddWitness(NodeId),
    /// Removes the node from the group.
    Remove(NodeId),
}

/// A change to a group's [`Configuration`]. Its steps are applied in order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum MembershipChange {
    /// Switches directly to the new configuration if at most one voter changes. Otherwise enters a
    /// joint configuration, which the leader leaves automatically.
    Auto(Vec<Change>),
    /// Switches directly to the new configuration. Rejected if more than one voter changes.
    Simple(Vec<Change>),
    /// Enters a joint configuration.
    Joint {
        /// The steps that produce the incoming configuration.
        changes: Vec<Change>,
        /// Whether the leader automatically leaves the joint configuration once it is committed.
        auto_leave: bool,
    },
    /// Leaves the joint configuration.
    Leave,
}

/// Why a configuration or a change is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum ConfigurationFault {
    /// The configuration has no voters.
    #[error("no voter is left")]
    NoVoters,
    /// All voters are witnesses, so no voter would hold the data.
    #[error("no remaining voter holds data")]
    OnlyWitnesses,
    /// A member has the id 0, which is not a valid node id.
    #[error("0 is not a valid node id")]
    NodeZero,
    /// A node has two roles, or a role that is inconsistent with the rest of the configuration.
    /// [`Configuration::change`] never produces this.
    #[error("a node has two roles")]
    TwoRoles,
    /// A list of members is not sorted. [`Configuration::change`] never produces this.
    #[error("members are not sorted")]
    Unsorted,
    /// A simple change adds or removes more than one voter, so the old and new majorities might not
    /// overlap.
    #[error("more than one voter changes without a joint configuration")]
    ManyVoters,
    /// The configuration is joint, and must be left before another change.
    #[error("the configuration is already joint")]
    Joint,
    /// There is no joint configuration to leave.
    #[error("the configuration is not joint")]
    NotJoint,
    /// An existing member cannot become a witness, because it stores commands. A witness cannot
    /// take another role, because it stores none. Remove the node first, then add it again without
    /// its data.
    #[error("a member cannot change its role to or from witness")]
    WitnessStays,
}

impl Configuration {
    /// Creates a configuration that consists of `voters`.
    ///
    /// # Errors
    /// Returns [`ConfigurationFault::NoVoters`] if `voters` is empty, and
    /// [`ConfigurationFault::NodeZero`] if it contains node 0.
    pub fn new(voters: impl IntoIterator<Item = NodeId>) -> Result<Self, ConfigurationFault> {
        let mut configuration = Self::unknown();
        for voter in voters {
            insert(&mut configuration.voters, voter);
        }
        configuration.checked()
    }

    /// The empty configuration of a replica that has not heard from a leader yet.
    pub(crate) const fn unknown() -> Self {
        Self {
            voters: Vec::new(),
            outgoing: Vec::new(),
            learners: Vec::new(),
            learners_next: Vec::new(),
            witnesses: Vec::new(),
            auto_leave: false,
        }
    }

    /// Returns the configuration that results from `change`. It equals `self` if the change has no
    /// effect.
    ///
    /// # Errors
    /// Fails if the change or the resulting configuration is invalid.
    pub fn change(&self, change: &MembershipChange) -> Result<Self, ConfigurationFault> {
        match change {
            MembershipChange::Auto(changes) => {
                let next = self.after(changes)?;
                if count_differences(&self.voters, &next.voters) <= 1 {
                    return Ok(next);
                }
                self.enter_joint(changes, true)
            }
            MembershipChange::Simple(changes) => {
                let next = self.after(changes)?;
                if count_differences(&self.voters, &next.voters) > 1 {
                    return Err(ConfigurationFault::ManyVoters);
                }
                Ok(next)
            }
            MembershipChange::Joint {
                changes,
                auto_leave,
            } => self.enter_joint(changes, *auto_leave),
            MembershipChange::Leave => self.leave(),
        }
    }

    /// The quorum that is required to win an election or commit an entry.
    #[must_use]
    pub fn quorum(&self) -> JointQuorum<'_> {
        JointQuorum {
            incoming: MajorityQuorum(&self.voters),
            outgoing: MajorityQuorum(&self.outgoing),
        }
    }

    /// The voters, including witnesses. In a joint configuration these are the incoming voters.
    #[must_use]
    pub fn voters(&self) -> &[NodeId] {
        &self.voters
    }

    /// The outgoing voters of a joint configuration. Empty if the configuration is not joint.
    #[must_use]
    pub fn outgoing(&self) -> &[NodeId] {
        &self.outgoing
    }

    /// The members that receive entries but do not vote.
    #[must_use]
    pub fn learners(&self) -> &[NodeId] {
        &self.learners
    }

    /// The outgoing voters that become learners when the group leaves the joint configuration.
    #[must_use]
    pub fn learners_next(&self) -> &[NodeId] {
        &self.learners_next
    }

    /// The voters that store no commands.
    #[must_use]
    pub fn witnesses(&self) -> &[NodeId] {
        &self.witnesses
    }

    /// Whether this is a joint configuration, in which decisions need a majority of both the
    /// incoming and the outgoing voters.
    #[must_use]
    pub const fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether the leader leaves this joint configuration automatically.
    #[must_use]
    pub const fn leaves_by_itself(&self) -> bool {
        self.auto_leave
    }

    /// Whether `id` is an incoming or outgoing voter.
    #[must_use]
    pub fn is_voter(&self, id: NodeId) -> bool {
        contains(&self.voters, id) || contains(&self.outgoing, id)
    }

    /// Whether `id` is a learner, which receives entries but does not vote.
    #[must_use]
    pub fn is_learner(&self, id: NodeId) -> bool {
        contains(&self.learners, id)
    }

    /// Whether `id` is a witness, which votes but stores no commands.
    #[must_use]
    pub fn is_witness(&self, id: NodeId) -> bool {
        contains(&self.witnesses, id)
    }

    /// Whether `id` is a voter that holds data.
    pub(crate) fn can_lead(&self, id: NodeId) -> bool {
        self.is_voter(id) && !self.is_witness(id)
    }

    /// Whether `id` belongs to the group in any role.
    #[must_use]
    pub fn contains(&self, id: NodeId) -> bool {
        self.is_voter(id) || self.is_learner(id)
    }

    /// The incoming and outgoing voters, sorted by id and without duplicates.
    #[must_use]
    pub fn all_voters(&self) -> Vec<NodeId> {
        let mut voters = self.voters.clone();
        for id in &self.outgoing {
            insert(&mut voters, *id);
        }
        voters
    }

    /// All members, sorted by id and without duplicates.
    #[must_use]
    pub fn members(&self) -> Vec<NodeId> {
        let mut members = self.all_voters();
        for id in &self.learners {
            insert(&mut members, *id);
        }
        members
    }

    fn enter_joint(
        &self,
        changes: &[Change],
        auto_leave: bool,
    ) -> Result<Self, ConfigurationFault> {
        if self.is_joint() {
            return Err(ConfigurationFault::Joint);
        }
        let mut joint = self.clone();
        joint.outgoing.clone_from(&self.voters);
        joint.auto_leave = auto_leave;
        joint.apply(changes)?;
        joint.checked()
    }

    fn leave(&self) -> Result<Self, ConfigurationFault> {
        if !self.is_joint() {
            return Err(ConfigurationFault::NotJoint);
        }
        let mut next = self.clone();
        for id in core::mem::take(&mut next.learners_next) {
            insert(&mut next.learners, id);
        }
        next.outgoing.clear();
        next.auto_leave = false;
        next.witnesses.retain(|id| contains(&next.voters, *id));
        next.checked()
    }

    /// The configuration after `changes`, without a joint one in between.
    fn after(&self, changes: &[Change]) -> Result<Self, ConfigurationFault> {
        if self.is_joint() {
            return Err(ConfigurationFault::Joint);
        }
        let mut next = self.clone();
        next.apply(changes)?;
        next.checked()
    }

    fn apply(&mut self, changes: &[Change]) -> Result<(), ConfigurationFault> {
        for change in changes {
            match *change {
                Change::AddVoter(id) => {
                    self.check_not_witness(id)?;
                    remove(&mut self.learners, id);
                    remove(&mut self.learners_next, id);
                    insert(&mut self.voters, id);
                }
                Change::AddLearner(id) => {
                    self.check_not_witness(id)?;
                    if contains(&self.learners, id) {
                        continue;
                    }
                    self.drop_incoming(id);
                    // An outgoing voter votes until the joint configuration is left.
                    if contains(&self.outgoing, id) {
                        insert(&mut self.learners_next, id);
                    } else {
                        insert(&mut self.learners, id);
                    }
                }
                Change::AddWitness(id) => {
                    if self.contains(id) && !self.is_witness(id) {
                        return Err(ConfigurationFault::WitnessStays);
                    }
                    insert(&mut self.voters, id);
                    insert(&mut self.witnesses, id);
                }
                Change::Remove(id) => self.drop_incoming(id),
            }
        }
        let (voters, outgoing) = (&self.voters, &self.outgoing);
        self.witnesses
            .retain(|id| contains(voters, *id) || contains(outgoing, *id));
        Ok(())
    }

    fn check_not_witness(&self, id: NodeId) -> Result<(), ConfigurationFault> {
        if self.is_witness(id) {
            Err(ConfigurationFault::WitnessStays)
        } else {
            Ok(())
        }
    }

    fn drop_incoming(&mut self, id: NodeId) {
        remove(&mut self.voters, id);
        remove(&mut self.learners, id);
        remove(&mut self.learners_next, id);
    }

    fn checked(self) -> Result<Self, ConfigurationFault> {
        use ConfigurationFault as Fault;
        let sets = [
            &self.voters,
            &self.outgoing,
            &self.learners,
            &self.learners_next,
            &self.witnesses,
        ];
        if sets.iter().any(|set| !set.is_sorted_by(|a, b| a < b)) {
            return Err(Fault::Unsorted);
        }
        if sets.iter().any(|set| contains(set, NodeId(0))) {
            return Err(Fault::NodeZero);
        }
        if self.voters.is_empty() {
            return Err(Fault::NoVoters);
        }
        let fits = self.learners.iter().all(|id| !self.is_voter(*id))
            && self
                .learners_next
                .iter()
                .all(|id| contains(&self.outgoing, *id) && !contains(&self.voters, *id))
            && self
                .witnesses
                .iter()
                .all(|id| self.is_voter(*id) && !contains(&self.learners_next, *id))
            && (self.is_joint() || !self.auto_leave);
        if !fits {
            return Err(Fault::TwoRoles);
        }
        if self.voters.iter().all(|id| self.is_witness(*id)) {
            return Err(Fault::OnlyWitnesses);
        }
        Ok(self)
    }
}

impl TryFrom<Parts> for Configuration {
    type Error = ConfigurationFault;

    fn try_from(parts: Parts) -> Result<Self, ConfigurationFault> {
        Self {
            voters: parts.voters,
            outgoing: parts.outgoing,
            learners: parts.learners,
            learners_next: parts.learners_next,
            witnesses: parts.witnesses,
            auto_leave: parts.auto_leave,
        }
        .checked()
    }
}

fn contains(set: &[NodeId], id: NodeId) -> bool {
    set.binary_search(&id).is_ok()
}

fn insert(set: &mut Vec<NodeId>, id: NodeId) {
    if let Err(at) = set.binary_search(&id) {
        set.insert(at, id);
    }
}

fn remove(set: &mut Vec<NodeId>, id: NodeId) {
    set.retain(|other| *other != id);
}

/// Nodes that are in one set only.
fn count_differences(before: &[NodeId], after: &[NodeId]) -> usize {
    let gone = before.iter().filter(|id| !contains(after, **id)).count();
    let new = after.iter().filter(|id| !contains(before, **id)).count();
    gone + new
}

#[cfg(test)]
mod tests;
