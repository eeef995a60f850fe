//! Compares the health model with the truth, all through a run.
//!
//! **Invariant: the model says that a group serves, or that it can spare a node, only if that is
//! so.** Nodes notice a failure by a timeout, so a claim may outlive the truth by [`GRACE`].

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_node::health::{Condition, GroupHealth};
use norikv_protocol::NodeStatus;
use norikv_types::{GroupId, Mono, NodeId};

use crate::cluster::host::Host;
use crate::cluster::invariant::is_quorum;
use crate::cluster::{Simulation, Violation};

/// The false claims of the health model.
#[derive(Debug, Default)]
pub(crate) struct Claims {
    check_at: Mono,
    /// Since when it has said that a group serves, or would serve without a node.
    false_since: BTreeMap<(GroupId, Option<NodeId>), Mono>,
}

impl Simulation {
    /// The status of every node that an operator can reach.
    pub(super) fn views(&self) -> Vec<NodeStatus> {
        let hosts = self.hosts.iter().filter(|host| self.answers(host));
        hosts
            .filter_map(|host| Some(host.process.as_ref()?.node.status()))
            .collect()
    }

    pub(super) fn health(&self) -> Vec<GroupHealth> {
        GroupHealth::of_all(&self.views())
    }

    /// Describes a group that does not serve according to the health model.
    pub(super) fn health_problem(&self) -> Option<String> {
        let mut groups = self.health().into_iter();
        let health = groups.find(|own| own.condition() != Condition::Serves)?;
        Some(format!(
            "the health model reports {:?}: {health:?}",
            health.condition()
        ))
    }

    pub(super) fn check_health(&mut self) {
        if self.now < self.claims.check_at || self.is_split {
            return;
        }
        self.claims.check_at = self.now + CHECK_INTERVAL;
        let before = core::mem::take(&mut self.claims.false_since);
        for claim in self.false_claims() {
            let since = before.get(&claim).copied().unwrap_or(self.now);
            self.claims.false_since.insert(claim, since);
            if self.now.since(since) > GRACE {
                self.record_violation(match claim {
                    (group, None) => Violation::HealthTooGood { group },
                    (group, Some(node)) => Violation::UnsafeStop { node, group },
                });
            }
        }
    }

    fn false_claims(&self) -> Vec<(GroupId, Option<NodeId>)> {
        let mut claims = Vec::new();
        for health in self.health() {
            let group = health.group;
            if health.condition() == Condition::Serves && !self.can_serve(group) {
                claims.push((group, None));
            }
            let spared = self.hosts.iter().filter(|host| health.can_spare(host.id));
            let needed = spared.filter(|host| self.needs(group, host.id));
            claims.extend(needed.map(|host| (group, Some(host.id))));
        }
        claims
    }

    /// Whether some node is connected to a majority of the group.
    pub(super) fn can_serve(&self, group: GroupId) -> bool {
        let is_cut =
            |one, other| self.network.is_cut(one, other) || self.network.is_cut(other, one);
        let mut hosts = self.hosts.iter().filter(|host| self.answers(host));
        hosts.any(|host| self.has_majority(group, |voter| !is_cut(host.id, voter)))
    }

    /// Whether the group has a majority with `node`, and none without it.
    fn needs(&self, group: GroupId, node: NodeId) -> bool {
        !self.has_majority(group, |voter| voter != node) && self.has_majority(group, |_| true)
    }

    /// Whether the running voters that hold their data and `count` are a majority.
    fn has_majority(&self, group: GroupId, count: impl Fn(NodeId) -> bool) -> bool {
        let votes = |node| {
            let host = self.host_of(node).map(|host| &self.hosts[host]);
            count(node)
                && host.is_some_and(|host| self.answers(host) && !host.halted)
                && self.invariants.is_present(node, group)
                && !self.invariants.is_doubtful(node, group)
        };
        self.invariants
            .configuration(group)
            .is_some_and(|members| is_quorum(members, votes))
    }

    fn answers(&self, host: &Host) -> bool {
        host.process.is_some()
            && host.paused_until <= self.now + CHECK_INTERVAL
            && !self.nemesis.left_broken.contains(&host.id)
    }
}

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Two election timeouts, after the longest delay of a message.
const GRACE: Duration = Duration::from_secs(2);
