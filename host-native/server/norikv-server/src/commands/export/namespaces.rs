//! What `export` does about the namespaces, whose keys its file cannot hold.
//!
//! Nothing here fails the export: the native keys are kept in any case.

use norikv_client::Client;
use norikv_host::health::name_groups;
use norikv_types::GroupId;

use crate::backup::{self, Store};
use crate::output::Progress;
use crate::{namespaces, output};

#[derive(Debug, Default)]
pub(super) struct Outcome {
    pub(super) notes: Vec<String>,
    /// Whether a namespace that was left out has keys, or may have some.
    pub(super) are_omitted: bool,
    /// Whether the rescue has failed, or has skipped something.
    pub(super) has_failed: bool,
}

/// Names the namespaces that have keys.
pub(super) async fn find_omitted(client: &Client, is_rescue: bool) -> Outcome {
    let mut notes = Vec::new();
    match namespaces::occupied(client).await {
        Ok(occupied) => {
            let names = occupied.with_keys.iter();
            notes.extend(names.map(|name| format!("the export lacks the namespace {name}")));
            if !occupied.unavailable_groups.is_empty() {
                let groups = name_groups(occupied.unavailable_groups.into_iter().map(GroupId));
                notes.push(format!(
                    "the export lacks any namespaces in {groups}, which did not respond"
                ));
            }
        }
        Err(error) => notes.push(format!(
            "the export lacks any namespaces that the cluster has: {}",
            output::sentence(&error)
        )),
    }
    let are_omitted = !notes.is_empty();
    if are_omitted {
        let way = if is_rescue {
            "--namespaces-to DIR"
        } else {
            "`norikv backup create`"
        };
        notes.push(format!(
            "{way} saves namespaces too; add --native-only if you want only the native keys"
        ));
    }
    Outcome {
        notes,
        are_omitted,
        has_failed: false,
    }
}

/// Saves what is readable of the namespaces in `store`.
pub(super) async fn rescue(client: &Client, store: &Store, progress: &impl Progress) -> Outcome {
    let mut outcome = Outcome::default();
    match backup::rescue_namespaces(client, store, progress).await {
        Ok(rescued) => {
            let manifest = &rescued.manifest;
            outcome.has_failed = !rescued.causes.is_empty();
            outcome.notes = rescued.causes;
            outcome.notes.push(format!(
                "saved {} with {} as backup {}; `norikv namespace import NAME --from-backup {}` restores one",
                output::counted(manifest.namespaces.len() as u64, "namespace"),
                output::counted(manifest.namespace_keys(), "key"),
                manifest.number,
                store.name()
            ));
        }
        Err(error) => {
            outcome.has_failed = true;
            let cause = output::sentence(&error);
            outcome.notes.push(format!(
                "the native keys were exported, but no namespace was saved: {cause}"
            ));
        }
    }
    outcome
}
