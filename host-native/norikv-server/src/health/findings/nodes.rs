//! Checks for nodes that do not answer or are not ready.

use norikv_api::{ClusterBody, MemberBody};

use super::Finding;
use crate::health::Survey;

pub(super) fn check(survey: &Survey) -> Vec<Finding> {
    let belongs = |node: u64| {
        // Nodes may still list removed members, and invited ones have not joined yet.
        let map = survey.map.as_ref();
        map.is_none_or(|map| (map.member(node)).is_some_and(|member| member.role != "invited"))
    };
    let members = survey.seen.members.iter();
    let members = members.filter(|member| belongs(member.node));
    let mut findings: Vec<Finding> = members
        .filter_map(|member| {
            let view = survey.view_of(member.node);
            let (found, remedy) = diagnose(member, view)?;
            let place = format!("node {}", member.node);
            Some(Finding::problem("nodes", place, found, remedy))
        })
        .collect();
    if findings.is_empty() {
        let nodes = survey.views.iter().map(|view| view.node.to_string());
        let nodes: Vec<String> = nodes.collect();
        let found = format!("every node serves: {}", nodes.join(", "));
        findings.push(Finding::healthy("nodes", "cluster", found));
    }
    findings
}

/// Returns a node's problem and its remedy. `view` is the node's status, if it answered.
fn diagnose(member: &MemberBody, view: Option<&ClusterBody>) -> Option<(String, String)> {
    let (found, remedy) = match view {
        None if member.state == "alive" && member.http.is_none() => (
            "it does not advertise a client address",
            "write `http` under [advertise] in its norikv.toml",
        ),
        None => {
            let found = format!("it does not answer; others see it as {}", member.state);
            let remedy = format!(
                "start it, or give it up with `norikv cluster remove {}`",
                member.node
            );
            return Some((found, remedy));
        }
        Some(view) if view.halted => (
            "it stopped for a failure of its disk",
            "see its log/norikv.log, replace the disk, and start it again",
        ),
        Some(view) if !view.ready => (
            "it cannot serve",
            "wait a moment, then see what its /readyz says",
        ),
        Some(_) => return None,
    };
    Some((found.to_owned(), remedy.to_owned()))
}
