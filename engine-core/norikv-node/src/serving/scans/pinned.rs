//! Finds a node that has pinned each group of a snapshot. [The parent module](super) merges their pages.
//!
//! No node knows who else has a pin, so a scan asks the nodes in turn: first those that should have a replica,
//! then the others, since replicas move. **Invariant: a scan of a snapshot never reads the live store.**

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_placement::Tenant;
use norikv_protocol::{Failure, Response, SnapshotId};
use norikv_types::{ErrorKind, GroupId, NodeId};

use super::gather::Progress;
use super::{Basis, Routes, ScatterGather};
use crate::base::context::Context;
use crate::response::WorkResult;
use crate::serving::requests::PendingRequest;
use crate::wire::{PinnedPage, Step, Visit, Work};

/// The snapshot of a scan, and how far the search for its pins has come.
#[derive(Debug)]
pub(crate) struct PinSearch {
    id: SnapshotId,
    tenant: Tenant,
    /// If not empty, the scan lists only these keys, which ascend.
    pub(super) keys: Vec<Bytes>,
    /// The nodes that have failed to serve a group.
    asked: BTreeSet<(GroupId, NodeId)>,
    /// Those of them that have said that they lack the pin.
    lacking: BTreeSet<(GroupId, NodeId)>,
    corruption: Option<Failure>,
}

impl PinSearch {
    pub(crate) const fn new(id: SnapshotId, tenant: Tenant, keys: Vec<Bytes>) -> Self {
        Self {
            id,
            tenant,
            keys,
            asked: BTreeSet::new(),
            lacking: BTreeSet::new(),
            corruption: None,
        }
    }

    pub(super) fn restart(&mut self) {
        *self = Self::new(self.id, self.tenant, core::mem::take(&mut self.keys));
    }

    /// The most promising of the nodes that were not asked for `group` yet.
    fn candidates(&self, cx: &Context, routes: Routes<'_>, group: GroupId) -> Vec<NodeId> {
        let plan = routes.map.plan_of(cx, group);
        let rank = |node: NodeId| {
            let is_absent = !routes.liveness.may_respond(node);
            (is_absent && node != cx.config.id, !plan.contains(&node))
        };
        let mut nodes = routes.map.nodes().to_vec();
        // This node may not be in its own map yet.
        nodes.retain(|node| *node != cx.config.id);
        nodes.push(cx.config.id);
        nodes.retain(|node| !self.asked.contains(&(group, *node)));
        let best = nodes.iter().map(|node| rank(*node)).min();
        nodes.retain(|node| Some(rank(*node)) == best);
        nodes
    }

    /// The failure of a scan that has asked every node for `group`.
    fn failure(&mut self, cx: &Context, routes: Routes<'_>, group: GroupId) -> Failure {
        let plan = routes.map.plan_of(cx, group);
        let lacking = plan
            .iter()
            .filter(|node| self.lacking.contains(&(group, **node)));
        if let Some(corruption) = self.corruption.take() {
            corruption
        } else if lacking.count() > plan.len() / 2 {
            let message = format!(
                "no node has this scan's snapshot of {group}: it was idle for a minute or released, the nodes have \
                 restarted or needed the room, or the cursor is that of another token or range; start the scan again"
            );
            Failure::rejected(ErrorKind::SnapshotLost, message)
        } else {
            let message = format!("no node that may have the snapshot of {group} has responded");
            Failure::rejected(ErrorKind::NoLeader, message)
        }
    }
}

