//! Writes a backup into a new cluster, or a part of it into a running one.
//!
//! **Invariant: an existing key is overwritten only on request.** If a new cluster holds any data
//! that is not in the backup, the restore fails before its first write. An interrupted restore can
//! be run again and resumes where it stopped.

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};
use norikv_api::namespaces::Name;
use norikv_client::{Client, Consistency};
use serde::Serialize;

use super::existing::Existing;
use super::lead::Lead;
use super::manifest::{INDEX_MARGIN, Manifest};
use super::merge::{Merged, Records};
use super::namespaces;
use super::seen::placement;
use super::tokens::{self, Tokens};
use super::writers::{Conflict, Counts, Writers};
use super::{Catalog, Choice, CutKind, Store};
use crate::output::{self, Progress};

/// What to restore.
#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) backup: Choice,
    pub(crate) keys: Keys,
    pub(crate) tokens: bool,
}

/// The keys to restore.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Keys {
    /// Into a new cluster.
    All,
    /// Into a cluster that is in use.
    Part {
        prefix: Vec<u8>,
        overwrite: bool,
    },
    None,
}

/// The result of a restore.
#[derive(Debug, Serialize)]
pub(crate) struct Restored {
    /// The number of the restored backup.
    #[serde(rename = "backup")]
    pub(crate) number: u64,
    pub(crate) cluster: String,
    pub(crate) made_at_ms: u64,
    pub(crate) cut: CutKind,
    #[serde(flatten)]
    pub(crate) keys: Counts,
    /// How many of the backup's namespaces the cluster now has. `None` if it was made without them.
    pub(crate) namespaces: Option<u64>,
    /// The keys of those namespaces, which `keys` includes.
    pub(crate) namespace_keys: u64,
    /// What was to be restored, but is not in the backup.
    pub(crate) missing: Vec<String>,
    /// For each missing namespace, the newest backup that has it.
    pub(crate) other_copies: BTreeMap<Name, u64>,
    /// `None` if the backup was made without them.
    pub(crate) tokens: Option<Tokens>,
}

/// Writes a backup into the cluster.
///
/// # Errors
/// A restore of all keys fails without writing anything if the cluster holds other data, or if its
/// log indexes do not start above the backup's versions. So does the restore of a prefix that has
/// no key in the backup. Any restore fails if the cluster or the store does. In that case, running
/// it again resumes it.
pub(crate) async fn restore(
    client: &Client,
    store: &Store,
    request: &Request,
    progress: &impl Progress,
) -> Result<Restored> {
    let catalog = Catalog::read(store).await?;
    let number = choose(client, &catalog, request).await?;
    let chain = catalog.chain(number)?;
    let (backup, saved) = (&catalog.backups[&number], tokens::of(&chain));
    check_native_keys(&catalog, backup, request)?;
    ensure!(
        saved.is_some() || !request.tokens,
        "backup {number} was created without tokens; restore only its keys, or choose one that has them from `norikv backup list`"
    );
    let conflict = match request.keys {
        Keys::All => {
            ensure!(
                is_above(client, b"", backup.highest.index).await?,
                "this cluster's versions do not start above the backup's, so old versions held by clients could match new ones; create the cluster with `norikv init --after-backup {}`, or restore a subset of the keys with --prefix",
                store.name()
            );
            Some(Conflict::Reject {
                highest: backup.highest.into(),
            })
        }
        Keys::Part {
            overwrite: true, ..
        } => Some(Conflict::Overwrite),
        Keys::Part { .. } => Some(Conflict::Skip),
        Keys::None => None,
    };
    let is_whole = request.keys == Keys::All;
    let mut steps = Vec::new();
    if is_whole {
        steps = namespaces::plan_restore(client, store, &chain).await?;
    }
    let mut keys = match conflict {
        Some(conflict) => {
            write(
                client,
                store,
                &chain,
                request.keys.prefix(),
                conflict,
                progress,
            )
            .await?
        }
        None => Counts::default(),
    };
    // The newest backup may well have been taken after the keys were deleted.
    ensure!(
        !matches!(request.keys, Keys::Part { .. }) || keys.written + keys.found + keys.skipped > 0,
        "nothing was restored: backup {number} has no unexpired key with the prefix {}; choose an older one with --backup (see `norikv backup list`)",
        output::excerpt(request.keys.prefix())
    );
    let namespace_keys = if is_whole { backup.namespace_keys() } else { 0 };
    let to_write = steps.iter().map(|(saved, _)| saved.keys);
    let to_write = to_write.fold(0, u64::saturating_add);
    keys.written = keys.written.saturating_add(to_write);
    keys.found = keys.found.saturating_add(namespace_keys - to_write);
    namespaces::restore_all(client, store, &chain, steps, progress).await?;
    let namespaces = if is_whole { backup.namespaces.len() } else { 0 };
    let tokens = tokens::restore(client, &catalog, &chain, request).await?;
    Ok(Restored {
        number,
        cluster: backup.cluster.clone(),
        made_at_ms: backup.made_at_ms,
        cut: backup.cut,
        keys,
        namespaces: (!backup.coverage.without_namespaces).then_some(namespaces as u64),
        namespace_keys,
        missing: if is_whole { backup.gaps() } else { Vec::new() },
        other_copies: if is_whole {
            other_copies(&catalog, backup)
        } else {
            BTreeMap::new()
        },
        tokens,
    })
}

