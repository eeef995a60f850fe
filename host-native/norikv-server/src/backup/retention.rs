//! Decides which backups of a series are no longer needed.

use std::collections::BTreeSet;

use super::Catalog;

/// The backups of `cluster` that are older than its newest `keep` restorable ones, except its newest
/// full backup and the bases of the remaining backups.
pub(super) fn outdated(catalog: &Catalog, cluster: &str, keep: usize) -> Vec<u64> {
    let roots = catalog.roots();
    let mut restorable = catalog
        .series(cluster)
        .filter(|it| roots[&it.number].is_ok());
    let Some(oldest) = restorable.nth(keep.saturating_sub(1)) else {
        return Vec::new();
    };
    let mut needed = BTreeSet::from_iter(catalog.newest_full(cluster));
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

#[cfg(test)]
mod tests;
