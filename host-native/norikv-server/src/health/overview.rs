//! What the page at `/ui` draws. `web-demo/src/live/overview.ts` has the same types.
//!
//! **Invariant: every verdict is that of the command line.** The page only arranges them. It is
//! served by the same binary, so this format may change with any release.

mod group;
mod node;

use norikv_node::health::{Condition, GroupHealth};
use norikv_types::{GroupId, NodeId};
use serde::Serialize;

use self::group::Group;
use self::node::Node;
use super::{Finding, Survey, moves, name_groups};

#[derive(Serialize)]
pub(crate) struct Overview {
    /// The node that has gathered it.
    node: u64,
    cluster: String,
    nodes: Vec<Node>,
    groups: Vec<Group>,
    /// The groups that are not known to serve every request, the worst first.
    outages: Vec<Outage>,
    findings: Vec<Finding>,
}

#[derive(Serialize)]
struct Outage {
    condition: &'static str,
    /// As in `groups 0-7 and the map`.
    groups: String,
}

impl Overview {
    pub(crate) fn of(survey: &Survey) -> Self {
        // The members of a group that does not serve may be out of date.
        let map = survey.map.as_ref().filter(|_| survey.serves());
        let moves = map.map(|map| moves::outstanding(map, &survey.groups));
        let moves = moves.unwrap_or_default();
        let outage = |condition, has_it: &dyn Fn(&GroupHealth) -> bool| {
            let groups = survey.groups.iter().filter(|own| has_it(own));
            let groups = Vec::from_iter(groups.map(|own| own.group));
            (!groups.is_empty()).then(|| Outage {
                condition,
                groups: name_groups(groups),
            })
        };
        let has_full_voter = |own: &GroupHealth| {
            let mut full = survey.disks.iter().filter(|(_, disk)| disk.is_full());
            own.group != GroupId::MAP && full.any(|(node, _)| own.members.is_voter(NodeId(*node)))
        };
        let outages = [
            outage("no_majority", &|own| {
                own.condition() == Condition::NoMajority
            }),
            outage("stalled", &GroupHealth::waits_for_disks),
            outage("unknown", &|own| own.condition() == Condition::Unknown),
            outage("no_leader", &|own| own.condition() == Condition::NoLeader),
            outage("full", &has_full_voter),
        ];
        let (members, groups) = (survey.seen.members.iter(), survey.groups.iter());
        Self {
            node: survey.seen.node,
            cluster: survey.seen.cluster.clone(),
            nodes: members
                .filter_map(|own| Node::of(survey, own.node))
                .collect(),
            groups: groups.map(|own| Group::of(survey, own, &moves)).collect(),
            outages: outages.into_iter().flatten().collect(),
            findings: survey.findings(),
        }
    }
}