/// A backup with only namespaces must be named. Its namespaces would make the cluster reject an older backup.
fn check_native_keys(catalog: &Catalog, backup: &Manifest, request: &Request) -> Result<()> {
    let is_named = request.keys == Keys::All && matches!(request.backup, Choice::Number(_));
    if is_named || !backup.coverage.without_native_keys {
        return Ok(());
    }
    let number = backup.number;
    let instead = match catalog.with_native_keys(&backup.cluster).next() {
        Some(other) => format!(
            "the newest that has native keys is `--backup {}`",
            other.number
        ),
        None => format!("`--backup {number}` restores all of them into a new cluster"),
    };
    bail!(
        "backup {number} has only namespaces, which `norikv namespace import` restores one by one; {instead}"
    )
}

fn other_copies(catalog: &Catalog, backup: &Manifest) -> BTreeMap<Name, u64> {
    let broken = catalog.broken();
    let copies = backup
        .coverage
        .omitted_namespaces
        .iter()
        .filter_map(|name| {
            let mut series = catalog.series(&backup.cluster);
            let copy =
                series.find(|other| other.has_all_of(name) && !broken.contains(&other.number))?;
            Some((name.clone(), copy.number))
        });
    copies.collect()
}

/// Unless a backup is named, a cluster in use gets its own, or one that it was made for.
async fn choose(client: &Client, catalog: &Catalog, request: &Request) -> Result<u64> {
    if request.keys == Keys::All || !matches!(request.backup, Choice::Newest) {
        return request.backup.among(catalog);
    }
    let own = client.status().await?.cluster;
    // Tokens are wanted from the cluster that was lost, though the new one may have backups by now.
    if request.keys != Keys::None && catalog.newest(&own).is_ok() {
        return Choice::NewestOf(own).among(catalog);
    }
    let number = request.backup.among(catalog)?;
    let Manifest {
        cluster, highest, ..
    } = &catalog.backups[&number];
    let begin = highest.index.saturating_add(INDEX_MARGIN - 1);
    ensure!(
        *cluster == own || is_above(client, request.keys.prefix(), begin).await?,
        "the backups belong to another cluster (this one is {own}); add `--cluster {cluster}` to use them"
    );
    Ok(number)
}

/// Whether the log of every group is past `index`. The client's token must allow `prefix`.
async fn is_above(client: &Client, prefix: &[u8], index: u64) -> Result<bool> {
    let page = client.scan(prefix, None, 1, Consistency::PerGroup).await?;
    Ok(page.cursor.iter().all(|(_, position)| position.0 > index))
}

async fn write(
    client: &Client,
    store: &Store,
    chain: &[&Manifest],
    prefix: &[u8],
    conflict: Conflict,
    progress: &impl Progress,
) -> Result<Counts> {
    let lead = Lead::of_cluster(client, chain).await?;
    let mut merged = Merged::open(store, chain, prefix, lead).await?;
    let is_new = matches!(conflict, Conflict::Reject { .. });
    if is_new {
        compare(Existing::of(client, prefix), merged.records()?).await?;
    }
    let placement = placement(client.status().await?.groups.len())?;
    let mut writers = Writers::new(client, placement, conflict);
    let (mut existing, mut records) = (Existing::of(client, prefix), merged.records()?);
    while let Some(record) = records.next().await? {
        progress.keys(1);
        // Writing an expired value would delete today's.
        if is_new || !record.has_expired() {
            let present = existing.find(&record.key).await?;
            writers.offer(record, present).await?;
        }
    }
    writers.finish().await
}

/// Fails if any record of the cluster differs from the backup or is not in it.
async fn compare(mut existing: Existing, mut records: Records<'_>) -> Result<()> {
    while let Some(item) = existing.peek().await? {
        match records.next().await? {
            Some(record) if record.key < item.key => {}
            Some(record) if record.key == item.key && record.value == item.value => {
                existing.find(&record.key).await?;
            }
            _ => bail!(
                "the cluster already contains {}, which does not match the backup; restore into a new cluster, or use --prefix or --only-tokens",
                output::excerpt(&item.key)
            ),
        }
    }
    Ok(())
}

impl Keys {
    fn prefix(&self) -> &[u8] {
        match self {
            Self::Part { prefix, .. } => prefix,
            Self::All | Self::None => b"",
        }
    }
}
