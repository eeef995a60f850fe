//! The health of a cluster, from what its nodes report and not from the plan.
//!
//! **Invariant: a voter counts only if it answers and holds its group's data.** `status`, `doctor`,
//! `may-stop` and `recover` all judge by this. It needs no majority, and nothing that older releases
//! do not report.

mod problems;
mod stops;
mod survey;

use std::collections::BTreeSet;
use std::path::Path;

use norikv_api::{ClusterBody, DiskBody, ReplicaBody, ReplicasBody};
use norikv_types::GroupId;

pub(crate) use self::survey::{Clock, Survey, first_answer};

/// The facts about one group.
#[derive(Debug)]
pub(crate) struct GroupHealth {
    pub(crate) group: u32,
    /// The members by the newest log. If no replica answers, the nodes that may hold one.
    pub(crate) members: ReplicasBody,
    /// The nodes that answer with a replica whose votes count.
    pub(crate) live: BTreeSet<u64>,
    /// Those of them that follow a leader and have caught up with it.
    pub(crate) current: BTreeSet<u64>,
    /// The nodes that do not answer, although other nodes hear them.
    unreachable: BTreeSet<u64>,
}

/// Whether a group can serve, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    Serves,
    /// A majority is there, but has no leader.
    NoLeader,
    /// It depends on voters that cannot be reached from here.
    Unknown,
    NoMajority,
}

impl GroupHealth {
    /// Every group in the `views` of the nodes that answer. The map's group is last.
    pub(crate) fn of_all(views: &[&ClusterBody]) -> Vec<Self> {
        let heard = views.iter().flat_map(|view| &view.members);
        let heard = heard
            .filter(|member| member.state == "alive")
            .map(|member| member.node);
        let unreachable: BTreeSet<u64> = heard
            .filter(|node| views.iter().all(|view| view.node != *node))
            .collect();
        let data = views.first().map_or(&[][..], |view| &view.groups);
        let data = data.iter().map(|group| (group.group, &group.replicas));
        let map = views.iter().find_map(|view| view.map.as_ref());
        let groups = data.chain(map.map(|map| (GroupId::MAP.0, &map.replicas)));
        let health = |(group, plan): (u32, &Vec<u64>)| Self::of(group, plan, views, &unreachable);
        groups.map(health).collect()
    }

    fn of(group: u32, plan: &[u64], views: &[&ClusterBody], unreachable: &BTreeSet<u64>) -> Self {
        let running = views.iter().filter(|view| !view.halted);
        let held = running.filter_map(|view| Some((view.node, replica_of(view, group)?)));
        let held: Vec<(u64, &ReplicaBody)> = held
            .filter(|(_, replica)| replica.configuration.is_some() && !replica.in_doubt)
            .collect();
        let replicas = held.iter().map(|(_, replica)| *replica);
        let newest = replicas
            .clone()
            .max_by_key(|own| (own.last_term, own.last_index));
        let members = newest.and_then(|newest| newest.configuration.clone());
        let leader = replicas
            .filter(|own| own.role == "leader")
            .max_by_key(|own| own.term);
        let lags = |node: u64| {
            let mut peers = leader.iter().flat_map(|leader| &leader.peers);
            peers.any(|peer| peer.node == node && peer.state != "replicate")
        };
        let current = held.iter().filter(|(node, own)| own.ready && !lags(*node));
        Self {
            group,
            members: members.unwrap_or_else(|| ReplicasBody {
                voters: possible_holders(plan, views),
                ..ReplicasBody::default()
            }),
            live: held.iter().map(|(node, _)| *node).collect(),
            current: current.map(|(node, _)| *node).collect(),
            unreachable: unreachable.clone(),
        }
    }

    pub(crate) fn condition(&self) -> Condition {
        let is_live = |node| self.live.contains(&node);
        if !has_majority(&self.members, |node| {
            is_live(node) || self.unreachable.contains(&node)
        }) {
            Condition::NoMajority
        } else if !has_majority(&self.members, is_live) {
            Condition::Unknown
        } else if self.current.is_empty() {
            Condition::NoLeader
        } else {
            Condition::Serves
        }
    }

