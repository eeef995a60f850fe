//! Sorts the groups of a scan by the node that serves them, and makes the requests.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use norikv_protocol::Consistency;
use norikv_types::{GroupId, NodeId};

use super::merge::share;
use super::{ScanClient, ScatterGather};
use crate::base::context::Context;
use crate::membership::bootstrap::Founding;
use crate::membership::map::MapCopy;
use crate::replicas::LocalReplicas;
use crate::serving::requests::{Client, NewRequest};
use crate::serving::term_rounds::TermRounds;
use crate::wire::{GroupsScan, Item, Work};

/// What decides where a group is read.
pub(crate) type Routes<'a> = (&'a LocalReplicas, &'a TermRounds, &'a Founding, &'a MapCopy);

impl ScatterGather {
    /// The first requests.
    pub(super) fn scatter(&mut self, cx: &Context, routes: Routes<'_>) -> Vec<NewRequest> {
        let (replicas, rounds, ..) = routes;
        let all = self.query.groups.iter().copied();
        let wants_round = match self.query.consistency {
            _ if !self.batches(cx, cx.config.id) || all.len() == 1 => false,
            Consistency::StaleOk => false,
            // Leases need no messages.
            Consistency::Lease => all.clone().any(|group| replicas.led(group).is_none()),
            Consistency::Linearizable | Consistency::Follower => true,
        };
        let (local, mut others): (Vec<_>, Vec<_>) =
            all.partition(|group| wants_round && rounds.serves(cx, replicas, *group));
        let mut requests = self.ask_holders(cx, routes, &mut others);
        requests.extend(self.ask_leaders(cx, replicas, &others, !local.is_empty()));
        if let Some(&group) = local.first() {
            self.unconfirmed = local.len();
            requests.push(self.request(group, Work::ConfirmGroups(local)));
        }
        requests
    }

    /// Asks few nodes for the `groups` without a replica here: each for all that it should hold. Leaves
    /// those of which no such node is known.
    fn ask_holders(
        &self,
        cx: &Context,
        (replicas, _, founding, map): Routes<'_>,
        groups: &mut Vec<GroupId>,
    ) -> Vec<NewRequest> {
        let mut requests = Vec::new();
        let leader = |group: GroupId| {
            let plan = map.plan_of(cx, group);
            // Without a hint, a request goes to the plan's first node.
            let node = (replicas.leader_of(group)).or_else(|| plan.first().copied())?;
            let has_rounds = founding.reads(node, Item::TERMS) && self.batches(cx, node);
            let holds = plan.contains(&node) && !replicas.contains(group);
            (has_rounds && holds).then_some((group, node))
        };
        while !groups.is_empty()
            && matches!(
                self.query.consistency,
                Consistency::Linearizable | Consistency::Follower
            )
        {
            let (before, after) = groups.split_at(self.turn(groups.len()));
            // A request goes to the leader of its own group.
            let Some((led, node)) = after.iter().chain(before).copied().find_map(leader) else {
                break;
            };
            let is_there = |group: &mut GroupId| {
                !replicas.contains(*group) && map.plan_of(cx, *group).contains(&node)
            };
            let held = Vec::from_iter(groups.extract_if(.., is_there));
            requests.push(match held[..] {
                [only] => self.ask_one(only),
                _ => self.request(led, Work::ScanGroups(Box::new(self.part(held)))),
            });
        }
        requests
    }

    /// Asks each node for those of `groups` that it leads. A scan has one local view, which a round
    /// may have taken.
    pub(super) fn ask_leaders(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        groups: &[GroupId],
        has_round: bool,
    ) -> Vec<NewRequest> {
        let consistency = self.query.consistency;
        let needs_leader = !matches!(consistency, Consistency::StaleOk | Consistency::Follower);
        let mut by_node = BTreeMap::<_, Vec<GroupId>>::new();
        for &group in groups {
            let node = if replicas.contains(group) && !needs_leader {
                Some(cx.config.id)
            } else {
                replicas.leader_of(group)
            };
            let batches =
                |&node: &NodeId| self.batches(cx, node) && !(has_round && node == cx.config.id);
            by_node.entry(node.filter(batches)).or_default().push(group);
        }
        let mut requests = Vec::new();
        for (node, groups) in by_node {
            if node.is_none() || groups.len() == 1 {
                requests.extend(groups.into_iter().map(|group| self.ask_one(group)));
            } else if node == Some(cx.config.id) {
                self.unconfirmed = groups.len();
                let confirm = |group| self.request(group, Work::Confirm(consistency));
                requests.extend(groups.into_iter().map(confirm));
            } else {
                requests.push(self.ask_several(groups, Work::ScanGroups));
            }
        }
        requests
    }

    /// Whether the groups of `node` are read together.
    fn batches(&self, cx: &Context, node: NodeId) -> bool {
        match self.client {
            ScanClient::Host { is_batched, .. } => is_batched,
            // Groups that have moved are asked one by one, so no request goes round in circles.
            ScanClient::Peer(_) => node == cx.config.id,
        }
    }

    pub(super) fn ask_one(&self, group: GroupId) -> NewRequest {
        let GroupsScan {
            prefix,
            listing,
            after,
            limit,
            consistency,
            ..
        } = self.part(vec![group]);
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

    pub(super) fn ask_several(
        &self,
        groups: Vec<GroupId>,
        work: fn(Box<GroupsScan>) -> Work,
    ) -> NewRequest {
        // The reply names the leader of the request's group, so the groups take turns.
        let group = groups[self.turn(groups.len())];
        let work = work(Box::new(self.part(groups)));
        self.request(group, work)
    }

    /// The query for the share of `groups`.
    fn part(&self, groups: Vec<GroupId>) -> GroupsScan {
        let query = &self.query;
        let mut limit = share(query.limit, groups.len(), query.groups.len());
        if query.listing.delimiter.is_some() {
            // Every group may have keys in every folder.
            limit = limit.max(query.limit.min(FOLDERS_PER_GROUP));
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

    const fn request(&self, group: GroupId, work: Work) -> NewRequest {
        NewRequest::new(group, work, Client::Scan(self.id), self.deadline)
    }

    /// A number below `count` that differs from one scan to the next.
    fn turn(&self, count: usize) -> usize {
        usize::try_from(self.id.0 % count as u64).unwrap_or(0)
    }
}

/// Bounds the seeks of one page of a tree.
const FOLDERS_PER_GROUP: u32 = 100;
