//! Writes a backup into a new cluster.
//!
//! **Invariant: an existing key is never overwritten.** If the cluster holds any data that is not
//! in the backup, the restore fails before its first write. An interrupted restore can be run again
//! and resumes where it stopped.

use anyhow::{Result, ensure};
use norikv_api::VersionBody;
use norikv_client::{Client, Consistency, Item, Scan};
use serde::Serialize;

use super::lead::Lead;
use super::manifest::Manifest;
use super::merge::Merged;
use super::seen::placement;
use super::store::chain;
use super::writers::Writers;
use super::{Progress, Store};
use crate::output;
use crate::records::Record;

/// The result of a restore.
#[derive(Debug, Serialize)]
pub(crate) struct Restored {
    /// The number of the restored backup.
    #[serde(rename = "backup")]
    pub(crate) number: u64,
    /// Number of keys written by this run.
    pub(crate) written: u64,
    /// Number of keys that an earlier run had already written.
    pub(crate) found: u64,
}

/// Writes the backup `number`, by default the newest, into the cluster.
///
/// # Errors
/// Fails without writing anything if the cluster holds other data, or if its log indexes do not
/// start above the backup's versions. Also fails if the cluster or the store fails. In that case,
/// running the restore again resumes it.
pub(crate) async fn restore(
    client: &Client,
    store: &Store,
    number: Option<u64>,
    progress: &impl Progress,
) -> Result<Restored> {
    let backups = store.require_backups().await?;
    let newest = backups.last_key_value().map_or(0, |(number, _)| *number);
    let number = number.unwrap_or(newest);
    let chain = chain(&backups, number)?;
    let highest = chain
        .last()
        .map_or_else(VersionBody::default, |last| last.highest);
    let page = client.scan(b"", None, 1, Consistency::Linearizable).await?;
    ensure!(
        page.cursor.iter().all(|(_, index)| index.0 > highest.index),
        "this cluster does not start its versions above those of the backup, so old versions held by clients could match new ones; create it with `norikv init --after-backup {}`",
        store.name()
    );
    let mut found = 0;
    if !page.items.is_empty() {
        found = compare(client, store, &chain).await?;
    }
    let mut writers = Writers::new(client, placement(page.cursor.len())?, highest.into());
    let mut existing = ExistingKeys::of(client, found > 0).await?;
    let mut records = Merged::open(store, &chain, Lead::of_cluster(client, &chain).await?).await?;
    let mut written = 0;
    while let Some(record) = records.next().await? {
        progress.keys(1);
        if !existing.has(&record).await? {
            writers.write(record).await?;
            written += 1;
        }
    }
    writers.finish().await?;
    Ok(Restored {
        number,
        written,
        found,
    })
}

/// Counts the keys of the cluster. Fails if any record differs from the backup or is not in it.
async fn compare(client: &Client, store: &Store, chain: &[&Manifest]) -> Result<u64> {
    let mut existing = ExistingKeys::of(client, true).await?;
    let mut records = Merged::open(store, chain, Lead::default()).await?;
    let mut found = 0;
    while let Some(record) = records.next().await? {
        found += u64::from(existing.has(&record).await?);
    }
    match existing.next {
        Some(item) => Err(mismatch(&item)),
        None => Ok(found),
    }
}

/// A cursor over the records that the cluster already holds, in key order.
struct ExistingKeys {
    scan: Scan,
    page: std::vec::IntoIter<Item>,
    next: Option<Item>,
}

impl ExistingKeys {
    /// Opens a cursor over the cluster's keys. The cursor is empty if `any` is false.
    async fn of(client: &Client, any: bool) -> Result<Self> {
        let mut existing = Self {
            scan: client.scan_all(b"", Consistency::Linearizable),
            page: Vec::new().into_iter(),
            next: None,
        };
        if any {
            existing.step().await?;
        }
        Ok(existing)
    }

    async fn step(&mut self) -> Result<()> {
        self.next = self.page.next();
        while self.next.is_none()
            && let Some(page) = self.scan.next(PAGE).await?
        {
            self.page = page.into_iter();
            self.next = self.page.next();
        }
        Ok(())
    }

    /// Whether the cluster holds `record`. Must be called in byte order of the keys.
    async fn has(&mut self, record: &Record) -> Result<bool> {
        match &self.next {
            Some(item) if item.key < record.key => Err(mismatch(item)),
            Some(item) if item.key == record.key => {
                ensure!(item.value == record.value, mismatch(item));
                self.step().await?;
                Ok(true)
            }
            _ => Ok(false),
        }
    }
}

fn mismatch(item: &Item) -> anyhow::Error {
    anyhow::anyhow!(
        "the cluster holds {}, which does not match the backup; restore into a new cluster",
        output::excerpt(&item.key)
    )
}

/// Number of keys requested per scan page.
const PAGE: u32 = 2_000;
