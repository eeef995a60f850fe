//! Decides whether this node can serve.
//!
//! **Invariant: a node that started empty in an existing cluster is ready only once it votes in
//! every group of its plan, and every other group has replaced it.** Operators replace the next disk
//! when this node is ready. Before that, a group has no vote to spare.
//!
//! The map records the end of that wait, so a restart does not end it: the node's entry gets the id
//! of the new directory only after the node has regained its votes. An invited node has no votes to
//! regain, so its entry gets the id at once.

use norikv_placement::NodeRole;
use norikv_types::GroupId;

use crate::FoundingRole;
use crate::node::Node;

impl Node {
    /// Whether this node can serve. It must be running, and have founded or joined the cluster.
    /// Each of its replicas, except the map's, must have a leader and have applied an entry of that
    /// leader's term. So a node in a minority is not ready, nor is one with a replica whose vote is
    /// in doubt. A node that lost its disk must also vote again in every group of its plan.
    #[must_use]
    pub fn ready(&self) -> bool {
        let takes_part =
            self.halted.is_none() && !self.cx.is_undecided() && !self.map.is_dismissed();
        let mut replicas = self.replicas.iter();
        takes_part
            && !self.is_regaining_votes()
            && replicas.all(|replica| replica.id == GroupId::MAP || replica.ready())
    }

    /// Whether this node started empty in an existing cluster, and a group still lacks the vote that
    /// was lost with its disk.
    pub(crate) fn is_regaining_votes(&self) -> bool {
        let (own, directory) = (self.cx.config.id, &self.cx.config.directory);
        let entry = self.map.get().and_then(|map| map.member(own));
        let is_recorded = entry.map_or(0, |entry| entry.directory) == directory.id.0;
        let is_invited = entry.is_some_and(|entry| matches!(entry.role, NodeRole::Invited { .. }));
        if directory.standing != FoundingRole::Joined || is_recorded || is_invited {
            return false;
        }
        // The initial placement is the plan only for the initial nodes of a cluster without a map.
        let lacks_plan = directory.has_map() || !self.cx.config.nodes.contains(&own);
        if self.map.get().is_none() && lacks_plan {
            return true;
        }
        let groups = self
            .cx
            .all_groups()
            .filter(|group| self.cx.has_group(*group));
        let mut planned = groups.filter(|group| self.map.plan_of(&self.cx, *group).contains(&own));
        let lacks_vote = planned.any(|group| {
            let replica = self.replicas.get(group);
            replica.is_none_or(|replica| !replica.votes(own))
        });
        lacks_vote || self.may_be_leaving_groups()
    }

    /// Whether a group may still list this node although its plan does not, as during a drain. Such
    /// a group removes this node in the change that promotes its successor.
    pub(crate) fn may_be_leaving_groups(&self) -> bool {
        let is_unplanned = |group| {
            !self
                .map
                .plan_of(&self.cx, group)
                .contains(&self.cx.config.id)
        };
        self.map.get().is_some()
            && !self.planner.is_only_where_planned
            && self.cx.all_groups().any(is_unplanned)
    }
}
