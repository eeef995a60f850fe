//! Collects the status of all nodes of a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use futures::future::join_all;
use norikv_api::{ClusterBody, DiskBody, MapBody};
use norikv_client::{Client, Error};

use super::{Condition, GroupHealth};

pub(crate) struct Survey {
    /// The view of the first node that answered.
    pub(crate) seen: ClusterBody,
    /// The cluster map, which assigns replicas to nodes. `None` while the cluster has no map.
    pub(crate) map: Option<MapBody>,
    /// The view of each node that answered.
    pub(crate) views: Vec<ClusterBody>,
    /// The clock of each node, compared with this machine's.
    pub(crate) clocks: Vec<Clock>,
    /// The disk of each node that reports it.
    pub(crate) disks: Vec<(u64, DiskBody)>,
    pub(crate) groups: Vec<GroupHealth>,
}

/// A node's clock, as read from this machine.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Clock {
    pub(crate) node: u64,
    /// How far the node's clock is ahead of the local clock, in milliseconds.
    pub(crate) ahead_ms: i64,
    /// The maximum error of `ahead_ms`.
    pub(crate) error_ms: i64,
}

impl Survey {
    /// Gets the member list from the first node that answers, then asks all members at once.
    pub(crate) async fn take(client: &Client) -> Result<Self, Error> {
        let seen = first_answer(client).await?;
        let map = match &seen.map {
            Some(_) => client.map().await.ok(),
            None => None,
        };
        let ask = async |address: &String| {
            let (sent_ms, start) = (unix_ms(), Instant::now());
            let report = client.report_of(address).await.ok()?;
            let process = report.view.process.as_ref();
            let clock = process.map(|process| {
                Clock::read(report.view.node, process.now_ms, sent_ms, start.elapsed())
            });
            Some((report, clock))
        };
        // The given endpoints may reach a node whose advertised address does not.
        let advertised = seen
            .members
            .iter()
            .filter_map(|member| member.http.as_ref());
        let addresses: BTreeSet<&String> = advertised.chain(client.endpoints()).collect();
        let answers = join_all(addresses.into_iter().map(ask)).await;
        let answers = answers.into_iter().flatten().filter(|(report, _)| {
            let is_member = seen.members.iter().any(|own| own.node == report.view.node);
            is_member && report.view.cluster == seen.cluster
        });
        let by_node: BTreeMap<u64, _> = answers.map(|it| (it.0.view.node, it)).collect();
        let (mut views, mut clocks, mut disks) = (Vec::new(), Vec::new(), Vec::new());
        for (node, (report, clock)) in by_node {
            clocks.extend(clock);
            disks.extend(report.disk.map(|disk| (node, disk)));
            views.push(report.view);
        }
        if views.iter().all(|view| view.node != seen.node) {
            // It has answered only the first request.
            views.push(seen.clone());
        }
        Ok(Self {
            groups: GroupHealth::of_all(&Vec::from_iter(&views)),
            disks,
            seen,
            map,
            views,
            clocks,
        })
    }

    /// The view of a node, if it answers.
    pub(crate) fn view_of(&self, node: u64) -> Option<&ClusterBody> {
        self.views.iter().find(|view| view.node == node)
    }

    /// A node's address for clients. A node that listens on `0.0.0.0` does not know its own.
    pub(crate) fn address_of(&self, node: u64) -> Option<&String> {
        let views = [&self.seen].into_iter().chain(&self.views);
        let members = views.flat_map(|view| &view.members);
        members
            .filter(|own| own.node == node)
            .find_map(|own| own.http.as_ref())
    }

    /// The groups in this condition.
    pub(crate) fn groups_in(&self, condition: Condition) -> Vec<&GroupHealth> {
        let groups = self.groups.iter();
        groups.filter(|own| own.condition() == condition).collect()
    }

    pub(crate) fn serves(&self) -> bool {
        self.groups_in(Condition::Serves).len() == self.groups.len()
    }
}

/// The view of the first node that answers.
pub(crate) async fn first_answer(client: &Client) -> Result<ClusterBody, Error> {
    let mut last = None;
    for endpoint in client.endpoints() {
        match client.status_of(endpoint).await {
            Ok(seen) => return Ok(seen),
            Err(error) => last = Some(error),
        }
    }
    Err(last.expect("a client has an endpoint"))
}

impl Clock {
    /// Estimates the clock offset. `reported_ms` is the time that the node reported, `sent_ms` is the local
    /// time at which the request was sent, and `round_trip` is the round-trip time.
    fn read(node: u64, reported_ms: u64, sent_ms: i64, round_trip: Duration) -> Self {
        let half = i64::try_from(round_trip.as_millis() / 2).unwrap_or(i64::MAX);
        Self {
            node,
            ahead_ms: reported_ms.cast_signed() - sent_ms - half,
            error_ms: half + 1,
        }
    }
}

fn unix_ms() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| {
        i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
    })
}
