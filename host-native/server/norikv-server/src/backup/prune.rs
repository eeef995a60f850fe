//! Removes old backups.
//!
//! **Invariant: every remaining backup can be restored.** A backup is kept while others build on
//! it. Manifests are deleted first, from newest to oldest, and objects afterwards. An interrupted
//! prune therefore leaves only complete backups.
//!
//! **Invariant: a backup is removed only after those that replace it have been verified.**
//!
//! **Invariant: only objects that a backup wrote are deleted.** The store may be a directory that
//! others use, too. An object is ours if it has a part's name, and either a removed manifest lists
//! it or its content is a part.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};

use anyhow::Result;
use serde::Serialize;

use super::manifest::{Manifest, hash};
use super::retention::outdated;
use super::run::{PART_BYTES_MAX, begins_like_a_part};
use super::store::Listed;
use super::{Catalog, Finding, Store, Verified, names, namespaces};
use crate::output::Progress;

/// The backups that were removed, and those that were kept.
#[derive(Debug, Serialize)]
pub(crate) struct Pruned {
    pub(crate) removed: Vec<u64>,
    pub(crate) kept: Vec<u64>,
    /// The backups whose manifest is damaged or could not be read.
    pub(crate) unusable: Vec<u64>,
    /// The kept backups that cannot be restored, or could not be verified.
    pub(crate) broken: Vec<u64>,
    /// What the verification has found in them.
    pub(crate) findings: Vec<Finding>,
    /// Bytes that were freed.
    pub(crate) bytes: u64,
}

/// Removes the [`outdated`] backups of `cluster`, or of every cluster.
///
/// # Errors
/// When the store fails; some backups may then already be removed.
pub(crate) async fn prune(
    store: &Store,
    mut catalog: Catalog,
    cluster: Option<&str>,
    keep: usize,
    progress: &impl Progress,
) -> Result<Pruned> {
    let clusters = match cluster {
        Some(cluster) => BTreeSet::from([&*catalog.newest(cluster)?.cluster]),
        None => catalog.clusters(),
    };
    let clusters = Vec::from_iter(clusters.into_iter().map(str::to_owned));
    let (mut removed, mut verified) = (BTreeSet::new(), Verified::default());
    for cluster in &clusters {
        let series = (&mut catalog, cluster.as_str());
        removed.extend(replaced(store, series, keep, &mut verified, progress).await?);
    }
    let mut released = BTreeSet::new();
    for number in removed.iter().rev() {
        store.delete(&names::manifest(*number)).await?;
        released.extend(catalog.backups[number].objects().map(|it| it.name.clone()));
    }
    // Parts are listed before manifests, so a backup that ends in between keeps its parts.
    let listed_at = SystemTime::now();
    let mut parts = store.list(names::DATA).await?;
    catalog.refresh(store).await?;
    let active = active_folders(&parts, listed_at);
    let kept = catalog.backups.values().flat_map(Manifest::objects);
    let kept = BTreeMap::from_iter(kept.map(|it| (&*it.name, &*it.hash)));
    parts.retain(|part| !kept.contains_key(names::without_mark(&part.name)));
    let (freed, unnamed): (Vec<_>, Vec<_>) = parts
        .iter()
        .partition(|it| released.contains(names::without_mark(&it.name)));
    store.delete_all(freed.iter().map(|it| &it.name)).await?;
    let mut bytes = freed.iter().map(|it| it.bytes).sum();
    // An unusable manifest may name any of the other parts.
    if catalog.unusable.is_empty() {
        for part in unnamed {
            if !active.contains(directory(part)) && is_abandoned(store, part, &kept).await? {
                store.delete(&part.name).await?;
                bytes += part.bytes;
            }
        }
    }
    Ok(Pruned {
        removed: Vec::from_iter(removed),
        broken: catalog.broken(),
        findings: (verified.findings.into_iter().chain(verified.unread)).collect(),
        kept: catalog.backups.into_keys().collect(),
        unusable: catalog.unusable.into_keys().collect(),
        bytes,
    })
}

/// The [`outdated`] backups of `cluster`, once all that count in their place have been read. A backup that turns
/// out to be corrupt does not count, so older ones stay, and are read in turn.
async fn replaced(
    store: &Store,
    (catalog, cluster): (&mut Catalog, &str),
    keep: usize,
    verified: &mut Verified,
    progress: &impl Progress,
) -> Result<BTreeSet<u64>> {
    let mut read = BTreeSet::new();
    loop {
        let outdated = BTreeSet::from_iter(outdated(catalog, cluster, keep));
        if outdated.is_empty() {
            return Ok(outdated);
        }
        let roots = catalog.roots();
        let kept = (catalog.series(cluster)).filter(|backup| !outdated.contains(&backup.number));
        let mut corrupt = Vec::new();
        for backup in
            kept.filter(|backup| roots[&backup.number].is_ok() && read.insert(backup.number))
        {
            if !verified.check(store, catalog, backup, progress).await? {
                corrupt.push(backup.number);
            }
        }
        if corrupt.is_empty() {
            return Ok(outdated);
        }
        catalog.corrupt.extend(corrupt);
    }
}

/// The directories to which a backup may still be writing. Neither a running backup nor an interrupted
/// one has a manifest, so only the age of their parts tells them apart.
fn active_folders(parts: &[Listed], now: SystemTime) -> BTreeSet<String> {
    let age = |part: &Listed| now.duration_since(part.written).unwrap_or_default();
    let recent = parts.iter().filter(|part| age(part) <= ABANDONED_AFTER);
    recent.map(|part| directory(part).to_owned()).collect()
}

fn directory(part: &Listed) -> &str {
    names::directory_of(&part.name)
}

/// Whether an object that no manifest names is a part, and not a kept one under a second name.
/// `kept` has the hash of each kept part.
async fn is_abandoned(store: &Store, part: &Listed, kept: &BTreeMap<&str, &str>) -> Result<bool> {
    if part.bytes > PART_BYTES_MAX {
        return Ok(false);
    }
    let bytes = store.get(&part.name).await?.unwrap_or_default();
    let own = hash(&bytes);
    let mut equal = kept.iter().filter(|(_, hash)| **hash == own);
    let is_part = begins_like_a_part(&bytes)? || namespaces::begins_like_a_part(&bytes)?;
    Ok(is_part && !equal.any(|(name, _)| store.is_same_file(name, &part.name)))
}

/// An unfinished backup is considered interrupted if it has written nothing for this long.
const ABANDONED_AFTER: Duration = Duration::from_secs(24 * 3_600);
