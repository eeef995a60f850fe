//! Collects the current members of all groups.
//!
//! **Invariant: a survey is used only if the leader of every group has answered** with a committed
//! configuration.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use norikv_types::{GroupId, NodeId};

use crate::node::Node;
use crate::parts::map_tasks::MAP_TIMEOUT;
use crate::parts::requests::{Client, NewRequest};
use crate::wire::Work;
use crate::{Answer, Failure, Replicas};

/// The answers so far; empty where no survey is under way.
#[derive(Debug, Default)]
pub(crate) struct Survey(BTreeMap<GroupId, Option<Vec<NodeId>>>);

impl Node {
    /// Begins a survey unless one is under way.
    pub(crate) fn start_survey(&mut self) {
        if !self.planner.survey.0.is_empty() {
            return;
        }
        let groups = (0..self.cx.router.groups()).map(GroupId);
        let groups: Vec<GroupId> = groups.chain([GroupId::MAP]).collect();
        self.planner.survey.0 = groups.iter().map(|group| (*group, None)).collect();
        for group in groups {
            let deadline = self.cx.now + MAP_TIMEOUT;
            self.start(NewRequest::new(
                group,
                Work::no_change(),
                Client::Survey,
                deadline,
            ));
        }
    }

    /// Records a group's answer. A failure ends the survey; the planner starts another later.
    pub(crate) fn handle_survey_answer(&mut self, group: GroupId, result: Result<Answer, Failure>) {
        let answers = &mut self.planner.survey.0;
        let Ok(Answer::Replicas(replicas)) = result else {
            return answers.clear();
        };
        let Some(place) = answers.get_mut(&group) else {
            return;
        };
        *place = Some(members(replicas));
        if answers.values().all(Option::is_some) {
            let held = core::mem::take(answers).into_iter();
            let held = held.filter_map(|(group, nodes)| Some((group, nodes?)));
            let held: BTreeMap<GroupId, Vec<NodeId>> = held.collect();
            let own = self.cx.config.id;
            let mut listing = held.iter().filter(|(_, nodes)| nodes.contains(&own));
            self.planner.is_only_where_planned =
                listing.all(|(group, _)| self.map.plan_of(&self.cx, *group).contains(&own));
            if self.leads_map() {
                self.finish_survey(&held);
            }
        }
    }
}

/// All nodes with a replica, ascending.
fn members(replicas: Replicas) -> Vec<NodeId> {
    let mut nodes = replicas.voters;
    nodes.extend(replicas.outgoing);
    nodes.extend(replicas.learners);
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}
