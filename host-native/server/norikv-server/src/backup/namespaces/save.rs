//! Writes the namespaces of a cluster to a store.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use norikv_api::namespaces::{InventoryBody, KeysQuery, Name};
use norikv_client::{Client, Error};
use norikv_protocol::namespace::key_after;
use norikv_types::ErrorKind;

use super::parts::PartWriter;
use super::{Listing, Parts, Saved, SavedNamespace};
use crate::backup::errors::is_unreadable;
use crate::backup::manifest::{Object, hash};
use crate::backup::names::ObjectNames;
use crate::backup::run::OBJECT_BYTES;
use crate::backup::{Manifest, Store};
use crate::namespaces::{Pages, keeping_history};
use crate::output::{self, Progress};

struct Saver<'a, P> {
    client: &'a Client,
    store: &'a Store,
    names: &'a ObjectNames,
    progress: &'a P,
}

/// Saves the namespaces of `listing`, as changes since `base` where that is possible.
///
/// # Errors
/// When the store fails, or the token is rejected. A namespace that cannot be read is only left out.
pub(in crate::backup) async fn save_all(
    client: &Client,
    store: &Store,
    listing: &Listing,
    base: Option<&Manifest>,
    progress: &impl Progress,
) -> Result<Saved> {
    let names = &ObjectNames::draw()?;
    let saver = Saver {
        client,
        store,
        names,
        progress,
    };
    let result = saver
        .save_all(listing, base.map_or(&[], |base| &base.namespaces))
        .await;
    // Failed attempts have left parts behind.
    let used = result.iter().flat_map(|saved| &saved.namespaces);
    let used = used.flat_map(SavedNamespace::objects);
    let used = BTreeSet::from_iter(used.map(|(object, _)| &object.name));
    let taken = names.taken();
    let _left_to_prune = store
        .delete_all(taken.iter().filter(|name| !used.contains(name)))
        .await;
    result
}

impl<P: Progress> Saver<'_, P> {
    async fn save_all(&self, listing: &Listing, bases: &[SavedNamespace]) -> Result<Saved> {
        let mut saved = listing.omissions();
        for namespace in listing.namespaces() {
            let name = &namespace.name;
            let base = bases.iter().find(|base| base.name == *name);
            let result = self.save_with_retries(name, base).await;
            match result.with_context(|| format!("backing up the namespace {name}")) {
                Ok(namespace) => saved.namespaces.extend(namespace),
                Err(error) if is_unreadable(&error) => {
                    saved.coverage.omitted_namespaces.push(name.clone());
                    saved.causes.push(output::sentence(&error));
                }
                Err(error) => return Err(error),
            }
        }
        Ok(saved)
    }

    /// Returns `None` if the namespace has been dropped.
    async fn save_with_retries(
        &self,
        name: &Name,
        base: Option<&SavedNamespace>,
    ) -> Result<Option<SavedNamespace>> {
        let mut attempts = 1;
        loop {
            let inventory = match self.client.namespace_inventory(name).await {
                Err(Error::Refused(body)) if body.code == ErrorKind::NotFound => return Ok(None),
                inventory => inventory?,
            };
            let saving = self.save(name, &inventory, base);
            match keeping_history(self.client, name, inventory.retention_ms, saving).await {
                Err(error) if error.downcast_ref().is_some_and(is_gone) => {
                    if attempts == ATTEMPTS {
                        return Err(error.context(
                            "its history outgrows its quota faster than it can be copied; raise the quota",
                        ));
                    }
                    attempts += 1;
                }
                result => return result.map(Some),
            }
        }
    }

    async fn save(
        &self,
        name: &Name,
        inventory: &InventoryBody,
        base: Option<&SavedNamespace>,
    ) -> Result<SavedNamespace> {
        let revision = inventory.revision;
        // A lease without keys comes and goes without a new revision.
        let leases_hash = hash(&serde_json::to_vec(&inventory.leases)?);
        let base = base.filter(|base| base.is_continued_by(inventory.id, inventory.first_revision));
        let parts = if base
            .is_some_and(|base| base.revision == revision && base.leases_hash == leases_hash)
        {
            Parts::Unchanged
        } else if let Some(base) = base {
            let leases = self.copy_leases(inventory).await?;
            let (mut keys, mut values) =
                (self.writer(OBJECT_BYTES), self.writer(CHANGES_PART_BYTES));
            self.copy_changes(name, (base.revision, revision), &mut keys, &mut values)
                .await?;
            Parts::Changes {
                leases,
                keys: keys.finish().await?,
                values: values.finish().await?,
            }
        } else {
            let leases = self.copy_leases(inventory).await?;
            let mut values = self.writer(OBJECT_BYTES);
            self.copy(name, KeysQuery::at(revision), &mut values)
                .await?;
            Parts::Full {
                leases,
                values: values.finish().await?,
            }
        };
        Ok(SavedNamespace {
            name: name.clone(),
            id: inventory.id,
            first_revision: inventory.first_revision,
            revision,
            keys: inventory.keys,
            leases: inventory.leases.len() as u64,
            leases_hash,
            live_bytes: inventory.live_bytes,
            quota_bytes: inventory.quota_bytes,
            retention_ms: inventory.retention_ms,
            requests_per_second: inventory.requests_per_second.map(u32::from),
            parts,
        })
    }

    async fn copy_leases(&self, inventory: &InventoryBody) -> Result<Vec<Object>> {
        let mut leases = self.writer(OBJECT_BYTES);
        leases.write(&inventory.leases).await?;
        leases.finish().await
    }

    /// Asks for the changed values of one page of keys at a time, so that no request scans more than that.
    async fn copy_changes(
        &self,
        name: &Name,
        (since, revision): (u64, u64),
        keys: &mut PartWriter<'_>,
        values: &mut PartWriter<'_>,
    ) -> Result<()> {
        let mut listing = KeysQuery::at(revision);
        listing.keys_only = true;
        let mut pages = Pages::new(self.client, name, listing);
        while let Some(items) = pages.next().await? {
            keys.write(&items).await?;
            let mut changed = items.iter().filter(|item| item.mod_revision > since);
            if let Some(first) = changed.next() {
                let last = changed.next_back().unwrap_or(first);
                let mut query = KeysQuery::at(revision);
                (query.from, query.to) = (Some(first.key.clone()), Some(key_after(&last.key)));
                query.changed_after = since;
                self.copy(name, query, values).await?;
            }
        }
        Ok(())
    }

    async fn copy(&self, name: &Name, query: KeysQuery, values: &mut PartWriter<'_>) -> Result<()> {
        let mut pages = Pages::new(self.client, name, query);
        while let Some(items) = pages.next().await? {
            values.write(&items).await?;
            self.progress.keys(items.len() as u64);
        }
        Ok(())
    }

    const fn writer(&self, part_bytes: usize) -> PartWriter<'_> {
        PartWriter::new(self.store, self.names, part_bytes)
    }
}

/// Whether the namespace was dropped, is being replaced, or no longer has the wanted revision.
fn is_gone(error: &Error) -> bool {
    matches!(error, Error::Refused(body) if matches!(body.code, ErrorKind::NotFound | ErrorKind::PreconditionFailed))
}

const ATTEMPTS: u32 = 3;
/// A restore holds one such part of each backup of the chain in memory.
const CHANGES_PART_BYTES: usize = 512 << 10;
