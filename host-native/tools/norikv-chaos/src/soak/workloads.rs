//! Workloads whose history accumulates, while their live data stays constant.
//!
//! **Invariant: each workload writes only under its own prefix, one request at a time, at a fixed
//! rate.** A slow cluster gets fewer requests, and no burst afterwards.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use futures::{StreamExt, TryStreamExt, stream};
use norikv_types::Prng;
use tokio::task::JoinSet;
use tokio::time::{Interval, MissedTickBehavior};

use super::clients::Clients;
use super::namespaces::Namespace;
use super::values::LARGE_BYTES;
use super::watcher;

/// The numbers of large values.
#[derive(Debug, Clone, Copy)]
pub(super) struct Dataset {
    cold_keys: u64,
    bulk_keys: u64,
}

/// A workload runs until it fails or is cancelled.
pub(super) type Never = Result<Infallible>;

impl Dataset {
    pub(super) fn new(cold_bytes: u64) -> Self {
        let cold_keys = cold_bytes.div_ceil(LARGE_BYTES as u64);
        Self {
            cold_keys,
            bulk_keys: (cold_keys / 64).max(BULK_KEYS_MIN),
        }
    }

    /// The live data just before a range delete. The small values are negligible.
    pub(super) const fn live_bytes(self) -> u64 {
        (self.cold_keys + self.bulk_keys) * LARGE_BYTES as u64
    }
}

pub(super) fn spawn(
    clients: &Arc<Clients>,
    namespaces: &[Arc<Namespace>],
    dataset: Dataset,
    prng: &mut Prng,
) -> JoinSet<Never> {
    let mut tasks = JoinSet::new();
    tasks.spawn(registry(Arc::clone(clients)));
    tasks.spawn(queue(Arc::clone(clients)));
    tasks.spawn(sessions(Arc::clone(clients), prng.fork()));
    tasks.spawn(hot_keys(Arc::clone(clients), dataset, prng.fork()));
    tasks.spawn(bulk_loads(Arc::clone(clients), dataset));
    for prefix in ["registry/", "queue/"] {
        tasks.spawn(watcher::run(Arc::clone(clients), prefix));
    }
    for namespace in namespaces {
        tasks.spawn(Arc::clone(namespace).write(Arc::clone(clients)));
        tasks.spawn(Arc::clone(namespace).hold_leases(Arc::clone(clients)));
    }
    tasks
}

pub(super) async fn first_error(tasks: &mut JoinSet<Never>) -> anyhow::Error {
    match tasks.join_next().await.expect("there are workloads") {
        Ok(Err(error)) => error,
        Err(panic) => panic.into(),
    }
}

/// Writes one of `parts` parts of the cold data.
pub(super) async fn load_cold(
    clients: &Clients,
    dataset: Dataset,
    part: u64,
    parts: u64,
) -> Result<String> {
    let indexes = dataset.cold_keys * part / parts..dataset.cold_keys * (part + 1) / parts;
    let description = format!("the cold keys {indexes:?} were loaded");
    let ticks = stream::unfold(pace(COLD_PUTS_PER_SECOND), |mut pace| async {
        pace.tick().await;
        Some(((), pace))
    });
    (stream::iter(indexes).zip(ticks).map(Ok))
        .try_for_each_concurrent(COLD_WRITERS, |(index, ())| async move {
            clients.put(&cold_key(index), LARGE_BYTES, None).await
        })
        .await?;
    Ok(description)
}

/// Instances of a few services register under fresh names, are listed, and deregister.
async fn registry(clients: Arc<Clients>) -> Never {
    let mut pace = pace(6);
    for round in 0_u64.. {
        let service = round % 3;
        let keys = [0, 1, 2].map(|instance| format!("registry/{service}/{round:08}-{instance}"));
        for key in &keys {
            pace.tick().await;
            clients.put(key, SMALL_BYTES, None).await?;
        }
        pace.tick().await;
        clients.check_prefix("registry/").await?;
        for key in &keys {
            pace.tick().await;
            clients.delete(key).await?;
        }
    }
    unreachable!("the counter does not overflow");
}

/// Appends at the tail and deletes at the head, so every scan begins with all earlier tombstones.
async fn queue(clients: Arc<Clients>) -> Never {
    let mut pace = pace(2);
    for tail in 0_u64.. {
        pace.tick().await;
        clients.put(&queue_key(tail), 1_000, None).await?;
        if let Some(head) = tail.checked_sub(QUEUE_LENGTH) {
            clients.delete(&queue_key(head)).await?;
        }
        if tail % 4 == 0 {
            clients.check_prefix("queue/").await?;
        }
    }
    unreachable!("the counter does not overflow");
}

/// Creates sessions with a TTL, renews some, and lets all expire.
async fn sessions(clients: Arc<Clients>, mut prng: Prng) -> Never {
    // The multiplier scatters the keys, so live sessions lie between expired ones.
    let key = |index: u64| format!("session/{:016x}", index.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let mut pace = pace(2);
    for newest in 0_u64.. {
        pace.tick().await;
        for index in [newest, newest.saturating_sub(prng.below(10))] {
            let ttl = prng.duration(Duration::from_secs(2), Duration::from_secs(20));
            clients.put(&key(index), SMALL_BYTES, Some(ttl)).await?;
        }
        if newest % 4 == 0 {
            clients.check_prefix("session/").await?;
            (clients.ledger.lock()).forget_expired("session/", Instant::now());
        }
    }
    unreachable!("the counter does not overflow");
}

/// Overwrites a few keys that are spread among the cold ones, and reads both kinds.
async fn hot_keys(clients: Arc<Clients>, dataset: Dataset, mut prng: Prng) -> Never {
    let hot_key = |nth: u64| format!("{}/hot", cold_key(dataset.cold_keys * nth / HOT_KEYS));
    let mut pace = pace(2);
    loop {
        pace.tick().await;
        clients
            .put(&hot_key(prng.below(HOT_KEYS)), 4_000, None)
            .await?;
        clients.check_key(&hot_key(prng.below(HOT_KEYS))).await?;
        clients
            .check_key(&cold_key(prng.below(dataset.cold_keys)))
            .await?;
    }
}

/// Loads large values under a fresh prefix, reads them, and deletes the range.
async fn bulk_loads(clients: Arc<Clients>, dataset: Dataset) -> Never {
    let mut pace = pace(8);
    for generation in 0_u64.. {
        let prefix = format!("bulk/{generation:06}/");
        for index in 0..dataset.bulk_keys {
            pace.tick().await;
            let key = format!("{prefix}{index:06}");
            clients.put(&key, LARGE_BYTES, None).await?;
        }
        // This covers the earlier generations, which must not come back.
        clients.check_prefix("bulk/").await?;
        clients.delete_range(&prefix).await?;
    }
    unreachable!("the counter does not overflow");
}

pub(super) fn queue_key(index: u64) -> String {
    format!("queue/{index:010}")
}

fn cold_key(index: u64) -> String {
    format!("cold/{index:08}")
}

pub(super) fn pace(per_second: u32) -> Interval {
    let mut interval = tokio::time::interval(Duration::from_secs(1) / per_second);
    interval.set_missed_tick_behavior(MissedTickBehavior::Skip);
    interval
}

const SMALL_BYTES: usize = 200;
pub(super) const QUEUE_LENGTH: u64 = 20;
/// A range delete visits every group, so small ranges would make the load much heavier.
const BULK_KEYS_MIN: u64 = 128;
const HOT_KEYS: u64 = 32;
/// About 10 MiB per second.
const COLD_PUTS_PER_SECOND: u32 = 128;
const COLD_WRITERS: usize = 4;
