//! Says what is wrong with the groups, and what mends it.

use std::collections::BTreeSet;
use std::fmt;

use norikv_api::next_step;
use norikv_node::health::{Condition, GroupHealth};
use norikv_types::{Applied, ErrorKind, GroupId, NodeId};

use super::{Survey, name_groups};

/// A problem that some groups share.
#[derive(Debug)]
pub(crate) struct Problem {
    pub(crate) groups: String,
    pub(crate) found: String,
    pub(crate) remedy: &'static str,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}; {}", self.groups, self.found, self.remedy)
    }
}

impl Survey {
    /// The problems of the groups, the worst last.
    pub(crate) fn problems(&self) -> Vec<Problem> {
        let mut few = self.groups_in(Condition::Serves);
        few.extend(self.groups_in(Condition::NoLeader));
        few.retain(|own| self.lacks_voters(own));
        few.sort_by_key(|own| own.group);
        let rivals = Vec::from_iter(self.rivals.iter().map(u64::to_string));
        let problems = [
            problem(
                &few,
                "fewer replicas answer than there should be",
                "bring back the nodes that are away, or add one with `norikv cluster invite`; `norikv cluster rebalance` undoes moves by hand",
            ),
            problem(
                &self.groups_in(Condition::NoLeader),
                "there is no leader",
                "ask again in a moment; if it lasts, check that the nodes reach each other over UDP",
            ),
            problem(
                &self.groups_in(Condition::Unknown),
                "too few replicas can be reached from here to tell whether they serve",
                "ask again in a moment, or from a machine that reaches all nodes",
            ),
            problem(
                &self.groups_in(Condition::NoMajority),
                "there is no majority, so nothing can be read or written",
                "start the nodes that are away; if they or their disks are lost, see `norikv cluster recover --help`",
            ),
            (!rivals.is_empty()).then(|| Problem {
                groups: "the cluster".to_owned(),
                found: format!("it is split: another side takes writes too (node {})", rivals.join(", ")),
                remedy: "stop the nodes of one side for good; `norikv export --endpoint` saves their keys first",
            }),
        ];
        let full = self.disks.iter().filter(|(_, disk)| disk.is_full());
        let full = full.map(|(node, _)| self.full_disk(NodeId(*node)));
        full.chain(problems).flatten().collect()
    }

    /// The problem of the groups in which a full `node` votes.
    fn full_disk(&self, node: NodeId) -> Option<Problem> {
        let groups = self
            .groups
            .iter()
            .filter(|own| own.members.voters.contains(&node));
        let groups = Vec::from_iter(groups.map(|own| own.group).filter(|it| *it != GroupId::MAP));
        let is_behind = self.view_of(node.0).is_some_and(|view| !view.ready);
        let lag = if is_behind {
            "; that node is not ready, and a snapshot may need more room than it has"
        } else {
            ""
        };
        (!groups.is_empty()).then(|| Problem {
            groups: name_groups(groups),
            found: format!(
                "new data is refused, since the disk of node {} is full{lag}",
                node.0
            ),
            remedy: next_step(ErrorKind::NoSpace, Applied::No),
        })
    }
}

fn problem(groups: &[&GroupHealth], found: &str, remedy: &'static str) -> Option<Problem> {
    let missing: BTreeSet<_> = groups.iter().flat_map(|own| own.missing()).collect();
    let missing: Vec<String> = missing.iter().map(|node| node.0.to_string()).collect();
    (!groups.is_empty()).then(|| Problem {
        groups: name_groups(groups.iter().map(|own| own.group)),
        found: match missing.as_slice() {
            [] => found.to_owned(),
            nodes => format!("{found} (missing: node {})", nodes.join(", ")),
        },
        remedy,
    })
}
