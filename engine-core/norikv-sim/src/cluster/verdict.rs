//! The final checks of a run. The healed cluster must converge and serve reads, its replicas must
//! be equal, and the client history must be linearizable.
//!
//! **Invariant: the cluster gets time to recover before each check.** Only the first violation is
//! kept.

mod probe;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use norikv_node::PortErrorKind;
use norikv_node::node::Node;
use norikv_node::ports::Query;
use norikv_protocol::{Item, MemberState, Response, Role};
use norikv_types::{ErrorKind, GroupId, Mono, NodeId};

use crate::cluster::incident::Script;
use crate::cluster::workload::HistoryVerdict;
use crate::cluster::{Simulation, Violation, nemesis};

impl Simulation {
    /// Runs the plan, waits until the cluster converges, and performs the final checks.
    pub fn run_to_the_end(&mut self) {
        let _thresholds = self.thresholds.enter();
        self.cluster.trace_mut().to_the_end = true;
        let end = Duration::from_millis(self.cluster.config().plan_end_ms());
        self.run_until(Mono::ZERO + end);
        self.workload.stop_random_operations();
        self.wait_for_convergence();
        if !self.cluster.damage().left_broken.is_empty() {
            self.must_serve();
            nemesis::heal_rest(&mut self.cluster);
            self.wait_for_convergence();
        }
        self.must_serve();
        Script::new(self).run_incidents();
        Script::new(self).check_namespaces();
        self.workload.stop_watching();
        self.must_have_expired();
        self.must_serve_after_idling();
        self.wait_for_convergence();
        self.compare_replicas();
        self.workload.check_linearizable(&mut self.cluster);
        Script::new(self).run_last_incident();
        self.capture_violation();
    }

    /// Runs until every client is done and the replicas of each group have applied the same
    /// entries.
    pub(super) fn wait_for_convergence(&mut self) {
        self.wait_while(Self::not_converged_reason);
    }

    /// Runs while there is a `reason` to wait. A reason that lasts too long is a violation.
    pub(super) fn wait_while(&mut self, reason: impl Fn(&Self) -> Option<String>) {
        let began = self.cluster.now();
        while self.cluster.violation().is_none()
            && let Some(what) = reason(self)
        {
            // Three long pauses of one task would otherwise use up the timeout of a healthy cluster.
            let began = began.max(self.workload.paused_until().min(self.cluster.now()));
            let after = self.cluster.now().since(began);
            if after > CONVERGENCE_TIMEOUT {
                let after_ms = u64::try_from(after.as_millis()).unwrap_or(u64::MAX);
                return self
                    .cluster
                    .record_violation(Violation::NotConverged { after_ms, what });
            }
            self.cluster.unblock_map_bootstrap();
            self.run_until(self.cluster.now() + POLL_INTERVAL);
        }
    }

    /// Checks that the healed cluster or majority answers a linearizable read of every key.
    pub(super) fn must_serve(&mut self) {
        let before = self.workload.counters(&self.cluster);
        self.workload.read_all_keys(&mut self.cluster);
        self.wait_for_convergence();
        let after = self.workload.counters(&self.cluster);
        let failed = after.refused + after.unknown - before.refused - before.unknown;
        if failed > 0 {
            self.cluster.record_violation(Violation::NotConverged {
                after_ms: 0,
                what: format!(
                    "{failed} reads were rejected although the relevant faults were healed"
                ),
            });
        }
    }

    /// Checks that every value with a TTL expires and has its event, even if wall clocks jumped.
    fn must_have_expired(&mut self) {
        if !self.workload.has_written_ttl_values() {
            return;
        }
        self.run_until(self.cluster.now() + TTL_MAX);
        // This comes before the reads, which would wake the groups.
        let deadline = self.cluster.now() + EXPIRY_DELAY_MAX;
        while self.cluster.violation().is_none()
            && self.cluster.now() < deadline
            && self.cluster.invariants().all_expiries_decided().is_err()
        {
            self.run_until(self.cluster.now() + POLL_INTERVAL);
        }
        self.cluster
            .check(self.cluster.invariants().all_expiries_decided());
        self.workload.expect_all_expired(true);
        self.workload.read_all_ttl_keys(&mut self.cluster);
        self.wait_for_convergence();
    }

