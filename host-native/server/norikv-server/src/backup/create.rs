//! Creates a series of backups.
//!
//! **Invariant: an incremental backup holds every change since the cursor of its base.** A watch
//! belongs to the backup that it made last, and keeps what it has received above that backup's cut.
//! Any other base gets a new watch from its own cursor, and so does the first backup after a failure.

use anyhow::Result;
use norikv_client::{Client, Error};
use norikv_types::ErrorKind;
use tokio::time::Instant;

use super::branches::{lost_backups, reason_to_start_over};
use super::changes::Changes;
use super::errors::is_unreadable;
use super::gather::{catch_up, changes_since, full_scan_with_retries};
use super::manifest::{FORMAT_WITH_NAMESPACES, Manifest};
use super::names::ObjectNames;
use super::namespaces::{self, Listing};
use super::publish::{Extras, publish};
use super::run::RunWriter;
use super::{Catalog, Store, namespaces_only, tokens};
use crate::output::Progress;

/// A newly created backup.
#[derive(Debug)]
pub(crate) struct Created {
    pub(crate) manifest: Manifest,
    /// The reason for a full backup that was neither asked for nor due.
    pub(crate) full_because: Option<&'static str>,
    /// The reason why it has no tokens.
    pub(crate) no_tokens_because: Option<String>,
    /// The reasons for the [gaps](Manifest::gaps) of the backup.
    pub(crate) causes: Vec<String>,
}

/// Makes the backups of one cluster. It watches the cluster between two of them, so nodes need not
/// retain the changes.
pub(crate) struct Series<'a> {
    client: Client,
    /// Makes a client with the token that is in the token file now.
    connect: &'a dyn Fn() -> Result<Client>,
    /// The interval between two backups, if there is more than one.
    every_ms: Option<u64>,
    store: Store,
    /// The number of backups in a complete chain.
    chain_length: usize,
    /// Whether the user has declined the namespaces.
    native_only: bool,
    catalog: Catalog,
    tip: Option<Tip>,
    /// The newest full backup at the time of the last backup.
    known_full: Option<u64>,
    /// The parts of a full backup that failed.
    leftovers: Vec<String>,
}

/// A backup, and the changes since its cursor.
#[derive(Debug)]
struct Tip {
    base: Manifest,
    changes: Changes,
}

enum Plan {
    Incremental(Box<Tip>),
    Full { because: Option<&'static str> },
}

impl Plan {
    /// The first backup with namespaces starts a new chain. An older `prune` cannot read its manifest, so it
    /// would not know that the base is needed.
    fn given(self, listing: &Listing) -> Self {
        match self {
            Self::Incremental(tip)
                if tip.base.format < FORMAT_WITH_NAMESPACES && !listing.namespaces().is_empty() =>
            {
                Self::Full {
                    because: Some("the cluster now has namespaces"),
                }
            }
            plan => plan,
        }
    }
}

impl<'a> Series<'a> {
    /// A series that begins with `client`. It calls `connect` whenever its token is rejected.
    pub(crate) fn new(
        client: Client,
        connect: &'a dyn Fn() -> Result<Client>,
        store: Store,
        chain_length: usize,
        every_ms: Option<u64>,
        native_only: bool,
    ) -> Self {
        Self {
            client,
            connect,
            every_ms,
            store,
            chain_length,
            native_only,
            catalog: Catalog::default(),
            tip: None,
            known_full: None,
            leftovers: Vec::new(),
        }
    }

    /// The store's manifests as of the start of the last backup.
    pub(crate) const fn catalog(&self) -> &Catalog {
        &self.catalog
    }

    /// Makes a backup: an incremental one if that is possible, unless `full` is set.
    ///
    /// # Errors
    /// When the store fails, or nothing can be read from the cluster. The other backups are
    /// unchanged, and the series can go on.
    pub(crate) async fn back_up(
        &mut self,
        full: bool,
        progress: &impl Progress,
    ) -> Result<Created> {
        let made = match self.try_back_up(full, progress).await {
            Err(reason) if self.reconnect_if_rejected(&reason)? => {
                self.try_back_up(full, progress).await
            }
            made => made,
        };
        match made {
            Err(error) if is_unreadable(&error) && !self.native_only => {
                let (client, store) = (&self.client, &self.store);
                namespaces_only::back_up(client, store, self.every_ms, error, progress).await
            }
            made => made,
        }
    }

    /// Reads the token again if the cluster has rejected it. Returns whether it did.
    fn reconnect_if_rejected(&mut self, error: &anyhow::Error) -> Result<bool> {
        let is_rejected = matches!(
            error.downcast_ref(),
            Some(Error::Refused(body)) if body.code == ErrorKind::Unauthenticated
        );
        if is_rejected {
            self.client = (self.connect)()?;
            if let Some(tip) = &mut self.tip {
                tip.changes.watch_with(&self.client);
            }
        }
        Ok(is_rejected)
    }

