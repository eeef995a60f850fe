//! Chooses the link for a call. Also decides when to refresh the leaders and which nodes to dial.
//!
//! **Invariant: routes only make calls faster.** Every node forwards calls, so a wrong leader costs
//! one hop. A call without a link goes to the endpoints.
//!
//! **A link is used only after its node has reported the same cluster as the endpoints.** From the
//! client's network, an advertised address may reach a different cluster.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use norikv_api::ClusterBody;
use norikv_types::{ShardId, Term};

use crate::leaders::Leaders;
use crate::link::Link;

/// The node that should get a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    /// An endpoint, by a request of its own.
    Endpoint,
    /// An endpoint, over its link if it has one: any replica can answer.
    Nearest,
    /// The leader of this shard's group.
    Leader(ShardId),
}

/// The way of one attempt.
#[derive(Debug)]
pub(crate) struct Route {
    pub(crate) link: Arc<Link>,
    /// The leader, as far as it was known. The link goes to another node if the leader has none.
    pub(crate) leader: Option<u64>,
}

/// The links of a client, and the leaders that they lead to.
#[derive(Debug, Default)]
pub(crate) struct Routes {
    /// Counts the first calls.
    calls: u32,
    /// `None` until a link to an endpoint is open.
    leaders: Option<Leaders>,
    /// By node.
    links: BTreeMap<u64, Arc<Link>>,
    /// By address: when it may be dialled again, and the pause before that.
    dials: BTreeMap<String, (Instant, Duration)>,
    /// When nodes were last asked for their views.
    looked: Option<Instant>,
    /// Looks since the last sign that a leader has changed. The pause between them doubles.
    calm_looks: u32,
    /// Counts the nodes that were asked, so that each has its turn.
    turn: usize,
}

impl Routes {
    /// The route to `target`, if there is a link to its leader or to the `preferred` endpoint.
    pub(crate) fn pick(&mut self, target: Target, preferred: &str) -> Option<Route> {
        let leader = match target {
            Target::Leader(shard) => self.leaders.as_ref()?.of_shard(shard),
            Target::Nearest | Target::Endpoint => None,
        };
        let link = leader.and_then(|node| self.links.get(&node));
        let link = link.or_else(|| self.links.values().find(|link| link.endpoint == preferred));
        let link = Arc::clone(link?);
        if link.is_closed() {
            self.retire(&link);
            return self.pick(target, preferred);
        }
        Some(Route { link, leader })
    }

    /// Counts a call. If it is time to look for the leaders, returns the links to ask.
    pub(crate) fn look(&mut self, now: Instant) -> Option<Vec<Arc<Link>>> {
        if self.calls < CALLS_BEFORE_ROUTING {
            self.calls += 1;
            return None;
        }
        if self.looked.is_some_and(|at| now < at + self.pause()) {
            return None;
        }
        self.looked = Some(now);
        self.calm_looks = (self.calm_looks + 1).min(DOUBLINGS_MAX);
        self.links.retain(|_, link| !link.is_closed());
        if self.links.is_empty() {
            // Another cluster may be at the endpoints by now.
            self.leaders = None;
        }
        let count = self.links.len().min(NODES_A_LOOK);
        self.turn = (self.turn + count) % self.links.len().max(1);
        let links = self.links.values().cycle().skip(self.turn).take(count);
        Some(links.cloned().collect())
    }

    /// The addresses to dial now: the `preferred` endpoint, and for leaders without a link the other
    /// `endpoints` and, if they may be used, the `advertised` addresses.
    pub(crate) fn dials(
        &mut self,
        preferred: &str,
        endpoints: &[String],
        advertised: bool,
        now: Instant,
    ) -> Vec<String> {
        let mut wanted = vec![preferred.to_owned()];
        if let Some(leaders) = &self.leaders {
            let mut missing = leaders.nodes();
            missing.retain(|node| !self.links.contains_key(node));
            if !missing.is_empty() {
                wanted.extend_from_slice(endpoints);
            }
            let addresses = missing.iter().filter_map(|node| leaders.address(*node));
            wanted.extend(addresses.filter(|_| advertised).cloned());
        }
        wanted.retain(|address| {
            if self.links.values().any(|link| link.endpoint == *address) {
                return false;
            }
            let first = (now, DIAL_PAUSE / 2);
            let (at, pause) = self.dials.entry(address.clone()).or_insert(first);
            let is_due = *at <= now;
            if is_due {
                *pause = (*pause * 2).min(DIAL_PAUSE_MAX);
                *at = now + *pause;
            }
            is_due
        });
        wanted
    }

    /// Takes a new link, whose node has shown `view`. A node keeps one link: that of an endpoint if
    /// possible, since calls without a known leader look for it.
    pub(crate) fn add(&mut self, link: Link, view: &ClusterBody, is_endpoint: bool) {
        if self.leaders.is_none() && is_endpoint {
            self.leaders = Some(Leaders::of(view));
        }
        if !self.learn(view) {
            return;
        }
        let old = self.links.get(&view.node);
        if old.is_none_or(|old| old.is_closed()) {
            self.dials.remove(&link.endpoint);
        } else if !is_endpoint {
            return;
        }
        self.links.insert(view.node, Arc::new(link));
    }

    /// Merges a node's view. Returns whether it shows this client's cluster.
    pub(crate) fn learn(&mut self, view: &ClusterBody) -> bool {
        (self.leaders.as_mut()).is_some_and(|leaders| leaders.learn(view))
    }

    /// Gives `link` no more calls. It closes once those in progress have ended.
    pub(crate) fn retire(&mut self, link: &Arc<Link>) {
        self.links.retain(|_, own| !Arc::ptr_eq(own, link));
        self.doubt();
    }

    /// Notes that a write to `shard` was made in `term`.
    pub(crate) fn written(&mut self, shard: ShardId, term: Term) {
        if (self.leaders.as_mut()).is_some_and(|leaders| leaders.written(shard, term)) {
            self.doubt();
        }
    }

    /// Notes a sign that a leader may have changed.
    pub(crate) const fn doubt(&mut self) {
        self.calm_looks = 0;
    }

    /// The time between two looks. A view of many groups is long, so it is asked for less often.
    fn pause(&self) -> Duration {
        let groups = self.leaders.as_ref().map_or(0, Leaders::group_count) as u64;
        let shortest = LOOK_PAUSE + Duration::from_micros(500 * groups);
        shortest * (1 << self.calm_looks)
    }
}

/// A program that makes only a few calls gains nothing from links.
const CALLS_BEFORE_ROUTING: u32 = 16;
/// Shortest pause between two looks.
const LOOK_PAUSE: Duration = Duration::from_millis(100);
/// How often that pause doubles.
const DOUBLINGS_MAX: u32 = 6;
/// Nodes that are asked at once, so that a silent one hides no election.
const NODES_A_LOOK: usize = 3;
/// Pause before an address is dialled again; doubles up to [`DIAL_PAUSE_MAX`].
const DIAL_PAUSE: Duration = Duration::from_secs(1);
const DIAL_PAUSE_MAX: Duration = Duration::from_secs(30);
