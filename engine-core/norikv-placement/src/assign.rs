//! Assigns items to hosts at minimum cost. A *place* is the assignment of one item to one host.
//!
//! **Invariant: after each step, the assignment so far has minimum cost.** A step gives one item
//! one more place. The item may simply be added to a host. It may also push another item from that
//! host to a second host, where that item may push a third, and so on. The step takes the cheapest
//! such chain. This is minimum-cost flow by successive shortest paths.
//!
//! The costs have strict priorities: [`PIN`], then [`ZONE`], [`LOAD`], [`MOVE`], [`FOLLOWER`] and
//! [`HOP`]. Each one exceeds the largest total of the smaller costs for 1,024 groups of 5 replicas.

use alloc::collections::BTreeSet;
use alloc::vec;
use alloc::vec::Vec;

/// A cost. It is negative when a chain undoes an assignment that an earlier step paid for.
pub(crate) type Cost = i128;

/// An item that must be placed on a number of distinct hosts.
#[derive(Debug)]
pub(crate) struct Item {
    /// How many places the item needs. It gets fewer if too few hosts are allowed for it.
    pub(crate) places: usize,
    /// The non-negative cost of placing the item on each host, or `None` if the host is not
    /// allowed.
    pub(crate) prices: Vec<Option<Cost>>,
}

/// A host on which items can be placed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Host {
    /// The host's zone. An item should not be placed twice in the same zone.
    pub(crate) zone: usize,
    /// Its share of all places, relative to the others; at most [`WEIGHT_MAX`].
    pub(crate) weight: u32,
}

/// Returns the hosts of each item.
pub(crate) fn assign(items: &[Item], hosts: &[Host]) -> Vec<Vec<usize>> {
    let mut assignment = Assignment {
        items,
        hosts,
        hosts_of: vec![Vec::new(); items.len()],
        entries: items.iter().map(|item| item.prices.clone()).collect(),
        items_on: vec![Vec::new(); hosts.len()],
        pushes: vec![vec![None; hosts.len()]; hosts.len()],
    };
    for (item, needs) in items.iter().enumerate() {
        for _ in 0..needs.places {
            assignment.give_place(item);
        }
    }
    assignment.hosts_of
}

#[derive(Debug)]
struct Assignment<'a> {
    items: &'a [Item],
    hosts: &'a [Host],
    hosts_of: Vec<Vec<usize>>,
    /// Indexed by item and host: the cost of adding the item to the host, excluding the load cost.
    /// `None` if the item is already on the host or is not allowed there.
    entries: Vec<Vec<Option<Cost>>>,
    items_on: Vec<Vec<usize>>,
    /// Indexed by source host and destination host: the cheapest item to push between them.
    pushes: Vec<Vec<Option<Push>>>,
}

#[derive(Debug, Clone, Copy)]
struct Push {
    cost: Cost,
    item: usize,
}

/// The cheapest chain that ends on a host.
#[derive(Debug, Clone, Copy)]
struct Chain {
    cost: Cost,
    /// The previous host in the chain, or `None` if the chain starts on this host.
    from: Option<usize>,
}

