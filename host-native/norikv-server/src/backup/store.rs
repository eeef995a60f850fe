//! A store of backups: immutable objects, and numbered manifests.
//!
//! **Invariant: the number of a manifest is unique.** Two concurrent backups get different numbers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use futures::TryStreamExt;
use object_store::path::Path;
use object_store::{Error, ObjectStore, ObjectStoreExt, PutMode, PutOptions};

use super::errors::explain;
use super::location;
use super::manifest::{Manifest, Object, hash};

/// An opened store.
#[derive(Debug, Clone)]
pub(crate) struct Store {
    objects: Arc<dyn ObjectStore>,
    /// Prefix of every object's name.
    folder: String,
    /// The location as the operator wrote it.
    name: String,
}

/// An entry of an object listing.
#[derive(Debug)]
pub(super) struct Listed {
    pub(super) name: String,
    pub(super) bytes: u64,
    /// Time since the object was written. Compares the store's timestamp with the local clock.
    pub(super) age: Duration,
}

impl Store {
    /// Opens the store at `location`, which is a directory or `s3://BUCKET/FOLDER`. A missing
    /// directory is created if `make` is set.
    ///
    /// # Errors
    /// When it cannot be opened.
    pub(crate) fn open(location: &str, make: bool) -> Result<Self> {
        let (objects, folder) = location::open(location, make)?;
        Ok(Self {
            objects,
            folder,
            name: location.to_owned(),
        })
    }

    /// The location as the operator wrote it.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Every backup, by its number.
    ///
    /// # Errors
    /// When one of the manifests cannot be read.
    pub(crate) async fn backups(&self) -> Result<BTreeMap<u64, Manifest>> {
        let mut backups = BTreeMap::new();
        for listed in self.list(MANIFESTS).await? {
            let bytes = self.get(&listed.name).await?;
            let manifest = Manifest::decode(&bytes)
                .with_context(|| format!("{} in {}", listed.name, self.name))?;
            backups.insert(manifest.number, manifest);
        }
        Ok(backups)
    }

    /// Like [`backups`](Self::backups), but requires at least one.
    ///
    /// # Errors
    /// As [`backups`](Self::backups), and when there is none.
    pub(crate) async fn require_backups(&self) -> Result<BTreeMap<u64, Manifest>> {
        let backups = self.backups().await?;
        ensure!(
            !backups.is_empty(),
            "there is no backup in {}; `norikv backup create` makes one",
            self.name
        );
        Ok(backups)
    }

    /// Stores a manifest under its number or the next free one. Returns it with that number.
    pub(super) async fn publish(&self, mut manifest: Manifest) -> Result<Manifest> {
        loop {
            let path = self.path(&manifest_name(manifest.number));
            let options = PutOptions::from(PutMode::Create);
            let bytes = manifest.encode()?;
            match self.objects.put_opts(&path, bytes.into(), options).await {
                Ok(_) => return Ok(manifest),
                Err(Error::AlreadyExists { .. } | Error::Precondition { .. }) => {
                    manifest.number += 1;
                }
                Err(why) => return Err(explain(why, &self.name, "storing the manifest")),
            }
        }
    }

    /// Whether there is a backup of that number.
    pub(super) async fn has(&self, number: u64) -> Result<bool> {
        match self.objects.head(&self.path(&manifest_name(number))).await {
            Ok(_) => Ok(true),
            Err(Error::NotFound { .. }) => Ok(false),
            Err(why) => Err(explain(why, &self.name, "looking for a backup")),
        }
    }

    /// Removes a backup by deleting its manifest.
    pub(super) async fn delete_manifest(&self, number: u64) -> Result<()> {
        self.delete(&manifest_name(number)).await
    }

    /// Stores a new object.
    pub(super) async fn put(&self, name: String, bytes: Vec<u8>, keys: u64) -> Result<Object> {
        let object = Object {
            bytes: bytes.len() as u64,
            hash: hash(&bytes),
            keys,
            name,
        };
        let path = self.path(&object.name);
        match self.objects.put(&path, bytes.into()).await {
            Ok(_) => Ok(object),
            Err(why) => Err(explain(why, &self.name, "storing a part of the backup")),
        }
    }

    /// Reads an object and verifies its length and hash.
    ///
    /// # Errors
    /// When the object is missing or damaged. The error names the object.
    pub(super) async fn get_verified(&self, object: &Object) -> Result<Bytes> {
        let bytes = self.get(&object.name).await?;
        if bytes.len() as u64 != object.bytes || hash(&bytes) != object.hash {
            bail!(
                "{} in {} is damaged: its length or checksum does not match",
                object.name,
                self.name
            );
        }
        Ok(bytes)
    }

    pub(super) async fn get(&self, name: &str) -> Result<Bytes> {
        let what = format!("reading {name}");
        let read = async { self.objects.get(&self.path(name)).await?.bytes().await };
        read.await.map_err(|why| match why {
            Error::NotFound { .. } => anyhow::anyhow!("{name} is missing in {}", self.name),
            why => explain(why, &self.name, &what),
        })
    }

    /// Lists the objects of a folder, sorted by name.
    pub(super) async fn list(&self, folder: &str) -> Result<Vec<Listed>> {
        let now = SystemTime::now();
        let path = self.path(folder);
        let found: Vec<_> = self
            .objects
            .list(Some(&path))
            .try_collect()
            .await
            .map_err(|why| explain(why, &self.name, "listing the objects"))?;
        let below = self.path("").to_string();
        let mut found: Vec<Listed> = found
            .into_iter()
            .map(|object| {
                let written = SystemTime::from(object.last_modified);
                let name = object.location.to_string();
                let name = name.strip_prefix(&below).unwrap_or(&name);
                Listed {
                    name: name.trim_start_matches('/').to_owned(),
                    bytes: object.size,
                    age: now.duration_since(written).unwrap_or_default(),
                }
            })
            .collect();
        found.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(found)
    }

    pub(super) async fn delete(&self, name: &str) -> Result<()> {
        match self.objects.delete(&self.path(name)).await {
            Ok(()) | Err(Error::NotFound { .. }) => Ok(()),
            Err(why) => Err(explain(why, &self.name, &format!("removing {name}"))),
        }
    }

    fn path(&self, name: &str) -> Path {
        Path::from(format!("{}/{name}", self.folder))
    }
}

/// Returns the backup `number` and the backups that it builds on, starting with the full backup.
///
/// # Errors
/// When one of them is missing.
pub(super) fn chain(backups: &BTreeMap<u64, Manifest>, number: u64) -> Result<Vec<&Manifest>> {
    let mut chain: Vec<&Manifest> = Vec::new();
    let mut next = Some(number);
    while let Some(number) = next {
        let Some(manifest) = backups.get(&number) else {
            match chain.last() {
                None => bail!("there is no backup {number}; `norikv backup list` shows them"),
                Some(Manifest { number: later, .. }) => bail!(
                    "backup {later} has only the changes since backup {number}, which is missing; choose another one with --backup"
                ),
            }
        };
        // A backup only builds on earlier ones, so this loop ends.
        next = manifest.since.filter(|since| *since < number);
        chain.push(manifest);
    }
    chain.reverse();
    Ok(chain)
}

fn manifest_name(number: u64) -> String {
    format!("{MANIFESTS}/{number:010}.json")
}

const MANIFESTS: &str = "backups";
/// The folder of all objects except manifests.
pub(super) const DATA: &str = "data";
