//! Recomputes the placement of replicas with the fewest moves.
//!
//! **Invariant: the plan is optimal under the following goals, in order of priority.**
//!
//! 1. Replicas that an operator placed stay where they are.
//! 2. The replicas of a group are in different zones.
//! 3. Loads are proportional to weights.
//! 4. Replicas stay where they are, especially leaders.
//!
//! Leaders are then chosen among the replicas with the same priorities, and a preference for
//! [`Leaders`] ranks after the first. Only the goals about staying depend on the current plan, so
//! planning a second time changes nothing.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use norikv_types::NodeId;

use crate::assign::{Cost, FOLLOWER, Host, Item, MOVE, PIN, WEIGHT_MAX, assign};
use crate::{ClusterMap, GroupPlan, Leaders, NodeEntry, NodeRole};

impl ClusterMap {
    /// Returns the map with a new placement, given that the members in `away` are down. The
    /// revision is unchanged. Nothing moves while the map is paused.
    ///
    /// Replicas are placed on active members that are not in `away`. If there are fewer such
    /// members than the replication factor, each holds a replica of every group. If there are none,
    /// nothing changes.
    #[must_use]
    pub fn replan(&self, away: &BTreeSet<NodeId>) -> Self {
        self.replan_with(away, &Leaders::Spread, &BTreeSet::new())
    }

    /// Like [`replan`](Self::replan), and has the preferred members lead the groups that they hold.
    /// One that is `unfit` leads only the groups that have no other preferred member.
    #[must_use]
    pub fn replan_with(
        &self,
        away: &BTreeSet<NodeId>,
        leaders: &Leaders,
        unfit: &BTreeSet<NodeId>,
    ) -> Self {
        let mut next = self.clone();
        let mut planner = Planner::new(self, away, |member| {
            let is_preferred = leaders.prefers(member);
            u8::from(is_preferred) + u8::from(is_preferred && !unfit.contains(&member.node))
        });
        if self.paused || planner.nodes.is_empty() {
            return next;
        }
        if let Some((own, others)) = next.groups.split_last_mut() {
            planner.plan(others);
            // The map's own group stores one small key. It adds no load, so it moves only when it
            // must.
            for host in &mut planner.hosts {
                host.weight = host.weight.min(1);
            }
            planner.plan(core::slice::from_mut(own));
        }
        next
    }
}

#[derive(Debug)]
struct Planner {
    /// The members that may hold replicas, ascending.
    nodes: Vec<NodeId>,
    /// The zone and the weight of each of them.
    hosts: Vec<Host>,
    /// The rank of each of them as a leader. A group is led by a replica of its highest rank.
    ranks: Vec<u8>,
    replication: usize,
}

impl Planner {
    fn new(map: &ClusterMap, away: &BTreeSet<NodeId>, rank: impl Fn(&NodeEntry) -> u8) -> Self {
        let (mut nodes, mut hosts, mut ranks) = (Vec::new(), Vec::new(), Vec::new());
        let weights = map.members.iter().map(|member| member.weight);
        let unit = weights.max().unwrap_or(0).div_ceil(WEIGHT_MAX).max(1);
        for (place, member) in map.members.iter().enumerate() {
            if member.role != NodeRole::Active || away.contains(&member.node) {
                continue;
            }
            // A zone is identified by the index of its first member.
            let mut members = map.members.iter();
            let first = members.position(|other| other.zone == member.zone);
            let first = first.filter(|_| !member.zone.is_empty());
            nodes.push(member.node);
            ranks.push(rank(member));
            hosts.push(Host {
                zone: first.unwrap_or(place),
                weight: member.weight.div_ceil(unit),
            });
        }
        Self {
            nodes,
            hosts,
            ranks,
            replication: usize::try_from(map.replication).unwrap_or(usize::MAX),
        }
    }

    fn plan(&self, plans: &mut [GroupPlan]) {
        let replicas = |plan: &GroupPlan| Item {
            places: self.wanted(plan),
            prices: (self.nodes.iter())
                .map(|node| {
                    let place = plan.replicas.iter().position(|held| held == node);
                    Some(match place {
                        Some(0) => 0,
                        Some(_) => FOLLOWER,
                        None => price_of_move(plan),
                    })
                })
                .collect(),
        };
        let replicas: Vec<Item> = plans.iter().map(replicas).collect();
        let replicas = assign(&replicas, &self.hosts);

        let leader = |(plan, held): (&GroupPlan, &Vec<usize>)| {
            let candidates = self.candidates(plan, held);
            let price = |(host, node)| {
                let leads = plan.replicas.first() == Some(node);
                let price = if leads { 0 } else { price_of_move(plan) };
                candidates.contains(&host).then_some(price)
            };
            Item {
                places: 1,
                prices: self.nodes.iter().enumerate().map(price).collect(),
            }
        };
        let leaders: Vec<Item> = plans.iter().zip(&replicas).map(leader).collect();
        let leaders = assign(&leaders, &self.hosts);

        for (plan, (replicas, leader)) in plans.iter_mut().zip(replicas.iter().zip(&leaders)) {
            let node = |host: &usize| self.nodes.get(*host).copied();
            let leader = leader.first().and_then(node);
            let mut next: Vec<NodeId> = replicas.iter().filter_map(node).collect();
            next.sort_unstable_by_key(|node| (Some(*node) != leader, *node));
            plan.replicas = next;
        }
    }

    /// Which of the hosts that hold a group may lead it.
    fn candidates(&self, plan: &GroupPlan, held: &[usize]) -> Vec<usize> {
        let is_pinned = |host: usize| plan.pinned && plan.replicas.first() == self.nodes.get(host);
        let best = held.iter().map(|host| self.ranks[*host]).max();
        let is_wanted = |host: &usize| is_pinned(*host) || Some(self.ranks[*host]) == best;
        held.iter().copied().filter(is_wanted).collect()
    }

    /// How many replicas a group should have. A pinned group keeps the number that the operator
    /// gave it.
    fn wanted(&self, plan: &GroupPlan) -> usize {
        if plan.pinned {
            plan.replicas.len()
        } else {
            self.replication
        }
    }
}

/// The cost of moving a replica or the leader of a group to another node.
const fn price_of_move(plan: &GroupPlan) -> Cost {
    if plan.pinned { PIN } else { MOVE }
}

#[cfg(test)]
mod tests;
