//! Measures how long writes pause when a leader gets `kill -9`.
//!
//! **Invariant: only a write that began after the kill ends a pause.** An acknowledgement that the
//! killed node had already sent does not shorten it.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use norikv_client::{Client, Config, Expect};
use norikv_placement::{Placement, shard_of};
use norikv_types::{NodeId, Prng};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::systems::norikv::Norikv;

/// Kills the node that leads the most groups while clients write to some of these groups, then
/// restarts it. Returns the write pause of each written group in milliseconds.
pub(super) async fn kill(cluster: &mut Norikv, seed: u64) -> Result<Vec<f64>> {
    let led = cluster.groups_led().await?;
    let group_count = u32::try_from(led.iter().map(Vec::len).sum::<usize>())?;
    let placement = Placement::new(&[1, 2, 3].map(NodeId), group_count, 3)?;
    let victim = (0..led.len()).max_by_key(|node| led[*node].len());
    let victim = victim.context("a cluster has nodes")?;
    let killed_at = Arc::new(OnceLock::new());
    let mut writers = JoinSet::new();
    for (first, group) in led[victim].iter().take(WRITERS_MAX).enumerate() {
        let mut keys = (0_u32..).map(|number| format!("failover-{number}"));
        let key = keys.find(|key| placement.group_of(shard_of(key.as_bytes())).0 == *group);
        let key = key.context("every group has keys")?;
        let (group, client) = (*group, fast_retry_client(cluster, first));
        let killed_at = Arc::clone(&killed_at);
        writers.spawn(async move { (group, pause(&client, &key, &killed_at).await) });
    }
    // A random delay places the kill at any point between two heartbeats.
    sleep(Prng::new(seed).duration(KILL_DELAY_MIN, KILL_DELAY_MAX)).await;
    // A group whose leader has moved meanwhile would show no pause.
    let still_led = &cluster.groups_led().await?[victim];
    killed_at.get_or_init(Instant::now);
    cluster.processes.kill(victim)?;
    let pauses = timeout(RECOVERY_TIMEOUT, writers.join_all()).await;
    let pauses =
        pauses.with_context(|| format!("writes paused for {} s", RECOVERY_TIMEOUT.as_secs()))?;
    cluster.processes.restart(victim)?;
    let pauses = pauses.iter().filter(|(group, _)| still_led.contains(group));
    Ok(pauses.map(|(_, pause)| pause.as_secs_f64() * 1e3).collect())
}

/// A client that starts with the node at index `first` and retries with a short, fixed backoff.
fn fast_retry_client(cluster: &Norikv, first: usize) -> Client {
    let nodes = cluster.nodes.iter().cycle().skip(first);
    let mut config = Config::new(nodes.take(cluster.nodes.len()).map(ToString::to_string));
    config.attempt_timeout = ATTEMPT_TIMEOUT;
    (config.backoff, config.backoff_max) = (WRITE_INTERVAL, WRITE_INTERVAL);
    Client::new(config)
}

/// Writes `key` until a write that began after the kill succeeds. Returns the time since the kill.
async fn pause(client: &Client, key: &str, killed_at: &OnceLock<Instant>) -> Duration {
    loop {
        let killed_before = killed_at.get();
        let put = client.put(key.as_bytes(), "value", Expect::Any).await;
        match (killed_before, put) {
            (Some(killed_at), Ok(_version)) => return killed_at.elapsed(),
            // This write overlapped the kill and does not count. Start the next one without a
            // delay.
            (None, Ok(_version)) if killed_at.get().is_some() => {}
            _ => sleep(WRITE_INTERVAL).await,
        }
    }
}

/// Maximum number of groups that are written to. With more writers, CPU contention would dominate
/// the election time.
const WRITERS_MAX: usize = 8;
/// A writer's pause between two writes, and between two attempts.
const WRITE_INTERVAL: Duration = Duration::from_millis(10);
/// How long a writer waits for one node.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
/// Bounds of the random time for which the writers run before the kill.
const KILL_DELAY_MIN: Duration = Duration::from_millis(300);
const KILL_DELAY_MAX: Duration = Duration::from_millis(600);
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);