impl ScatterGather {
    /// Requests `groups` from as few nodes as it can.
    pub(super) fn request_pins(
        &mut self,
        cx: &Context,
        routes: Routes<'_>,
        groups: &[GroupId],
    ) -> Result<Vec<PendingRequest>, Failure> {
        let search = self.pin_search();
        let mut wanted = Vec::with_capacity(groups.len());
        for &group in groups {
            let nodes = search.candidates(cx, routes, group);
            if nodes.is_empty() {
                return Err(search.failure(cx, routes, group));
            }
            wanted.push((group, nodes));
        }
        let mut requests = Vec::new();
        while !wanted.is_empty() {
            // A greedy set cover, which begins with this node.
            let mut group_counts = BTreeMap::<NodeId, usize>::new();
            for node in wanted.iter().flat_map(|(_, nodes)| nodes) {
                *group_counts.entry(*node).or_default() += 1;
            }
            let best = group_counts
                .into_iter()
                .max_by_key(|(node, count)| (*node == cx.config.id, *count));
            let (node, _) = best.expect("each group has a candidate");
            let covered = wanted.extract_if(.., |(_, nodes)| nodes.contains(&node));
            let groups = covered.map(|(group, _)| group).collect();
            requests.push(self.request_pin(cx, node, groups));
        }
        Ok(requests)
    }

    /// Adds a node's page, and asks other nodes for the groups that it lacks.
    pub(super) fn handle_pinned_page(
        &mut self,
        cx: &Context,
        routes: Routes<'_>,
        visit: &Visit,
        result: Result<WorkResult, Failure>,
    ) -> Progress {
        let mut missing = visit.groups.clone();
        let mut progress = Progress::Waiting;
        let at_node = |group: &GroupId| (*group, visit.node);
        match result {
            Ok(WorkResult::Client(Response::Page(page))) => {
                missing.retain(|group| {
                    page.cursor
                        .binary_search_by_key(group, |(read, _)| *read)
                        .is_err()
                });
                self.pin_search()
                    .lacking
                    .extend(missing.iter().map(at_node));
                let served_count = visit.groups.len() - missing.len();
                if served_count > 0 {
                    progress = self.add_page(Response::Page(page).into(), served_count);
                }
            }
            Err(failure) if cx.now >= self.deadline => return Progress::Done(Err(failure)),
            Err(failure) if failure.kind == ErrorKind::Corrupt => {
                self.pin_search().corruption = Some(failure);
            }
            Ok(_) | Err(_) => {}
        }
        if missing.is_empty() {
            return progress;
        }
        self.pin_search().asked.extend(missing.iter().map(at_node));
        match self.request_pins(cx, routes, &missing) {
            Ok(requests) => Progress::Start(requests),
            Err(failure) => Progress::Done(Err(failure)),
        }
    }

    fn request_pin(&mut self, cx: &Context, node: NodeId, groups: Vec<GroupId>) -> PendingRequest {
        let (query, limit) = (self.query_for(groups), self.query.limit);
        let search = self.pin_search();
        let is_wanted = |key: &&Bytes| query.groups.binary_search(&cx.group_of(key)).is_ok();
        let page = PinnedPage {
            id: search.id,
            tenant: search.tenant.to_bytes(),
            keys: search.keys.iter().filter(is_wanted).cloned().collect(),
            // Given keys need not be spread evenly.
            limit: if search.keys.is_empty() {
                query.limit
            } else {
                limit
            },
            prefix: query.prefix,
            listing: query.listing,
            after: query.after,
        };
        let (first, groups, step) = (query.groups[0], query.groups, Step::Page(page));
        let visit = Work::Visit(Box::new(Visit { node, groups, step }));
        let mut request = self.request(first, visit).sent_by(self.source());
        if node != cx.config.id {
            // A node that has just died must leave time for another.
            let timeout = (self.deadline.since(cx.now) / 2).max(PEER_TIMEOUT_MIN);
            request.deadline = self.deadline.min(cx.now + timeout);
        }
        request
    }

    fn pin_search(&mut self) -> &mut PinSearch {
        let Basis::Pinned(search) = &mut self.basis else {
            unreachable!("only a scan of a snapshot asks for pins");
        };
        search
    }
}

const PEER_TIMEOUT_MIN: Duration = Duration::from_secs(1);
