//! Backups that have namespaces, but no native keys.
//!
//! The native keys need every group, and a namespace needs only its own. So a group that is down or corrupt must
//! not keep the other groups' namespaces out of the store. Such a backup is incomplete, and never a base.

use std::time::Duration;

use anyhow::{Result, bail};
use norikv_client::Client;
use norikv_types::Version;

use super::manifest::Manifest;
use super::namespaces::{self, Saved};
use super::publish::{ATTEMPTS, store_manifest};
use super::{Created, CutKind, Store, now_ms};
use crate::output::{self, Progress};

/// Backs up the namespaces after the native keys have failed with `error`.
///
/// # Errors
/// `error`, unless a namespace with keys was saved.
pub(super) async fn back_up(
    client: &Client,
    store: &Store,
    every_ms: Option<u64>,
    error: anyhow::Error,
    progress: &impl Progress,
) -> Result<Created> {
    // The client would wait once more for a cluster that is down altogether.
    let Ok(Ok(status)) = tokio::time::timeout(STATUS_TIMEOUT, client.status()).await else {
        return Err(error);
    };
    let listing = namespaces::list(client, false).await;
    let has_keys =
        |listing: &namespaces::Listing| listing.namespaces().iter().any(|listed| listed.keys > 0);
    let Some(listing) = listing.ok().filter(has_keys) else {
        return Err(error);
    };
    match namespaces::save_all(client, store, &listing, None, progress).await {
        Ok(mut saved) if !saved.namespaces.is_empty() => {
            let cause = output::sentence(&error.context("backing up the native keys"));
            saved.causes.insert(0, cause);
            publish(store, status.cluster, saved, every_ms).await
        }
        _ => Err(error),
    }
}

/// Saves what is still readable of every namespace, even from a corrupt or blocked group.
///
/// # Errors
/// When the store fails, or no replica of a group responds.
pub(crate) async fn rescue_namespaces(
    client: &Client,
    store: &Store,
    progress: &impl Progress,
) -> Result<Created> {
    let status = client.status().await?;
    let groups = status.groups.iter().map(|group| group.group);
    let saved = namespaces::rescue_all(client, store, groups, progress).await?;
    publish(store, status.cluster, saved, None).await
}

async fn publish(
    store: &Store,
    cluster: String,
    mut saved: Saved,
    every_ms: Option<u64>,
) -> Result<Created> {
    saved.coverage.without_native_keys = true;
    let mut manifest = Manifest {
        format: saved.coverage.format(&saved.namespaces),
        number: 0,
        since: None,
        made_at_ms: now_ms(),
        every_ms,
        cluster,
        directories: Vec::new(),
        cursor: String::new(),
        branches: Vec::new(),
        lost_backups: Vec::new(),
        cut: CutKind::default(),
        highest: Version::default().into(),
        time_ms: 0,
        runs: Vec::new(),
        tokens: None,
        same_tokens: false,
        retired_names: Vec::new(),
        client_cas: None,
        namespaces: saved.namespaces,
        coverage: saved.coverage,
    };
    for _ in 0..ATTEMPTS {
        manifest.number = manifest.number.max(store.last_number().await?) + 1;
        if store_manifest(store, &manifest).await? {
            return Ok(Created {
                manifest,
                full_because: None,
                no_tokens_because: None,
                causes: saved.causes,
            });
        }
    }
    bail!("{} rejects every new manifest", store.name())
}

const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
