//! Writes the namespaces of a backup into a cluster.
//!
//! **Invariant: a namespace that is in use is replaced only on request, and only by a backup that has been
//! verified.**

use anyhow::{Context, Result, bail, ensure};
use norikv_api::namespaces::{KeysQuery, Name, SettingsBody};
use norikv_client::{Client, Error};
use norikv_types::ErrorKind;

use super::SavedNamespace;
use super::read::{Reader, find};
use crate::backup::{Catalog, Choice, Manifest, Store, tokens};
use crate::namespaces::{
    Import, Imported, Pages, check_complete, is_unused, limits_of, list, look_up,
};
use crate::output::{self, Progress};

/// Which namespace to import from a backup, and how.
#[derive(Debug)]
pub(crate) struct ImportRequest {
    pub(crate) backup: Choice,
    /// The namespace's name in the backup.
    pub(crate) source: Name,
    pub(crate) name: Name,
    /// The limits that differ from those of the existing namespace, or else from the backup's.
    pub(crate) settings: SettingsBody,
    pub(crate) replace: bool,
}

/// A namespace that the restore of a cluster has to write, and the ID of the unused one that it replaces.
pub(in crate::backup) type Step<'a> = (&'a SavedNamespace, Option<u64>);

/// Imports one namespace into a cluster that may be in use. Also returns the backup that it came from.
pub(crate) async fn import(
    client: &Client,
    store: &Store,
    request: &ImportRequest,
    progress: &impl Progress,
) -> Result<(Imported, Manifest)> {
    let ImportRequest { source, name, .. } = request;
    let catalog = Catalog::read(store).await?;
    let own = client.status().await?.cluster;
    let number = match request.backup {
        Choice::Newest if catalog.newest(&own).is_ok() => {
            Choice::NewestOf(own.clone()).among(&catalog)
        }
        _ => request.backup.among(&catalog),
    }?;
    let chain = catalog.chain(number)?;
    let backup = &catalog.backups[&number];
    let Some(saved) = find(backup, source) else {
        let mut series = catalog.series(&backup.cluster);
        match series.find(|other| find(other, source).is_some()) {
            Some(other) => bail!(
                "backup {number} has no namespace {source}; the newest that has it is `--backup {}`",
                other.number
            ),
            None => bail!(
                "no backup of the cluster {} has a namespace {source}",
                backup.cluster
            ),
        }
    };
    let existing = look_up(client, name).await?;
    let settings = request.settings.or(match &existing {
        Some(existing) => limits_of(existing),
        None => settings_of(saved),
    });
    ensure!(
        settings.quota_bytes >= Some(saved.live_bytes.max(1)) && settings.retention_ms != Some(0),
        "--retention must be above 0, and --quota must hold the backup's {} bytes",
        saved.live_bytes
    );
    if let Some(existing) = existing.as_ref().filter(|existing| !is_unused(existing)) {
        ensure!(
            request.replace,
            "the namespace {name} is in use (keys: {}); add --replace to discard its contents, or import under another name with `--source {source}`",
            existing.keys
        );
        ensure!(
            backup.cluster == own || !matches!(request.backup, Choice::Newest),
            "the backups belong to another cluster (this one is {own}); add `--cluster {}` to use them",
            backup.cluster
        );
        Reader::open(store, &chain, saved)?.digest().await?;
    }
    let reader = Reader::open(store, &chain, saved)?;
    // The clusters may share a certificate authority, so revoked certificates could read the import.
    let rejections = tokens::retire_names_of(client, &catalog, &backup.cluster).await?;
    ensure!(
        rejections.is_empty(),
        "nothing was imported: {}",
        rejections.join("; ")
    );
    let replaced_id = existing.map(|existing| existing.id);
    let imported = copy(
        client,
        name,
        replaced_id,
        settings,
        (reader, saved.revision, backup.made_at_ms),
        progress,
    )
    .await?;
    Ok((imported, backup.clone()))
}

