//! A scan shows the content of each group at the position in its cursor: everything that was
//! written before, and nothing that was written later. So a watch from that cursor on misses
//! nothing, and repeats nothing that the scan showed. The page has the bounds, the order and the
//! form that the scan asks for.

use alloc::vec::Vec;

use norikv_placement::shard_of;
use norikv_protocol::{Item, Page, Scan};
use norikv_types::LogIndex;

use super::Invariants;
use super::model::Stored;
use crate::cluster::Violation;

/// A key that a scan covers.
struct Listed<'a> {
    /// The key, or its directory.
    name: &'a [u8],
    key: &'a [u8],
    stored: Stored,
}

impl Invariants {
    /// Checks the `page` that answers a `scan` without a cursor.
    pub(crate) fn scanned(&self, scan: &Scan, page: &Page) -> Result<(), Violation> {
        let wrong = |key: &[u8], index| {
            let group = self.group_of_shard(shard_of(key));
            let at = page.cursor.iter().find(|(own, _)| *own == group);
            let at = at.map_or(LogIndex(0), |(_, at)| *at);
            Err(Violation::ScannedWrong { group, at, index })
        };
        let listed = self.listed(scan, page);
        let mut expected = listed.chunk_by(|one, other| one.name == other.name);
        for (nth, item) in (0..).zip(&page.items) {
            let keys = expected.next().unwrap_or_default();
            let is_shown =
                |key: &Listed<'_>| item.key == key.name && is_item(scan, &key.stored, item);
            if nth >= scan.limit || !keys.iter().any(is_shown) {
                return wrong(&item.key, item.version.index);
            }
        }
        match expected.next() {
            Some([missing, ..]) if !page.more || page.items.is_empty() => {
                wrong(missing.key, missing.stored.version.index)
            }
            _ => Ok(()),
        }
    }

    /// The keys of this page and of all later ones, in the scan's order.
    fn listed(&self, scan: &Scan, page: &Page) -> Vec<Listed<'_>> {
        let mut listed = Vec::new();
        for (group, at) in &page.cursor {
            let Some(state) = self.groups.get(group) else {
                continue;
            };
            for (key, stored) in
                state
                    .model
                    .history
                    .live_at(*at, &scan.prefix, &scan.listing.bounds)
            {
                listed.push(Listed {
                    name: name_of(scan, key),
                    key,
                    stored,
                });
            }
        }
        let order = |one: &[u8], other: &[u8]| {
            if scan.listing.reverse {
                other.cmp(one)
            } else {
                one.cmp(other)
            }
        };
        if let Some(after) = &scan.after {
            listed.retain(|key| order(key.name, after).is_gt());
        }
        listed.sort_by(|one, other| order(one.name, other.name));
        listed
    }
}

/// Whether `item` shows `stored` in the form that `scan` asks for.
pub(super) fn is_item(scan: &Scan, stored: &Stored, item: &Item) -> bool {
    let has_value = !scan.listing.keys_only && scan.listing.delimiter.is_none();
    (has_value || item.value.is_empty())
        && stored.matches(
            item.version,
            has_value.then_some(&item.value),
            item.expires_at,
        )
}

/// The name under which `scan` lists `key`: the key, or its directory.
pub(super) fn name_of<'a>(scan: &Scan, key: &'a [u8]) -> &'a [u8] {
    let Some(delimiter) = &scan.listing.delimiter else {
        return key;
    };
    let start = scan.prefix.len();
    let end = (start..key.len()).find(|end| key[start..*end].ends_with(delimiter));
    &key[..end.unwrap_or(key.len())]
}