    /// The voters of both halves of a joint configuration.
    pub(crate) fn voters(&self) -> BTreeSet<u64> {
        let voters = self.members.voters.iter().chain(&self.members.outgoing);
        voters.copied().collect()
    }

    /// The voters that do not answer, or hold no data.
    pub(crate) fn missing(&self) -> BTreeSet<u64> {
        &self.voters() - &self.live
    }

    /// Whether the group goes on serving if `node` stops now.
    pub(crate) fn can_spare(&self, node: u64) -> bool {
        let stays = |voter| voter != node && self.current.contains(&voter);
        !self.voters().contains(&node) || has_majority(&self.members, stays)
    }
}

/// The nodes that may hold a group of which no replica answers. The plan is ahead of the facts if it
/// has moved the group off a node that is away.
fn possible_holders(plan: &[u64], views: &[&ClusterBody]) -> Vec<u64> {
    let members = views.iter().flat_map(|view| &view.members);
    let mut silent: BTreeSet<u64> = members.map(|member| member.node).collect();
    silent.retain(|node| views.iter().all(|view| view.node != *node));
    if silent.is_empty() || plan.iter().all(|node| silent.contains(node)) {
        plan.to_vec()
    } else {
        Vec::from_iter(silent)
    }
}

/// Whether the voters that `count` are a majority, in both halves of a joint configuration.
pub(crate) fn has_majority(members: &ReplicasBody, count: impl Fn(u64) -> bool) -> bool {
    let decides =
        |voters: &[u64]| voters.iter().filter(|node| count(**node)).count() > voters.len() / 2;
    decides(&members.voters) && (members.outgoing.is_empty() || decides(&members.outgoing))
}

/// A node's replica of a group, or of the map.
pub(crate) fn replica_of(view: &ClusterBody, group: u32) -> Option<&ReplicaBody> {
    if group == GroupId::MAP.0 {
        return view.map.as_ref()?.replica.as_ref();
    }
    let own = view
        .groups
        .get(group as usize)
        .filter(|own| own.group == group);
    own?.replica.as_ref()
}

/// The file system that `folder` is on.
pub(crate) fn disk_of(folder: &Path) -> Option<DiskBody> {
    let space = rustix::fs::statvfs(folder).ok()?;
    let bytes = |blocks: u64| blocks.saturating_mul(space.f_frsize);
    Some(DiskBody::new(bytes(space.f_bavail), bytes(space.f_blocks)))
}

/// `groups 0-7 and the map`, for a sentence.
pub(crate) fn name_groups(groups: &[&GroupHealth]) -> String {
    let ids = groups.iter().map(|health| health.group);
    let data: Vec<u32> = ids.filter(|group| *group != GroupId::MAP.0).collect();
    let listed = format_groups(&data);
    let named = match data.len() {
        0 => return "the map".to_owned(),
        1 => format!("group {listed}"),
        _ if listed.ends_with("groups") => listed,
        _ => format!("groups {listed}"),
    };
    if data.len() < groups.len() {
        format!("{named} and the map")
    } else {
        named
    }
}

/// Formats group numbers for a table cell. Three or more consecutive groups are shown as
/// `first-last`. If there are more than `RUNS_MAX` ranges, only the number of groups is shown.
pub(crate) fn format_groups(groups: &[u32]) -> String {
    let mut runs: Vec<(u32, u32)> = Vec::new();
    for &group in groups {
        match runs.last_mut() {
            Some((_, last)) if *last + 1 == group => *last = group,
            _ => runs.push((group, group)),
        }
    }
    let words: Vec<String> = (runs.iter())
        .map(|(first, last)| match last - first {
            0 => first.to_string(),
            1 => format!("{first} {last}"),
            _ => format!("{first}-{last}"),
        })
        .collect();
    match words.len() {
        0 => "-".to_owned(),
        1..=RUNS_MAX => words.join(" "),
        _ => format!("{} groups", groups.len()),
    }
}

/// Maximum number of ranges of consecutive groups in a table cell.
const RUNS_MAX: usize = 8;

#[cfg(test)]
mod tests;