    /// Returns the reason why the cluster has not converged, or `None` if it has.
    fn not_converged_reason(&self) -> Option<String> {
        let mut suspects = Vec::new();
        if !self.workload.is_idle() {
            return Some(String::from("a client is still waiting"));
        }
        if let Some(left) = self.cluster.invariants().serial.unresolved() {
            return Some(left);
        }
        let mut led = BTreeMap::<GroupId, NodeId>::new();
        let mut followed = BTreeMap::<GroupId, NodeId>::new();
        let mut reached = BTreeMap::<GroupId, (NodeId, u64)>::new();
        for host in self.cluster.hosts() {
            if host.retired || self.cluster.damage().left_broken.contains(&host.id) {
                continue;
            }
            let Some(process) = &host.process else {
                return Some(format!("{} is down", host.id));
            };
            let status = process.node.status();
            if self.cluster.damage().left_broken.is_empty() {
                if let Some(damage) = &status.damage {
                    return Some(format!("{} has not repaired {damage}", host.id));
                }
                let doubted = status
                    .members
                    .iter()
                    .filter(|member| member.state != MemberState::Alive);
                suspects.extend(doubted.map(|member| (host.id, member.node, member.state)));
            }
            for group in status.groups {
                let Some(replica) = group.replica else {
                    continue;
                };
                if self.cluster.is_lacking(host.id, group.group) {
                    return Some(format!("{} lacks entries of {}", host.id, group.group));
                }
                if replica.role == Role::Leader {
                    led.insert(group.group, host.id);
                }
                if let Some(leader) = group.leader {
                    followed.insert(group.group, leader);
                }
                let (last, applied) = (replica.last_index.0, replica.applied_index.0);
                let (first, other) = *reached.entry(group.group).or_insert((host.id, applied));
                if group.leader.is_none() || last != applied || other != applied {
                    return Some(format!(
                        "{} at {}: leader {:?}, last {last}, applied {applied}; {first} applied {other}",
                        group.group, host.id, group.leader
                    ));
                }
            }
        }
        let retired = self
            .cluster
            .hosts()
            .iter()
            .find(|host| host.retired && !host.gone);
        let looked_after = self.operator.is_enabled() || retired.is_none();
        if looked_after && self.cluster.damage().left_broken.is_empty() {
            if let Some(host) = retired {
                return Some(format!("{} is waiting for new disks", host.id));
            }
            let reason = |group| {
                self.cluster
                    .under_replicated(group)
                    .or_else(|| self.cluster.stray_replica(group))
            };
            let restored = self.cluster.all_groups().find_map(reason);
            if let Some(reason) = restored.or_else(|| self.cluster.misplaced()) {
                return Some(reason);
            }
        }
        // A follower still reports its old leader for a while after that leader is gone.
        let orphan = followed
            .iter()
            .find(|(group, leader)| led.get(group) != Some(leader));
        if let Some((group, leader)) = orphan {
            return Some(format!("{group} follows {leader}, which does not lead it"));
        }
        // A node that stays down may be suspected.
        let up = |node: NodeId| {
            let host = self.cluster.host_of(node);
            host.is_some_and(|host| {
                !self.cluster.host(host).retired && self.cluster.host(host).process.is_some()
            })
        };
        suspects.retain(|(_, node, _)| up(*node));
        let Some((by, node, state)) = suspects.first() else {
            return self.cluster.health_problem();
        };
        Some(format!("{by} considers {node} {state:?}"))
    }

    /// Checks that all replicas of a group hold the same keys, values and versions.
    pub(super) fn compare_replicas(&mut self) {
        let mut contents = BTreeMap::<GroupId, (NodeId, Vec<Item>)>::new();
        let mut differ = None;
        for (nth, host) in self.cluster.hosts().iter().enumerate() {
            // A node that stopped because of damage has stale content.
            if host.retired {
                continue;
            }
            let Some(process) = &host.process else {
                continue;
            };
            host.read_clock(self.cluster.now());
            for group in hosted_groups(&process.node) {
                let query = Query::List {
                    group,
                    prefix: bytes::Bytes::new(),
                    listing: Box::default(),
                    after: None,
                    limit: u32::MAX,
                    bytes_max: u32::MAX,
                };
                let items = match process
                    .storage
                    .query(&query)
                    .map(|found| (found.holders.clone(), found.into_response()))
                {
                    Ok((holders, Response::Page(page))) if holders.is_empty() => page.items,
                    Ok(other) => {
                        differ = Some(Violation::UnexpectedFailure {
                            kind: ErrorKind::Internal,
                            message: format!("a scan returned {other:?}"),
                        });
                        continue;
                    }
                    Err(error)
                        if error.kind == PortErrorKind::Corrupt
                            && self.cluster.has_disk_damage(nth) =>
                    {
                        continue;
                    }
                    Err(error) => {
                        differ = Some(Violation::CannotOpen {
                            node: host.id,
                            error: error.to_string(),
                        });
                        continue;
                    }
                };
                let first = contents
                    .entry(group)
                    .or_insert_with(|| (host.id, items.clone()));
                if first.1 != items {
                    differ = Some(Violation::ReplicasDiffer {
                        group,
                        first: first.0,
                        second: host.id,
                    });
                }
            }
        }
        if let (Some(violation), None) = (differ, &self.cluster.violation()) {
            self.cluster.record_violation(violation);
        }
        for host in 0..self.cluster.hosts().len() {
            let machine = self.cluster.host(host);
            let process = machine.process.as_ref().filter(|_| !machine.retired);
            let groups = process.map_or_else(Vec::new, |process| hosted_groups(&process.node));
            for group in groups {
                self.cluster.check_content(host, group);
            }
        }
    }

    /// Draws the counterexample to linearizability as an SVG document. Returns `None` if the
    /// checker found no counterexample.
    #[must_use]
    pub fn drawing(&self) -> Option<String> {
        match self.workload.histories().check_linearizable() {
            HistoryVerdict::No { svg, .. } => Some(svg),
            HistoryVerdict::Yes | HistoryVerdict::Unknown { .. } => None,
        }
    }
}

/// The groups of which the node has a replica.
pub(super) fn hosted_groups(node: &Node) -> Vec<GroupId> {
    let groups = node.status().groups.into_iter();
    let hosted_groups = groups.filter(|group| group.replica.is_some());
    hosted_groups.map(|group| group.group).collect()
}

/// How long a healed cluster may take to converge.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(30);
/// Longer than any TTL that the workload uses.
const TTL_MAX: Duration = Duration::from_secs(4);
/// How long an expiry event may take.
const EXPIRY_DELAY_MAX: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
