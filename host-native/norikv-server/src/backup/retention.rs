//! Decides which backups of a series are no longer needed.

use std::collections::BTreeSet;

use norikv_api::namespaces::Name;

use super::{Catalog, Manifest};

/// The backups of `cluster` that are older than its newest `keep` restorable ones, except its newest
/// full backup, the last copies of namespaces, and the bases of the remaining backups.
pub(super) fn outdated(catalog: &Catalog, cluster: &str, keep: usize) -> Vec<u64> {
    let roots = catalog.roots();
    let restorable = Vec::from_iter(
        catalog
            .series(cluster)
            .filter(|backup| roots[&backup.number].is_ok()),
    );
    let Some(oldest) = restorable.get(keep.saturating_sub(1)) else {
        return Vec::new();
    };
    let mut needed = BTreeSet::from_iter(catalog.newest_full(cluster));
    needed.extend(last_copies(&restorable));
    let mut outdated = Vec::new();
    for backup in catalog.series(cluster) {
        if backup.number >= oldest.number || needed.contains(&backup.number) {
            needed.extend(backup.since);
        } else {
            outdated.push(backup.number);
        }
    }
    // A manifest that could not be read may build on any earlier one.
    for (unread, _) in catalog.unusable.iter().filter(|(_, it)| !it.is_damaged) {
        if *unread > oldest.number || needed.contains(unread) {
            outdated.retain(|number| number > unread);
        }
    }
    outdated
}

/// The backups with the newest copy of each namespace that the newest backup could not save. The cluster may
/// have no other copy: an interrupted import has deleted the contents. `series` has the newest first.
fn last_copies(series: &[&Manifest]) -> Vec<u64> {
    let mut backups = series.iter();
    // A backup whose token could not read the namespaces says nothing about them.
    let Some(newest) = backups.find(|backup| !backup.without_namespaces) else {
        return Vec::new();
    };
    let copy_of = |name: &Name| {
        let mut earlier = backups.clone();
        earlier.find(|backup| backup.namespaces.iter().any(|saved| saved.name == *name))
    };
    let copies = newest.omitted_namespaces.iter().filter_map(copy_of);
    let knows_namespaces = !newest.namespaces.is_empty() || !newest.omitted_namespaces.is_empty();
    let needed = copies.chain(knows_namespaces.then_some(newest));
    needed.map(|backup| backup.number).collect()
}

#[cfg(test)]
mod tests;
