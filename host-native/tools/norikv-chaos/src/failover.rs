//! Measures how long writes are interrupted when a node that leads groups is killed.
//!
//! **Invariant: only a write that began after the kill ends an outage,** so an acknowledgement from
//! the killed node does not shorten it. An outage lasts until *every* group that the node led has
//! accepted a write.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use norikv_client::{Client, Config, Expect};
use norikv_placement::{Placement, shard_of};
use norikv_types::Prng;
use serde::Serialize;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::cluster::{Cluster, GROUPS, Settings, Wiring};

/// Options of a measurement.
#[derive(Debug, Clone)]
pub struct FailoverOptions {
    /// The cluster.
    pub settings: Settings,
    /// How often a node is killed.
    pub kills: u32,
    /// Seed for choosing the nodes to kill and the pauses between kills.
    pub seed: u64,
}

/// The result of a measurement.
#[derive(Debug, Clone, Serialize)]
pub struct Failover {
    /// All kills, in order.
    pub kills: Vec<Kill>,
}

/// One kill.
#[derive(Debug, Clone, Serialize)]
pub struct Kill {
    /// The killed node.
    pub node: u64,
    /// The groups that the node led, each with its write outage in milliseconds.
    pub groups: Vec<(u32, u64)>,
}

/// Percentiles of times in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Spread {
    /// The median.
    pub p50: u64,
    /// The 90th percentile.
    pub p90: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The maximum.
    pub max: u64,
}

impl Kill {
    /// Time until all groups that it led had accepted a write, in milliseconds.
    #[must_use]
    pub fn outage_ms(&self) -> u64 {
        self.groups.iter().map(|(_, ms)| *ms).max().unwrap_or(0)
    }
}

impl Spread {
    /// The percentiles of `times` (nearest rank); zeros if there are none.
    #[must_use]
    pub fn of(mut times: Vec<u64>) -> Self {
        times.sort_unstable();
        let at = |percent: usize| {
            let rank = (times.len() * percent).div_ceil(100);
            times.get(rank.saturating_sub(1)).copied().unwrap_or(0)
        };
        Self {
            p50: at(50),
            p90: at(90),
            p99: at(99),
            max: at(100),
        }
    }
}

impl Failover {
    /// Percentiles of the outage per kill, which lasts until all of the node's groups have
    /// recovered.
    #[must_use]
    pub fn by_kill(&self) -> Spread {
        Spread::of(self.kills.iter().map(Kill::outage_ms).collect())
    }

    /// Percentiles of the outage per group.
    #[must_use]
    pub fn by_group(&self) -> Spread {
        let groups = self.kills.iter().flat_map(|kill| &kill.groups);
        Spread::of(groups.map(|(_, ms)| *ms).collect())
    }

    /// Formats the percentiles as a table.
    #[must_use]
    pub fn text(&self) -> String {
        let mut text = String::from("milliseconds                       p50   p90   p99   max\n");
        for (name, spread) in [
            ("every group that it led", self.by_kill()),
            ("each group separately", self.by_group()),
        ] {
            let Spread { p50, p90, p99, max } = spread;
            // Writing to a string does not fail.
            let _infallible = writeln!(text, "{name:<32} {p50:>5} {p90:>5} {p99:>5} {max:>5}");
        }
        text
    }
}

