//! Collects the current members of all groups.
//!
//! **Invariant: a survey is used only if the leader of every group has answered** with a committed
//! configuration.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use norikv_protocol::{Answer, Failure, Replicas};
use norikv_types::{GroupId, NodeId};

use super::Planner;
use crate::base::context::Context;
use crate::control::map_tasks::MAP_TIMEOUT;
use crate::membership::map::MapCopy;
use crate::serving::requests::{Client, NewRequest};
use crate::wire::Work;

/// The answers so far; empty where no survey is under way.
#[derive(Debug, Default)]
pub(crate) struct Survey(BTreeMap<GroupId, Option<Vec<NodeId>>>);

impl Planner {
    /// The requests of a new survey; none if one is under way.
    pub(crate) fn start_survey(&mut self, cx: &Context) -> Vec<NewRequest> {
        if !self.survey.0.is_empty() {
            return Vec::new();
        }
        self.survey.0 = cx.all_groups().map(|group| (group, None)).collect();
        let deadline = cx.now + MAP_TIMEOUT;
        let ask = |group| NewRequest::new(group, Work::no_change(), Client::Survey, deadline);
        cx.all_groups().map(ask).collect()
    }

    /// Records a group's answer. Returns the members of all groups after the last one. A failure
    /// ends the survey; the planner starts another later.
    pub(crate) fn record_answer(
        &mut self,
        cx: &Context,
        map: &MapCopy,
        group: GroupId,
        result: Result<Answer, Failure>,
    ) -> Option<BTreeMap<GroupId, Vec<NodeId>>> {
        let answers = &mut self.survey.0;
        let Ok(Answer::Replicas(replicas)) = result else {
            answers.clear();
            return None;
        };
        *answers.get_mut(&group)? = Some(nodes_of(replicas));
        if answers.values().any(Option::is_none) {
            return None;
        }
        let answers = core::mem::take(answers).into_iter();
        let members: BTreeMap<GroupId, Vec<NodeId>> = answers
            .filter_map(|(group, nodes)| Some((group, nodes?)))
            .collect();
        let own = cx.config.id;
        let mut listing = members.iter().filter(|(_, nodes)| nodes.contains(&own));
        self.is_only_where_planned =
            listing.all(|(group, _)| map.plan_of(cx, *group).contains(&own));
        Some(members)
    }
}

/// All nodes with a replica, ascending.
fn nodes_of(replicas: Replicas) -> Vec<NodeId> {
    let mut nodes = replicas.voters;
    nodes.extend(replicas.outgoing);
    nodes.extend(replicas.learners);
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}
