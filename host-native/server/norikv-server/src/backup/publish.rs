//! Completes a backup by storing its manifest.
//!
//! **Invariant: a higher number never holds an older state.** A backup chooses its number first, and
//! then collects the changes up to a new cut. If another one takes the number, it does both again.

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};
use norikv_api::{ReportBody, cursor};
use norikv_client::Client;
use norikv_types::{Term, Version};

use super::changes::Changes;
use super::coverage::Coverage;
use super::cut::{CutKind, cut};
use super::manifest::Manifest;
use super::namespaces::SavedNamespace;
use super::{Store, client_cas, names, now_ms, tokens};

/// What a backup holds besides the native keys.
pub(super) struct Extras<'a> {
    /// `None` if its own token could not read them.
    pub(super) tokens: Option<&'a tokens::Fetched>,
    pub(super) coverage: Coverage,
    pub(super) namespaces: Vec<SavedNamespace>,
    pub(super) lost_backups: Vec<u64>,
}

/// Writes the remaining changes of `cluster`, and then the manifest. The changes build on the last
/// backup of `chain`, which is empty for a full backup.
pub(super) async fn publish(
    client: &Client,
    store: &Store,
    cluster: &ReportBody,
    chain: &[&Manifest],
    changes: &mut Changes,
    Extras {
        tokens,
        coverage,
        namespaces,
        lost_backups,
    }: Extras<'_>,
    every_ms: Option<u64>,
) -> Result<Manifest> {
    let base = chain.last();
    let retired_names = tokens.map_or_else(Vec::new, |fetched| fetched.newly_retired(chain));
    let client_cas = (tokens.and_then(|fetched| fetched.client_cas.as_ref()))
        .filter(|cas| Some(*cas) != client_cas::of(chain))
        .cloned();
    let tokens = tokens.map(|fetched| &fetched.tokens[..]);
    let same_tokens = tokens.is_some() && tokens == tokens::of(chain);
    let format = coverage.format(&namespaces);
    let format = base.map_or(format, |base| base.format.max(format));
    let mut manifest = Manifest {
        format,
        number: base.map_or(0, |base| base.number),
        since: base.map(|base| base.number),
        made_at_ms: 0,
        every_ms,
        cluster: cluster.view.cluster.clone(),
        directories: cluster.directories.clone(),
        cursor: String::new(),
        branches: Vec::new(),
        lost_backups,
        cut: CutKind::Moment,
        highest: base.map_or_else(|| Version::default().into(), |base| base.highest),
        time_ms: 0,
        runs: Vec::new(),
        tokens: tokens.filter(|_| !same_tokens).map(<[_]>::to_vec),
        same_tokens,
        retired_names,
        client_cas,
        namespaces,
        coverage,
    };
    for _ in 0..ATTEMPTS {
        manifest.number = manifest
            .number
            .max(changes.during(store.last_number()).await?)
            + 1;
        add_changes(client, &mut manifest, changes).await?;
        if store_manifest(store, &manifest).await? {
            return Ok(manifest);
        }
    }
    bail!(
        "{} rejects every new manifest; it must support `If-None-Match: *`, and other backups must not run back to back",
        store.name()
    )
}

/// Writes the changes up to a new cut, and moves `manifest` there.
async fn add_changes(
    client: &Client,
    manifest: &mut Manifest,
    changes: &mut Changes,
) -> Result<()> {
    let (runs, end) = cut(client, changes).await?;
    let mut seen = changes.collector.seen().clone();
    for (_, index) in &end.positions {
        seen.index(*index);
    }
    let status = client.status().await?;
    ensure!(
        status.cluster == manifest.cluster,
        "received responses from both cluster {} and cluster {}; specify nodes from a single cluster",
        manifest.cluster,
        status.cluster
    );
    let replicas = status
        .groups
        .iter()
        .filter_map(|group| group.replica.as_ref());
    replicas.for_each(|replica| seen.term(Term(replica.term)));
    seen.version(manifest.highest.into());
    manifest.runs.extend(runs);
    manifest.cursor = cursor::format(&end.positions);
    manifest.branches = changes.branches().to_vec();
    manifest.highest = seen.highest.into();
    manifest.time_ms = seen.replicated_time(client).await?;
    manifest.made_at_ms = now_ms();
    Ok(())
}

/// Returns `false` if the number is taken.
pub(super) async fn store_manifest(store: &Store, manifest: &Manifest) -> Result<bool> {
    // `prune` treats a directory that has had no write for a day as an interrupted backup.
    let mut first_of_folder = BTreeMap::new();
    for name in manifest.objects().map(|object| &object.name) {
        let first = first_of_folder
            .entry(names::directory_of(name))
            .or_insert(name);
        *first = name.min(*first);
    }
    for first in first_of_folder.into_values() {
        ensure!(
            store.has(first).await?,
            "{first} was removed before its backup was complete; the next backup starts over"
        );
    }
    if !store.publish(manifest).await? {
        return Ok(false);
    }
    // A concurrent `prune` may have removed the base.
    if let Some(base) = manifest.since
        && !store.has(&names::manifest(base)).await?
    {
        store.delete(&names::manifest(manifest.number)).await?;
        bail!(
            "backup {base} was removed while an incremental backup based on it was running; the next backup starts over"
        );
    }
    Ok(true)
}

/// An attempt fails only if another backup ends during it.
pub(super) const ATTEMPTS: u32 = 100;
