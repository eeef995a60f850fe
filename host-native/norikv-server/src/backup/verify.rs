//! Verifies every byte of the backups.

use std::collections::BTreeSet;

use anyhow::Result;
use serde::Serialize;

use super::store::chain;
use super::{Progress, Store, run};
use crate::output;

/// The result of a verification.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Verified {
    pub(crate) backups: u64,
    pub(crate) objects: u64,
    pub(crate) bytes: u64,
    pub(crate) findings: Vec<Finding>,
}

/// A damaged or missing part of a backup.
#[derive(Debug, Serialize)]
pub(crate) struct Finding {
    /// The backups that cannot be restored because of it.
    pub(crate) backups: Vec<u64>,
    pub(crate) what: String,
}

/// Reads and verifies all objects of the store's backups.
///
/// # Errors
/// When there is no backup, or a manifest cannot be read.
pub(crate) async fn verify(store: &Store, progress: &impl Progress) -> Result<Verified> {
    let backups = store.require_backups().await?;
    let mut verified = Verified {
        backups: backups.len() as u64,
        ..Verified::default()
    };
    // The backups that each backup builds on.
    let chains = backups
        .keys()
        .map(|number| (*number, chain(&backups, *number)));
    let chains: Vec<_> = chains.collect();
    for (number, chain) in &chains {
        if let Err(why) = chain {
            verified.findings.push(Finding {
                backups: vec![*number],
                what: output::sentence(why),
            });
        }
    }
    for manifest in backups.values() {
        for object in manifest.objects() {
            verified.objects += 1;
            verified.bytes += object.bytes;
            progress.keys(object.keys);
            if let Err(why) = run::read(store, object).await {
                let needs = |number| {
                    chains.iter().any(|(own, chain)| {
                        let chain = chain.as_deref().unwrap_or_default();
                        *own == number && chain.iter().any(|part| part.number == manifest.number)
                    })
                };
                let mut concerned: BTreeSet<u64> = backups
                    .keys()
                    .copied()
                    .filter(|number| needs(*number))
                    .collect();
                concerned.insert(manifest.number);
                verified.findings.push(Finding {
                    backups: concerned.into_iter().collect(),
                    what: output::sentence(&why),
                });
            }
        }
    }
    Ok(verified)
}