impl Assignment<'_> {
    fn give_place(&mut self, item: usize) {
        let chains = self.chains(item);
        let ends = chains.iter().enumerate();
        let ends = ends.filter_map(|(host, chain)| Some((chain.as_ref()?.cost, host)));
        let Some((_, end)) = ends.min_by_key(|(cost, host)| cost + self.load_cost(*host)) else {
            return;
        };
        let mut changed = vec![item];
        let mut stale = BTreeSet::new();
        let mut to = end;
        while let Some(from) = chains[to].and_then(|chain| chain.from) {
            if let Some(push) = self.pushes[from][to] {
                self.hosts_of[push.item].retain(|host| *host != from);
                self.hosts_of[push.item].push(to);
                self.items_on[from].retain(|other| *other != push.item);
                self.items_on[to].push(push.item);
                changed.push(push.item);
            }
            stale.insert(from);
            to = from;
        }
        self.hosts_of[item].push(to);
        self.items_on[to].push(item);
        for item in changed {
            self.entries[item] = self.entries_of(item);
            stale.extend(&self.hosts_of[item]);
        }
        for host in stale {
            self.pushes[host] = self.pushes_from(host);
        }
    }

    /// For each host, finds the cheapest chain that begins with `item` and ends there
    /// (Bellman-Ford).
    fn chains(&self, item: usize) -> Vec<Option<Chain>> {
        let hosts = 0..self.hosts.len();
        let first = |host| {
            let cost = self.entries[item][host]? + HOP;
            Some(Chain { cost, from: None })
        };
        let mut chains: Vec<Option<Chain>> = hosts.clone().map(first).collect();
        let mut shorter = true;
        while shorter {
            shorter = false;
            for from in hosts.clone() {
                let Some(before) = chains[from] else {
                    continue;
                };
                for (chain, push) in chains.iter_mut().zip(&self.pushes[from]) {
                    let Some(push) = push else {
                        continue;
                    };
                    let cost = before.cost + push.cost + HOP;
                    if chain.is_none_or(|chain| cost < chain.cost) {
                        let from = Some(from);
                        *chain = Some(Chain { cost, from });
                        shorter = true;
                    }
                }
            }
        }
        chains
    }

    /// For each other host, finds the cheapest item to push there from `from`.
    fn pushes_from(&self, from: usize) -> Vec<Option<Push>> {
        let mut pushes: Vec<Option<Push>> = vec![None; self.hosts.len()];
        let zone = self.hosts[from].zone;
        for &item in &self.items_on[from] {
            let price = self.items[item].prices[from].unwrap_or(0);
            let left = price + (self.places_in_zone(item, zone) - 1) * ZONE;
            let entries = self.entries[item].iter().zip(self.hosts);
            for (push, (entry, to)) in pushes.iter_mut().zip(entries) {
                let Some(entry) = entry else {
                    continue;
                };
                // A move within a zone must not count the item's old place as a zone conflict.
                let itself = if to.zone == zone { ZONE } else { 0 };
                let cost = entry - left - itself;
                if push.is_none_or(|push| cost < push.cost) {
                    *push = Some(Push { cost, item });
                }
            }
        }
        pushes
    }

    fn entries_of(&self, item: usize) -> Vec<Option<Cost>> {
        let mut entries = self.items[item].prices.clone();
        for &host in &self.hosts_of[item] {
            let zone = self.hosts[host].zone;
            for (entry, other) in entries.iter_mut().zip(self.hosts) {
                if other.zone == zone {
                    *entry = entry.map(|cost| cost + ZONE);
                }
            }
        }
        for &host in &self.hosts_of[item] {
            entries[host] = None;
        }
        entries
    }

    /// How many places `item` has in `zone`.
    fn places_in_zone(&self, item: usize, zone: usize) -> Cost {
        let hosts = self.hosts_of[item].iter();
        hosts
            .map(|host| Cost::from(self.hosts[*host].zone == zone))
            .sum()
    }

    /// How much one more place on `host` adds to the sum of load² / weight. That sum is smallest
    /// when loads are proportional to weights. A host with weight 0 is chosen last.
    fn load_cost(&self, host: usize) -> Cost {
        let more = self.items_on[host].len() as Cost * 2 + 1;
        match self.hosts[host].weight {
            0 => ((1 << 44) + more) * LOAD,
            weight => (more << 32) / Cost::from(weight) * LOAD,
        }
    }
}

/// The largest weight that the load cost can distinguish. Up to this limit, the values of 1 /
/// weight differ by at least 2⁻³².
pub(crate) const WEIGHT_MAX: u32 = 1 << 16;

/// Added for each link of a chain, so that the shortest chain wins a tie. In the shortest chain, no
/// link changes the cost of another. Otherwise the links between the two could be left out.
const HOP: Cost = 1;
/// The cost of keeping a group's follower replica. Keeping its leader costs nothing.
pub(crate) const FOLLOWER: Cost = 1 << 12;
/// The cost of moving an item to a new host.
pub(crate) const MOVE: Cost = 1 << 25;
/// The unit of load.
const LOAD: Cost = 1 << 38;
/// The cost of placing an item twice in the same zone.
const ZONE: Cost = 1 << 96;
/// The cost of moving an item away from the host that an operator chose.
pub(crate) const PIN: Cost = 1 << 111;