/// Finds the namespaces that a new cluster still lacks. It fails if the cluster has a namespace with other
/// contents, and changes nothing.
pub(in crate::backup) async fn plan_restore<'a>(
    client: &Client,
    store: &'a Store,
    chain: &[&'a Manifest],
) -> Result<Vec<Step<'a>>> {
    let backup = chain.last().expect("a chain has a backup");
    let listing = match list(client).await {
        Err(Error::Refused(body)) if body.code == ErrorKind::Forbidden => {
            ensure!(
                backup.namespaces.is_empty(),
                "the backup contains namespaces, which need an admin token"
            );
            return Ok(Vec::new());
        }
        listing => listing?,
    };
    check_complete(&listing)?;
    let listed = &listing.namespaces;
    // One that the backup lacks may have been imported from an older one.
    let omitted = &backup.coverage.omitted_namespaces;
    let mut in_use =
        (listed.iter()).filter(|found| !is_unused(found) && !omitted.contains(&found.name));
    if let Some(other) = in_use.find(|found| find(backup, &found.name).is_none()) {
        bail!(
            "the cluster is in use: it has the namespace {}, which is not in the backup; restore into a new cluster, or use --prefix and `norikv namespace import`",
            other.name
        );
    }
    let mut steps = Vec::new();
    for saved in &backup.namespaces {
        let name = &saved.name;
        match listed.iter().find(|found| found.name == *name) {
            Some(existing) if !is_unused(existing) => {
                let conflict = || {
                    format!(
                        "the cluster already has a namespace {name}, which does not match the backup; drop it, or use `norikv namespace import`"
                    )
                };
                // An interrupted restore may have written it.
                let stored = Pages::new(client, name, KeysQuery::at(existing.first_revision));
                let stored = stored.digest().await.with_context(conflict)?;
                let wanted = Reader::open(store, chain, saved)?.digest().await?;
                // Every new namespace begins empty, so that alone shows nothing.
                ensure!(
                    stored == wanted && (stored.keys > 0 || existing.keys == 0),
                    conflict()
                );
                if existing.revision > existing.first_revision {
                    output::warn(format!(
                        "the namespace {name} was restored earlier and has changed since, so it is left as it is; `norikv namespace import {name} --replace` restores it again"
                    ));
                }
            }
            existing => steps.push((saved, existing.map(|unused| unused.id))),
        }
    }
    Ok(steps)
}

pub(in crate::backup) async fn restore_all(
    client: &Client,
    store: &Store,
    chain: &[&Manifest],
    steps: Vec<Step<'_>>,
    progress: &impl Progress,
) -> Result<()> {
    let made_at_ms = chain.last().expect("a chain has a backup").made_at_ms;
    for (saved, replaced_id) in steps {
        let name = &saved.name;
        let source = (
            Reader::open(store, chain, saved)?,
            saved.revision,
            made_at_ms,
        );
        let copied = copy(
            client,
            name,
            replaced_id,
            settings_of(saved),
            source,
            progress,
        )
        .await;
        copied.with_context(|| format!("restoring the namespace {name}"))?;
    }
    Ok(())
}

async fn copy(
    client: &Client,
    name: &Name,
    replaced_id: Option<u64>,
    settings: SettingsBody,
    (mut reader, revision, made_at_ms): (Reader<'_>, u64, u64),
    progress: &impl Progress,
) -> Result<Imported> {
    let leases = reader.leases().await?;
    let mut import = Import::begin(client, name, replaced_id, settings, &leases).await?;
    while let Some(item) = reader.next().await? {
        import.add(item).await?;
        progress.keys(1);
    }
    import.open(revision, Some(made_at_ms)).await
}

/// A namespace may have been above a quota that was lowered. Its keys must still fit.
fn settings_of(saved: &SavedNamespace) -> SettingsBody {
    SettingsBody {
        requests_per_second: saved.requests_per_second,
        ..SettingsBody::new(saved.quota_bytes.max(saved.live_bytes), saved.retention_ms)
    }
}
