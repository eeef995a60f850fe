//! Creates a series of backups.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Result, anyhow};
use norikv_client::Client;
use norikv_types::Term;
use tokio::time::Instant;

use super::changes::Changes;
use super::gather::{changes, full_scan_with_retries, is_compacted, positions, read_position};
use super::manifest::{FORMAT, Manifest};
use super::run::ObjectNames;
use super::{Progress, Store};

/// A newly created backup.
#[derive(Debug)]
pub(crate) struct Created {
    pub(crate) manifest: Manifest,
    /// The reason for making a full backup even though an earlier backup exists.
    pub(crate) full_because: Option<&'static str>,
}

/// A series of backups of one cluster, each with the changes since the previous backup. The series
/// watches the cluster continuously, so nodes need not retain the changes between two backups.
#[derive(Debug)]
pub(crate) struct Series {
    client: Client,
    store: Store,
    changes: Changes,
    last: Manifest,
}

impl Series {
    /// Creates the first backup of the series, normally as an increment on the last backup in the
    /// store. Makes a full backup instead if the store is empty, if `full` is set, or if the
    /// cluster no longer has all changes.
    ///
    /// # Errors
    /// When the cluster or the store fails. No backup is added then, and the others are unchanged.
    pub(crate) async fn begin(
        client: &Client,
        store: &Store,
        full: bool,
        progress: &impl Progress,
    ) -> Result<(Self, Created)> {
        let backups = store.backups().await?;
        let last = backups.last_key_value().map(|(_, last)| last);
        let names = ObjectNames::draw()?;
        let mut full_because = None;
        let mut base = last.filter(|_| !full);
        let mut changed = None;
        if let Some(last) = base {
            if last.cluster != client.status().await?.cluster {
                full_because = Some("the last backup belongs to another cluster");
            } else {
                changed = changes(client, store, &names, last).await?;
                if changed.is_none() {
                    full_because =
                        Some("the cluster no longer has all changes since the last backup");
                }
            }
        }
        let mut changes = match changed {
            Some(changes) => changes,
            None => {
                base = None;
                full_scan_with_retries(client, store, &names, progress).await?
            }
        };
        let next = last.map_or(1, |last| last.number + 1);
        let manifest = publish(client, store, &mut changes, base, next).await?;
        let series = Self {
            client: client.clone(),
            store: store.clone(),
            changes,
            last: manifest.clone(),
        };
        let created = Created {
            manifest,
            full_because,
        };
        Ok((series, created))
    }

    /// Creates the next backup at the time `at`. Returns `None` if the cluster no longer has all
    /// changes, for example because a node restarted.
    ///
    /// # Errors
    /// As [`begin`](Self::begin).
    pub(crate) async fn next(&mut self, at: Instant) -> Result<Option<Manifest>> {
        match self.follow(at).await {
            Err(error) if is_compacted(&error) => return Ok(None),
            done => done?,
        }
        let (last, next) = (&self.last, self.last.number + 1);
        let manifest = publish(
            &self.client,
            &self.store,
            &mut self.changes,
            Some(last),
            next,
        );
        self.last = manifest.await?;
        Ok(Some(self.last.clone()))
    }

    async fn follow(&mut self, until: Instant) -> Result<()> {
        loop {
            tokio::select! {
                () = tokio::time::sleep_until(until) => break,
                received = self.changes.next() => received?,
            }
            self.changes.spill_if_full().await?;
        }
        let now = read_position(&self.client).await?;
        self.changes.catch_up(&now).await
    }
}

/// Writes the remaining changes, then stores the manifest under `number` or the next free number.
/// `base` is the backup that the changes build on.
async fn publish(
    client: &Client,
    store: &Store,
    changes: &mut Changes,
    base: Option<&Manifest>,
    number: u64,
) -> Result<Manifest> {
    let (runs, cursor, mut seen) = changes.cut().await?;
    for (_, index) in positions(&cursor)? {
        seen.index(index);
    }
    let status = client.status().await?;
    let replicas = status.groups.iter().filter_map(|it| it.replica.as_ref());
    replicas.for_each(|replica| seen.term(Term(replica.term)));
    if let Some(base) = base {
        seen.version(base.highest.into());
    }
    let time_ms = seen.replicated_time(client).await?;
    let manifest = Manifest {
        format: FORMAT,
        number,
        since: base.map(|base| base.number),
        made_at_ms: now_ms(),
        cluster: status.cluster,
        cursor,
        highest: seen.highest.into(),
        time_ms,
        runs,
    };
    let manifest = store.publish(manifest).await?;
    // A concurrent `prune` may have removed the base.
    if let Some(base) = base
        && !store.has(base.number).await?
    {
        store.delete_manifest(manifest.number).await?;
        return Err(anyhow!(
            "backup {} was removed while its changes were backed up; run the command again",
            base.number
        ));
    }
    Ok(manifest)
}

fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    u64::try_from(since.unwrap_or_default().as_millis()).unwrap_or(u64::MAX)
}