/// Repeatedly kills nodes that lead groups, while one writer writes to each group.
///
/// # Errors
/// When the cluster does not start, a group accepts no write for [`GIVE_UP`], or a node fails.
pub async fn failover(
    options: &FailoverOptions,
    progress: &(dyn Fn(u32, &Kill) + Sync),
) -> Result<Failover> {
    let cluster = Cluster::start(&options.settings, Wiring::Direct).await?;
    cluster.ready().await?;
    let placement = cluster.placement()?;
    let mut prng = Prng::new(options.seed);
    // Aborted when dropped.
    let mut writers = JoinSet::new();
    let mut receivers = Vec::new();
    for group in 0..GROUPS {
        let (written_tx, written_rx) = watch::channel(None);
        receivers.push(written_rx);
        let endpoints = cluster.endpoints(1 + u64::from(group) % options.settings.nodes);
        writers.spawn(write(group, placement.clone(), endpoints, written_tx));
    }
    let mut kills = Vec::new();
    while kills.len() < usize::try_from(options.kills)? {
        cluster.ready().await?;
        await_preferred_leaders(&cluster, &placement).await?;
        tokio::time::sleep(prng.duration(KILL_DELAY_MIN, KILL_DELAY_MAX)).await;
        let (node, led) = victim(&cluster, &mut prng).await?;
        let since = Instant::now();
        cluster.node(node).kill().await;
        let mut groups = Vec::new();
        for group in led {
            let writer = &mut receivers[usize::try_from(group)?];
            let begun_after =
                |write: &Option<Written>| write.is_some_and(|write| write.begun >= since);
            let first = tokio::time::timeout(GIVE_UP, writer.wait_for(begun_after)).await;
            let Ok(first) = first else {
                bail!(
                    "group {group} accepted no write for {} s",
                    GIVE_UP.as_secs()
                );
            };
            let acknowledged = first
                .context("a writer exited")?
                .map(|write| write.acknowledged);
            let took = acknowledged.map_or(GIVE_UP, |at| at.duration_since(since));
            groups.push((group, u64::try_from(took.as_millis())?));
        }
        let kill = Kill { node, groups };
        cluster.node(node).start().await?;
        kills.push(kill);
        if let Some(kill) = kills.last() {
            progress(u32::try_from(kills.len())?, kill);
        }
    }
    writers.shutdown().await;
    cluster.ready().await?;
    cluster.stop().await?;
    Ok(Failover { kills })
}

/// Waits until every group has its preferred leader again. Otherwise a group could be handed back
/// just before the kill, and would count as a failover without an election.
async fn await_preferred_leaders(cluster: &Cluster, placement: &Placement) -> Result<()> {
    let deadline = Instant::now() + GIVE_UP;
    for group in placement.groups() {
        let preferred = placement.preferred_leader(group).0;
        while cluster.leader(group.0).await != Some(preferred) {
            ensure!(
                Instant::now() < deadline,
                "group {} did not return to node {preferred}",
                group.0
            );
            tokio::time::sleep(LEADER_POLL_INTERVAL).await;
        }
    }
    Ok(())
}

/// Draws a node that leads groups. Returns it with these groups.
async fn victim(cluster: &Cluster, prng: &mut Prng) -> Result<(u64, Vec<u32>)> {
    let mut led = BTreeMap::<u64, Vec<u32>>::new();
    for group in 0..GROUPS {
        if let Some(leader) = cluster.leader(group).await {
            led.entry(leader).or_default().push(group);
        }
    }
    ensure!(!led.is_empty(), "no group has a leader");
    let nth = prng.below(led.len() as u64);
    let drawn = led.into_iter().nth(usize::try_from(nth)?);
    drawn.context("the drawn index is out of range")
}

/// An acknowledged write.
#[derive(Debug, Clone, Copy)]
struct Written {
    begun: Instant,
    acknowledged: Instant,
}

/// Writes to one group, one write at a time. Each write is retried every [`WRITE_INTERVAL`],
/// through one node after another, until it is answered.
async fn write(
    group: u32,
    placement: Placement,
    endpoints: Vec<String>,
    written_tx: watch::Sender<Option<Written>>,
) {
    let mut config = Config::new(endpoints);
    config.attempt_timeout = ATTEMPT_TIMEOUT;
    config.backoff = WRITE_INTERVAL;
    config.backoff_max = WRITE_INTERVAL;
    let client = Client::new(config);
    for number in (0..KEYS).cycle() {
        let key = (0_u64..)
            .map(|nth| format!("failover/{group}/{number}-{nth}"))
            .find(|key| placement.group_of(shard_of(key.as_bytes())).0 == group)
            .unwrap_or_default();
        let begun = Instant::now();
        let put = client.put(key.as_bytes(), key.clone(), Expect::Any);
        if put.await.is_ok() {
            let acknowledged = Instant::now();
            written_tx.send_replace(Some(Written {
                begun,
                acknowledged,
            }));
        }
        tokio::time::sleep(WRITE_INTERVAL).await;
    }
}

/// The longest outage before the measurement fails.
pub const GIVE_UP: Duration = Duration::from_secs(30);
/// A writer's pause between two attempts and between two writes.
const WRITE_INTERVAL: Duration = Duration::from_millis(10);
/// How long a writer waits for a node's response before it asks the next one.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Keys that a writer writes in turn.
const KEYS: u64 = 64;
/// Shortest and longest time between the return of the leaders and the next kill.
const KILL_DELAY_MIN: Duration = Duration::from_millis(200);
const KILL_DELAY_MAX: Duration = Duration::from_millis(900);

#[cfg(test)]
mod tests;
