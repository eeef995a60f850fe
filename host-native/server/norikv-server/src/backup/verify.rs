//! Verifies every byte of the backups.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use serde::Serialize;

use super::errors::Damage;
use super::namespaces::SavedNamespace;
use super::{Catalog, CutKind, Manifest, Store, names, run};
use crate::output::{self, Progress};

/// The result of a verification.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Verified {
    pub(crate) backups: u64,
    pub(crate) objects: u64,
    pub(crate) bytes: u64,
    /// What is damaged or missing.
    pub(crate) findings: Vec<Finding>,
    /// What could not be read, and may be sound.
    pub(crate) unread: Vec<Finding>,
    /// What backups have lacked from the start.
    pub(crate) incomplete: Vec<Finding>,
    /// The numbers of the backups, by the kind of their cut.
    pub(crate) cuts: BTreeMap<CutKind, Vec<u64>>,
}

/// A problem with a manifest or a part.
#[derive(Debug, Serialize)]
pub(crate) struct Finding {
    /// The backups that need it.
    pub(crate) backups: Vec<u64>,
    pub(crate) what: String,
}

/// Reads and verifies all objects of the store's backups.
///
/// # Errors
/// When there is no backup, or the store is down.
pub(crate) async fn verify(store: &Store, progress: &impl Progress) -> Result<Verified> {
    let catalog = Catalog::read(store).await?;
    let mut verified = Verified {
        backups: (catalog.backups.len() + catalog.unusable.len()) as u64,
        ..Verified::default()
    };
    for (number, it) in &catalog.unusable {
        verified.add(catalog.dependants(*number), it.why.clone(), it.is_damaged);
    }
    for (number, backup) in &catalog.backups {
        verified.cuts.entry(backup.cut).or_default().push(*number);
        verified.add_gaps(backup);
    }
    let listed = store.list(names::DATA).await?.into_iter();
    let listed = BTreeSet::from_iter(listed.map(|object| object.name));
    for (number, root) in catalog.roots() {
        let backup = &catalog.backups[&number];
        if root.is_err_and(|it| backup.since == Some(it) && !catalog.unusable.contains_key(&it))
            && let Err(error) = catalog.chain(number)
        {
            verified.add(catalog.dependants(number), output::sentence(&error), true);
        }
        if verified.check(store, &catalog, backup, progress).await? {
            // The operator has put intact copies back.
            let marks = backup
                .objects()
                .map(|part| names::corruption_mark(&part.name));
            for mark in marks.filter(|mark| listed.contains(mark)) {
                store.delete(&mark).await?;
            }
        }
    }
    Ok(verified)
}

impl Verified {
    /// Reads the parts of `backup`, but not those of its base. Returns whether all are intact.
    ///
    /// # Errors
    /// When the store is down.
    pub(super) async fn check(
        &mut self,
        store: &Store,
        catalog: &Catalog,
        backup: &Manifest,
        progress: &impl Progress,
    ) -> Result<bool> {
        let mut is_intact = true;
        let native = backup.runs.iter().flatten().map(|object| (object, None));
        let of_namespaces = backup.namespaces.iter().flat_map(SavedNamespace::objects);
        let of_namespaces = of_namespaces.map(|(object, content)| (object, Some(content)));
        for (object, content) in native.chain(of_namespaces) {
            progress.keys(object.keys);
            let result = match content {
                Some(content) => content.verify(store, object).await,
                None => run::read(store, object).await.map(drop),
            };
            let Err(error) = result else {
                self.objects += 1;
                self.bytes += object.bytes;
                continue;
            };
            is_intact = false;
            // The backup may have been pruned meanwhile. If the store is down, this ends the run.
            if store.has(&names::manifest(backup.number)).await? {
                self.add(
                    catalog.dependants(backup.number),
                    output::sentence(&error),
                    error.is::<Damage>(),
                );
            }
        }
        Ok(is_intact)
    }

    fn add_gaps(&mut self, backup: &Manifest) {
        let Some(gaps) = backup.describe_gaps() else {
            return;
        };
        let what = format!("it lacks {gaps}");
        match self.incomplete.iter_mut().find(|other| other.what == what) {
            Some(same) => same.backups.push(backup.number),
            None => self.incomplete.push(Finding {
                backups: vec![backup.number],
                what,
            }),
        }
    }

    fn add(&mut self, backups: Vec<u64>, what: String, is_damage: bool) {
        let list = if is_damage {
            &mut self.findings
        } else {
            &mut self.unread
        };
        list.push(Finding { backups, what });
    }
}
