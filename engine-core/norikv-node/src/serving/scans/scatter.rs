//! Chooses a route for each group of a scan, and builds the requests. [The parent module](super) lists
//! the routes. The choice rests on hints, and affects only speed: each route confirms its own reads.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use norikv_protocol::{Consistency, Source};
use norikv_types::{GroupId, NodeId, Threshold};

use super::gather::LocalRead;
use super::merge::{share, tight_share};
use super::{Basis, ScanClient, ScatterGather, Shares};
use crate::base::context::Context;
use crate::membership::bootstrap::Bootstrap;
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::replicas::LocalReplicas;
use crate::serving::requests::{Client, PendingRequest};
use crate::serving::term_rounds::TermRounds;
use crate::wire::{GroupsScan, Work};

/// What decides where a group is read.
#[derive(Clone, Copy)]
pub(crate) struct Routes<'a> {
    pub(crate) replicas: &'a LocalReplicas,
    pub(crate) term_rounds: &'a TermRounds,
    pub(crate) bootstrap: &'a Bootstrap,
    pub(crate) map: &'a MapCopy,
    pub(crate) liveness: &'a Liveness,
}

impl Routes<'_> {
    pub(crate) fn cluster_version(self, cx: &Context) -> u16 {
        self.map.serving_version(cx, self.bootstrap)
    }
}

impl ScatterGather {
    /// Returns the first requests, which together cover each group once.
    pub(super) fn scatter(&mut self, cx: &Context, routes: Routes<'_>) -> Vec<PendingRequest> {
        if matches!(self.basis, Basis::Pinned(_)) {
            let requests = self.request_pins(cx, routes, &self.query.groups.clone());
            return requests.expect("no node has been asked yet");
        }
        let replicas = routes.replicas;
        let wants_round = self.wants_term_round(replicas);
        let mut local_groups = self.query.groups.clone();
        let mut other_groups = Vec::from_iter(local_groups.extract_if(.., |group| {
            !(wants_round && routes.term_rounds.may_confirm(cx, replicas, *group))
        }));
        let round = local_groups.first().copied().map(|first| {
            self.local_read.begin(local_groups.len());
            self.request(first, Work::ConfirmGroups(local_groups))
        });
        let mut requests = self.request_remote_rounds(cx, routes, &mut other_groups);
        requests.extend(self.request_by_node(cx, replicas, &other_groups));
        requests.extend(round);
        // Only these pass a gate. Later requests finish work that was admitted.
        let admitted = |request: PendingRequest| request.sent_by(self.source());
        requests.into_iter().map(admitted).collect()
    }

    fn wants_term_round(&self, replicas: &LocalReplicas) -> bool {
        let groups = &self.query.groups;
        if groups.len() == 1 {
            return false;
        }
        match self.query.consistency {
            Consistency::StaleOk => false,
            // If all groups are led here, their leases need no message at all.
            Consistency::Lease => groups.iter().any(|group| replicas.led(*group).is_none()),
            Consistency::Linearizable | Consistency::PerGroup | Consistency::Follower => true,
        }
    }

    /// Covers the `groups` without a local replica by as few peers as it can, and removes them from the
    /// list. Each peer confirms its own replicas in a term round, so it need not lead them.
    fn request_remote_rounds(
        &self,
        cx: &Context,
        routes: Routes<'_>,
        groups: &mut Vec<GroupId>,
    ) -> Vec<PendingRequest> {
        let mut requests = Vec::new();
        let level = self.query.consistency;
        if !matches!(self.basis, Basis::Unconfirmed)
            && !matches!(level, Consistency::Linearizable | Consistency::Follower)
        {
            return requests;
        }
        let is_remote_at = |group: GroupId, node: NodeId| {
            !routes.replicas.contains(group) && routes.map.plan_of(cx, group).contains(&node)
        };
        // A request is addressed to a group, not to a node. It goes to that group's last known leader,
        // or else to the first node of its placement.
        let with_destination = |&group: &GroupId| {
            let first_placed = || routes.map.plan_of(cx, group).first().copied();
            let node = routes.replicas.leader_of(group).or_else(first_placed)?;
            let has_rounds = routes.bootstrap.accepts(node) && self.may_batch_at(cx, node);
            (has_rounds && is_remote_at(group, node)).then_some((group, node))
        };
        let mut destinations = Vec::from_iter(groups.iter().filter_map(with_destination));
        // Each scan starts at another group, which spreads the load over peers that are equally good.
        let first = self.rotation(destinations.len().max(1));
        destinations.rotate_left(first);
        loop {
            // A greedy set cover: the next peer is the one with the most of the remaining groups.
            let mut replica_counts = BTreeMap::<NodeId, usize>::new();
            for node in destinations
                .iter()
                .flat_map(|(group, _)| routes.map.plan_of(cx, *group))
            {
                *replica_counts.entry(*node).or_default() += 1;
            }
            let Some(&(addressed, node)) = destinations
                .iter()
                .max_by_key(|(_, node)| replica_counts[node])
            else {
                break;
            };
            let covered = Vec::from_iter(groups.extract_if(.., |group| is_remote_at(*group, node)));
            assert!(!covered.is_empty(), "it has the addressed group");
            destinations.retain(|(group, _)| covered.binary_search(group).is_err());
            requests.push(match covered[..] {
                [only] => self.request_group(only),
                _ => self.request(
                    addressed,
                    Work::ScanGroups(Box::new(self.query_for(covered))),
                ),
            });
        }
        requests
    }

