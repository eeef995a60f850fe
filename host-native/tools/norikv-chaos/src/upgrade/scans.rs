//! Compares scans with gets while nodes change between two releases.
//!
//! Each release has an index of its own, and keeps up only that. So a node must notice what the
//! other release has written or moved, and must find the keys of idle groups too.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use futures::future::try_join_all;
use norikv_client::{Client, Config, Consistency, Expect, Item};
use norikv_placement::shard_of;
use norikv_types::Prng;

use super::{Restart, UpgradeOptions, restart};
use crate::cluster::{Cluster, GROUPS};
use crate::operator::Operator;

/// Upgrades the nodes of `steps` and rolls them back, twice. Each stage writes to a few groups, and
/// moves a replica. The cluster must have no other clients.
pub(super) async fn check(
    cluster: &Arc<Cluster>,
    steps: &[Restart],
    options: &UpgradeOptions,
) -> Result<()> {
    let mut keys = Keys {
        cluster,
        client: Client::new(Config::new(cluster.endpoints(1))),
        prng: Prng::new(options.seed),
        stored: BTreeMap::new(),
    };
    let placement = cluster.placement()?;
    let operator = Operator::new(Arc::clone(cluster), placement.clone());
    keys.change("first", |_| true).await?;
    let (older, newer) = (&options.settings.binary, &options.newer);
    for (stage, binary) in [
        ("the upgrade", newer),
        ("the rollback", older),
        ("the second upgrade", newer),
        ("the second rollback", older),
    ] {
        let run = async {
            for step in steps {
                let (away, calm) = (Duration::ZERO, Duration::ZERO);
                restart(
                    cluster,
                    &Restart {
                        away,
                        calm,
                        ..*step
                    },
                    binary,
                )
                .await?;
            }
            keys.compare().await?;
            let [one, other, moved] = [(); 3].map(|()| keys.prng.below(GROUPS.into()));
            let group = |key: &[u8]| u64::from(placement.group_of(shard_of(key)).0);
            keys.change(stage, |key| [one, other].contains(&group(key)))
                .await?;
            let (moved, node) = (u32::try_from(moved)?, steps[0].node);
            let is_moved = operator.remove_and_restore(moved, node, Duration::ZERO);
            ensure!(is_moved.await?, "node {node} did not leave group {moved}");
            keys.compare().await?;
            tokio::time::sleep(INDEX_WAIT).await;
            keys.compare().await
        };
        run.await.with_context(|| format!("after {stage}"))?;
    }
    Ok(())
}

/// Keeps one slow scan in progress for each node, which it asks first, and counts the `complete`
/// ones. Each must list the keys that [`check`] has left. Returns only if one does not.
pub(super) async fn keep_scanning(cluster: &Cluster, complete: &AtomicU64) -> Result<()> {
    let client = |first| {
        let mut config = Config::new(cluster.endpoints(first));
        config.timeout = SCAN_TIMEOUT;
        Client::new(config)
    };
    let expected = &scan_slowly(&client(1), Duration::ZERO).await?;
    let scanners = cluster.nodes().into_iter().map(|node| async move {
        loop {
            let listed = scan_slowly(&client(node.number), PAGE_INTERVAL).await?;
            if listed != *expected {
                let (listed, expected) = (listed.len(), expected.len());
                let message = format!("a scan of {listed} keys differs from the {expected} stored");
                return Err::<(), _>(anyhow::Error::msg(message));
            }
            complete.fetch_add(1, Ordering::Relaxed);
        }
    });
    try_join_all(scanners).await.map(drop)
}

async fn scan_slowly(client: &Client, page_interval: Duration) -> Result<Vec<Item>> {
    let mut scan = client.scan_all(PREFIX.as_bytes(), Consistency::Linearizable);
    let mut items = Vec::new();
    while let Some(page) = scan
        .next(SLOW_PAGE_KEYS)
        .await
        .context("a scan in progress")?
    {
        items.extend(page);
        tokio::time::sleep(page_interval).await;
    }
    Ok(items)
}

/// The keys under [`PREFIX`], and what they should hold.
struct Keys<'a> {
    cluster: &'a Cluster,
    client: Client,
    prng: Prng,
    stored: BTreeMap<Bytes, Bytes>,
}

impl Keys<'_> {
    /// Puts `value` under half of the `chosen` keys, and deletes some of the others.
    async fn change(&mut self, value: &'static str, chosen: impl Fn(&[u8]) -> bool) -> Result<()> {
        for key in all_keys().filter(|key| chosen(key)) {
            match self.prng.below(4) {
                0 | 1 => {
                    self.client.put(&key, value, Expect::Any).await?;
                    self.stored.insert(key, value.into());
                }
                2 if self.stored.remove(&key).is_some() => {
                    self.client.delete(&key, Expect::Any).await?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Checks that gets find what was written, and that a scan at each node lists the same.
    async fn compare(&self) -> Result<()> {
        let mut got = Vec::new();
        for key in all_keys() {
            let found = self.client.get(&key, Consistency::Linearizable).await?;
            let (value, written) = (
                found.as_ref().map(|(value, _)| value),
                self.stored.get(&key),
            );
            ensure!(value == written, "{key:?} is {value:?}, not {written:?}");
            got.extend(found.map(|(value, version)| (key, value, version)));
        }
        for node in self.cluster.nodes() {
            let client = self.client.at(&node.http);
            let mut scan = client.scan_all(PREFIX.as_bytes(), Consistency::Linearizable);
            let mut listed = Vec::new();
            while let Some(page) = scan.next(PAGE_KEYS).await? {
                listed.extend(page.into_iter().map(|it| (it.key, it.value, it.version)));
            }
            let nth = listed.iter().zip(&got).take_while(|(a, b)| a == b).count();
            let (node, listed, got) = (node.number, listed.get(nth), got.get(nth));
            ensure!(
                listed == got,
                "a scan at node {node} has {listed:?} where the gets have {got:?}"
            );
        }
        Ok(())
    }
}

/// In byte order.
fn all_keys() -> impl Iterator<Item = Bytes> {
    (0..400).map(|nth| format!("{PREFIX}{nth:03}").into())
}

const PREFIX: &str = "scanned/";
const PAGE_KEYS: u32 = 50;
/// With [`PAGE_INTERVAL`], a scan takes about four seconds, and so spans restarts.
const SLOW_PAGE_KEYS: u32 = 10;
const PAGE_INTERVAL: Duration = Duration::from_millis(200);
const SCAN_TIMEOUT: Duration = Duration::from_secs(30);
/// Time to build the indexes, so that one comparison reads them.
const INDEX_WAIT: Duration = Duration::from_secs(3);
