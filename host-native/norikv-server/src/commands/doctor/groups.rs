//! Checks for groups with too few live replicas, and for replica moves that are blocked.

use norikv_api::ReplicasBody;

use super::Finding;
use super::survey::Survey;
use crate::commands::cluster::{format_groups, moves};
use crate::commands::shard::moves::held;

pub(super) fn check(survey: &Survey) -> Vec<Finding> {
    let groups = survey.seen.groups.iter();
    let held: Vec<(u32, ReplicasBody)> = groups
        .map(|group| (group.group, held(group, &survey.views)))
        .collect();
    let wanted = survey.map.as_ref().map(|map| map.replication);
    let findings = evaluate(&held, wanted, |node| survey.answers(node));
    findings.into_iter().chain(check_moves(survey)).collect()
}

/// `wanted` is the number of replicas that a group should have, if known.
fn evaluate(
    held: &[(u32, ReplicasBody)],
    wanted: Option<u32>,
    answers: impl Fn(u64) -> bool,
) -> Vec<Finding> {
    let (mut lost, mut few) = (Vec::new(), Vec::new());
    for (group, replicas) in held {
        let live = replicas
            .voters
            .iter()
            .filter(|node| answers(**node))
            .count();
        let wanted = wanted.map_or(0, |wanted| usize::try_from(wanted).unwrap_or(0));
        if live <= replicas.voters.len() / 2 {
            lost.push(*group);
        } else if live < wanted.max(replicas.voters.len()) {
            few.push(*group);
        }
    }
    let mut findings = Vec::new();
    if !lost.is_empty() {
        findings.push(Finding::problem(
            "groups",
            format!("groups {}", format_groups(&lost)),
            "no majority of their replicas answers: their keys cannot be read or written",
            "start the nodes that are away; if they are lost, see `norikv cluster recover --help`",
        ));
    }
    if !few.is_empty() {
        findings.push(Finding::problem(
            "groups",
            format!("groups {}", format_groups(&few)),
            "they have fewer live replicas than they should",
            "bring back the nodes that are away, or add one with `norikv cluster invite`",
        ));
    }
    if findings.is_empty() {
        let found = format!("all {} have their replicas", held.len());
        findings.push(Finding::healthy("groups", "groups", found));
    }
    findings
}

/// Reports outstanding moves of replicas.
fn check_moves(survey: &Survey) -> Option<Finding> {
    let map = survey.map.as_ref()?;
    let moves = moves::outstanding(map, &survey.views);
    let summary = moves::summary(map, &moves, &survey.views);
    let mut lines = summary.lines();
    let found = lines.next().unwrap_or_default();
    Some(match lines.next() {
        Some(why) => Finding::problem("moves", "cluster", found, why),
        None => Finding::healthy("moves", "cluster", found),
    })
}

#[cfg(test)]
mod tests;
