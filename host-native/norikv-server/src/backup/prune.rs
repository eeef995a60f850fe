//! Removes old backups.
//!
//! **Invariant: every remaining backup can be restored.** A backup is kept while others build on
//! it. Manifests are deleted first, from newest to oldest, and objects afterwards. An interrupted
//! prune therefore leaves only complete backups.
//!
//! **Invariant: only objects that a backup wrote are deleted.** The store may be a folder that
//! others use, too. An object is ours if it has a part's name, and either a removed manifest lists
//! it or its content is a part.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use serde::Serialize;

use super::Store;
use super::run::{ObjectNames, is_abandoned_part};
use super::store::{DATA, Listed, chain};

/// The backups that were removed, and those that were kept.
#[derive(Debug, Serialize)]
pub(crate) struct Pruned {
    pub(crate) removed: Vec<u64>,
    pub(crate) kept: Vec<u64>,
    /// Bytes that were freed.
    pub(crate) bytes: u64,
}

/// Removes all backups except the newest `keep` and the backups that they build on. `keep` must be
/// at least 1.
///
/// # Errors
/// When there is no backup, or the store fails; some backups may then already be removed.
pub(crate) async fn prune(store: &Store, keep: usize) -> Result<Pruned> {
    let backups = store.require_backups().await?;
    let mut kept = BTreeSet::new();
    for number in backups.keys().rev().take(keep) {
        kept.extend(chain(&backups, *number)?.iter().map(|part| part.number));
    }
    let removed: Vec<u64> = backups
        .keys()
        .copied()
        .filter(|it| !kept.contains(it))
        .collect();
    for number in removed.iter().rev() {
        store.delete_manifest(*number).await?;
    }
    // List again, since new backups may have been created meanwhile.
    let left = store.backups().await?;
    let referenced: BTreeSet<&str> = left
        .values()
        .flat_map(|it| it.objects())
        .map(|it| &*it.name)
        .collect();
    let kept_objects = left.values().flat_map(|it| it.objects());
    let hashes: BTreeSet<&str> = kept_objects.map(|it| &*it.hash).collect();
    let gone = removed.iter().filter_map(|number| backups.get(number));
    let gone: BTreeSet<&str> = gone
        .flat_map(|it| it.objects())
        .map(|it| &*it.name)
        .collect();
    let mut folders: BTreeMap<String, Vec<Listed>> = BTreeMap::new();
    let listed = store.list(DATA).await?.into_iter();
    for object in listed.filter(|object| ObjectNames::is_part(&object.name)) {
        let folder = object
            .name
            .rsplit_once('/')
            .map_or("", |(folder, _)| folder);
        folders.entry(folder.to_owned()).or_default().push(object);
    }
    let mut bytes = 0;
    for objects in folders.into_values() {
        // Neither a running backup nor an interrupted one has a manifest. An interrupted backup is
        // recognised by the age of its objects, because it has stopped writing.
        let is_old = objects.iter().all(|object| object.age > ABANDONED_AFTER);
        for object in objects {
            let name = object.name.as_str();
            if referenced.contains(name) {
                continue;
            }
            if gone.contains(name) || is_old && is_abandoned_part(store, &object, &hashes).await? {
                store.delete(name).await?;
                bytes += object.bytes;
            }
        }
    }
    Ok(Pruned {
        removed,
        kept: left.into_keys().collect(),
        bytes,
    })
}

/// An unfinished backup is considered interrupted if it has written nothing for this long.
const ABANDONED_AFTER: Duration = Duration::from_secs(24 * 3_600);
