//! Determines which groups lost their majority, and which surviving replica takes over each group.
//!
//! **Invariant: the survivor with the newest log is tried first.** Logs are compared by last term
//! and then by last index, as in a Raft election among all survivors.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use norikv_api::{ClusterBody, ReplicaBody, ReplicasBody, VersionBody};
use norikv_types::GroupId;
use serde::Serialize;

use super::{format_nodes, numbers};
use crate::{health, output};

/// The plan of a recovery.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(super) gone: BTreeSet<u64>,
    /// The total number of groups, including the group that stores the cluster map.
    groups: usize,
    pub(crate) losses: Vec<Loss>,
}

/// A group that lost its majority.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Loss {
    pub(super) group: u32,
    /// The surviving replicas, starting with the one that should take over. If there are none, the
    /// group restarts without any keys.
    pub(super) survivors: Vec<Survivor>,
    /// The node on which the group restarts if it has no survivors.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) begins_on: Option<u64>,
    /// The highest term that any survivor knows.
    pub(super) term: u64,
    /// The newest entry that any survivor knows to be committed.
    pub(super) committed: VersionBody,
}

/// A surviving replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(super) struct Survivor {
    pub(super) node: u64,
    /// The last entry of its log.
    pub(super) last: VersionBody,
}

impl Plan {
    /// Derives the plan from `views`, which holds the status of each surviving node.
    pub(super) fn of(gone: &BTreeSet<u64>, views: &BTreeMap<u64, ClusterBody>) -> Self {
        let groups = views.values().map(|view| view.groups.len()).max();
        let groups = u32::try_from(groups.unwrap_or(0)).unwrap_or(u32::MAX);
        let groups = (0..groups).chain([GroupId::MAP.0]);
        let latest = views.values().flat_map(replicas).map(|own| own.term).max();
        let latest = latest.unwrap_or(0);
        let losses = groups.clone();
        let losses = losses.filter_map(|group| Loss::of(group, gone, views, latest));
        Self {
            gone: gone.clone(),
            losses: losses.collect(),
            groups: groups.count(),
        }
    }
}

impl Loss {
    fn of(
        group: u32,
        gone: &BTreeSet<u64>,
        views: &BTreeMap<u64, ClusterBody>,
        latest: u64,
    ) -> Option<Self> {
        let held = views.iter();
        let held = held.filter_map(|(node, view)| Some((*node, health::replica_of(view, group)?)));
        // A replica without a configuration has not received anything from a leader yet.
        let held = held.filter(|(_, replica)| replica.configuration.is_some());
        let mut held: Vec<(u64, &ReplicaBody)> = held.collect();
        held.sort_by_key(|(node, replica)| {
            (
                replica.last_term,
                replica.last_index,
                std::cmp::Reverse(*node),
            )
        });
        held.reverse();
        let newest = held
            .first()
            .and_then(|(_, newest)| newest.configuration.as_ref());
        if newest.is_some_and(|members| has_majority(members, gone)) {
            return None;
        }
        let replicas = held.iter().map(|(_, replica)| *replica);
        let committed = replicas.clone().map(|replica| VersionBody {
            term: replica.commit_term,
            index: replica.commit_index,
        });
        // The term is 0 if the log is damaged.
        let committed = committed.filter(|at| at.term > 0);
        let begins_on = views.keys().nth(group as usize % views.len().max(1));
        Some(Self {
            group,
            term: replicas.map(|replica| replica.term).max().unwrap_or(latest),
            committed: committed.max_by_key(|at| at.index).unwrap_or_default(),
            begins_on: begins_on.copied().filter(|_| held.is_empty()),
            survivors: held
                .into_iter()
                .map(|(node, replica)| Survivor {
                    node,
                    last: VersionBody {
                        term: replica.last_term,
                        index: replica.last_index,
                    },
                })
                .collect(),
        })
    }

    /// Whether the group has no surviving replica.
    pub(super) const fn is_empty(&self) -> bool {
        self.survivors.is_empty()
    }

    /// The nodes to ask to take over the group, in order of preference.
    pub(super) fn candidates(&self) -> impl Iterator<Item = u64> {
        let survivors = self.survivors.iter().map(|survivor| survivor.node);
        survivors.chain(self.begins_on)
    }

    pub(super) fn name(&self) -> String {
        match self.group {
            group if group == GroupId::MAP.0 => "the cluster's map".to_owned(),
            group => format!("group {group}"),
        }
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (count, all) = (self.losses.len(), self.groups);
        let gone = format_nodes(&self.gone);
        writeln!(
            f,
            "{count} of {all} groups lost the majority of their replicas with {gone}. In each group, the survivor with the newest log takes over:\n"
        )?;
        let mut table = output::table(["GROUP", "GOES ON AT", "LAST ENTRY", "FOLLOWED BY"]);
        for loss in &self.losses {
            let name = match loss.group {
                group if group == GroupId::MAP.0 => "map".to_owned(),
                group => group.to_string(),
            };
            let (first, last, others) = match loss.survivors.split_first() {
                Some((first, others)) => {
                    let VersionBody { term, index } = first.last;
                    let others = others.iter().map(|other| other.node).collect();
                    (Some(first.node), format!("{term}-{index}"), others)
                }
                None => (loss.begins_on, "empty".to_owned(), BTreeSet::new()),
            };
            let first = first.map_or_else(|| "-".to_owned(), |node| format!("node {node}"));
            let others = Some(numbers(&others, " ")).filter(|others| !others.is_empty());
            table.add_row([name, first, last, others.unwrap_or_else(|| "-".to_owned())]);
        }
        write!(
            f,
            "{table}\n\nThe last writes to these groups may be missing. A write is acknowledged once a majority of the replicas has it, and that majority may have consisted only of lost nodes. No survivor can tell."
        )?;
        let empty = self.losses.iter().filter(|loss| loss.is_empty());
        let empty: Vec<String> = empty.map(Loss::name).collect();
        if !empty.is_empty() {
            write!(
                f,
                "\nLost entirely, because every replica was on a lost node: {}. Each restarts empty; its keys can only be recovered from a backup.",
                empty.join(", ")
            )?;
        }
        Ok(())
    }
}

fn replicas(view: &ClusterBody) -> impl Iterator<Item = &ReplicaBody> {
    let groups = view
        .groups
        .iter()
        .filter_map(|group| group.replica.as_ref());
    groups.chain(view.map.iter().filter_map(|map| map.replica.as_ref()))
}

/// Whether the voters that are not `gone` are a majority.
pub(super) fn has_majority(members: &ReplicasBody, gone: &BTreeSet<u64>) -> bool {
    health::has_majority(members, |node| !gone.contains(&node))
}

#[cfg(test)]
mod tests;
