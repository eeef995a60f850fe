//! Says what is wrong with disks, links and groups, and what mends it.

use std::collections::BTreeSet;
use std::fmt;

use norikv_api::next_step;
use norikv_node::health::{Condition, GroupHealth};
use norikv_types::{Applied, ErrorKind, GroupId, NodeId};

use super::{Survey, name_groups, name_nodes};

/// A problem that some nodes or groups share.
#[derive(Debug)]
pub(crate) struct Problem {
    /// The check of `doctor` that reports it.
    pub(crate) check: &'static str,
    pub(crate) place: String,
    pub(crate) found: String,
    pub(crate) remedy: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}; {}", self.place, self.found, self.remedy)
    }
}

impl Survey {
    /// The problems, the worst last.
    pub(crate) fn problems(&self) -> Vec<Problem> {
        let mut few = self.groups_in(Condition::Serves);
        few.extend(self.groups_in(Condition::NoLeader));
        few.retain(|own| self.lacks_voters(own));
        few.sort_by_key(|own| own.group);
        let rivals = Vec::from_iter(self.rivals.iter().map(u64::to_string));
        let waiting = self.groups.iter().filter(|own| own.waits_for_disks());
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
                &Vec::from_iter(waiting),
                "no majority has disks that answer, so writes wait",
                "look for a cause that the stalled disks share, and stop no node",
            ),
            problem(
                &self.groups_in(Condition::NoMajority),
                "there is no majority, so nothing can be read or written",
                "start the nodes that are away; if they or their disks are lost, see `norikv cluster recover --help`",
            ),
            (!rivals.is_empty()).then(|| Problem {
                check: "groups",
                place: "the cluster".to_owned(),
                found: format!("it is split: another side takes writes too (node {})", rivals.join(", ")),
                remedy: "stop the nodes of one side for good; `norikv export --endpoint` saves their keys first".to_owned(),
            }),
        ];
        let full = self.disks.iter().filter(|(_, disk)| disk.is_full());
        let full = full.map(|(node, _)| self.full_disk(NodeId(*node)));
        let links = self.cut_links.iter().map(|ends| Some(self.cut_link(*ends)));
        let damaged = self.damage.iter();
        let damaged = damaged.map(|(node, damage)| Some(self.damaged_table(*node, damage)));
        let disks = damaged.chain([self.stalled_disks()]).chain(full);
        let machines = links.chain(disks);
        machines.chain(problems).flatten().collect()
    }

    fn cut_link(&self, ends: [NodeId; 2]) -> Problem {
        let others = self.views.iter().map(|view| view.node);
        let others = others.filter(|node| !ends.contains(&NodeId(*node)));
        let needed = Vec::from_iter(others.filter(|node| !self.may_stop(*node).may_stop));
        let until_then = if needed.is_empty() {
            String::new()
        } else {
            format!("; until then {} must not stop", name_nodes(needed))
        };
        Problem {
            check: "links",
            place: format!("nodes {} and {}", ends[0].0, ends[1].0),
            found: "they do not reach each other".to_owned(),
            remedy: format!("let UDP pass between them in both directions{until_then}"),
        }
    }

    fn damaged_table(&self, node: u64, damage: &str) -> Problem {
        let groups = self.groups.iter();
        let last_copies = groups.filter(|own| own.has_only_damaged_peers(NodeId(node)));
        let last_copies = Vec::from_iter(last_copies.map(|own| own.group));
        let remedy = if last_copies.is_empty() {
            let first = if self.may_stop(node).lasting {
                "first follow the advice of `norikv cluster may-stop`; "
            } else {
                ""
            };
            format!(
                "{first}once `norikv cluster may-stop {node}` allows it, stop this node, move its folder `store` aside, and start it; its peers fill it again"
            )
        } else {
            format!(
                "no undamaged node holds {}, so keep every folder; save the keys that `norikv export --prefix` can read, and restore a backup into a new cluster",
                name_groups(last_copies)
            )
        };
        Problem {
            check: "disk",
            place: name_nodes([node]),
            found: format!("a table is damaged: {damage}"),
            remedy,
        }
    }

    fn stalled_disks(&self) -> Option<Problem> {
        let seconds = self.stalls.values().max()?.as_secs();
        let may_stop = |node: &u64| self.may_stop(*node).may_stop;
        let remedy = if self.stalls.keys().all(may_stop) {
            "if the disk stays hung, stop this node, and no other"
        } else {
            "check the disk and its connection; some groups cannot do without it, so stop no node"
        };
        Some(Problem {
            check: "disk",
            place: name_nodes(self.stalls.keys().copied()),
            found: format!("the disk is stalled: its calls have been late for {seconds} s"),
            remedy: remedy.to_owned(),
        })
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
            check: "groups",
            place: name_groups(groups),
            found: format!(
                "new data is refused, since the disk of node {} is full{lag}",
                node.0
            ),
            remedy: next_step(ErrorKind::NoSpace, Applied::No).to_owned(),
        })
    }
}

fn problem(groups: &[&GroupHealth], found: &str, remedy: &str) -> Option<Problem> {
    let missing: BTreeSet<_> = groups.iter().flat_map(|own| own.missing()).collect();
    let missing: Vec<String> = missing.iter().map(|node| node.0.to_string()).collect();
    (!groups.is_empty()).then(|| Problem {
        check: "groups",
        place: name_groups(groups.iter().map(|own| own.group)),
        found: match missing.as_slice() {
            [] => found.to_owned(),
            nodes => format!("{found} (missing: node {})", nodes.join(", ")),
        },
        remedy: remedy.to_owned(),
    })
}