    async fn try_back_up(&mut self, full: bool, progress: &impl Progress) -> Result<Created> {
        self.catalog.refresh(&self.store).await?;
        let leftovers = core::mem::take(&mut self.leftovers);
        let _left_to_prune = self.store.delete_all(leftovers.iter()).await;
        let report = self.client.report().await?;
        let cluster = &report.view.cluster;
        let tip = self.tip.take();
        let plan = if full {
            Plan::Full { because: None }
        } else {
            self.catalog.check_parts(&self.store).await?;
            self.plan(cluster, &report.directories, tip).await?
        };
        let mut listing = namespaces::list(&self.client, self.native_only).await?;
        let plan = plan.given(&listing);
        let (chain, mut changes, full_because) = match plan {
            Plan::Incremental(tip) => (self.catalog.chain(tip.base.number)?, tip.changes, None),
            Plan::Full { because } => {
                let mut changes = self.scan(progress).await?;
                // The scan may have taken hours.
                listing = changes
                    .during(namespaces::list(&self.client, self.native_only))
                    .await?;
                (Vec::new(), changes, because)
            }
        };
        let (client, store, every_ms) = (&self.client, &self.store, self.every_ms);
        let base = chain.last().copied();
        let saving = namespaces::save_all(client, store, &listing, base, progress);
        let saved = changes.during(saving).await?;
        let tokens = tokens::fetch(client).await;
        let lost_backups = match base {
            Some(_) => Vec::new(),
            // After the scan, since a rollback from here on fails the cut.
            None => lost_backups(client, &report, &self.catalog).await?,
        };
        let extras = Extras {
            lost_backups,
            tokens: tokens.as_ref().ok(),
            coverage: saved.coverage,
            namespaces: saved.namespaces,
        };
        let manifest = publish(
            client,
            store,
            &report,
            &chain,
            &mut changes,
            extras,
            every_ms,
        )
        .await?;
        self.known_full = match manifest.since {
            None => Some(manifest.number),
            Some(_) => self.catalog.newest_full(cluster),
        };
        let base = manifest.clone();
        // Without branches the next backup is a full one, which needs no earlier changes.
        self.tip = (!base.branches.is_empty()).then_some(Tip { base, changes });
        Ok(Created {
            manifest,
            full_because,
            no_tokens_because: tokens.err(),
            causes: saved.causes,
        })
    }

    /// Collects changes until the next backup is `due`.
    pub(crate) async fn wait(&mut self, due: Instant) {
        let followed = match self.follow(due).await {
            Err(error) if self.reconnect_if_rejected(&error).unwrap_or(false) => {
                self.follow(due).await
            }
            followed => followed,
        };
        if followed.is_err() {
            // The next backup reports the cause, if it lasts.
            self.tip = None;
        }
        tokio::time::sleep_until(due).await;
    }

    async fn follow(&mut self, due: Instant) -> Result<()> {
        match &mut self.tip {
            Some(tip) => tip.changes.follow(due).await,
            None => Ok(()),
        }
    }

    async fn plan(&self, cluster: &str, directories: &[String], tip: Option<Tip>) -> Result<Plan> {
        let full = |because| Ok(Plan::Full { because });
        let Some(newest) = self.catalog.with_native_keys(cluster).next() else {
            let has_others = self
                .catalog
                .clusters()
                .iter()
                .any(|other| *other != cluster);
            return full(has_others.then_some("the other backups belong to another cluster"));
        };
        let roots = self.catalog.roots();
        let newest_full = self.catalog.newest_full(cluster);
        let is_current = |it: &&Manifest| newest_full.map(Ok) == Some(roots[&it.number]);
        let base = self.catalog.series(cluster).find(is_current);
        let Some(base) = base.filter(|_| roots[&newest.number].is_ok()) else {
            return full(Some(
                "the last backup is corrupt or lacks a part, or depends on a backup that is missing or unusable",
            ));
        };
        if !base.is_continued_by(directories) {
            return full(Some(
                "the cluster reports none of the data directories recorded in the last backup",
            ));
        }
        if !self.can_extend(base) {
            return full(None);
        }
        if let Some(because) = reason_to_start_over(&self.client, base).await? {
            return full(Some(because));
        }
        let mut tip = tip.filter(|it| {
            let base = &it.base;
            base.cluster == cluster
                && base.is_continued_by(directories)
                && self.can_extend(base)
                && roots[&base.number].is_ok()
        });
        if tip.is_none() || newest_full != self.known_full {
            if let Some(changes) = changes_since(&self.client, &self.store, base).await? {
                let base = base.clone();
                return Ok(Plan::Incremental(Box::new(Tip { base, changes })));
            }
            // A series that has just made a full backup stays with it. Otherwise two series of a
            // busy cluster would answer each other's full backups for ever.
            tip = tip.filter(|it| it.base.since.is_none());
        }
        if let Some(mut tip) = tip
            && catch_up(&self.client, &mut tip.changes).await?
        {
            return Ok(Plan::Incremental(Box::new(tip)));
        }
        full(Some(
            "the cluster no longer has all changes since the last backup",
        ))
    }

    /// Whether the store has the whole chain of `base`, and the chain has room.
    fn can_extend(&self, base: &Manifest) -> bool {
        let chain = self.catalog.chain(base.number);
        chain.is_ok_and(|chain| chain.len() < self.chain_length && chain.last() == Some(&base))
    }

    async fn scan(&mut self, progress: &impl Progress) -> Result<Changes> {
        let names = ObjectNames::draw()?;
        let sink = RunWriter::new(&self.store, &names);
        let scanned = full_scan_with_retries(&self.client, &sink, b"", progress).await;
        scanned.inspect_err(|_| self.leftovers = names.taken())
    }
}