    /// Requests each of `groups` from the node that would serve a get, without a term round.
    pub(super) fn request_by_node(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        groups: &[GroupId],
    ) -> Vec<PendingRequest> {
        let consistency = self.query.consistency;
        let needs_leader = !matches!(consistency, Consistency::StaleOk | Consistency::Follower);
        // A term round may already have taken the scan's one local read.
        let may_read_locally = self.local_read == LocalRead::Idle;
        // The groups under `None` are requested one by one.
        let mut by_node = BTreeMap::<Option<NodeId>, Vec<GroupId>>::new();
        for &group in groups {
            let node = if replicas.contains(group) && !needs_leader {
                Some(cx.config.id)
            } else {
                replicas.leader_of(group)
            };
            let may_batch = |&node: &NodeId| {
                self.may_batch_at(cx, node) && (node != cx.config.id || may_read_locally)
            };
            by_node
                .entry(node.filter(may_batch))
                .or_default()
                .push(group);
        }
        let is_readable =
            |group: &GroupId| !replicas.awaits_skip(cx, *group) && !replicas.is_catching_up(*group);
        let mut requests = Vec::new();
        for (node, groups) in by_node {
            if node.is_none() || groups.len() == 1 {
                requests.extend(groups.into_iter().map(|group| self.request_group(group)));
            } else if node == Some(cx.config.id)
                && consistency == Consistency::StaleOk
                && groups.iter().all(is_readable)
            {
                requests.extend(self.read_at_once(replicas, &groups));
            } else if node == Some(cx.config.id) {
                self.local_read.begin(groups.len());
                let confirm = |group| self.request(group, Work::Confirm(consistency));
                requests.extend(groups.into_iter().map(confirm));
            } else {
                requests.push(self.request_groups(groups, Work::ScanGroups));
            }
        }
        requests
    }

    /// Whether one request may cover several groups of `node`.
    fn may_batch_at(&self, cx: &Context, node: NodeId) -> bool {
        match self.client {
            ScanClient::Host { .. } => true,
            // Two nodes with stale hints could otherwise pass a batch back and forth.
            ScanClient::Peer(_) => node == cx.config.id,
        }
    }

    pub(super) fn request_group(&self, group: GroupId) -> PendingRequest {
        let query = self.query_for(vec![group]);
        if matches!(self.basis, Basis::Unlocked) {
            return self.request(group, Work::ListUnlocked(Box::new(query)));
        }
        let GroupsScan {
            prefix,
            listing,
            after,
            limit,
            consistency,
            ..
        } = query;
        let work = if listing.is_plain() {
            Work::Scan {
                prefix,
                after,
                limit,
                consistency,
            }
        } else {
            Work::List {
                prefix,
                listing: Box::new(listing),
                after,
                limit,
                consistency,
            }
        };
        self.request(group, work)
    }

    pub(super) fn request_groups(
        &self,
        groups: Vec<GroupId>,
        work: fn(Box<GroupsScan>) -> Work,
    ) -> PendingRequest {
        // A reply refreshes the leader hint of the addressed group only, so rotate among them.
        let group = groups[self.rotation(groups.len())];
        let work = work(Box::new(self.query_for(groups)));
        self.request(group, work)
    }

    /// How many items to request of `count` groups.
    pub(super) fn share_of(&self, count: usize) -> u32 {
        match self.shares {
            Shares::Tight | Shares::Exhausted => {
                tight_share(self.query.limit, count, self.query.groups.len())
            }
            Shares::Ample => share(self.query.limit, count, self.query.groups.len()),
        }
    }

    /// The query for the share of `groups`.
    pub(super) fn query_for(&self, groups: Vec<GroupId>) -> GroupsScan {
        let query = &self.query;
        let mut limit = self.share_of(groups.len());
        if query.listing.delimiter.is_some() {
            // Every group may have keys under every common prefix.
            limit = limit.max(query.limit.min(PREFIXES_PER_GROUP.get()));
        }
        GroupsScan {
            groups,
            prefix: query.prefix.clone(),
            listing: query.listing.clone(),
            after: query.after.clone(),
            limit,
            consistency: query.consistency,
        }
    }

    pub(super) fn request(&self, group: GroupId, work: Work) -> PendingRequest {
        // Local work passes no gate, but takes its client's turn when it waits for memory.
        let source = self.source().filter(|_| work.is_local());
        PendingRequest::new(group, work, Client::Scan(self.id), self.deadline).sent_by(source)
    }

    pub(super) const fn source(&self) -> Option<Source> {
        match self.client {
            ScanClient::Host { source, .. } => source,
            ScanClient::Peer(_) => None,
        }
    }

    /// A number below `count` that differs from one scan to the next.
    fn rotation(&self, count: usize) -> usize {
        usize::try_from(self.id.0 % count as u64).unwrap_or(0)
    }
}

/// Bounds the seeks of one page of a scan with a delimiter.
const PREFIXES_PER_GROUP: Threshold<u32> = Threshold::new("node_scan_prefixes", 100);
