//! Collects the status of all nodes of a cluster.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use norikv_api::{ClusterBody, MapBody};
use norikv_client::{Client, Error};

use crate::commands::cluster::first_answer;

pub(super) struct Survey {
    /// The view of the first node that answered.
    pub(super) seen: ClusterBody,
    /// The cluster map, which assigns replicas to nodes. `None` while the cluster has no map.
    pub(super) map: Option<MapBody>,
    /// The view of each node that answered.
    pub(super) views: Vec<ClusterBody>,
    /// The clock of each node, compared with this machine's.
    pub(super) clocks: Vec<Clock>,
}

/// A node's clock, as read from this machine.
#[derive(Debug, Clone, Copy)]
pub(super) struct Clock {
    pub(super) node: u64,
    /// How far the node's clock is ahead of the local clock, in milliseconds.
    pub(super) ahead_ms: i64,
    /// The maximum error of `ahead_ms`.
    pub(super) error_ms: i64,
}

impl Survey {
    /// Gets the member list from the first node that answers, then asks each member for its status.
    pub(super) async fn take(client: &Client) -> Result<Self, Error> {
        let seen = first_answer(client).await?;
        let map = match &seen.map {
            Some(_) => client.map().await.ok(),
            None => None,
        };
        let (mut views, mut clocks) = (Vec::new(), Vec::new());
        for address in seen
            .members
            .iter()
            .filter_map(|member| member.http.as_ref())
        {
            let (sent_ms, start) = (unix_ms(), Instant::now());
            if let Ok(view) = client.status_of(address).await {
                let reported_ms = view.process.as_ref().map(|process| process.now_ms);
                clocks.extend(reported_ms.map(|reported_ms| {
                    Clock::read(view.node, reported_ms, sent_ms, start.elapsed())
                }));
                views.push(view);
            }
        }
        if views.iter().all(|view| view.node != seen.node) {
            // The first node answered but does not know its own address.
            views.push(seen.clone());
        }
        Ok(Self {
            seen,
            map,
            views,
            clocks,
        })
    }

    /// Whether a node answers.
    pub(super) fn answers(&self, node: u64) -> bool {
        self.views.iter().any(|view| view.node == node)
    }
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
