//! Compares the health model with the truth, all through a run.
//!
//! **Invariant: the model says that a group serves, or that it can spare a node, only if that is
//! so.** Nodes notice a failure by a timeout, so a claim may outlive the truth by [`GRACE`].

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_node::health::Condition;
use norikv_types::{GroupId, Mono, NodeId};

use crate::cluster::Violation;
use crate::cluster::system::Cluster;

/// Tracks the false claims of the health model.
#[derive(Debug, Default)]
pub(crate) struct HealthChecker {
    check_at: Mono,
    /// Since when it has said that a group serves, or would serve without a node.
    false_since: BTreeMap<(GroupId, Option<NodeId>), Mono>,
}

impl HealthChecker {
    pub(super) fn check(&mut self, cluster: &mut Cluster) {
        if cluster.now() < self.check_at || cluster.checkers().is_split {
            return;
        }
        self.check_at = cluster.now() + CHECK_INTERVAL;
        let before = core::mem::take(&mut self.false_since);
        for claim in self.false_claims(cluster) {
            let since = before.get(&claim).copied().unwrap_or_else(|| cluster.now());
            self.false_since.insert(claim, since);
            if cluster.now().since(since) > GRACE {
                cluster.record_violation(match claim {
                    (group, None) => Violation::HealthTooGood { group },
                    (group, Some(node)) => Violation::UnsafeStop { node, group },
                });
            }
        }
    }

    fn false_claims(&self, cluster: &Cluster) -> Vec<(GroupId, Option<NodeId>)> {
        let mut claims = Vec::new();
        for health in cluster.health() {
            let group = health.group;
            if health.condition() == Condition::Serves && !cluster.can_serve(group) {
                claims.push((group, None));
            }
            let spared = cluster
                .hosts()
                .iter()
                .filter(|host| health.can_spare(host.id));
            let needed = spared.filter(|host| cluster.needs(group, host.id));
            claims.extend(needed.map(|host| (group, Some(host.id))));
        }
        claims
    }
}

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Two election timeouts, after the longest delay of a message.
const GRACE: Duration = Duration::from_secs(2);
